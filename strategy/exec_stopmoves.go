package strategy

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// stopMoveKeys is followed by an instrument. An earlier release keeps these entries unread.
const stopMoveKeys = "moves/"

// stopMoves keeps the protective stops that a handler has cancelled while it set a timer, in a strategy
// without saved state.
//
// The timer may be meant to place their successor, but a restart drops it: its handler would find empty
// fields, and could trade on them. The cancelled stops are then placed again.
type stopMoves struct {
	of      map[market.Instrument]stopMove
	changed map[market.Instrument]bool // since the last commit

	call    uint64   // the handler call that the fields below describe
	timer   dueTimer // the one that is due last
	cancels []Working
}

// stopMove is what one handler call has cancelled in an instrument.
type stopMove struct {
	timer dueTimer
	at    market.Timestamp
	stops []Working
}

// dueTimer identifies one setting of a timer.
type dueTimer struct {
	key string
	due market.Timestamp
}

// watches reports whether the current handler can begin a move, and forgets what earlier calls have noted.
func (m *stopMoves) watches(run *runState) bool {
	if run.savesState || !run.ordersByTime() || !run.trading() {
		return false
	}
	if m.call != run.calls {
		m.call = run.calls
		m.timer = dueTimer{}
		m.cancels = m.cancels[:0]
	}
	return true
}

// onCancel takes the cancel of a protective stop, which ends an earlier move in its instrument.
func (m *stopMoves) onCancel(run *runState, w *Working) {
	if slices.ContainsFunc(m.cancels, func(c Working) bool { return c.Decision == w.Decision }) {
		return
	}
	m.cancels = append(m.cancels, *w)
	m.update(run, w.Instrument)
}

func (m *stopMoves) onTimer(run *runState, t dueTimer) {
	if t.due > m.timer.due || t.key == m.timer.key {
		m.timer = t
		for n := range m.cancels {
			m.update(run, m.cancels[n].Instrument)
		}
	}
}

// update makes the current call's move the one in i.
func (m *stopMoves) update(run *runState, i market.Instrument) {
	if _, known := m.of[i]; !known && m.timer.due == 0 {
		return
	}
	delete(m.of, i)
	if m.timer.due != 0 {
		stops := slices.DeleteFunc(slices.Clone(m.cancels), func(w Working) bool { return w.Instrument != i })
		m.of[i] = stopMove{m.timer, market.StampOf(run.now), stops}
	}
	m.changed[i] = true
	run.uncommitted.need(commitAfterOrders)
}

// load reads the moves of an earlier run.
func (m *stopMoves) load(run *runState) {
	m.of = map[market.Instrument]stopMove{}
	m.changed = map[market.Instrument]bool{}
	for _, entry := range run.stored.Under(stopMoveKeys) {
		if move, ok := decodeEntry(run, entry, (*coder).stopMove); ok && len(move.stops) > 0 {
			m.of[move.stops[0].Instrument] = move
		}
	}
}

// takeInterrupted removes the moves whose timers have been dropped, and returns them by instrument.
func (m *stopMoves) takeInterrupted(dropped func(dueTimer) bool) (moves []stopMove) {
	for _, i := range slices.SortedFunc(maps.Keys(m.of), market.Instrument.Compare) {
		if move := m.of[i]; dropped(move.timer) {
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
		if move, ok := m.of[i]; ok {
			entry = encodeEntry(entry.Key, &move, (*coder).stopMove)
		}
		changes = append(changes, entry)
	}
	clear(m.changed)
	return changes
}

func (c *coder) stopMove(move *stopMove) {
	text(c, &move.timer.key)
	number(c, &move.timer.due)
	number(c, &move.at)
	sequence(c, &move.stops, (*coder).working)
}

func (x *exec) loadStopMoves() { x.stopMoves.load(x.runState) }

// noteCancel precedes the user's cancel of the order d.
func (x *exec) noteCancel(d Decision) {
	w := x.blotter.live.Get(d)
	if w != nil && !w.Closing && x.blotter.protects(w) && !x.managed(d) && x.stopMoves.watches(x.runState) {
		x.stopMoves.onCancel(x.runState, w)
	}
}

// noteCancelAll precedes the user's CancelAll.
func (x *exec) noteCancelAll() {
	for w := range x.blotter.all() {
		if w.StopPrice != 0 {
			x.noteCancel(w.Decision)
		}
	}
}

// noteTimer follows the user's After or At.
func (x *exec) noteTimer(t dueTimer) {
	if x.stopMoves.watches(x.runState) {
		x.stopMoves.onTimer(x.runState, t)
	}
}

// undoStopMoves places the stops again whose timers the restart has dropped, as far as their positions lack one.
func (x *exec) undoStopMoves(dropped func(dueTimer) bool) error {
	moves := x.stopMoves.takeInterrupted(dropped)
	if len(moves) == 0 {
		return nil
	}
	x.beginRuntimeEvent("stop moves")
	x.leaveMarketData()
	defer x.enterOrigin(x.enterOrigin(fromExpired))
	return x.runStep(func() {
		for _, move := range moves {
			x.placeAgain(&move)
		}
	})
}

func (x *exec) placeAgain(move *stopMove) {
	i, side := move.stops[0].Instrument, move.stops[0].Side
	if _, mine := x.places[i]; !mine || x.blotter.fullPosition(i).Opened > move.at {
		return
	}
	room := x.downtime.position(i) * market.Qty(-side.Sign())
	for _, w := range x.working(i) {
		if w.Side == side && !w.Closing {
			room -= w.Leaves
		}
	}
	for _, w := range move.stops {
		qty := min(w.Leaves, room)
		if qty <= 0 {
			return
		}
		room -= qty
		x.log.Warn("a cancelled stop is placed again, because the restart has dropped the timer that was set with its cancel",
			"event", "stop", "instrument", i.String(), "qty", qty.String(), "stop", w.StopPrice.String(), "key", move.timer.key)
		x.place(&risk.Intent{
			Instrument: i, Side: side, Type: market.Stop, TIF: x.restingTIF(i, market.GTC), Qty: qty, Price: w.Price, StopPrice: w.StopPrice,
		}, &placeOptions{})
	}
}
