package hosting

import (
	"testing"
	"time"

	"github.com/failshut/failshut/strategy"
)

func TestStartReasonReflectsPreviousExit(t *testing.T) {
	t.Parallel()
	var f exitPolicy
	starts := func(epoch uint64, want strategy.Why) {
		t.Helper()
		if got := f.begin(strategy.Policy{}); got != want {
			t.Errorf("#%d starts for %s, want %s", epoch, got, want)
		}
	}
	starts(1, strategy.WhyFirst)
	f.end(true, 0)
	starts(2, strategy.WhyStop)
	starts(3, strategy.WhyCrash) // its Start function failed: nobody told an end
	f.end(false, 0)
	starts(4, strategy.WhyCrash)
	f.end(true, 0)
	starts(5, strategy.WhyStop)
}

func TestOrderPolicyOfStoppedStrategy(t *testing.T) {
	t.Parallel()
	const minute = int64(time.Minute)
	keep := strategy.Policy{OnCrash: strategy.Keep, KeepFor: time.Minute}
	for name, c := range map[string]struct {
		do   func(f *exitPolicy)
		at   int64
		goes bool
	}{
		"before it ever ended":   {func(*exitPolicy) {}, 10 * minute, false},
		"a crash, and no policy": {func(f *exitPolicy) { f.end(false, 0) }, 0, true},
		"ready again":            {func(f *exitPolicy) { f.end(false, 0); f.up() }, 10 * minute, false},
		"a crash, and it keeps": {
			func(f *exitPolicy) { f.begin(keep); f.end(false, 0) }, minute, false,
		},
		"a crash, and it has kept for long enough": {
			func(f *exitPolicy) { f.begin(keep); f.end(false, 0) }, minute + 1, true,
		},
		"a stop, where only a crash keeps": {
			func(f *exitPolicy) { f.begin(keep); f.end(true, 0) }, 0, true,
		},
		"given up": {
			func(f *exitPolicy) { f.begin(keep); f.end(false, 0); f.giveUp(1) }, 1, true,
		},
		"a crash before it was ready takes no new time": {
			func(f *exitPolicy) { f.begin(keep); f.end(false, 0); f.end(false, minute) }, minute + 1, true,
		},
		"a stop after a crash does not keep": {
			func(f *exitPolicy) { f.begin(keep); f.end(false, 0); f.end(true, 1) }, 1, true,
		},
		"ready between two crashes, which takes new time": {func(f *exitPolicy) {
			f.begin(keep)
			f.end(false, 0)
			f.up()
			f.end(false, minute)
		}, minute + 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			var f exitPolicy
			c.do(&f)
			if got := f.mustCancel(c.at); got != c.goes {
				t.Errorf("withdraws() = %t, want %t", got, c.goes)
			}
		})
	}
}

func TestKeptOrderExpiryIsDetectedOnce(t *testing.T) {
	t.Parallel()
	f := exitPolicy{}
	found := func(at time.Duration, want bool) {
		t.Helper()
		if got := f.expire(int64(at)); got != want {
			t.Errorf("at %s lapses() = %t, want %t", at, got, want)
		}
	}
	f.begin(strategy.Policy{OnCrash: strategy.Keep, KeepFor: time.Minute})
	found(time.Hour, false) // it lives
	f.end(false, 0)
	found(time.Minute, false)
	found(time.Minute+1, true)
	found(time.Hour, false)
	if !f.mustCancel(int64(time.Minute + 1)) {
		t.Error("what lapsed is kept")
	}
	f.up()
	f.end(false, 0)
	if !f.giveUp(1) || f.giveUp(2) {
		t.Error("gone() does not say once that orders were kept until then")
	}
	found(time.Hour, false)
}

// TestOrderExitPolicyIsReportedOnce: a strategy that does not come up again ends many times, and a
// cancel may be on its way all the while.
func TestOrderExitPolicyIsReportedOnce(t *testing.T) {
	t.Parallel()
	f := exitPolicy{policy: strategy.Policy{OnCrash: strategy.Keep, KeepFor: time.Second}}
	for i, step := range []struct {
		do   func()
		told bool
	}{
		{func() {}, false},
		{func() { f.end(false, 1) }, false}, // kept: that they are not any more is still to be told
		{func() { f.giveUp(2) }, true},
		{func() { f.end(false, 3) }, true},
		{func() { f.up() }, false},
	} {
		if step.do(); f.cancelling() != step.told {
			t.Errorf("step %d: withdrawing = %t, want %t", i, !step.told, step.told)
		}
	}
}
