package exec

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file implements the option Protect of a target. Its level is the stop price for the whole
// position, and the order manager owns that stop. Each entry of the target carries the level, so
// that no fill can precede it. A move is a request without a quantity, which changes the level of a
// position that is held.
//
// The order manager keeps the level, and places the stop under a key of its own
// (stoprule.IsPositionKey). A level ends when the order manager drops it, for example because that
// stop is cancelled. The Executor only remembers what it has requested, to avoid repeating a move.
//
// protect buffers a move in levelMoves, and Flush submits it through sendLevels. A move is a
// risk.Intent with the level in Protect. It has nothing to do with the stop moves of
// stops_moves.go.

// levelMoves holds the requests that move levels. The zero value is empty.
type levelMoves struct {
	pending []risk.Intent                      // of the current handler call
	latest  map[market.Instrument]market.Price // pending or sent, and so not worth repeating
	moved   map[market.Instrument]bool         // since the level last ended; see endLevel

	// everRequested is whether this run has requested a level, whose stop the blotter lacks until it is accepted.
	everRequested bool
}

func (m *levelMoves) add(in risk.Intent) {
	if m.latest == nil {
		m.latest = map[market.Instrument]market.Price{}
		m.moved = map[market.Instrument]bool{}
	}
	m.pending = append(m.pending, in)
	m.latest[in.Instrument] = in.Protect
	m.moved[in.Instrument] = true
	m.everRequested = true
}

// addStop requests a single stop for the present position at the price in.Protect. ReduceOnly marks
// the request as one that sets no level. It restores a stop that was cancelled for a failed exit.
func (m *levelMoves) addStop(in risk.Intent) {
	in.ReduceOnly = true
	m.pending = append(m.pending, in)
}

// forget must be called after anything that may have ended the level in i. The next call of Target
// then sends its level even if the price is unchanged.
func (m *levelMoves) forget(i market.Instrument) { delete(m.latest, i) }

// withdraw is forget, and also drops the pending moves in i.
func (m *levelMoves) withdraw(i market.Instrument) {
	m.forget(i)
	m.pending = slices.DeleteFunc(m.pending, func(in risk.Intent) bool { return in.Instrument == i })
}

// takeMoved reports whether a move in i has been requested since takeMoved was last called.
func (m *levelMoves) takeMoved(i market.Instrument) bool {
	moved := m.moved[i]
	delete(m.moved, i)
	return moved
}

func (m *levelMoves) take() (pending []risk.Intent) {
	pending, m.pending = m.pending, nil
	return pending
}

func (m *levelMoves) discard() {
	for _, in := range m.take() {
		m.forget(in.Instrument)
	}
}

// protect applies the level of a call of Target: it moves the stop if that side is held or being
// entered.
func (x *Executor) protect(i market.Instrument, qty market.Qty, o *target.Options) {
	// sign is the direction of the wanted position, side that of its stop, and held is positive if
	// the present position has that direction.
	sign := cmp.Or(cmp.Compare(o.Weight, 0), cmp.Compare(qty, 0))
	side, held := signed.Side(market.Qty(-sign)), x.run.Blotter.Position(i)*market.Qty(sign)
	a := x.goalsOf(i)[targetSlot]
	entering := a != nil && a.hasOrder() && x.hasOrderOn(a, side.Opposite())
	if sign == 0 || held <= 0 && !entering || !x.run.Trading() {
		return
	}
	in := risk.Intent{Instrument: i, Side: side, Type: market.Stop, Protect: x.levelOnTick(i, side, o.Stop)}
	// A cancel ends the level, so it has to be sent again even if it is unchanged.
	// keepPositionStop withdraws a cancel that is still held back, and reports whether it found one.
	if x.opening.keepPositionStop(i) || slices.ContainsFunc(x.run.Blotter.In(i), isClosingStop) {
		x.levels.forget(i)
	}
	if in.Protect == x.levels.latest[i] {
		return
	}
	if reason := x.moveRefusal(&in, held > 0, o); reason != "" {
		x.refuse(request.Order{Intent: in, Key: x.run.NextKey()}, reason)
		return
	}
	x.run.Uncommitted.Need(run.CommitBeforeOrders)
	x.levels.add(in)
}

func isClosingStop(w *blotter.OpenOrder) bool { return w.Closing && w.StopPrice != 0 }

// levelOnTick rounds the level of a stop on side so that it is no looser, or returns
// target.InvalidLevel.
func (x *Executor) levelOnTick(i market.Instrument, side market.Side, level market.Price) market.Price {
	c := x.run.Contract(i)
	price, err := c.ToTick(level, side == market.Sell)
	// A Price counts billionths, so a level below one tick is probably an unscaled number such as 95.
	if level < max(1, c.Tick) || err != nil || price <= 0 {
		return target.InvalidLevel
	}
	return price
}

// moveRefusal returns why the current handler may not move a level as in asks, or "". A level that
// the market has passed closes the position, so it must come from current state and a timely event.
// held is true if the position to protect already exists.
func (x *Executor) moveRefusal(in *risk.Intent, held bool, o *target.Options) string {
	i := in.Instrument
	passed := x.downtime.passed(&risk.Intent{Instrument: i, Side: in.Side, StopPrice: in.Protect})
	loosens := func(w *blotter.OpenOrder) bool {
		return w.Side == in.Side && x.run.Blotter.Protects(&w.Working) &&
			!request.AtOrPast(w.Side, w.StopPrice, in.Protect)
	}
	switch {
	case in.Protect == target.InvalidLevel, passed && !held:
		return request.ReasonBadProtect
	// The event is late, and the present stop protects a fill that happened after it.
	case x.protectsLaterFill(i):
		return request.EndedLate
	// A strategy that is suspended because it has lost its state may only tighten its stop.
	case x.StateLost() && (passed || slices.ContainsFunc(x.run.Blotter.In(i), loosens)):
		return reasonStateLost
	// The event is too late to add risk (o.Late), or the run has no standing targets.
	case passed && (o.Late || !x.run.TargetsStand()):
		return string(risk.CodeStopReached)
	}
	return ""
}

// sendLevels submits the pending moves. They follow the orders, which may lift the stop anyway.
func (x *Executor) sendLevels() {
	for _, in := range x.levels.take() {
		if err := x.sendLevel(in); err != nil {
			x.levels.forget(in.Instrument)
			x.refuse(request.Order{Intent: in, Key: x.run.NextKey()}, reasonOf(err))
		}
	}
}

func (x *Executor) sendLevel(in risk.Intent) error {
	to := x.run.Route(in.Instrument)
	in.Amends.Of = stoprule.PositionKey("") // it creates no order
	x.complete(&in, risk.Cause{}, to.Account)
	return to.Desk.Place(in)
}

// endLevel is called after a cancel that ends the level in i. The cancel can reach the order
// manager before an earlier move, which would then set the level again. So if there has been a
// move, endLevel also sends stoprule.EndLevel, which takes the same path as moves and arrives after
// them. It is sent at once, so it precedes the buffered orders of the current handler.
func (x *Executor) endLevel(i market.Instrument) {
	if x.levels.takeMoved(i) {
		// If this fails, the position at worst keeps a stop.
		_ = x.sendLevel(risk.Intent{Instrument: i, Type: market.Stop, Protect: stoprule.EndLevel})
	}
}

// protectEntry gives the level of a target to its order in, unless that only reduces the position.
// It reports false if the stop would trigger as soon as the order has filled: a repeated target
// would buy back what its stop has sold, again and again. A reversal is then cut to the part that
// closes.
func (x *Executor) protectEntry(in *risk.Intent, level market.Price) bool {
	i, side := in.Instrument, in.Side.Opposite()
	closes := x.run.Blotter.Position(i) * market.Qty(side.Sign())
	if level == 0 || in.Qty <= closes {
		return true
	}
	level = x.levelOnTick(i, side, level)
	reached := func(price market.Price) bool { return price != 0 && request.AtOrPast(side, price, level) }
	if level != target.InvalidLevel && !reached(x.run.TradablePrice(i, side)) && !reached(in.Price) {
		in.Protect = level
		x.levels.everRequested = true
		return true
	}
	if closes = x.run.SizingOf(i, closes).Round(closes); closes > 0 {
		in.Qty = closes
		in.ReduceOnly = true
	}
	return closes > 0
}

// trackPositionStop handles an order event that the blotter has applied. A fill or the end of an
// order may have ended the level. A stop that the order manager has placed for a level is added to
// the blotter here, because no request of the strategy has put it there.
func (x *Executor) trackPositionStop(e *orders.Event, ended bool) {
	if len(x.levels.latest) > 0 && (ended || e.LastQty != 0) {
		x.levels.forget(e.Instrument)
	}
	if (e.Kind == orders.EventAccepted || e.Kind == orders.EventReplaced) && e.Leaves > 0 &&
		stoprule.IsPositionKey(e.Cause) {
		x.run.Blotter.Add(blotter.Working{
			Order: e.Order, Key: e.Cause, Instrument: e.Instrument, Side: e.Side, Qty: e.Qty, Leaves: e.Leaves,
			Price: e.Price, StopPrice: e.StopPrice,
		})
	}
}
