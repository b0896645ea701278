package request

import (
	"time"

	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

// Reporter calls the hooks for metrics and alerts with the strategy's name. It skips those that are
// nil.
type Reporter struct {
	Run   *run.State
	Hooks Hooks
}

// Hooks holds the hooks of strategy.Events that concern orders. Each may be nil.
type Hooks struct {
	Decided     func(name string, effects int, took time.Duration)
	Refused     func(name, reason string, n int)
	Held        func(name, reason string)
	Lapsed      func(name string)
	Remainder   func(name string)
	Absorbed    func(name string)
	Repeated    func(name string)
	Unreached   func(name string, i market.Instrument, target, position market.Qty)
	Target      func(name string, t Status)
	RecordLapse func(activity.Lapse)
}

// Decided reports that a handler's n requests were submitted.
func (r *Reporter) Decided(n int) {
	if f := r.Hooks.Decided; f != nil {
		f(r.Run.Config.Name, n, time.Duration(r.Run.Clock()-r.Run.Instant))
	}
}

// Refused reports a request that did not reach the order manager.
func (r *Reporter) Refused(reason string) {
	if f := r.Hooks.Refused; f != nil {
		f(r.Run.Config.Name, reason, 1)
	}
}

// Held reports that a request has begun to wait.
func (r *Reporter) Held(reason string) {
	if f := r.Hooks.Held; f != nil {
		f(r.Run.Config.Name, reason)
	}
}

// Lapsed reports that a request has expired while it waited.
func (r *Reporter) Lapsed() { r.count(r.Hooks.Lapsed) }

// Remainder reports that a target has ended short by less than the smallest order.
func (r *Reporter) Remainder() { r.count(r.Hooks.Remainder) }

// Absorbed reports a repeated target or resting order that needed no action.
func (r *Reporter) Absorbed() { r.count(r.Hooks.Absorbed) }

// Repeated reports a duplicate key, which has placed no order.
func (r *Reporter) Repeated() { r.count(r.Hooks.Repeated) }

func (r *Reporter) count(hook func(name string)) {
	if hook != nil {
		hook(r.Run.Config.Name)
	}
}

// Unreached reports a target that is under way or has failed when the run ends.
func (r *Reporter) Unreached(i market.Instrument, target, position market.Qty) {
	if f := r.Hooks.Unreached; f != nil {
		f(r.Run.Config.Name, i, target, position)
	}
}

// Status publishes a request that waits or has ended. The node pages for an exit that is unreached.
func (r *Reporter) Status(t Status) {
	if f := r.Hooks.Target; f != nil {
		f(r.Run.Config.Name, t)
	}
}

// RecordLapse adds a request that has ended without its trade to the activity reports, unless an
// earlier run has handled the event.
func (r *Reporter) RecordLapse(i market.Instrument, side market.Side, qty market.Qty, reason string) {
	if f := r.Hooks.RecordLapse; f != nil && !r.Run.Startup.Rebuilding() && !r.Run.Repeating() {
		f(activity.Lapse{
			At: market.StampOf(r.Run.Now), Strategy: r.Run.Config.Name, Instrument: i,
			Side: side, Qty: qty, Reason: reason, Count: 1,
		})
	}
}
