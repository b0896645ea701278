package node

import (
	"cmp"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node/targets"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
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
	since  int64        // monotonic time at which the strategy went down

	fence   func() error // of the latest incarnation; nil before the first
	begunAt int64        // monotonic time at which it began
}

// startGrace is how long a starting strategy counts as running. If the order manager places a stop
// for it after it has loaded its orders, it must start again.
const startGrace = time.Second

// isRunning reports whether a strategy or its stand-in manages its brackets. The order manager calls it.
func (ss *strategies) isRunning(a market.Account, name string) bool {
	s := ss.in(a, name)
	if s == nil {
		return false
	}
	if s.standInManages() {
		return true
	}
	f := &s.exit
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.fence != nil && manages(f.fence, s.now().Mono-f.begunAt)
}

// manages reports whether the run with this fence is ready, or has only just begun.
func manages(fence func() error, age int64) bool {
	err := fence()
	return err == nil || errors.Is(err, actors.ErrNotReady) && age < int64(startGrace)
}

// begin records the policy of a starting incarnation and returns its start reason. A predecessor
// whose Start function failed has recorded no exit and counts as crashed. The epoch cannot identify
// the first start, because it exceeds 1 once the tree has forgotten other children.
func (f *exitPolicy) begin(p strategy.Policy) strategy.Why {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.policy = p
	why := f.why
	f.why = strategy.WhyCrash
	return cmp.Or(why, strategy.WhyFirst)
}

// follow records the fence of a starting incarnation, for isRunning.
func (f *exitPolicy) follow(fence func() error, now int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fence, f.begunAt = fence, now
}

// up records that the strategy is ready and manages its orders again.
func (f *exitPolicy) up() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.down = false
}

// withdrawing reports whether the strategy is down and its orders are already being cancelled.
func (f *exitPolicy) withdrawing() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.down && !f.keep
}

// end records the exit of an incarnation and reports whether its orders are kept. An incarnation
// that never became ready does not restart the KeepFor period.
func (f *exitPolicy) end(orderly bool, now int64) (kept bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	of := f.policy.OnCrash
	f.why = strategy.WhyCrash
	if orderly {
		of, f.why = f.policy.OnStop, strategy.WhyStop
	}
	if !f.down {
		f.down, f.since, f.keep = true, now, true
	}
	f.keep = f.keep && of == strategy.Keep
	return f.keep
}

// moved records that the strategy stopped because another node runs it from now on, with its orders.
func (f *exitPolicy) moved() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.down, f.why = false, strategy.WhyFirst
}

// gone records that the strategy will not be restarted, and reports whether its orders were being
// kept until now.
func (f *exitPolicy) gone(now int64) (kept bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	kept = f.down && f.keep
	if !f.down {
		f.since = now
	}
	f.down, f.keep = true, false
	return kept
}

// alive reports whether an incarnation is starting or running.
func (f *exitPolicy) alive() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.fence != nil && !errors.Is(f.fence(), actors.ErrFenced)
}

// stoppedInOrder reports whether the last incarnation ended without a failure.
func (f *exitPolicy) stoppedInOrder() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.why == strategy.WhyStop
}

// lapses returns true once, when the KeepFor period of a stopped strategy has expired.
func (f *exitPolicy) lapses(now int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.down || !f.keep || now-f.since <= int64(f.policy.KeepFor) {
		return false
	}
	f.keep = false
	return true
}

// withdraws reports whether the strategy's orders must be cancelled.
func (f *exitPolicy) withdraws(now int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.down && (!f.keep || now-f.since > int64(f.policy.KeepFor))
}

// withdrawn returns the scopes of an account's strategies whose orders must be cancelled. The order
// manager calls it.
func (ss *strategies) withdrawn(a market.Account, now risk.Reading) (out []risk.Scope) {
	for _, s := range ss.all {
		if s.spec.Trades(a) && s.exit.lapses(now.Mono) {
			s.policyTaken(false)
		}
		if s.spec.Trades(a) && s.exit.withdraws(now.Mono) {
			out = append(out, risk.Scope{Account: string(a), Strategy: s.name, Instrument: risk.All})
		}
	}
	return out
}

// ended handles the exit of any actor. Exits of abandoned incarnations and of Start functions do not
// end a strategy's run.
func (ss *strategies) ended(e supervision.End) {
	now := ss.shared.sys.Mono()
	if c, ok := ss.shared.health.noteCrash(e, now); ok && c.Child == "" && ss.byID[c.Strategy] != nil {
		ss.byID[c.Strategy].runs.failed(c.Cause, now)
	}
	for _, s := range ss.all {
		if !e.Late && e.Part == "" && string(s.actor) == e.Path {
			s.ended(e)
		}
	}
}

// ended cleans up after a run, and applies the exit policy to its working orders without running
// strategy code.
func (s *hostedStrategy) ended(e supervision.End) {
	s.noteEnding()
	s.hooks.Metrics.CallsAbandoned(s.id)
	s.health.forgetCalls(s.id)
	s.closePort(e)
	s.recorder.end(s.id)
	s.endTargets(e.Epoch, supervision.Reason(e.Reason))
	if s.movedAway() {
		s.exit.moved()
		return
	}
	if s.stopping() && s.pauses.Load() > 0 { // the shutdown cancels all orders at once
		s.policyTaken(false)
		return
	}
	orderly, told := supervision.Reason(e.Reason).Orderly(), s.exit.withdrawing()
	kept := s.exit.end(orderly, s.now().Mono) && !s.stopping()
	if !told { // do not count orders again while their cancels are in flight
		s.policyTaken(kept)
	}
	if !kept {
		_ = s.cancelOrders(true)
	}
}

// abandoned ends the waiting targets of the strategy at path, if there is one.
func (ss *strategies) abandoned(path string, epoch uint64, why supervision.Reason) {
	for _, s := range ss.all {
		if string(s.actor) == path {
			s.endTargets(epoch, why)
		}
	}
}

func (s *hostedStrategy) endTargets(epoch uint64, why supervision.Reason) {
	switch {
	case s.movedAway():
		s.endRun(epoch, targets.Moved)
	case why.Orderly():
		s.endRun(epoch, targets.Stopped)
	default:
		s.endRun(epoch, targets.Failed)
	}
}

// endRun ends a run's waiting targets, unless the next run continues them.
func (s *hostedStrategy) endRun(epoch uint64, reason string) {
	if s.commits != nil {
		s.targets.Pause(s.id, epoch, reason)
	} else {
		s.targets.End(s.id, epoch, reason)
	}
}

// giveUpTargets ends the waiting targets of a strategy whose supervisor has exited, unless it will
// return or its stand-in continues them.
func (s *hostedStrategy) giveUpTargets() {
	switch {
	case s.mayHaveStandIn():
		s.standIn.expected.Store(true)
	case len(stopsOf(s.risk, s.name)) > 0:
		s.targets.End(s.id, math.MaxUint64, targets.Stopped)
	case s.targets.Crashed(s.id):
		s.targets.End(s.id, math.MaxUint64, targets.Failed)
	}
}

// decided cancels a strategy's orders when its supervisor has given up or been stopped.
func (ss *strategies) decided(d supervision.Decision) {
	if d.Kind != supervision.LineExit && d.Kind != supervision.LineAbandon && d.Kind != supervision.LineFailed {
		return
	}
	for _, s := range ss.all {
		if string(ActorPath(StrategiesPath, s.id)) != d.Path {
			continue
		}
		s.noteEnding()
		switch {
		case s.movedAway():
			s.exit.moved()
			s.endRun(math.MaxUint64, targets.Moved)
		default:
			s.giveUpTargets()
			if s.exit.gone(s.now().Mono) {
				s.policyTaken(false)
			}
			why := "strategy"
			if s.commits != nil && !s.exit.stoppedInOrder() {
				why = "gave_up"
			}
			_ = s.cancelFor(why, true)
		}
	}
}

// policyTaken reports how many working orders a stopped strategy's policy keeps or cancels. Call it
// before cancelling them.
func (s *hostedStrategy) policyTaken(kept bool) {
	told := s.hooks.Strategy.Policy
	if told == nil {
		return
	}
	for _, a := range s.accounts {
		_ = a.Tell(orders.Recall{Strategy: s.name, Ahead: true, Reply: func(r orders.Recalled) {
			staying := r.Stops
			if kept {
				staying = len(r.Orders)
			}
			told(s.name, len(r.Orders)-staying, staying)
		}})
	}
}
