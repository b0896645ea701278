package exec

import (
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/bracket"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/signed"
	"github.com/failshut/failshut/strategy/internal/timers"
)

// This file helps package timers to detect an exit that a restart has lost. The handler of a timer
// from before the restart may find the strategy's fields empty, and then fail to request the exit
// that it was set for. So the exits of each position are compared before and after that handler.

// exitPlan is what the strategy has requested to reduce or protect a position.
type exitPlan struct {
	instrument market.Instrument
	left       market.Qty // the size of the position after its exits at the market
	orders     []blotter.Working
	brackets   []bracket.View
}

// exitRequests holds the instruments in which the watched handler has requested a target or a plain
// order that would reduce the position. A request counts whatever becomes of it, because one that
// fails pages with its own reason. It is nil until the first handler is watched.
type exitRequests map[market.Instrument]bool

// add takes a request, and the reason why it is refused, or "". An invalid one does not count,
// because an empty field may be its cause.
func (r exitRequests) add(i market.Instrument, refusal string) {
	if r != nil && !strings.HasPrefix(refusal, request.ReasonBadIntent) {
		r[i] = true
	}
}

// WatchExits notes the exits of each position. The function that it returns compares them with the
// present ones. Package timers calls it before the handler of such a timer, and the function after
// it.
func (x *Executor) WatchExits() func() []timers.ExitChange {
	x.exitRequests = exitRequests{}
	var before []exitPlan
	for _, i := range x.run.Instruments {
		if x.run.Blotter.Position(i) != 0 {
			before = append(before, x.exitPlan(i))
		}
	}
	return func() (changes []timers.ExitChange) {
		for _, was := range before {
			changes = append(changes, timers.ExitChange{Instrument: was.instrument, HasNewExit: x.hasNewExit(was)})
		}
		return changes
	}
}

func (x *Executor) exitPlan(i market.Instrument) exitPlan {
	held := x.run.WithoutDust(x.run.Blotter.FullPosition(i)).Qty
	p := exitPlan{instrument: i, left: signed.Abs(held), brackets: x.BracketsIn(i)}
	p.orders = slices.DeleteFunc(x.Working(i),
		func(w blotter.Working) bool { return w.Closing || w.Side == signed.Side(held) })
	for _, w := range p.orders {
		// A market order counts as filled.
		if w.Price == 0 && w.StopPrice == 0 {
			p.left -= w.Leaves
		}
	}
	p.left = min(p.left, signed.Abs(x.downtime.position(i)))
	if a := x.goalsOf(i)[targetSlot]; a != nil && a.target().Active && a.target().Final == "" {
		if w := a.target(); w.Weight == 0 && w.Price == 0 {
			// The position after the part of the target that reduces it.
			left := signed.ReducedBy(held, signed.Side(w.Qty-held), signed.Abs(w.Qty-held))
			p.left = min(p.left, signed.Abs(left))
		}
	}
	return p
}

// hasNewExit reports whether an exit has been requested or moved since was. A cancel does not
// count.
func (x *Executor) hasNewExit(was exitPlan) bool {
	now := x.exitPlan(was.instrument)
	isNew := func(w blotter.Working) bool { return !slices.Contains(was.orders, w) }
	moved := func(b bracket.View) bool {
		same := func(old bracket.View) bool { return old.StopLoss == b.StopLoss && old.TakeProfit == b.TakeProfit }
		return b.StopLoss != 0 && !slices.ContainsFunc(was.brackets, same)
	}
	return now.left < was.left || x.exitRequests[was.instrument] ||
		slices.ContainsFunc(now.orders, isNew) || slices.ContainsFunc(now.brackets, moved)
}

// ReportLostTimer reports the position in i as an unreached exit, unless that is done already or it
// is being closed at the market. Package timers calls it if the handler of the timer key has
// requested no exit.
func (x *Executor) ReportLostTimer(key string, i market.Instrument) {
	if x.exitPlan(i).left <= 0 || x.late.shortfalls.awaitsExit(i) {
		return
	}
	held := x.run.Blotter.Position(i)
	x.run.Log.Warn("a timer from before the restart has requested no exit, so the position may have missed its exit",
		"event", "timer", "key", key, "instrument", i.String(), "position", held.String(), "reason", endedTimerLost)
	t := request.Status{
		Instrument: i, State: request.Unreached, Remainder: -held, Reason: endedTimerLost, Since: x.run.Now,
		Exit: true, Unbalanced: true,
	}
	x.late.shortfalls.add(x.run, &t)
	x.publish(t)
}
