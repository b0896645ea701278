package backtest

import (
	"sort"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
)

// cashAccount is the sim.BuyingPower of a backtest. What all positions, long and short, and the
// orders that may add to them tie up must not exceed the equity. A contract ties up its margin, or
// without one its value. All accounts of a node share it, at all venues.
//
// Its sums ignore overflow, because the gate closes long before that.
type cashAccount struct {
	cash     market.Notional
	holdings []holding // by contract
	index    cyclemap.Map[market.Instrument, *holding]
	parts    market.Notional // sum of holding.part
	changed  []*holding      // their part is out of date

	// The requested orders that reduce a position: those that may rest, and those that cannot.
	resting, immediate intentCounts
	noLatency          bool // an order can arrive before a sale of the same instant is requested

	atOpen   bool
	proceeds market.Notional               // of the fills that are expected at the open
	granted  map[sim.Purchase][]market.Qty // see apportion
	trimmed  uint64                        // orders that were cut down to the cash
	budgets  *budgets                      // nil unless several strategies trade on history files
}

// holding is the state of one contract. It is small, because each bar marks one and each check copies one.
type holding struct {
	*holdingTerms
	price    market.Price
	held     quantities
	expected quantities      // changes at the open
	part     market.Notional // its value less what it ties up
	priced   bool            // its part depends on its price
	changed  bool
}

type holdingTerms struct {
	contract market.Contract // in the base currency
	own      market.Contract // in its own currency
	rate     market.Factor   // of its own currency
	fees     market.Fees
	margin   market.Notional // in the base currency; zero if it is paid for in full
}

type quantities struct{ pos, buys, sells market.Qty }

// reserve adds to the open quantity of one side.
func (q *quantities) reserve(side market.Side, by market.Qty) {
	if side == market.Buy {
		q.buys += by
	} else {
		q.sells += by
	}
}

func newCashAccount(s *Settings, plan *nodeplan.Plan) (*cashAccount, error) {
	currencies, venues := plan.Risk.Controls.Currencies, map[market.Venue]*nodeplan.VenuePlan{}
	for _, v := range plan.Venues {
		venues[v.Venue] = v
	}
	a := &cashAccount{cash: s.Cash, resting: newIntentCounts(), immediate: newIntentCounts(), noLatency: s.Latency == 0}
	for _, c := range plan.Contracts {
		v := venues[c.Instrument.Venue()]
		h := holding{holdingTerms: &holdingTerms{contract: c, own: c, rate: market.One, fees: v.FeesOf(c.Instrument)}}
		if currencies.Base != "" && c.Currency != currencies.Base {
			var err error
			if h.contract, err = currencies.Convert(c); err != nil {
				return nil, err
			}
			h.rate = currencies.Rates[c.Currency]
		}
		h.margin = h.inBase(v.Costs[c.Instrument.Symbol()].Margin)
		a.holdings = append(a.holdings, h)
	}
	for n, c := range plan.Contracts {
		*a.index.Of(c.Instrument) = &a.holdings[n]
	}
	return a, nil
}

func plus(a, b market.Notional) market.Notional {
	sum, _ := a.Plus(b)
	return sum
}

func minus(a, b market.Notional) market.Notional {
	diff, _ := a.Minus(b)
	return diff
}

func (h *holding) inBase(n market.Notional) market.Notional {
	if h.rate != market.One {
		n, _ = n.Share(market.Qty(h.rate), market.Unit, true)
	}
	return n
}

// worth returns the value of qty at price, rounded towards zero unless up is set.
func (h *holding) worth(price market.Price, qty market.Qty, up bool) market.Notional {
	n, _ := market.Worth(price, qty, h.contract.Multiplier, up)
	return n
}

// fee returns the fee of an order that takes liquidity.
func (h *holding) fee(price market.Price, qty market.Qty) market.Notional {
	fee, _ := h.fees.On(h.own, price, qty, false)
	return h.inBase(fee)
}

// cost returns the price of p without its fee. It is negative for a sale.
func (h *holding) cost(p sim.Purchase) market.Notional {
	return h.worth(p.Price, p.Qty*market.Qty(p.Side.Sign()), p.Side == market.Buy)
}

// reach returns the largest position on one side that the open orders can lead to.
func (h *holding) reach(side market.Side) market.Qty {
	pos := h.held.pos + h.expected.pos
	if side == market.Buy {
		return pos + h.held.buys + h.expected.buys
	}
	return h.held.sells + h.expected.sells - pos
}

func (h *holding) worst() market.Qty { return max(h.reach(market.Buy), h.reach(market.Sell)) }

func (h *holding) currentPart() market.Notional {
	pos := h.held.pos + h.expected.pos
	if h.margin.IsZero() {
		return h.worth(h.price, pos-h.worst(), false)
	}
	tied, _ := h.margin.Share(h.worst(), market.Unit, true)
	return minus(h.worth(h.price, pos, false), tied)
}

func (a *cashAccount) of(i market.Instrument) *holding { return *a.index.Of(i) }

func (a *cashAccount) touch(h *holding) {
	if !h.changed {
		h.changed, a.changed = true, append(a.changed, h)
	}
}

// mark sets the last price of a contract.
func (a *cashAccount) mark(contract int, price market.Price) {
	h := &a.holdings[contract]
	h.price = price
	if h.priced {
		a.touch(h)
	}
}

// freeWith returns the equity that nothing would tie up if h were trial.
func (a *cashAccount) freeWith(h, trial *holding) market.Notional {
	for _, x := range a.changed {
		part := x.currentPart()
		a.parts, x.part, x.changed = plus(minus(a.parts, x.part), part), part, false
	}
	a.changed = a.changed[:0]
	return plus(plus(a.cash, a.proceeds), plus(minus(a.parts, h.part), trial.currentPart()))
}

// Hold implements sim.BuyingPower.
func (a *cashAccount) Hold(i market.Instrument, position, buys, sells market.Qty) {
	h := a.of(i)
	h.held = quantities{position, buys, sells}
	h.priced = !h.margin.IsZero() || h.worst() != position // a long position ties up exactly its value
	a.touch(h)
}

// Pay implements sim.BuyingPower.
func (a *cashAccount) Pay(p sim.Purchase, fee market.Notional) {
	h := a.of(p.Instrument)
	a.cash = minus(a.cash, plus(h.cost(p), h.inBase(fee)))
}

// Check implements sim.BuyingPower. An order that cannot enlarge the position needs no cash, but a
// reversal needs its margin, which a loss since the last price can use up.
func (a *cashAccount) Check(p sim.Purchase) sim.Funding {
	h := a.of(p.Instrument)
	trial := *h
	trial.held.reserve(p.Side, p.Qty)
	more, margined := trial.worst()-h.worst(), !h.margin.IsZero() && trial.reach(p.Side) > 0
	if more <= 0 && !margined {
		return sim.Funded
	}
	free := a.freeWith(h, &trial)
	if !margined && p.Side == market.Buy && p.Price > 0 && p.Price < h.price {
		free = plus(free, h.worth(h.price-p.Price, more, false))
	}
	value, overflow := market.Worth(h.price, trial.worst(), h.contract.Multiplier, true)
	// A fee that is only a rate is less than the value, and takes as long to compute as the rest.
	ample := h.price > 0 && free.Cmp(value) >= 0 && h.fees.PerUnit.IsZero() && h.fees.Min.IsZero()
	switch covered := ample || free.Cmp(h.fee(h.price, p.Qty)) >= 0; {
	case overflow != nil:
		return sim.Unfunded
	case covered && margined:
		return sim.FundedForNow
	case covered:
		return sim.Funded
	case a.hasSales() || a.noLatency:
		return sim.AwaitsSale
	}
	return sim.Unfunded
}

// Expect implements sim.BuyingPower.
func (a *cashAccount) Expect(p sim.Purchase) { a.expect(p, p.Qty) }

// expect books p until the open ends, in place of an order for the given quantity.
func (a *cashAccount) expect(p sim.Purchase, ordered market.Qty) {
	h := a.of(p.Instrument)
	h.expected.pos += p.Qty * market.Qty(p.Side.Sign())
	h.expected.reserve(p.Side, -ordered)
	a.proceeds = minus(a.proceeds, plus(h.cost(p), h.fee(p.Price, p.Qty)))
	a.touch(h)
}

// Afford implements sim.BuyingPower.
func (a *cashAccount) Afford(p sim.Purchase, trim bool) market.Qty {
	if len(a.granted[p]) > 0 {
		return a.takeGrant(p)
	}
	h, ordered, sign := a.of(p.Instrument), p.Qty, market.Qty(p.Side.Sign())
	affordable := func(qty market.Qty) bool {
		trial := *h
		if p.Qty = qty; !a.atOpen {
			trial.price = p.Price
		}
		trial.expected.pos += qty * sign
		reduces := (trial.held.pos+trial.expected.pos)*sign <= 0
		return reduces || a.freeWith(h, &trial).Cmp(plus(h.cost(p), h.fee(p.Price, qty))) >= 0
	}
	if !affordable(ordered) {
		if !trim {
			return 0
		}
		lot := h.contract.Lot
		lots := sort.Search(int(ordered/lot), func(n int) bool { return !affordable(market.Qty(n+1) * lot) })
		if p.Qty = market.Qty(lots) * lot; p.Qty < h.contract.MinQty {
			return 0
		}
		a.trimmed++
	}
	if a.atOpen {
		a.expect(p, ordered)
	}
	return p.Qty
}

// Selling implements sim.BuyingPower.
func (a *cashAccount) Selling() bool { return !a.immediate.empty() }

func (a *cashAccount) hasSales() bool { return !a.immediate.empty() || !a.resting.empty() }

// requested notes an order that may free cash. It is called before the order reaches the venue.
// a may be nil.
func (a *cashAccount) requested(in *risk.Intent) {
	if a == nil {
		return
	}
	h := a.index.Get(in.Instrument)
	if h == nil || in.Type == market.Stop || (*h).held.pos*market.Qty(in.Side.Sign()) >= 0 || in.Amends != (risk.Amends{}) {
		return
	}
	switch key := (intentKey{in.Strategy, in.Cause}); {
	case a.immediate.has(key) || a.resting.has(key): // it is repeated
	case in.Type == market.Market || in.TIF == market.IOC || in.TIF == market.FOK:
		a.immediate.add(key)
	default:
		a.resting.add(key)
	}
}

// forgetSales is called when the process that requested them has died. a may be nil.
func (a *cashAccount) forgetSales() {
	if a != nil {
		a.resting, a.immediate = newIntentCounts(), newIntentCounts()
	}
}

// apply forgets a sale that has ended, and passes e to the budgets.
func (a *cashAccount) apply(e *orders.Event) {
	if a.budgets != nil {
		a.budgets.apply(e)
	}
	unsent := e.Kind == orders.EventRefused || e.Kind == orders.EventUnsent || e.Kind == orders.EventRepeated && e.Leaves == 0
	if e.Kind == orders.EventClosed || unsent && (e.Order == "" || e.Request == "" || e.Request == e.Order) {
		if key := (intentKey{e.Strategy, e.Cause}); !a.immediate.remove(key) {
			a.resting.remove(key)
		}
	}
}

// fund decides on the orders that were waiting for the opens of bars that end together, with the
// prices of those opens and the proceeds of the sales that fill there. a may be nil.
func (a *cashAccount) fund(bars []closedBar) {
	awaited := false
	for i := 0; a != nil && i < len(bars) && !awaited; i++ {
		awaited = bars[i].series.venue.AwaitsFunding()
	}
	if !awaited {
		return
	}
	a.atOpen = true
	var ordered []*closedBar
	for i := range bars {
		b := &bars[i]
		if a.budgets != nil {
			a.budgets.revalue(&a.holdings[b.series.contract], b.Open)
		}
		a.mark(b.series.contract, b.Open)
		if b.series.venue.HasOrders(b.Instrument) {
			b.series.venue.ExpectOpen(b.Bar)
			ordered = append(ordered, b)
		}
	}
	var byWeight []sim.Purchase
	for _, b := range ordered {
		byWeight = append(byWeight, b.series.venue.FundWhole(b.Bar)...)
	}
	a.apportion(byWeight)
	for i := 0; i < len(ordered) && len(byWeight) > 0; i++ {
		ordered[i].series.venue.Fund(ordered[i].Bar)
	}
	a.atOpen, a.proceeds, a.granted = false, market.Notional{}, nil
	for _, b := range ordered {
		x := &a.holdings[b.series.contract]
		x.expected = quantities{}
		a.touch(x)
	}
}

// lockedPower is the cash account of a paper trading session, under its lock.
type lockedPower struct {
	*cashAccount
	l *Live
}

// Hold implements sim.BuyingPower.
func (p lockedPower) Hold(i market.Instrument, position, buys, sells market.Qty) {
	defer p.l.lock()()
	p.cashAccount.Hold(i, position, buys, sells)
}

// Pay implements sim.BuyingPower.
func (p lockedPower) Pay(x sim.Purchase, fee market.Notional) {
	defer p.l.lock()()
	p.cashAccount.Pay(x, fee)
}

// Check implements sim.BuyingPower.
func (p lockedPower) Check(x sim.Purchase) sim.Funding {
	defer p.l.lock()()
	return p.cashAccount.Check(x)
}

// Afford implements sim.BuyingPower. Expect and Selling are called only for history files.
func (p lockedPower) Afford(x sim.Purchase, trim bool) market.Qty {
	defer p.l.lock()()
	return p.cashAccount.Afford(x, trim)
}

// credit adds an amount in a contract's currency, such as a dividend, to the cash of a strategy.
func (r *runner) credit(name string, contract int, amount market.Notional) (err error) {
	if to, currency := r.plan.Risk.Controls.Currencies, r.plan.Contracts[contract].Currency; to.Base != "" && currency != to.Base {
		if amount, err = amount.Share(market.Qty(to.Rates[currency]), market.Unit, false); err != nil {
			return err
		}
	}
	if a := r.follower.cash; a != nil {
		if a.cash, err = a.cash.Add(amount); err != nil {
			return err
		}
	}
	return r.node.Credit(name, amount)
}
