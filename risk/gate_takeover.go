package risk

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// A node that takes an account over without a current copy of its journal starts from the positions in
// the ledger. Those may lack the last fills, so the account stays REDUCE_ONLY until an operator resets it.

// takeoverCause is that of the kill switch that such a takeover activates.
const takeoverCause Code = "TAKEOVER"

// FromTakeover reports whether a takeover without a current copy of the account activated l.
func (l Latch) FromTakeover() bool { return l.cause() == takeoverCause }

// Posted returns the account's positions as the ledger last recorded them, without prices. ok is false
// until this process has registered, because its replica may be behind. Posted is safe for concurrent use.
func (g *Gate) Posted() (positions []Position, ok bool) {
	e := g.engine
	e.machine.mu.RLock()
	defer e.machine.mu.RUnlock()
	l, name := e.machine.ledger, string(g.account)
	if self := l.nodes[e.cfg.Node]; self == nil || self.nonce != e.nonce {
		return nil, false
	}
	for c := range l.scopes.cellsOf(name) {
		k, qty := c.key.scope, narrow(c.part(name).posted)
		if qty == 0 || c.key.measure != MaxLongQty || starPattern(k) != 0 {
			continue
		}
		i, err := market.ParseInstrument(k.Instrument)
		if err != nil {
			continue // a gate posts only instruments that it could name
		}
		if k.Strategy == strategyPart("") {
			k.Strategy = ""
		}
		positions = append(positions, Position{Strategy: k.Strategy, Instrument: i, Qty: qty})
	}
	return positions, true
}

// LastPrice returns the latest price of i in the market data or, failing that, in the previous owner's
// loss report. It returns 0 if there is none. LastPrice is safe for concurrent use.
func (g *Gate) LastPrice(i market.Instrument) (price market.Price, live bool) {
	q, _ := g.engine.prices.Price(i)
	if price = q.Last; q.Bid > 0 && q.Ask > 0 {
		price = market.Mid(q.Bid, q.Ask)
	}
	if price > 0 {
		return price, q.State == PriceLive
	}
	m := g.engine.machine
	m.mu.RLock()
	defer m.mu.RUnlock()
	if a := m.ledger.accounts[string(g.account)]; a != nil {
		for _, p := range a.lost.held {
			if p.instrument == i.String() && p.mark > 0 {
				return p.mark, false
			}
		}
	}
	return 0, false
}

// Shared reports whether several strategies may trade i in the account. It is safe for concurrent use.
func (g *Gate) Shared(i market.Instrument) bool {
	var names []string
	for _, e := range g.engine.cfg.Controls.Entitlements {
		if e.Account == g.account && slices.Contains(e.Instruments, i) {
			names = append(names, e.Strategies...)
		}
	}
	return slices.ContainsFunc(names, func(name string) bool { return name != names[0] })
}

// RequireReset activates the account's kill switch in mode REDUCE_ONLY after a takeover, and reports
// whether the ledger has it. The caller repeats the call with the same reason until then. The kill switch
// of a restore serves the same purpose. RequireReset does not wait for the disk.
func (g *Gate) RequireReset(reason string, now Reading) bool {
	e, scope := g.engine, AccountScope(g.account)
	t := ownTrip{cause: takeoverCause, scope: scope, mode: ReduceOnly, detail: reason}
	active := e.Latches()
	if slices.ContainsFunc(active, func(l Latch) bool { return l.By == byRestore && l.Scope.Covers(scope) }) {
		return true
	}
	at := slices.IndexFunc(active, func(l Latch) bool { return l.By == byControl && l.Scope == scope && l.Reason == t.reason() })
	if at < 0 {
		e.tripOwn(t, now)
		return false
	}
	e.machine.mu.RLock()
	defer e.machine.mu.RUnlock()
	_, committed := e.machine.ledger.findLatch(active[at].ID)
	return committed
}

// publishLoss makes the current daily loss available to the holder for replication.
func (g *Gate) publishLoss(worth market.Notional) {
	if g.engine.cfg.shared(g.account) == nil {
		return
	}
	r := &g.pnl
	lost, err1 := r.day.From.Sub(worth)
	fallen, err2 := r.day.Peak.Sub(worth)
	now, leaves := dailyLoss{begun: r.day.Begun, lost: lost, fallen: fallen, more: len(r.marked) > maxLossPositions}, *g.leaves.Load()
	for _, n := range r.marked[:min(len(r.marked), maxLossPositions)] {
		l := leaves[n]
		now.held = append(now.held, markedPosition{l.instrument.String(), l.pos, l.last})
	}
	if first(err1, err2) == nil && !now.equal(r.latest.Load()) {
		r.latest.Store(&now)
	}
}

// dayIsElsewhere reports whether the local daily PnL is stale because another node has traded the
// account since. Stale figures must not be replicated.
func (g *Gate) dayIsElsewhere() bool {
	taken := g.ownership.Load().rebuilt
	return taken != 0 && taken != g.pnl.day.Taken
}

// TakeOver carries the account's daily loss over a failover, starting from the last figure that the
// previous node reported. If the account has traded but no figure was reported, its kill switch is
// activated in mode REDUCE_ONLY.
//
// The order manager calls TakeOver once positions are known after a failover, and at every later
// start. Repeated calls do nothing.
func (g *Gate) TakeOver() {
	if !g.dayIsElsewhere() {
		return
	}
	m := g.engine.machine
	m.mu.RLock()
	defer m.mu.RUnlock()
	r := &g.pnl
	r.inherited, r.unchecked = &dailyLoss{}, true
	if a := m.ledger.accounts[string(g.account)]; a != nil {
		*r.inherited = a.lost
	}
	r.latest.Store(nil) // predates the takeover
}

// resumeDay rebuilds the day's baseline and peak from the previous owner's report and the current
// PnL.
func (g *Gate) resumeDay(worth market.Notional) error {
	r := &g.pnl
	old := r.inherited
	r.inherited, r.day.Taken = nil, g.ownership.Load().rebuilt
	r.outage.samples = nil // they value an earlier journal
	if old.begun == 0 {
		r.lost = !r.cash.IsZero()
		return nil
	}
	r.positions = dayPositions{}
	since, whole, err := g.lostSince(old.held)
	then, err1 := worth.Add(since)
	from, err2 := then.Add(old.lost)
	peak, err3 := then.Add(old.fallen)
	r.day, r.lost = dayMark{g.account, old.begun, from, peak, then, r.day.Taken, g.engine.valuation, r.day.Sampled}, old.more || !whole
	return first(err, err1, err2, err3)
}

// lostSince returns the loss on positions since the previous owner reported them. whole is false if
// a position has no price. A net gain counts as zero, because the positions may have been closed
// after the report.
func (g *Gate) lostSince(held []markedPosition) (sum market.Notional, whole bool, err error) {
	whole = true
	for _, s := range held {
		at, multiplier := g.markOf(s)
		if at == 0 {
			whole = false
			continue
		}
		lost, errLost := market.Worth(s.mark-at, s.qty, multiplier, true)
		if errLost == nil {
			sum, errLost = sum.Add(lost)
		}
		err = first(err, errLost)
	}
	return sum.Max(market.Notional{}), whole, err
}

// markOf returns the current closing price for s, falling back to the account's last mark and then
// to 0.
func (g *Gate) markOf(s markedPosition) (at market.Price, multiplier market.Factor) {
	i, err := market.ParseInstrument(s.instrument)
	if err != nil || g.lines[i] == nil {
		return 0, 0
	}
	for _, l := range g.lines[i].leaves {
		if multiplier = l.multiplier; at == 0 && l.pos != 0 {
			at = l.last
		}
	}
	q, _ := g.engine.prices.Price(i)
	if at != 0 {
		q.Last = 0 // at includes it
	}
	return markAt(q, s.qty > 0, at, 0), multiplier
}
