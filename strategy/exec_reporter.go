package strategy

import (
	"time"

	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

// reporter calls the hooks for metrics and alerts that are set.
type reporter struct {
	run   *run.State
	hooks execEvents
}

// execEvents holds the hooks of strategy.Events that concern orders. Each may be nil.
type execEvents struct {
	Decided     func(name string, effects int, took time.Duration)
	Refused     func(name, reason string, n int)
	Held        func(name, reason string)
	Lapsed      func(name string)
	Remainder   func(name string)
	Absorbed    func(name string)
	Repeated    func(name string)
	Unreached   func(name string, i market.Instrument, target, position market.Qty)
	Target      func(name string, t targetStatus)
	RecordLapse func(activity.Lapse)
}

// decided reports that a handler's n requests were submitted.
func (r *reporter) decided(n int) {
	if f := r.hooks.Decided; f != nil {
		f(r.run.Config.Name, n, time.Duration(r.run.Clock()-r.run.Instant))
	}
}

// refused reports a request that did not reach the order manager.
func (r *reporter) refused(reason string) {
	if f := r.hooks.Refused; f != nil {
		f(r.run.Config.Name, reason, 1)
	}
}

// held reports that a request has begun to wait.
func (r *reporter) held(reason string) {
	if f := r.hooks.Held; f != nil {
		f(r.run.Config.Name, reason)
	}
}

// lapsed reports that a request has expired while it waited.
func (r *reporter) lapsed() { r.count(r.hooks.Lapsed) }

// remainder reports that a target has ended short by less than the smallest order.
func (r *reporter) remainder() { r.count(r.hooks.Remainder) }

// absorbed reports a repeated target or resting order that needed no action.
func (r *reporter) absorbed() { r.count(r.hooks.Absorbed) }

// repeated reports a duplicate key, which has placed no order.
func (r *reporter) repeated() { r.count(r.hooks.Repeated) }

func (r *reporter) count(hook func(name string)) {
	if hook != nil {
		hook(r.run.Config.Name)
	}
}

// unreached reports a target that is under way or has failed when the run ends.
func (r *reporter) unreached(i market.Instrument, target, position market.Qty) {
	if f := r.hooks.Unreached; f != nil {
		f(r.run.Config.Name, i, target, position)
	}
}

// status publishes a request that waits or has ended. The node pages for an exit that is unreached.
func (r *reporter) status(t targetStatus) {
	if f := r.hooks.Target; f != nil {
		f(r.run.Config.Name, t)
	}
}

// recordLapse lists a request that has ended without its trade in the reports, unless an earlier run has
// handled the event.
func (r *reporter) recordLapse(i market.Instrument, side market.Side, qty market.Qty, reason string) {
	if f := r.hooks.RecordLapse; f != nil && !r.run.Startup.Rebuilding() && !r.run.Repeating() {
		f(activity.Lapse{
			At: market.StampOf(r.run.Now), Strategy: r.run.Config.Name, Instrument: i, Side: side, Qty: qty, Reason: reason, Count: 1,
		})
	}
}
