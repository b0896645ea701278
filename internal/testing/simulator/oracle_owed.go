package simulator

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// The other oracles derive what is owed from the handlers' requests. A handler that never gets a
// fill, a timer or its state makes no request, so the oracles in this file judge those inputs.

// checkOwed applies them to one symbol of a program.
func (j *judge) checkOwed(p Program, symbol int) {
	if j.Deliveries == nil {
		return
	}
	j.checkFillsDelivered(symbol)
	j.checkTimersFire(p, symbol)
	if p.Saved {
		j.checkSavedState(p, symbol)
	}
}

// mayBeUndone reports whether a strategy crashed so soon after a handler's return that the next
// run may continue from before that call.
func (j *judge) mayBeUndone(returned time.Duration) bool {
	return slices.ContainsFunc(j.withFailedShutdowns(), func(t trouble) bool { return j.undoes(t, returned) })
}

// removedAt returns when the redeploy takes a symbol from its strategy, or forever.
func (j *judge) removedAt(symbol int) time.Duration {
	if l := j.leftovers[symbol]; l.to > 0 {
		return l.from
	}
	return forever
}

// deadlineOf returns by when a handler must have had an input that is due at a time. It is forever
// if the run ends first, or if the symbol loses its strategy or its journal meanwhile.
func (j *judge) deadlineOf(symbol int, due time.Duration) time.Duration {
	for at := due; at+promptly <= min(j.End, j.removedAt(symbol)); at += time.Second {
		if j.takenOver(due, at+promptly) {
			break
		}
		if j.isOpen(at) && j.isOpen(at+promptly) && !j.troubled(at, at+promptly) && !j.replays(symbol, at) {
			return at + promptly
		}
	}
	return forever
}

// checkFillsDelivered requires that OnFill gets the filled quantity of each order exactly once. It
// compares sums, because a node may infer one fill from the status of an order that has several.
func (j *judge) checkFillsDelivered(symbol int) {
	delivered := j.deliveredFills(symbol)
	filled := map[string]market.Qty{}
	for _, f := range j.ownFills(symbol) {
		filled[f.Order] += f.Qty
		deadline := j.deadlineOf(symbol, f.At)
		var got market.Qty
		for _, d := range delivered {
			if d.Order == f.Order && d.At <= deadline {
				got += d.Qty
			}
		}
		if deadline != forever && got < filled[f.Order] {
			j.fail("fill not delivered", deadline, symbol, "OnFill got %s of the %s that order %s had filled at %s",
				got, filled[f.Order], f.Order, clock(f.At))
		}
	}
	committed := map[string]market.Qty{}
	takeover, _ := j.takeover()
	for _, d := range delivered {
		if _, traded := filled[d.Order]; !traded && takeover.Assigned[symbol] >= d.Qty { // an adjustment arrives as a fill
			takeover.Assigned[symbol] -= d.Qty
			filled[d.Order] = d.Qty
		}
		got := committed[d.Order] + d.Qty
		if got > filled[d.Order] {
			j.fail("fill delivered twice", d.At, symbol, "OnFill got %s, and order %s has filled %s",
				got, d.Order, filled[d.Order])
		}
		if !j.mayBeUndone(d.At) {
			committed[d.Order] = got
		}
	}
}

func (j *judge) deliveredFills(symbol int) []deliveredFill {
	return slices.DeleteFunc(slices.Clone(j.Deliveries.Fills), func(d deliveredFill) bool { return d.Symbol != symbol })
}

// checkSavedState requires that each start has the time of the last entry, and that the state ends
// with the sum of the venue's fills. No crash excuses that sum: the state and the progress through
// the fills must return to the same point.
func (j *judge) checkSavedState(p Program, symbol int) {
	var last deliveredFill
	if all := j.deliveredFills(symbol); len(all) > 0 {
		last = all[len(all)-1]
	}
	traded := last.Traded
	for _, s := range j.Starts {
		if s.Strategy != p.Name || s.Heir || s.At >= j.removedAt(symbol) {
			continue
		}
		if j.forgetsEntry(Program{Symbols: []int{symbol}}, s) {
			j.fail("state lost", s.At, symbol, "%s starts without its last entry", p.Name)
		}
		if s.At > last.At {
			traded = s.Traded[symbol]
		}
	}
	var owed, filled market.Qty
	for _, f := range j.ownFills(symbol) {
		filled += f.Qty
		if j.deadlineOf(symbol, f.At) != forever && !j.takenOver(f.At, j.End) {
			owed += f.Qty
		}
	}
	if j.removedAt(symbol) == forever && (traded < owed || traded > filled) {
		j.fail("state differs from the fills", j.End, symbol, "%s has counted %s, and the venue has filled %s",
			p.Name, traded, filled)
	}
}

// checkTimersFire requires that a timer fires once for each setting, unless another replaces that.
func (j *judge) checkTimersFire(p Program, symbol int) {
	for rule := range p.Rules {
		j.checkTimerFires(p, symbol, rule, false)
		j.checkTimerFires(p, symbol, rule, true)
	}
}

// checkTimerFires judges the plain or the repeating timer of a rule.
func (j *judge) checkTimerFires(p Program, symbol, rule int, repeats bool) {
	events := slices.DeleteFunc(slices.Clone(j.Deliveries.Timers), func(e timerEvent) bool {
		return e.Symbol != symbol || e.Rule != rule || e.Repeats != repeats || j.repeatsSetting(e)
	})
	events = append(events, timerEvent{At: forever})
	for n, e := range events[:len(events)-1] {
		switch {
		case !e.fires():
			j.checkTimerKept(p, e, events[n+1].At)
		case n == 0 || !j.mayFireAfter(events[n-1], e) && !makesUpForDelay(p.Rules[rule].Period, events[:n], e):
			j.fail("timer not due", e.At, symbol, "that of rule %d of %s fires", rule+1, p.Name)
		}
	}
}

// repeatsSetting reports whether e is from the replay of a bar for which an earlier run has set the
// timer. It must then have no effect.
func (j *judge) repeatsSetting(e timerEvent) bool {
	return e.Warmup && slices.ContainsFunc(j.Deliveries.Timers, func(x timerEvent) bool {
		same := x.Symbol == e.Symbol && x.Rule == e.Rule && x.Event == e.Event
		return same && x.Run < e.Run && !x.Warmup && !j.mayBeUndone(x.At)
	})
}

// makesUpForDelay reports whether a repeating timer fires early only because its last firings were late.
// It has then fired no more often than its period allows since one of its latest settings.
func makesUpForDelay(period time.Duration, earlier []timerEvent, firing timerEvent) bool {
	const lookBack = 3
	if !firing.Repeats {
		return false
	}
	firings := 1
	for _, e := range slices.Backward(earlier) {
		switch {
		case e.Run != firing.Run || firings > lookBack:
			return false
		case e.fires():
			firings++
		case firing.At-e.At >= time.Duration(firings)*period-period/2:
			return true
		}
	}
	return false
}

// mayFireAfter reports whether a timer may fire after its previous event. In trouble, that event
// may have been late, which shortens the wait.
func (j *judge) mayFireAfter(previous, firing timerEvent) bool {
	if previous.fires() {
		return previous.Run != firing.Run && j.mayBeUndone(previous.At)
	}
	return firing.At-previous.At >= previous.After/2 || j.troubled(previous.At, firing.At)
}

// checkTimerKept judges a setting. next is when the timer fires or is set again.
func (j *judge) checkTimerKept(p Program, set timerEvent, next time.Duration) {
	deadline := j.deadlineOf(set.Symbol, set.At+set.After)
	if next > deadline && !set.Warmup && !j.mayBeUndone(set.At) && !j.takenOver(set.At, deadline) {
		j.fail("timer lost", deadline, set.Symbol, "%s set that of rule %d at %s, for %v",
			p.Name, set.Rule+1, clock(set.At), set.After)
	}
}
