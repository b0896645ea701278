package exec

import (
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/timers"
)

// This file keeps a restart from leaving a position without its stop in the middle of a stop move.
// In a stop move, a handler cancels a stop and sets a timer whose handler is to place the next one.
//
// Nothing says which timer is meant for which stop, so onCancel and onTimer join a cancel with the
// timers that the same call sets near it. The resulting stopMove is stored. After a restart,
// UndoStopMoves places its stops again if a timer has ended without covering the position.

const (
	// stopMoveKeys is followed by an instrument. An earlier release keeps these entries unread.
	stopMoveKeys = "moves/"
	// postponeFor is how long after a cancel its timer may be set again, and still count.
	postponeFor = market.Timestamp(time.Minute)
	// nearTimers is how many timers count before a cancel, and after it. A handler for many
	// instruments may set one for each.
	nearTimers = 4
)

// stopMoves keeps the protective stops that a handler has cancelled while it set a timer, in a
// strategy without saved state.
//
// The timer may be meant to place their successor, but after a restart its handler finds empty
// fields. If it leaves the position uncovered, the cancelled stops are placed again. A move ends
// when other orders cover its position, or none of its timers is pending.
type stopMoves struct {
	of      map[market.Instrument]*stopMove
	changed map[market.Instrument]bool // since the last commit

	call    uint64 // the handler call that the fields below describe
	timers  []timers.Setting
	cancels []stopCancel
}

// stopCancel is the cancel of a protective stop in the current call.
type stopCancel struct {
	blotter.Working
	covered market.Qty // by stops, before it
	after   int        // the number of timers that the call had set
}

// stopMove is what has been cancelled in an instrument.
type stopMove struct {
	timers  []timers.Setting
	at      market.Timestamp  // of the latest cancel
	covered market.Qty        // by stops, before the cancels
	stops   []blotter.Working // never empty
}

// watches reports whether the current handler can begin a move. It forgets earlier calls.
func (m *stopMoves) watches(rs *run.State) bool {
	if rs.SavesState || !rs.OrdersByTime() || !rs.Trading() {
		return false
	}
	if m.call != rs.Calls {
		m.call = rs.Calls
		m.timers = m.timers[:0]
		m.cancels = m.cancels[:0]
	}
	return true
}

func (m *stopMoves) onCancel(rs *run.State, c stopCancel) {
	for _, t := range m.timers[max(0, len(m.timers)-nearTimers):] {
		m.join(rs, &c, t)
	}
	c.after = len(m.timers)
	m.cancels = append(m.cancels, c)
}

func (m *stopMoves) onTimer(rs *run.State, t timers.Setting) {
	for n := len(m.cancels) - 1; n >= 0 && len(m.timers)-m.cancels[n].after < nearTimers; n-- {
		m.join(rs, &m.cancels[n], t)
	}
	m.timers = append(m.timers, t)
}

// join adds a cancel and a timer of the current call to the move in their instrument.
func (m *stopMoves) join(rs *run.State, c *stopCancel, t timers.Setting) {
	move := m.of[c.Instrument]
	if move == nil {
		move = &stopMove{}
		m.of[c.Instrument] = move
	}
	move.at = market.StampOf(rs.Now)
	move.covered = max(move.covered, c.covered)
	move.stops = append(slices.DeleteFunc(move.stops, func(w blotter.Working) bool { return w.Key == c.Key }), c.Working)
	move.timers = append(slices.DeleteFunc(move.timers, func(old timers.Setting) bool { return old.Key == t.Key }), t)
	m.changed[c.Instrument] = true
	rs.Uncommitted.Need(run.CommitAfterOrders)
}

// review follows the timers of each move, and removes the moves that have ended.
func (m *stopMoves) review(
	now market.Timestamp, pending func(key string) timers.Setting, lacks func(*stopMove) market.Qty,
) {
	for i, move := range m.of {
		var timers []timers.Setting
		for _, t := range move.timers {
			// Keep a timer that is unchanged, or that was set again soon after the cancel.
			if p := pending(t.Key); p == t || p.Due != 0 && now-move.at < postponeFor {
				timers = append(timers, p)
			}
		}
		switch {
		case len(timers) == 0, lacks(move) <= 0:
			delete(m.of, i)
		case slices.Equal(timers, move.timers):
			continue
		}
		move.timers = timers
		m.changed[i] = true
	}
}

// restate converts the move in the instrument of a corporate action.
func (m *stopMoves) restate(rs *run.State, a market.CorporateAction) {
	move := m.of[a.Instrument]
	if move == nil {
		return
	}
	c := rs.Contract(a.Instrument)
	move.covered = c.ToLot(a.Qty(move.covered))
	for n := range move.stops {
		w := &move.stops[n]
		w.Leaves, w.Price, w.StopPrice = a.Order(c, w.Side, w.Leaves, w.Price, w.StopPrice)
	}
	m.changed[a.Instrument] = true
}

// load reads the moves of an earlier run.
func (m *stopMoves) load(rs *run.State) {
	m.of = map[market.Instrument]*stopMove{}
	m.changed = map[market.Instrument]bool{}
	for _, entry := range rs.Stored.Under(stopMoveKeys) {
		if move, ok := coding.DecodeEntry(rs.Config.Commits, entry, codeStopMove); ok && len(move.stops) > 0 {
			m.of[move.stops[0].Instrument] = &move
		}
	}
}

// takeInterrupted removes the moves that have lost a timer, and returns them by instrument.
func (m *stopMoves) takeInterrupted(dropped func(timers.Setting) bool) (moves []*stopMove) {
	for _, i := range slices.SortedFunc(maps.Keys(m.of), market.Instrument.Compare) {
		if move := m.of[i]; slices.ContainsFunc(move.timers, dropped) {
			moves = append(moves, move)
			delete(m.of, i)
			m.changed[i] = true
		}
	}
	return moves
}

// save appends the entries that have changed.
func (m *stopMoves) save(changes []commit.Entry) []commit.Entry {
	if len(m.changed) == 0 {
		return changes
	}
	for _, i := range slices.SortedFunc(maps.Keys(m.changed), market.Instrument.Compare) {
		entry := commit.Entry{Key: stopMoveKeys + i.String()}
		if move := m.of[i]; move != nil {
			entry = coding.EncodeEntry(entry.Key, move, codeStopMove)
		}
		changes = append(changes, entry)
	}
	clear(m.changed)
	return changes
}

func (m *stopMoves) any() bool { return len(m.of) > 0 }

// awaits reports whether t is a timer of a move.
func (m *stopMoves) awaits(t timers.Setting) bool {
	for _, move := range m.of {
		if slices.Contains(move.timers, t) {
			return true
		}
	}
	return false
}

func codeStopMove(c *coding.Coder, move *stopMove) {
	coding.Sequence(c, &move.timers, func(c *coding.Coder, t *timers.Setting) {
		coding.Text(c, &t.Key)
		coding.Number(c, &t.Due)
	})
	coding.Number(c, &move.at)
	coding.Number(c, &move.covered)
	coding.Sequence(c, &move.stops, blotter.CodeWorking)
}

// LoadStopMoves reads the stored stop moves. The shell calls it before OnStart, in a run with
// commits.
func (x *Executor) LoadStopMoves() { x.stopMoves.load(x.run) }

// HasStopMoves reports whether a stop move is under way. The shell calls it before each commit.
func (x *Executor) HasStopMoves() bool { return x.stopMoves.any() }

// MovesStop reports whether t is the timer of a stop move. Package timers calls it.
func (x *Executor) MovesStop(t timers.Setting) bool { return x.stopMoves.awaits(t) }

// ReviewStopMoves removes the stop moves that have ended. pending returns the present setting of a
// timer. The shell calls it before Save, if HasStopMoves is true.
func (x *Executor) ReviewStopMoves(pending func(key string) timers.Setting) {
	x.stopMoves.review(market.StampOf(x.run.Now), pending, x.lacksStop)
}

// NoteCancel records the cancel of d if that is a protective stop, because it may begin a stop
// move. The shell calls it before CancelOrder.
func (x *Executor) NoteCancel(d risk.Cause) {
	if w := x.run.Blotter.Order(d); w != nil && w.StopPrice != 0 {
		x.noteCancelsIn(w.Instrument, d)
	} else if i, waits := x.opening.waitsIn(d); waits {
		x.noteCancelsIn(i, d)
	}
}

// NoteCancelAll is NoteCancel for all orders. The shell calls it before CancelAll.
func (x *Executor) NoteCancelAll() {
	if x.opening.active() { // a stop may wait for the open
		for _, i := range x.run.Instruments {
			x.noteCancelsIn(i, risk.Cause{})
		}
		return
	}
	var noted market.Instrument
	for w := range x.run.Blotter.All() {
		if w.StopPrice != 0 && w.Instrument != noted {
			noted = w.Instrument
			x.noteCancelsIn(noted, risk.Cause{})
		}
	}
}

// noteCancelsIn notes the cancel of d if it is a protective stop in i. A zero d stands for all.
func (x *Executor) noteCancelsIn(i market.Instrument, d risk.Cause) {
	if !x.stopMoves.watches(x.run) {
		return
	}
	for _, w := range x.Working(i) {
		if (orderkey.IsZero(d) || w.Key == d) && !w.Closing && x.run.Blotter.Protects(&w) && !x.managed(w.Key) {
			stops, _ := x.openExits(i, w.Side)
			x.stopMoves.onCancel(x.run, stopCancel{Working: w, covered: stops})
		}
	}
}

// NoteTimer records a timer that may belong to a stop move. The shell calls it after Context.After
// or Context.At has set t.
func (x *Executor) NoteTimer(t timers.Setting) {
	if x.stopMoves.watches(x.run) {
		x.stopMoves.onTimer(x.run, t)
	}
}

// openExits returns the quantities of the stops and other orders on a side that are to stay open.
func (x *Executor) openExits(i market.Instrument, side market.Side) (stops, others market.Qty) {
	for _, w := range x.Working(i) {
		switch {
		case w.Side != side, w.Closing:
		case w.StopPrice != 0:
			stops += w.Leaves
		default:
			others += w.Leaves
		}
	}
	return stops, others
}

// lacksStop returns how much of what the stops covered before the move has no exit now.
func (x *Executor) lacksStop(move *stopMove) market.Qty {
	i, side := move.stops[0].Instrument, move.stops[0].Side
	sign := market.Qty(-side.Sign())
	stops, others := x.openExits(i, side)
	// Stops are needed for what they covered, but not for what open orders or missed exits will
	// close.
	return min(move.covered, x.run.Blotter.Position(i)*sign-others, x.downtime.position(i)*sign) - stops
}

// UndoStopMoves places the stops again whose timers have ended after a restart without covering the
// position. dropped reports whether a timer has ended in that way. The shell calls it near the end
// of a catch-up, and package timers when such a timer has fired later.
func (x *Executor) UndoStopMoves(dropped func(timers.Setting) bool) error {
	moves := slices.DeleteFunc(x.stopMoves.takeInterrupted(dropped), x.isOvertaken)
	if len(moves) == 0 {
		return nil
	}
	x.run.BeginRuntimeEvent("stop moves")
	x.run.LeaveMarketData()
	defer x.run.EnterOrigin(x.run.EnterOrigin(run.FromExpired))
	return x.runStep(func() {
		for _, move := range moves {
			x.placeAgain(move)
		}
	})
}

// isOvertaken reports whether the position of a move has been replaced, or an operator would have
// cancelled its stops meanwhile.
func (x *Executor) isOvertaken(move *stopMove) bool {
	i := move.stops[0].Instrument
	if _, configured := x.run.Indexes[i]; !configured || x.run.Blotter.FullPosition(i).Opened > move.at {
		return true
	}
	return x.run.EndedByOperator(i, move.at)
}

// placeAgain places the cancelled stops of a move, latest first, for as much of the position as has
// no exit.
func (x *Executor) placeAgain(move *stopMove) {
	room := x.lacksStop(move)
	for _, w := range slices.Backward(move.stops) {
		qty := min(w.Leaves, room)
		if qty <= 0 || w.StopPrice <= 0 {
			continue
		}
		room -= qty
		x.run.Log.Warn("a cancelled stop is requested again, because its timer has placed no other after the restart",
			"event", "stop", "instrument", w.Instrument.String(), "qty", qty.String(), "stop", w.StopPrice.String())
		x.Place(&risk.Intent{
			Instrument: w.Instrument, Side: w.Side, Type: market.Stop, TIF: x.run.RestingTIF(w.Instrument, market.GTC),
			Qty: qty, Price: w.Price, StopPrice: w.StopPrice,
		}, &request.Options{Beside: true})
	}
}
