package hosting

import (
	"cmp"
	"errors"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/strategy"
)

// exitPolicy tracks whether a strategy's orders are kept or cancelled while it is down. The order
// manager polls it on every tick, so it also applies to orders discovered later and survives a
// restart of the order manager.
type exitPolicy struct {
	mu     sync.Mutex
	policy strategy.Policy // declared by the latest incarnation
	down   bool
	keep   bool
	why    strategy.Why // start reason for the next incarnation; empty before the first
	began  strategy.Why // start reason of the latest incarnation
	since  int64        // monotonic time at which the strategy went down

	fence   func() error // of the latest incarnation; nil before the first
	begunAt int64        // monotonic time at which it began
}

// startGrace is how long a starting strategy counts as running. If the order manager places a stop
// for it after it has loaded its orders, it must start again.
const startGrace = time.Second

// isActive reports whether the run with this fence is ready, or has only just begun.
func isActive(fence func() error, age int64) bool {
	err := fence()
	return err == nil || errors.Is(err, actors.ErrNotReady) && age < int64(startGrace)
}

// begin records the policy of a starting incarnation and returns its start reason. A predecessor
// whose Start function failed has recorded no exit and counts as crashed. The epoch cannot identify
// the first start, because it exceeds 1 once the tree has forgotten other children.
func (e *exitPolicy) begin(p strategy.Policy) strategy.Why {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.policy = p
	e.began = cmp.Or(e.why, strategy.WhyFirst)
	e.why = strategy.WhyCrash
	return e.began
}

// repeatStart gives the next incarnation the start reason of the one that has just ended.
func (e *exitPolicy) repeatStart() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.why = e.began
}

// setFence records the fence of a starting incarnation.
func (e *exitPolicy) setFence(fence func() error, now int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.fence, e.begunAt = fence, now
}

// active is isActive for the latest incarnation.
func (e *exitPolicy) active(now int64) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.fence != nil && isActive(e.fence, now-e.begunAt)
}

// up records that the strategy is ready and manages its orders again.
func (e *exitPolicy) up() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.down = false
}

// cancelling reports whether the strategy is down and its orders are already being cancelled.
func (e *exitPolicy) cancelling() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.down && !e.keep
}

// end records the exit of an incarnation and reports whether its orders are kept. An incarnation
// that never became ready does not restart the KeepFor period.
func (e *exitPolicy) end(orderly bool, now int64) (kept bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	action := e.policy.OnCrash
	e.why = strategy.WhyCrash
	if orderly {
		action, e.why = e.policy.OnStop, strategy.WhyStop
	}
	if !e.down {
		e.down, e.since, e.keep = true, now, true
	}
	// Once an exit has cancelled the orders, a later one cannot keep them.
	e.keep = e.keep && action == strategy.Keep
	return e.keep
}

// moved records that the strategy stopped because another node takes it over, with its orders.
func (e *exitPolicy) moved() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.down, e.why = false, strategy.WhyFirst
}

// giveUp records that the strategy will not be restarted, and reports whether its orders were being
// kept until now.
func (e *exitPolicy) giveUp(now int64) (kept bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	kept = e.down && e.keep
	if !e.down {
		e.since = now
	}
	e.down, e.keep = true, false
	return kept
}

// alive reports whether an incarnation is starting or running.
func (e *exitPolicy) alive() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.fence != nil && !errors.Is(e.fence(), actors.ErrFenced)
}

// stoppedCleanly reports whether the last incarnation ended without a failure.
func (e *exitPolicy) stoppedCleanly() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.why == strategy.WhyStop
}

// expire returns true once, when the KeepFor period of a stopped strategy has expired.
func (e *exitPolicy) expire(now int64) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.down || !e.keep || now-e.since <= int64(e.policy.KeepFor) {
		return false
	}
	e.keep = false
	return true
}

// mustCancel reports whether the strategy's orders must be cancelled.
func (e *exitPolicy) mustCancel(now int64) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.down && (!e.keep || now-e.since > int64(e.policy.KeepFor))
}
