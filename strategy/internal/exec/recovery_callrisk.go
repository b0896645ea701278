package exec

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/opening"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file tells package timers whether a handler call has added risk.
//
// A late bar is delivered after later events, for example after a feed outage. Its handler may set
// a timer that has fired or been stopped since the bar's time. Package timers normally ignores
// that, because the timer could repeat an exit. If the handler has also added risk, the timer may
// be the only exit for that risk, so it is set again.

// CallAddsRisk reports whether the handler call that has just ended may have requested an entry, or
// cancelled the last stop of a position. It also counts an earlier one of those that is still
// waiting. Package timers calls it after the handler of a late bar.
func (x *Executor) CallAddsRisk() bool {
	// enters reports whether the submitted order d adds risk. The exit of a reversal counts if its
	// entry is to follow as a second order.
	enters := func(d risk.Cause) bool {
		w := x.run.Blotter.Order(d)
		_, reverses := x.reversalEntries[d]
		return reverses || w != nil && x.enlarges(w.Instrument, w.Leaves*market.Qty(w.Side.Sign()))
	}
	return slices.ContainsFunc(x.run.Submitted, enters) || slices.ContainsFunc(x.run.Instruments, x.awaitsEntryIn) ||
		slices.ContainsFunc(x.run.Instruments, x.cancelsLastStop)
}

// enlarges reports whether a signed change of the position in i does more than reduce it.
func (x *Executor) enlarges(i market.Instrument, by market.Qty) bool {
	held := x.run.Blotter.Position(i)
	return signed.ReducedBy(held, signed.Side(by), signed.Abs(by)) != held+by
}

// awaitsEntryIn reports whether a target, or an order that waits for the open, is to add risk in i.
// In both, Final is the reason why no further order is sent, and NoEntry the reason why only an
// exit is. Each is "" if there is none. A weight other than 0 always counts as adding risk.
func (x *Executor) awaitsEntryIn(i market.Instrument) bool {
	held := x.run.Blotter.Position(i)
	// The catch-up keeps the target that a missed event has set. Its Verdict is the result of the
	// check for lateness, and lets it enter only if the call had the option Within.
	if m := x.downtime.target(i); m.Call.Verdict.Judged && !m.Call.Verdict.ReducesOnly() {
		return m.weight != 0 || x.enlarges(i, m.Qty-held)
	}
	if a := x.goalsOf(i)[targetSlot]; a != nil {
		w := a.target()
		if w.Active && w.Final == "" && w.NoEntry == "" && (w.Weight != 0 || x.enlarges(i, w.Qty-held)) {
			return true
		}
	}
	return slices.ContainsFunc(x.opening.in(i), func(o *opening.Order) bool { return o.Opens() > 0 && o.NoEntry == "" })
}

// cancelsLastStop reports whether a plain stop in i is being cancelled, and no other stop stays on
// its side. A stop that a goal or a bracket controls (managed) is not plain.
func (x *Executor) cancelsLastStop(i market.Instrument) bool {
	return slices.ContainsFunc(x.Working(i), func(w blotter.Working) bool {
		if !w.Closing || w.StopPrice == 0 || x.managed(w.Key) {
			return false
		}
		stops, _ := x.openExits(i, w.Side)
		return stops == 0
	})
}
