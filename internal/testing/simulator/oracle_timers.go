package simulator

import (
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/ops/slo"
)

// lostTimerCode is how a page names its cause if a timer may have lost an exit.
const lostTimerCode = "(timer_lost)"

// idleKeptTimers returns the times at which a timer of p requested no exit, although it had been pending
// when that run began without saved state. A handler may have set it again since.
func (j *judge) idleKeptTimers(p Program) (times []time.Duration) {
	if j.Deliveries == nil || p.Saved {
		return nil
	}
	type key struct{ symbol, rule int }
	last, kept := map[key]timerEvent{}, map[key]bool{}
	for _, e := range j.Deliveries.Timers {
		if e.Repeats || !slices.Contains(p.Symbols, e.Symbol) {
			continue
		}
		k := key{e.Symbol, e.Rule}
		if before, ok := last[k]; ok && before.Run != e.Run {
			kept[k] = !before.fires() || e.fires() // a crash can undo a call
		}
		last[k] = e
		if e.fires() && kept[k] && !j.requestsExit(e, p.Rules[e.Rule].Do) {
			times = append(times, e.At)
		}
	}
	return times
}

// requestsExit reports whether the firing e has requested an exit or a stop, by its rule's action.
func (j *judge) requestsExit(e timerEvent, do Action) bool {
	return slices.ContainsFunc(j.Calls, func(c call) bool {
		return c.Trigger == OnHoldTimer && c.Symbol == e.Symbol && c.At == e.At && slices.ContainsFunc(c.Requests, func(r request) bool {
			if r.Rule.Do != do || do.enters() {
				return false
			}
			if do.stands() {
				return r.Qty < c.Position.Qty
			}
			return r.Qty > 0
		})
	})
}

// awaitsLostTimer reports whether the position in a symbol has been open since such a call. The node cannot
// tell what a timer was for, so one of another symbol counts too.
func (j *judge) awaitsLostTimer(symbol int) bool {
	return slices.ContainsFunc(j.idleKeptTimers(j.programOf(symbol)), func(at time.Duration) bool {
		return !j.Books[symbol].wasFlat(at, j.End)
	})
}

// checkTimerPagesAreTrue requires that a page for a lost timer follows such a call.
func (j *judge) checkTimerPagesAreTrue() {
	for _, p := range j.Programs {
		first := slices.Min(append(j.idleKeptTimers(p), forever))
		blames := func(a slo.Alert) bool {
			return p.isNamed(a.Labels["strategy"]) && strings.Contains(a.Summary, lostTimerCode)
		}
		for _, v := range j.Views {
			if v.At < first && slices.ContainsFunc(v.Alerts, blames) {
				j.fail("false page", v.At, noSymbol, "%s blames a timer of %s, but none has been idle after a restart", alertExit, p.Name)
			}
		}
	}
}
