package orders

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders/internal/protect"
	"github.com/failshut/failshut/risk"
)

// ResolveOrder journals and applies a manual resolution of an UNKNOWN order.
type ResolveOrder struct {
	Resolve
	// Reply, if not nil, is called once on the Manager's goroutine, when the journal record is on
	// disk or the request is refused. Reply must not block.
	Reply func(Signed)
}

// AcceptDifference journals and applies an operator's acceptance of a reconciliation break.
type AcceptDifference struct {
	Accept
	Reply func(Signed) // see ResolveOrder.Reply
}

func (ResolveOrder) orderMessage()     {}
func (AcceptDifference) orderMessage() {}

// Signed is the result of an operator's manual correction: a [ResolveOrder], [AcceptDifference] or
// [AdjustPosition] message.
type Signed struct {
	Refused Reason // why the request was refused; empty on success
	ID      market.ClOrdID
	LSN     journal.LSN // position of the request's journal record

	From, To              Status
	HeldBefore, HeldAfter market.Qty

	Unknown, Differences int // counts for the account after the request

	Repeated bool // the adjustment had been applied before; nothing changed
}

// pendingReply is a reply that waits for its journal record to become durable.
type pendingReply struct {
	Signed
	reply func(Signed)
}

func (m *Manager) resolveOrder(v ResolveOrder) {
	why := m.machine.RefusesResolve(&v.Resolve)
	if why == "" && m.resends.sending(m.machine.find(v.Of)) {
		why = ReasonResending
	}
	if why != "" {
		m.answerSigned(v.Reply, Signed{Refused: why, ID: v.Of.ID})
		return
	}
	m.sign(m.machine.find(v.Of), v.Resolve, v.Reply)
}

func (m *Manager) acceptDifference(v AcceptDifference) {
	o, disputed := m.reconcile.findDifference(v.Difference)
	switch {
	case o == nil:
		m.answerSigned(v.Reply, Signed{Refused: ReasonNoOrder})
	case v.By == "" || v.Why == "":
		m.answerSigned(v.Reply, Signed{Refused: ReasonInvalid, ID: o.ID})
	case m.sign(o, v.Accept, v.Reply):
		m.reconcile.endDispute(disputed)
	}
}

// sign journals and applies an operator's request. It refuses the request if the append fails,
// because a restart would undo it.
func (m *Manager) sign(o *order, in Input, reply func(Signed)) (applied bool) {
	held, _ := o.held()
	s := Signed{ID: o.ID, From: o.status(), HeldBefore: held}
	lsn, err := m.append(in)
	if err != nil {
		s.Refused = ReasonJournal
		m.answerSigned(reply, s)
		return false
	}
	m.step(in)
	s.LSN, s.To = lsn, o.status()
	s.HeldAfter, _ = o.held()
	s.Unknown, s.Differences = m.machine.Unknown(), m.machine.foreigns
	m.replies = append(m.replies, pendingReply{s, reply})
	// Orders are refused until a new list arrives. One that is under way is repeated when it ends.
	if len(m.lists) == 0 {
		m.step(AskAll{})
	}
	return true
}

func (m *Manager) answerSigned(reply func(Signed), s Signed) {
	s.Unknown, s.Differences = m.machine.Unknown(), m.machine.foreigns
	if reply != nil {
		reply(s)
	}
}

// flushReplies sends the replies whose records are durable, and refuses the rest if the journal has
// failed.
func (m *Manager) flushReplies() {
	for len(m.replies) > 0 {
		u := m.replies[0]
		switch {
		case u.LSN <= m.secured():
		case m.deps.Log.State() != journal.OK:
			u.Refused = ReasonJournal
		default:
			return
		}
		m.replies = m.replies[1:]
		if m.beforeReply != nil {
			m.beforeReply()
		}
		if u.reply != nil {
			u.reply(u.Signed)
		}
	}
}

// Adjustment changes a position without an order: opening holdings or a manual trade (Qty and
// Price), or a split (NewShares and OldShares).
type Adjustment struct {
	Key        string // idempotency key, at most 256 bytes: an account applies each key once
	Instrument market.Instrument

	Strategy string       // receives the change as a fill; empty selects Deps.Heir
	Qty      market.Qty   // signed change of the position
	Price    market.Price // cost per unit
	Mark     market.Price // price from which loss limits count, for holdings bought earlier; 0 means Price

	// NewShares and OldShares describe a stock split: every OldShares shares become NewShares
	// shares. The split applies to all strategies and leaves the total cost unchanged. The caller
	// must check that the market already quotes the new shares.
	NewShares, OldShares int64

	By, Why string // operator and reason, each required and at most 1,024 bytes
}

// NoStrategy is the Adjustment.Strategy that selects the position which belongs to no strategy,
// such as the fills of orders that were discovered at the venue.
const NoStrategy = "-"

// AdjustPosition is a [Message] that asks the order manager to journal and apply an [Adjustment], a
// position change made without an order.
type AdjustPosition struct {
	Adjustment
	// Stop, if not 0, is the price of a stop for the part of the strategy's position that has none after the
	// adjustment. Qty and Price may then be 0. ReasonSmallStop means that there is no such part.
	Stop market.Price
	// Reply is called once, when the journal record is on disk or the adjustment is refused. It
	// must not block. HeldBefore and HeldAfter are the account's position in the instrument.
	// ReasonKnown means that the venue has reported the trade, and its strategies have received it.
	// ReasonUnknown means that the trade could be the fill of an UNKNOWN order; see [ResolveOrder].
	Reply func(Signed)
}

func (AdjustPosition) orderMessage() {}

// splitter is a Gate that remembers prices, which a split makes obsolete.
type splitter interface {
	Split(i market.Instrument, newShares, oldShares int64)
}

var _ splitter = (*risk.Gate)(nil)

func (a Adjustment) isSplit() bool { return a.NewShares != 0 || a.OldShares != 0 }

// terms returns a without the fields that may differ in a retry.
func (a Adjustment) terms() Adjustment {
	a.Mark, a.By, a.Why = 0, "", ""
	return a
}

func (a Adjustment) valid() bool {
	switch {
	case a.Key == "" || a.By == "" || a.Why == "" || !a.Instrument.Valid(),
		max(len(a.Key), len(a.Strategy)) > maxID, max(len(a.By), len(a.Why)) > maxText:
		return false
	case a.isSplit():
		return min(a.NewShares, a.OldShares) > 0 && a.NewShares != a.OldShares &&
			a.Strategy == "" && a.Qty == 0 && a.Price == 0 && a.Mark == 0
	}
	return a.Qty != 0 && a.Qty != math.MinInt64 && a.Price > 0 && a.Mark >= 0
}

func (m *Manager) adjustPosition(v AdjustPosition) {
	before := m.machine.pos[v.Instrument]
	s := Signed{HeldBefore: before, HeldAfter: before}
	record := adjusted{Adjustment: v.Adjustment, id: m.nextID(), owner: v.Strategy}
	if v.Strategy == NoStrategy {
		record.owner = ""
	} else if v.Strategy == "" && m.deps.Heir != nil {
		record.owner = m.deps.Heir(v.Instrument)
	}
	adjusts := v.Stop == 0 || v.Qty != 0 || v.isSplit()
	applies := adjusts && (!v.valid() || m.machine.adjustments[v.Key] != v.terms())
	var by market.Qty
	if applies {
		s.Refused = m.refusesAdjustment(&record)
		by = v.Qty
	}
	k, stop, why := m.stopOfAdjustment(&record, by, v.Stop)
	s.Refused = cmp.Or(s.Refused, why)
	s.Repeated = !applies && stop.Qty == 0
	if s.Refused == "" && m.hasBacklog() {
		s.Refused = ReasonJournal
	}
	if s.Refused == "" && adjusts { // a retry is journalled too, so its reply waits until the original is durable
		if _, err := m.append(record); err != nil {
			s.Refused = ReasonJournal
		}
	}
	if s.Refused != "" {
		m.answerSigned(v.Reply, s)
		return
	}
	s.LSN = m.lastRecord()
	if applies {
		m.applyAdjustment(record)
		m.stops.oweStop(positionKey{record.owner, v.Instrument}, by, owedForAdjustment)
	}
	if stop.Qty > 0 {
		if m.stops.addPositionStop(k, operatorStopKey(&record).cause, stop) != nil {
			s.Refused = ReasonJournal
		}
		s.LSN = m.lastRecord()
	}
	s.HeldAfter, s.Unknown, s.Differences = m.machine.pos[v.Instrument], m.machine.Unknown(), m.machine.foreigns
	m.replies = append(m.replies, pendingReply{s, v.Reply})
}

// refusesAdjustment returns why an operator's new adjustment is refused, or "".
func (m *Manager) refusesAdjustment(v *adjusted) Reason {
	if why := m.machine.refusesAdjustment(v); why != "" {
		return why
	}
	switch {
	case !m.reconcile.mismatched(v.Instrument) && m.machine.repeatsManualExit(v):
		return ReasonKnown
	case m.deps.Rules.CashOnly && v.Qty < 0 && sumQty(m.positions[positionKey{v.owner, v.Instrument}], v.Qty) < 0:
		return reasonNoShort // its strategy would buy the difference
	case m.awaitsUnrecordedFills():
		return Reason(risk.CodeReconciling)
	case m.machine.mayRepeatUnknownFill(v):
		return ReasonUnknown
	}
	return ""
}

// stopOfAdjustment returns the stop at price that is to follow v, which has yet to change its position by
// the signed quantity by. Its quantity is 0 if there is no price, or if the request is a retry.
func (m *Manager) stopOfAdjustment(v *adjusted, by market.Qty, price market.Price) (exitKey, protect.Terms, Reason) {
	if price == 0 {
		return exitKey{}, protect.Terms{}, ""
	}
	k, t, why := m.stops.operatorStop(positionKey{v.owner, v.Instrument}, by, price)
	switch placed := m.stops.operatorStopPrice(v); {
	case v.isSplit() || v.Key == "":
		return k, protect.Terms{}, ReasonInvalid
	case placed == price, placed == t.StopPrice && placed != 0:
		return k, protect.Terms{}, ""
	case placed != 0:
		return k, protect.Terms{}, ReasonDuplicate
	}
	return k, t, why
}

// awaitsUnrecordedFills reports whether the venue has yet to resend reports, which in horizon mode
// may be fills of orders that the journal has lost. An adjustment for one would count twice.
func (m *Manager) awaitsUnrecordedFills() bool {
	resending := m.machine.session == sessionRecovering
	return resending && m.deps.Block > 0 || m.machine.sought > 0 && (resending || m.machine.session == sessionDown)
}

// adjustItself journals and applies an adjustment of the Manager's own, and reports whether it could.
func (m *Manager) adjustItself(k positionKey, by market.Qty, price market.Price, why string) bool {
	id := m.nextID()
	v := adjusted{id: id, owner: k.strategy, Adjustment: Adjustment{
		Key: string(id), Instrument: k.instrument, Strategy: cmp.Or(k.strategy, NoStrategy), Qty: by, Price: price, By: byOrderManager, Why: why,
	}}
	if m.hasBacklog() || m.machine.refusesAdjustment(&v) != "" {
		return false
	}
	if _, err := m.append(v); err != nil {
		return false
	}
	m.applyAdjustment(v)
	return true
}

func (m *Manager) applyAdjustment(v adjusted) {
	m.reconcile.onAdjustment()
	m.inheriting = true
	m.step(v)
	m.inheriting = false
	if v.isSplit() {
		for key := range m.machine.carried {
			m.rows.stale[key] = true
		}
		if g, ok := m.deps.Gate.(splitter); ok {
			g.Split(v.Instrument, v.NewShares, v.OldShares)
		}
		m.restore()
	} else {
		m.stops.onAdjustment(v.owner, v.Instrument)
	}
	if f := m.deps.Events.Adjusted; f != nil {
		f(v.Adjustment)
	}
}

// ApplyAction is a [Message] that applies a split or a dividend in a backtest. Unlike an
// [Adjustment] it also restates the open orders, which is safe only because the sender changes the
// venue and the market price in the same instant, with no request in flight. It is not journalled,
// so only a Manager whose journal discards its records accepts it.
type ApplyAction struct {
	Action   market.CorporateAction
	Contract market.Contract
	// Delisted closes every position at Action.Close, as a fraction, and changes nothing else.
	Delisted bool
	// Reply is called once, with the positions sorted by strategy, before the events of the sale of
	// fractions. It must not block.
	Reply func([]Entitlement, error)
}

func (ApplyAction) orderMessage() {}

// Entitlement is the effect of a corporate action on the position of one strategy.
type Entitlement struct {
	Strategy      string
	Before, After market.Qty
	Fraction      market.Qty // the part of After that is less than a lot; a fill closes it
}

func (m *Manager) applyAction(v ApplyAction) {
	a := v.Action
	if !m.discards() {
		v.Reply(nil, errors.New("corporate actions apply only to a backtest"))
		return
	}
	held := m.entitlements(a.Instrument)
	if v.Delisted {
		for n := range held {
			held[n].Fraction = held[n].Before
		}
		m.closeFractions(v, held)
		return
	}
	split := Adjustment{Instrument: a.Instrument, NewShares: a.NewShares, OldShares: a.OldShares}
	if a.IsSplit() {
		if _, _, fits := m.machine.afterSplit(split); !fits {
			v.Reply(nil, fmt.Errorf("%w: the position after the split", market.ErrOverflow))
			return
		}
	}
	for _, e := range held {
		m.payDividend(a, e)
	}
	m.restateOrders(a, v.Contract)
	levels := m.stops.levelsIn(a.Instrument) // a split ends them
	if g, ok := m.deps.Gate.(splitter); ok {
		g.Split(a.Instrument, 1, 1) // discards the old prices; no loss figure mixes old and new units
	}
	if a.IsSplit() {
		m.stops.restateBrackets(a, v.Contract, held)
		m.adjustForAction(split, "")
		m.restore()
		for n := range held {
			e := &held[n]
			e.After = m.positions[positionKey{e.Strategy, a.Instrument}]
			e.Fraction = e.After - v.Contract.ToLot(e.After)
		}
	}
	m.stops.restateLevels(levels, a, v.Contract)
	m.closeFractions(v, held)
}

// closeFractions answers v, and then closes the fraction of each position with a fill.
func (m *Manager) closeFractions(v ApplyAction, held []Entitlement) {
	a := v.Action
	v.Reply(held, nil)
	for _, e := range held {
		if e.Fraction != 0 {
			m.adjustForAction(Adjustment{Instrument: a.Instrument, Qty: -e.Fraction, Price: max(1, a.Price(a.Close))}, e.Strategy)
		}
	}
}

// entitlements returns the open positions in i, unchanged.
func (m *Manager) entitlements(i market.Instrument) (out []Entitlement) {
	for _, strategy := range m.owners.of(m.positions) {
		if qty := m.positions[positionKey{strategy, i}]; qty != 0 {
			out = append(out, Entitlement{Strategy: strategy, Before: qty, After: qty})
		}
	}
	return out
}

// positionOwners caches the strategies that have an entry in the positions, which only grow between
// two restores. A corporate action would otherwise visit every position.
type positionOwners struct {
	names   []string // sorted
	entries int      // of the positions when names was made
}

func (o *positionOwners) of(positions map[positionKey]market.Qty) []string {
	if len(positions) != o.entries {
		o.entries = len(positions)
		for key := range positions {
			if at, found := slices.BinarySearch(o.names, key.strategy); !found {
				o.names = slices.Insert(o.names, at, key.strategy)
			}
		}
	}
	return o.names
}

// payDividend books a dividend as proceeds, or for a short position as a cost, so that the loss
// limits do not take the fall of the price for a loss.
func (m *Manager) payDividend(a market.CorporateAction, e Entitlement) {
	if a.Dividend == 0 {
		return
	}
	side, size := market.Buy, e.Before
	if size < 0 {
		side, size = market.Sell, -size
	}
	m.machine.carriedOf(positionKey{e.Strategy, a.Instrument}).turned(side.Opposite()).cost.add(size, a.Dividend)
	m.deps.Gate.Execute(risk.Execution{Strategy: e.Strategy, Instrument: a.Instrument, Side: side, Was: size, WasPrice: a.Dividend})
}

// restateOrders gives the open orders the terms that the venue is about to report. What they have
// executed stays in the old units. The venue cancels an order of which less than a lot is left.
func (m *Manager) restateOrders(a market.CorporateAction, c market.Contract) {
	for _, o := range m.machine.sweep() {
		if o.Instrument != a.Instrument || o.closed() {
			continue
		}
		if leaves, limit, stop := a.Order(c, o.Side, o.qty-o.cum, o.px, o.stopPrice(false)); leaves > 0 {
			o.qty, o.worst, o.px = sumQty(o.cum, leaves), sumQty(o.cum, leaves), limit
			o.adoptStopPrice(stop)
		}
	}
}

// adjustForAction applies an adjustment as an operator's would be, without notifying the node.
func (m *Manager) adjustForAction(a Adjustment, owner string) {
	id := m.nextID()
	a.Key, a.By, a.Why = string(id), "backtest", "corporate action"
	m.inheriting = true
	m.step(adjusted{a, id, owner})
	m.inheriting = false
}
