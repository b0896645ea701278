package sim

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// Flush processes the requests that are on their way at the given time, without their remaining
// latency, and reports whether there were any.
func (f *PaperFeed) Flush(now market.Timestamp) bool {
	c := f.paper.core
	if next, ok := c.timers.next(); !ok || next > now+c.latency {
		return false
	}
	f.catchUp(now + c.latency + 1)
	c.now = now
	return true
}

// Restate applies a split or a dividend to one account: it adds change to the position, and restates
// the open orders as [market.CorporateAction.Order] does. They keep their priority and what they have
// executed. No request may be on its way; see [PaperFeed.Flush].
func (f *PaperFeed) Restate(now market.Timestamp, id market.Account, a market.CorporateAction, change market.Qty) {
	c := f.enter(now)
	defer f.leave()
	owner, sym, found := c.holder(id, a.Instrument)
	if !found {
		return
	}
	d := c.books[sym]
	d.invalidate()
	if d.entries, d.withdrawn = d.entries[:0], nil; d.last != 0 {
		d.last = a.Price(a.Close)
	}
	c.symbols[sym].last = a.Price(a.Close)
	owner.pos[sym] += change
	for _, o := range slices.Clone(owner.open) {
		if o.sym == sym {
			c.restate(o, a)
		}
	}
	c.exposure(owner, sym)
}

func (c *paperCore) restate(o *order, a market.CorporateAction) {
	contract := c.symbols[o.sym].c
	leaves, limit, stop := a.Order(contract, o.side, o.leaves(), o.px, o.stop)
	if leaves == 0 {
		c.drop(o, "split")
		return
	}
	changed := leaves != o.leaves() || limit != o.px || stop != o.stop
	*o.account.openSide(o) += leaves - o.leaves()
	o.qty, o.px, o.stop, o.takeProfit = o.cum+leaves, limit, stop, a.LimitPrice(contract, o.side, o.takeProfit)
	convert := func(t *barTerms) {
		t.stop, t.limit = a.LimitPrice(contract, o.side.Opposite(), t.stop), a.LimitPrice(contract, o.side, t.limit)
	}
	convert(&o.terms)
	for n := range o.earlier {
		convert(&o.earlier[n])
	}
	if !changed {
		return
	}
	c.orderLine(o, "split")
	c.report(o, ExecRestated, func(r *Report) {
		if o.cum == 0 { // otherwise the client would rescale the executions
			r.Restate = RestateCorporate
		}
	})
}

// Delist ends the trading in i for one account: it adds change to the position, and cancels the open
// orders. Later orders are rejected. No request may be on its way; see [PaperFeed.Flush].
func (f *PaperFeed) Delist(now market.Timestamp, id market.Account, i market.Instrument, change market.Qty) {
	c := f.enter(now)
	defer f.leave()
	owner, sym, found := c.holder(id, i)
	if !found {
		return
	}
	c.books[sym].delisted = true
	owner.pos[sym] += change
	for _, o := range slices.Clone(owner.open) {
		if o.sym == sym {
			c.drop(o, reasonDelisted)
		}
	}
	c.exposure(owner, sym)
}

// holder returns an account and the index of an instrument, if the venue has both.
func (c *paperCore) holder(id market.Account, i market.Instrument) (owner *account, sym int, found bool) {
	sym, listed := c.bySymbol[i.Symbol()]
	at := slices.IndexFunc(c.accounts, func(x *account) bool { return x.id == id })
	if !listed || at < 0 {
		return nil, 0, false
	}
	return c.accounts[at], sym, true
}
