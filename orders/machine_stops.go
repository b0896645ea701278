package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// guardedStop is the journalled state of such a stop.
type guardedStop struct {
	New             // the terms when it was last placed; ID is empty if it never was
	day       int32 // trading day on which the strategy placed it
	confirm   bool  // Intent.Confirm
	again     bool  // the venue has accepted an order before ID
	cancelled bool  // it is not placed again, and the position is reported as unprotected
	// moves is true if it has terms that its latest order may lack. Its Qty then includes the fills of
	// that order.
	moves bool
}

// stopSet is the journal record of a guardedStop. A zero stop removes it.
type stopSet struct {
	key  idempotencyKey
	stop guardedStop
}

func (stopSet) input() {}

func (m *Machine) setStop(v stopSet) {
	m.storeStop(v.key, v.stop)
	if v.stop == (guardedStop{}) {
		m.forgetCancels(v.key)
	}
}

func (m *Machine) storeStop(key idempotencyKey, s guardedStop) {
	if m.books != nil {
		old := m.stops[key]
		m.books.onStop(key, &old, &s)
	}
	if s == (guardedStop{}) {
		delete(m.stops, key)
		return
	}
	m.stops[key] = s
}

// isGuarded reports whether o is the latest order of a guarded stop.
func (m *Machine) isGuarded(o *order) bool {
	if len(m.stops) == 0 {
		return false
	}
	s, ok := m.stops[idempotencyKey{o.Strategy, o.cause}]
	return ok && s.ID == o.ID
}

// current returns s with the prices in force and the quantity that has not filled, and its latest
// order if that exists and has not been abandoned.
func (m *Machine) current(s guardedStop) (guardedStop, *order) {
	o := m.find(Ref{ID: s.ID})
	if o == nil || o.abandoned() {
		return s, nil
	}
	if s.moves {
		s.Qty = max(0, s.Qty-o.cum)
		return s, o
	}
	s.Qty = max(0, o.qty-o.cum) + s.trimmed(o)
	if o.Type == market.Stop {
		s.Price, s.StopPrice = o.px, o.stopPrice(false)
	}
	return s, o
}

// withNextOrder returns s as it is once the order id has been placed for it.
func (m *Machine) withNextOrder(s guardedStop, id market.ClOrdID) guardedStop {
	s, last := m.current(s)
	s.again = s.again || last != nil && last.w != wRejected
	s.ID = id
	s.confirm = true
	s.moves = false
	return s
}

// trimmed returns the quantity that was kept out of o, the latest order of the stored s: by a position
// mismatch, by an entry that had not filled, or by the size limits of a closing order.
func (s *guardedStop) trimmed(o *order) market.Qty {
	if o.qty != o.Qty { // its strategy has chosen another quantity since
		return 0
	}
	return max(0, s.Qty-o.Qty)
}

// stopCancel says how an operator cancelled the last order of a guarded stop or of a bracket's stop.
// See operatorCancelKey and boundKey for other uses.
type stopCancel struct {
	liftedAt market.Timestamp // of the flatten's cancel; 0 if there was none
	final    bool             // only the bracket's strategy places the stop again, through an open gate
}

// stopCancelSet is the journal record of a stopCancel. A zero one removes it.
type stopCancelSet struct {
	key idempotencyKey // of the guarded stop, or of the bracket's entry
	stopCancel
}

func (stopCancelSet) input() {}

func (m *Machine) setStopCancel(v stopCancelSet) {
	if v.stopCancel == (stopCancel{}) {
		delete(m.stopCancels, v.key)
		return
	}
	m.stopCancels[v.key] = v.stopCancel
}

// A bracket is an entry order with exit levels. The strategy runtime sends the exit orders, as
// children of the entry. The order manager only stores the levels, so that they survive a restart.

// Exits holds the stop-loss and take-profit prices of a bracket order. A zero price means that the
// bracket has no such exit.
type Exits struct {
	StopLoss, TakeProfit market.Price
	// Trail is the distance at which the strategy runtime moves StopLoss after the market, or 0.
	Trail market.Price
	// FromFill marks StopLoss as an estimate, to be set to Trail from the entry's price once that fills.
	FromFill bool
}

// SetExits is a [Message] that journals the stop-loss and take-profit prices of a bracket. Entry is
// the idempotency key of the entry order. Send SetExits before that order, so that a crash cannot
// leave the order without its exit prices.
//
// A zero Exits value ends the bracket. Until the bracket ends, the order manager keeps the entry
// and exit orders in memory, even if they are closed.
type SetExits struct {
	Strategy string
	Entry    risk.Cause
	Exits    Exits
	// Alive, if not nil, returns an error if the strategy has stopped. The request is then dropped.
	Alive func() error
}

// Bracket is the state of a bracket order (an entry order with stop-loss and take-profit exits), as
// recovered from the journal. If the entry order was never placed, only Entry and Exits are set.
type Bracket struct {
	Entry      risk.Cause
	Exits      Exits
	Instrument market.Instrument
	Side       market.Side // of the entry
	Filled     market.Qty  // executed quantity of the entry
	Children   []Child     // exit orders that are open or have fills, oldest first
}

// Child is an exit order of a [Bracket], with its executed quantity. A child with the zero Cause is a
// fee that the venue took from the bracket's quantity.
type Child struct {
	Cause risk.Cause
	Cum   market.Qty
}

// exitsSet is the journal record of a SetExits.
type exitsSet struct {
	entry idempotencyKey
	Exits
}

func (SetExits) orderMessage() {}
func (exitsSet) input()        {}

func (m *Machine) setExits(v exitsSet) {
	if v.Exits == (Exits{}) {
		delete(m.brackets, v.entry)
		m.forgetCancels(v.entry)
		return
	}
	m.brackets[v.entry] = v.Exits
}

// inBracket reports whether o is the entry or an exit of a bracket that has not ended.
func (m *Machine) inBracket(o *order) bool {
	if len(m.brackets) == 0 {
		return false
	}
	_, entry := m.brackets[idempotencyKey{o.Strategy, o.cause}]
	_, exit := m.brackets[idempotencyKey{o.Strategy, o.Parent}]
	return entry || exit
}

// isBracketExit reports whether e is about an exit order of a bracket that has not ended.
func (m *Machine) isBracketExit(e *Event) bool {
	o := m.find(Ref{ID: e.Order, OrderID: e.OrderID})
	return o != nil && o.ReduceOnly && m.brackets[idempotencyKey{o.Strategy, o.Parent}] != Exits{}
}

// bracketsOf returns a strategy's brackets, oldest first, and then those without an entry order.
func (m *Machine) bracketsOf(strategy string) []Bracket {
	if len(m.brackets) == 0 {
		return nil
	}
	var out []Bracket
	at := map[risk.Cause]int{}
	for o := range m.each(m.bracketPages()) {
		if o.Strategy != strategy || o.neverArrived() { // a later order may have its key
			continue
		}
		if exits, ok := m.brackets[idempotencyKey{strategy, o.cause}]; ok {
			at[o.cause] = len(out)
			exits.FromFill = m.startsFromFill(idempotencyKey{strategy, o.cause})
			out = append(out, Bracket{Entry: o.cause, Exits: exits, Instrument: o.Instrument, Side: o.Side, Filled: o.cum})
		} else if n, ok := at[o.Parent]; ok && (o.cum != 0 || !o.closed()) {
			out[n].Children = append(out[n].Children, Child{o.cause, o.cum})
		}
	}
	placed := len(out)
	for key, exits := range m.brackets {
		if _, ok := at[key.cause]; !ok && key.strategy == strategy && !m.isFromFillMarker(key) {
			out = append(out, Bracket{Entry: key.cause, Exits: exits})
		}
	}
	slices.SortFunc(out[placed:], func(a, b Bracket) int { return slices.Compare(a.Entry[:], b.Entry[:]) })
	return out
}

// Exits.FromFill is stored as a second bracket without levels, under a key that no order has. The
// journal's format thus stays readable by older nodes, which discard such a bracket.

// fromFillKey maps the key of an entry to that of its marker, and back.
func fromFillKey(key idempotencyKey) idempotencyKey {
	for n := range key.cause {
		key.cause[n] ^= 0xFF
	}
	return key
}

func (m *Machine) isFromFillMarker(key idempotencyKey) bool {
	marker := m.brackets[key]
	return marker.Trail != 0 && marker.StopLoss == 0 && m.brackets[fromFillKey(key)].Trail != 0
}

func (m *Machine) startsFromFill(entry idempotencyKey) bool {
	return m.isFromFillMarker(fromFillKey(entry))
}
