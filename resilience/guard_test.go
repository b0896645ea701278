package resilience_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/resilience"
)

type guardedFunc = func(context.Context) (int, error)

var errService = errors.New("service failed")

// respond returns a function that yields v and err after d, unless its context ends first.
func respond(d time.Duration, v int, err error) guardedFunc {
	return func(ctx context.Context) (int, error) {
		select {
		case <-time.After(d):
			return v, err
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

var succeeds, fails, hangs = respond(0, 1, nil), respond(0, 0, errService), respond(time.Hour, 1, nil)

// withGuard runs a subtest on a virtual clock, with a default Guard that edit may change.
func withGuard(t *testing.T, name string, edit func(*resilience.GuardConfig), test func(*testing.T, *resilience.Guard)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := resilience.DefaultGuard()
			if edit != nil {
				edit(&c)
			}
			g, err := resilience.NewGuard(c)
			if err != nil {
				t.Fatal(err)
			}
			test(t, g)
		})
	})
}

func onePermit(c *resilience.GuardConfig) { c.Permits = 1 }
func noJitter(c *resilience.GuardConfig)  { c.Retry.Jitter = resilience.NoJitter }

// ending summarizes a result as "value 1", or as the reason and the number of attempts.
func ending(v int, err error) string {
	if e, ok := errors.AsType[*resilience.CallError](err); ok {
		return fmt.Sprintf("%s %d", e.Why, e.Attempts)
	} else if err != nil {
		return err.Error()
	}
	return fmt.Sprint("value ", v)
}

func wantEnding(t *testing.T, want, got string) {
	t.Helper()
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyIdempotentCallsRetryAmbiguousErrors(t *testing.T) {
	transient := resilience.Mark(errService, resilience.Transient)
	for name, c := range map[string]struct {
		fn             guardedFunc
		do, idempotent string
	}{
		"unmarked":         {fails, "ambiguous 1", "attempts 3"},
		"timeout":          {hangs, "ambiguous 1", "attempts 3"},
		"wrapped":          {respond(0, 0, fmt.Errorf("dial: %w", transient)), "attempts 3", "attempts 3"},
		"joined":           {respond(0, 0, errors.Join(errService, transient)), "ambiguous 1", "attempts 3"},
		"nested":           {respond(0, 0, &resilience.CallError{Err: transient}), "ambiguous 1", "attempts 3"},
		"permanent":        {respond(0, 0, resilience.Mark(transient, resilience.Permanent)), "permanent 1", "permanent 1"},
		"joined permanent": {respond(0, 0, errors.Join(transient, resilience.Mark(errService, resilience.Permanent))), "ambiguous 1", "permanent 1"},
		"marked nil":       {respond(0, 1, resilience.Mark(nil, resilience.Transient)), "value 1", "value 1"},
	} {
		withGuard(t, name, func(c *resilience.GuardConfig) { c.Breaker.Consecutive, c.Budget.Reserve = 10, 4000 },
			func(t *testing.T, g *resilience.Guard) {
				wantEnding(t, c.do, ending(resilience.Do(t.Context(), g, c.fn)))
				wantEnding(t, c.idempotent, ending(resilience.DoIdempotent(t.Context(), g, c.fn)))
			})
	}
}

func TestGuardSchedulesRetries(t *testing.T) {
	throttled := respond(0, 0, resilience.MarkThrottled(errService, resilience.Hint{After: 4 * time.Second}))
	for name, c := range map[string]struct {
		fn     guardedFunc
		millis []int64
		want   string
	}{
		"backoff":            {fails, []int64{0, 100, 300}, "attempts 3"},
		"timeout":            {hangs, []int64{0, 2100, 4300}, "attempts 3"},
		"nested hint":        {respond(0, 0, &resilience.CallError{Err: resilience.MarkThrottled(errService, resilience.Hint{After: 3 * time.Second})}), []int64{0, 3000, 6000}, "attempts 3"},
		"hint past deadline": {throttled, []int64{0, 4000}, "deadline 2"},
	} {
		withGuard(t, name, noJitter, func(t *testing.T, g *resilience.Guard) {
			ctx, cancel := context.WithTimeout(t.Context(), 7*time.Second)
			defer cancel()
			var millis []int64
			start := time.Now()
			wantEnding(t, c.want, ending(resilience.DoIdempotent(ctx, g, func(ctx context.Context) (int, error) {
				millis = append(millis, time.Since(start).Milliseconds())
				return c.fn(ctx)
			})))
			if !slices.Equal(millis, c.millis) {
				t.Errorf("attempts at %v ms, want %v", millis, c.millis)
			}
		})
	}
}

func TestGuardBreaker(t *testing.T) {
	withGuard(t, "opens and recovers", onePermit, func(t *testing.T, g *resilience.Guard) {
		for range 5 {
			wantEnding(t, "ambiguous 1", ending(resilience.Do(t.Context(), g, fails)))
		}
		wantEnding(t, "breaker 0", ending(resilience.Do(t.Context(), g, succeeds)))
		<-time.After(time.Second)
		wantEnding(t, "value 1", ending(resilience.Do(t.Context(), g, succeeds)))
	})
	withGuard(t, "ignores cancellation and permanent errors", nil, func(t *testing.T, g *resilience.Guard) {
		invalid := respond(0, 0, resilience.Mark(errService, resilience.Permanent))
		for range 10 {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Millisecond, cancel)
			wantEnding(t, "ambiguous 1", ending(resilience.Do(ctx, g, hangs)))
			wantEnding(t, "closing 0", ending(resilience.Do(ctx, g, succeeds)))
			wantEnding(t, "permanent 1", ending(resilience.Do(t.Context(), g, invalid)))
		}
	})
}

func TestGuardLimitsLoad(t *testing.T) {
	withGuard(t, "bulkhead", onePermit, func(t *testing.T, g *resilience.Guard) {
		go func() {
			defer func() { wantEnding(t, "bug", fmt.Sprint(recover())) }()
			_, _ = resilience.Do(t.Context(), g, func(ctx context.Context) (int, error) { <-ctx.Done(); panic("bug") })
		}()
		synctest.Wait()
		wantEnding(t, "bulkhead 0", ending(resilience.Do(t.Context(), g, succeeds)))
		<-time.After(time.Minute)
		wantEnding(t, "value 1", ending(resilience.Do(t.Context(), g, succeeds)))
	})
	withGuard(t, "budget", func(c *resilience.GuardConfig) { c.Budget.Reserve = 0 }, func(t *testing.T, g *resilience.Guard) {
		for range 4 { // with the next call, these earn one retry
			wantEnding(t, "value 1", ending(resilience.Do(t.Context(), g, succeeds)))
		}
		wantEnding(t, "budget 2", ending(resilience.DoIdempotent(t.Context(), g, fails)))
	})
	withGuard(t, "cancellation during backoff", noJitter, func(t *testing.T, g *resilience.Guard) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Millisecond, cancel)
		v, err := resilience.DoIdempotent(ctx, g, fails)
		wantEnding(t, "closing 1", ending(v, err))
		if !errors.Is(err, context.Canceled) || !errors.Is(err, errService) {
			t.Errorf("%v does not wrap both causes", err)
		}
	})
}

func TestGuardRejectsZeroValues(t *testing.T) {
	wantEnding(t, "attempts 0", ending(resilience.Do(t.Context(), new(resilience.Guard), succeeds)))
	_, err := resilience.NewGuard(resilience.GuardConfig{})
	for _, want := range []string{"timeout", "backoff:", "breaker:", "bulkhead:", "budget:"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v does not mention %s", err, want)
		}
	}
}

func TestHedgedRead(t *testing.T) {
	const usual = 10 * time.Millisecond
	slow, quick := respond(5*usual, 1, nil), respond(usual, 2, nil)
	twoPermits := func(c *resilience.GuardConfig) { c.Permits, c.Retry.Attempts = 2, 1 }
	noBudget := func(c *resilience.GuardConfig) { c.Budget.Deposit, c.Budget.Reserve = 0, 0 }
	for name, c := range map[string]struct {
		edit  func(*resilience.GuardConfig)
		calls [2]guardedFunc
		want  string
	}{
		"fast":                       {twoPermits, [2]guardedFunc{succeeds, quick}, "value 1, 1 calls, 0s"},
		"fast error":                 {twoPermits, [2]guardedFunc{fails, quick}, "attempts 1, 1 calls, 0s"},
		"hedge wins":                 {twoPermits, [2]guardedFunc{hangs, quick}, "value 2, 2 calls, 20ms"},
		"hedge loses":                {twoPermits, [2]guardedFunc{slow, hangs}, "value 1, 2 calls, 50ms"},
		"hedge fails":                {twoPermits, [2]guardedFunc{slow, fails}, "value 1, 2 calls, 50ms"},
		"first fails":                {twoPermits, [2]guardedFunc{respond(usual+1, 0, errService), quick}, "value 2, 2 calls, 20ms"},
		"hedge is rejected for good": {twoPermits, [2]guardedFunc{hangs, respond(0, 0, resilience.Mark(errService, resilience.Permanent))}, "permanent 1, 2 calls, 10ms"},
		"both hang":                  {twoPermits, [2]guardedFunc{hangs, hangs}, "attempts 1, 2 calls, 2s"},
		"no permit":                  {onePermit, [2]guardedFunc{slow, quick}, "value 1, 1 calls, 50ms"},
		"no budget":                  {noBudget, [2]guardedFunc{slow, quick}, "value 1, 1 calls, 50ms"},
	} {
		withGuard(t, name, c.edit, func(t *testing.T, g *resilience.Guard) {
			for range 20 {
				wantEnding(t, "value 2", ending(resilience.HedgedRead(t.Context(), g, quick)))
			}
			for range 2 { // the second round fails if the first leaked a permit
				var started, returned atomic.Int32
				start := time.Now()
				got := ending(resilience.HedgedRead(t.Context(), g, func(ctx context.Context) (int, error) {
					defer returned.Add(1)
					return c.calls[started.Add(1)-1](ctx)
				}))
				wantEnding(t, c.want, fmt.Sprintf("%s, %d calls, %v", got, returned.Load(), time.Since(start)))
			}
		})
	}
}

func TestHedgePanicReachesTheCaller(t *testing.T) {
	withGuard(t, "panic", nil, func(t *testing.T, g *resilience.Guard) {
		for range 20 {
			wantEnding(t, "value 2", ending(resilience.HedgedRead(t.Context(), g, respond(time.Millisecond, 2, nil))))
		}
		defer func() { wantEnding(t, "in the hedge", fmt.Sprint(recover())) }()
		var calls atomic.Int32
		_, _ = resilience.HedgedRead(t.Context(), g, func(ctx context.Context) (int, error) {
			if calls.Add(1) == 2 {
				panic("in the hedge")
			}
			return hangs(ctx)
		})
	})
}

func TestThrottledRetriesAreJittered(t *testing.T) {
	delays := map[time.Duration]bool{}
	for range 3 {
		withGuard(t, "client", func(c *resilience.GuardConfig) { c.Retry.Attempts = 2 }, func(t *testing.T, g *resilience.Guard) {
			start := time.Now()
			throttled := respond(0, 0, resilience.MarkThrottled(errService, resilience.Hint{After: 10 * time.Second}))
			wantEnding(t, "attempts 2", ending(resilience.Do(t.Context(), g, throttled)))
			delay := time.Since(start)
			if delays[delay] = true; delay < 10*time.Second || delay > 11*time.Second {
				t.Errorf("retried after %v, want 10s to 11s", delay)
			}
		})
	}
	if len(delays) == 1 {
		t.Errorf("all clients retried after the same delay: %v", delays)
	}
}
