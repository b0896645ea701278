package orders

import (
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// VenueRules are a venue's rules about the orders that one account may have open together. The
// Manager refuses an order that would break one, so that it does not count as a rejection. If the
// orders in its way are about to end, it waits for them instead. The zero value has no rules.
type VenueRules struct {
	// NoWashTrades forbids a stop order beside an opposite order, unless both have limit prices and the
	// buy limit is the lower one.
	NoWashTrades bool
	// NoReversal forbids orders that together could take the account's position through zero, and
	// opposite orders while it is flat. Strategies then cannot take opposite positions, because each
	// could prevent the other's exit.
	NoReversal bool
	// ImmediateReversal exempts from NoReversal an IOC order that is alone in its instrument. It is for
	// a backtest on history files, in which the second of two orders would fill a whole bar late.
	ImmediateReversal bool
	// CashOnly states that the cash must cover a purchase at its limit price. The Manager then lowers
	// the limit of an immediate order to fit. It needs Deps.Quote and Deps.Contract. Positions are then
	// spot balances: they have no splits, and a purchase may pay its fee from what it receives.
	CashOnly bool
	// Balances states that the venue has balances instead of positions, so that a position report
	// covers only the instruments of Deps.Contract.
	Balances bool
	// MaxStops, if not nil, returns how many stop orders may be open in an instrument, or 0 for no
	// limit. Each bracket with a stop-loss counts from its entry on. It must not block.
	MaxStops func(market.Instrument) int
	// TIFs lists the times in force that the venue offers; empty means all.
	TIFs []market.TIF
	// MinValue, if not nil, returns the smallest value of an order. It must not block.
	MinValue func(market.Instrument) market.Notional
	// MaxStopQty, if not nil, returns the largest stop-market order, or 0 for no limit. It must not block.
	MaxStopQty func(market.Instrument) market.Qty
	// NoStopMarket states that the venue has no stop-market orders, so that a bracket cannot have a stop.
	NoStopMarket bool
	// ChangedTerms, if not nil, returns the contract to which exits are rounded, if the venue no longer
	// accepts the configured one. It must not block.
	ChangedTerms func(market.Instrument) (market.Contract, bool)
	// Terms, if not nil, returns all that the venue accepts in an instrument now. It takes the place of
	// MinValue, MaxStopQty, NoStopMarket and ChangedTerms. It is runtime plumbing, and must not block.
	Terms func(market.Instrument) ordersize.Terms
}

// Reasons why an order is refused under [VenueRules].
const (
	ReasonWashTrade       Reason = "WASH_TRADE"
	ReasonReversal        Reason = "REVERSAL"
	ReasonOpposite        Reason = "OPPOSITE_POSITION" // another strategy of the account holds the other side
	ReasonMaxStops        Reason = "MAX_STOPS"
	ReasonSmallStop       Reason = "STOP_TOO_SMALL"   // the stop of the entry's bracket would be below the minimum value
	ReasonLargeStop       Reason = "STOP_TOO_LARGE"   // that stop would be above the maximum quantity
	ReasonUnsupportedStop Reason = "STOP_UNSUPPORTED" // the venue has no such order
)

// openOrder is what the rules need to know of an order that is open or waits to be placed.
type openOrder struct {
	exitKey
	qty    market.Qty
	limit  market.Price // 0 if it has none
	stop   bool
	ending bool // it is being cancelled, or does not rest
	parent risk.Cause
	live   *order // nil if it waits to be placed
}

func openOrderOf(n *New) openOrder {
	return openOrder{exitKey: n.exitKey(), qty: n.Qty, limit: n.Price, stop: n.Type == market.Stop, ending: immediate(n.TIF), parent: n.Parent}
}

func immediate(tif market.TIF) bool { return tif == market.IOC || tif == market.FOK }

// washes reports whether NoWashTrades forbids o beside other. The gate's self-trade check covers the
// pairs without a stop order.
func (o *openOrder) washes(other *openOrder) bool {
	return o.side != other.side && (o.stop || other.stop) && crosses(o.side, o.limit, other.limit)
}

// brokenRule returns the reason why in cannot be placed beside the open orders of its instrument,
// or "".
func (m *Manager) brokenRule(in *risk.Intent, n *openOrder, open []openOrder) Reason {
	own, all := n.qty, n.qty // open quantity on its side
	var opposite, washes, ownStop bool
	for i := range open {
		switch o := &open[i]; {
		case o.side != n.side:
			opposite, washes = true, washes || n.washes(o)
		case o.strategy == n.strategy:
			own = sumQty(own, o.qty)
			all = sumQty(all, o.qty)
			ownStop = ownStop || o.stop || o.live != nil && m.stops.executesStop(o.live)
		default:
			all = sumQty(all, o.qty)
		}
	}
	rules, held, account := &m.deps.Rules, m.reducible(n.exitKey), m.machine.pos[n.instrument]
	exempt := rules.ImmediateReversal && in.TIF == market.IOC && !n.stop && !opposite && all == n.qty
	switch closable := opposing(account, n.side); {
	case in.LiftStops && held > 0 && own > held && (in.ReduceOnly || ownStop):
		return Reason(risk.CodeReduceOnly)
	case rules.NoWashTrades && washes:
		return ReasonWashTrade
	case rules.NoReversal && own > held && opposing(account-m.positions[n.positionKey], n.side) > 0:
		return ReasonOpposite
	case rules.NoReversal && !exempt && (account == 0 && opposite || closable > 0 && all > closable):
		return ReasonReversal
	case m.stops.exceedsStops(in, open):
		return ReasonMaxStops
	}
	return ""
}

// An order that breaks a rule only because of orders that can give way waits for them to end. Three
// kinds of order give way: a strategy's own protective stops, to an order with Intent.LiftStops; orders
// that add risk, to an exit or a protective stop of any strategy; and those of displaceLimits.

const (
	// maxExitWait is how long an exit waits. Any other order waits for at most its TTL.
	maxExitWait = 10 * time.Second
	// liftedFor is how long a lifted stop stays away after an exit, so that the next one can follow.
	liftedFor = 250 * time.Millisecond
)

// admit checks a new order against the account's other orders. If it returns false, the order has been
// refused or is waiting.
func (m *Manager) admit(w *deferredOrder, in *risk.Intent) bool {
	switch {
	case m.lost.blocks(in):
		m.decide(in, m.timingOf(w), ReasonUnknown)
		return false
	case w.exit && !m.reduces(in): // an order that it waited for has filled
		m.decide(in, m.timingOf(w), Reason(risk.CodeReduceOnly))
		return false
	case m.holdEntry(w, in):
		return false
	case m.takesOrderReserve(in):
		m.decide(in, m.timingOf(w), Reason(risk.CodeOpenOrders))
		return false
	case m.hasOwnersSales() && m.crossesOwnersSale(in):
		m.decide(in, m.timingOf(w), Reason(risk.CodeSelfTrade))
		return false
	case len(m.swaps.underWay) > 0 && m.takesSwapRoom(in):
		m.decide(in, m.timingOf(w), Reason(risk.CodeRate))
		return false
	}
	m.limitIOCsFor(in)
	if !m.admitLift(w, in) || !m.admitByRules(w, in) {
		return false
	}
	if in.Type == market.Stop {
		m.clearWayOfStop(in)
	} else if !m.claims.empty() {
		m.claims.onAdmitted(exitKeyOf(in))
	}
	return true
}

// admitLift clears the way of an exit that lifts stops before the gate has seen it, so that the stops
// stay for as long as other orders block it.
func (m *Manager) admitLift(w *deferredOrder, in *risk.Intent) bool {
	if !in.LiftStops || !m.reduces(in) {
		return true
	}
	switch m.clearWay(in, in.Price) {
	case wayClear:
		return true
	case wayClearing:
		m.awaitWay(w, in, Reason(risk.CodeSelfTrade))
	case wayBlocked:
		m.decide(in, m.timingOf(w), Reason(risk.CodeSelfTrade))
	}
	return false
}

// admitByRules is admit for the venue's rules.
func (m *Manager) admitByRules(w *deferredOrder, in *risk.Intent) bool {
	rules := &m.deps.Rules
	if !in.LiftStops && !rules.NoWashTrades && !rules.NoReversal && (rules.MaxStops == nil || m.stops.stopsNeeded(in) == 0) {
		return true
	}
	book, version := m.stops.versionOf(in.Instrument) // makeWay may end an unsent stop at once
	why, wait := m.makeWay(in)
	n, exit := newOf(in), m.isExit(in)
	deadline := in.Decided + int64(in.TTL)
	if exit {
		deadline = w.since + int64(maxExitWait)
	}
	switch {
	case why == "":
		if w.blocked && exit {
			in.Decided = m.now.Mono
		}
		if w.blocked {
			w.blocked, w.since = false, m.now.Mono
		}
		return true
	case wait && exit && guardable(&n, in.Cause) && m.guards() && why != ReasonMaxStops:
		why = ReasonClosing // it waits as a guarded stop, which a crash does not lose
	case wait && !w.restores && m.now.Mono < deadline && m.mayWait(in):
		w.Intent, w.blocked = *in, true
		w.exit = m.reduces(in)
		if in.LiftStops && book != nil && book.version == version {
			book.awaited = true
			m.deferred.park(w)
		} else {
			m.deferred.add(w)
		}
		return false
	case wait && m.swaps.holdsIn(n.exitKey().positionKey):
		why = ReasonClosing
	case !w.restores && m.isBarredEntry(in):
		why = Reason(risk.CodeReduceOnly) // cancelling the orders in its way would not help
	case why == ReasonReversal:
		why = m.stops.stopRefusal(in, why)
	}
	m.decide(in, m.timingOf(w), why)
	return false
}

// isBarredEntry reports whether in reduces no position, while the gate allows its strategy only exits.
func (m *Manager) isBarredEntry(in *risk.Intent) bool {
	return m.deps.ModeOf != nil && opposing(m.positions[exitKeyOf(in).positionKey], in.Side) == 0 &&
		m.deps.ModeOf(in.Strategy, in.Instrument, m.now) == risk.ReduceOnly
}

// makeWay returns the rule that in breaks, or "". If all orders in its way will end, wait is true and
// makeWay has cancelled those that are due.
func (m *Manager) makeWay(in *risk.Intent) (why Reason, wait bool) {
	n, open := openOrderOf(new(newOf(in))), m.openOrders(in)
	if why = m.brokenRule(in, &n, open); why == "" {
		return "", false
	}
	var due []*order
	staying := slices.DeleteFunc(open, func(o openOrder) bool {
		switch {
		case o.ending:
		case o.live == nil || o.live.foreign || o.live.isLost():
			return false
		case m.stops.lifts(in, &n, &o):
			due = append(due, o.live)
		case m.isExit(in) && n.washes(&o) && m.reducible(o.exitKey) == 0:
			if age := m.now.Mono - o.live.Decided; !n.stop || age < 0 || age >= int64(stoprule.EntryGrace) {
				due = append(due, o.live)
			}
		default:
			return false
		}
		return true
	})
	staying, limits := m.displaceLimits(in, staying)
	if lasting := m.brokenRule(in, &n, staying); lasting != "" {
		return lasting, false
	}
	for _, o := range append(due, limits...) {
		stays := m.refusesLift(in, o)
		if stays == ReasonJournal {
			why = stays
			continue
		}
		if stays != "" {
			return stays, false
		}
		m.stops.onDisplaced(o)
		m.cancelToMakeWay(o, "closed")
		m.stops.logCause(idempotencyKey{o.Strategy, o.cause}, "displaced")
	}
	return why, true
}

// openOrders returns the orders that the rules compare in with: those that are open in its instrument,
// and opposite ones that wait to be placed before it. The venue does not have a lost order, so that counts
// only on the side of in, and only until it is abandoned. A resend is older than every order that waits.
func (m *Manager) openOrders(in *risk.Intent) (open []openOrder) {
	resend := false
	for _, o := range m.machine.liveIn(in.Instrument) {
		if o.isLost() && o.ID == in.ID {
			resend = true
			continue
		}
		qty, _ := o.held()
		if qty == 0 || o.Instrument != in.Instrument || o.abandoned() || o.isLost() && o.Side != in.Side {
			continue
		}
		v := openOrderOf(&o.New)
		v.qty = qty
		v.ending = (v.ending || m.isEnding(o)) && !o.isLost()
		v.live = o
		open = append(open, v)
	}
	if resend {
		return open
	}
	for _, w := range m.deferred.in(in.Instrument) {
		if w.blocked && w.Intent.Side != in.Side {
			v := openOrderOf(new(newOf(&w.Intent)))
			v.ending = !v.stop
			open = append(open, v)
		}
	}
	if m.isExit(in) {
		return open
	}
	return m.stops.appendWaiting(open, in)
}

// hasExit reports whether an immediate order of k is open, or one that lifts stops is waiting.
func (m *Manager) hasExit(k exitKey) bool {
	open := func(o *order) bool { return immediate(o.TIF) && o.exitKey() == k && !o.isLost() }
	waiting := func(w *deferredOrder) bool { return w.Intent.LiftStops && exitKeyOf(&w.Intent) == k }
	return slices.ContainsFunc(m.machine.liveIn(k.instrument), open) || slices.ContainsFunc(m.deferred.in(k.instrument), waiting)
}

// waitingExits returns the quantity of the orders of k that wait for stops to be lifted.
func (m *Manager) waitingExits(k exitKey) (sum market.Qty) {
	for _, w := range m.deferred.in(k.instrument) {
		if w.Intent.LiftStops && exitKeyOf(&w.Intent) == k {
			sum = sumQty(sum, w.Intent.Qty)
		}
	}
	return sum
}

// makeWayForStop starts to end the orders in the way of a stop, and reports whether to wait for them.
func (m *Manager) makeWayForStop(in risk.Intent) (wait bool) {
	m.limitIOCsFor(&in)
	if rules := &m.deps.Rules; rules.NoWashTrades || rules.NoReversal || rules.MaxStops != nil && rules.MaxStops(in.Instrument) > 0 {
		_, wait = m.makeWay(&in)
	}
	return wait
}

// SelfTrade is the self-trade prevention policy. Under every policy, the pre-trade checks refuse a
// new order while that order could execute against a resting order of the account. An order that
// reduces a position always cancels the strategies' entries in its way, and waits for them to end.
type SelfTrade uint8

// The self-trade prevention policies. The zero value is CancelNew.
const (
	CancelNew  SelfTrade = iota // refuse the new order
	CancelOld                   // cancel the resting orders; the new one waits up to Deps.ShortWait
	CancelBoth                  // cancel the resting orders and refuse the new one
)

// cancelCrossing cancels the live orders, of any strategy, that the new order could execute
// against.
func (m *Manager) cancelCrossing(in *risk.Intent, at market.Price) {
	for _, o := range m.crossedBy(in, at) {
		if !o.closing {
			m.cancelFor(o, "self_trade")
		}
	}
}

// crosses reports whether an order could execute against an opposite order with the given limit. A
// zero price crosses everything.
func crosses(s market.Side, at, limit market.Price) bool {
	if at == 0 || limit == 0 {
		return true
	}
	if s == market.Buy {
		return at >= limit
	}
	return at <= limit
}

func (s Scope) holds(strategy string, i market.Instrument) bool {
	return (s.Strategy == "" || s.Strategy == strategy) && (!s.Instrument.Valid() || s.Instrument == i)
}
