package supervision_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	sv "github.com/failshut/failshut/supervision"
)

func TestStoppingSupervisorsTakesLinearWork(t *testing.T) {
	bytesPerChild := func(n uint64) uint64 {
		spec := sv.DefaultSpec("app")
		for i := range n {
			spec.Children = append(spec.Children, sv.SubTree(fmt.Sprint("s", i), sv.DefaultSpec("", runner("w", waits))))
		}
		l := virtualLibrary(t, 0)
		tree := l.boot(spec)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		tree.Stop()
		l.pass(0)
		runtime.ReadMemStats(&after)
		if r := l.result(tree); r.Code != sv.CodeOrderly {
			t.Fatalf("result = %+v, want an orderly stop", r)
		}
		return (after.TotalAlloc - before.TotalAlloc) / n
	}
	few, many := bytesPerChild(500), bytesPerChild(8000)
	t.Logf("a stop allocates %d bytes among 500 supervisors, and %d among 8,000", few, many)
	if 2*many > 3*few {
		t.Error("the work for one supervisor grows with their number")
	}
}

// reopening returns a child whose first run fails after a second. Its second run adds two Run
// functions that call release when they are stopped, and then calls during.
func reopening(release func(), during sv.StartFunc) sv.Child {
	return sv.DefaultChild("api", func(ctx context.Context, sc *sv.StartContext) error {
		if sc.Epoch() == 1 {
			sc.Run(func(ctx context.Context, out actors.Outside) error {
				return errors.Join(out.Until(ctx, out.Now().Add(time.Second)), errors.New("broken"))
			})
			return nil
		}
		for range 2 {
			sc.Run(func(ctx context.Context, _ actors.Outside) error {
				<-ctx.Done()
				release()
				return nil
			})
		}
		return during(ctx, sc)
	})
}

// shutDownAndWait is a Start function that succeeds after its child has been told to stop.
func shutDownAndWait(ctx context.Context, sc *sv.StartContext) error {
	sc.Tree().Shutdown()
	out, _ := sv.OutsideOf(ctx)
	_ = waits(ctx, out)
	return nil
}

func TestShutdownDuringARestartCallsTheRunFunctions(t *testing.T) {
	shutDown := func(_ context.Context, sc *sv.StartContext) error {
		sc.Tree().Shutdown()
		return nil
	}
	for name, c := range map[string]struct {
		start    sv.StartFunc
		shutdown time.Duration
	}{
		"stopped before Start returns": {shutDownAndWait, time.Second},
		"stopped as Start returns":     {shutDown, time.Second},
		"killed before Start returns":  {shutDownAndWait, sv.Brutal},
		"killed as Start returns":      {shutDown, sv.Brutal},
	} {
		libraries(t, name, func(l *library) {
			var released atomic.Int32
			api := reopening(func() { released.Add(1) }, c.start)
			api.Shutdown = c.shutdown
			earlier := runner("earlier", func(ctx context.Context, out actors.Outside) error {
				err := waits(ctx, out)
				if n := released.Load(); n != 2 {
					l.t.Errorf("%d Run functions had returned when the next child stopped, want 2", n)
				}
				return err
			})
			r := l.result(l.boot(sv.DefaultSpec("app", earlier, api)))
			if r.Code != sv.CodeOrderly || l.logged("level=") != 1 {
				l.t.Errorf("result %+v, log %q; want an orderly stop and only the first failure", r, &l.log)
			}
		})
	}
}

func TestAbandonedStartStillCallsTheRunFunctions(t *testing.T) {
	libraries(t, "late", func(l *library) {
		var released atomic.Int32
		api := reopening(func() { released.Add(1) }, func(ctx context.Context, sc *sv.StartContext) error {
			return shutDownAndWait(context.WithoutCancel(ctx), sc)
		})
		l.result(l.boot(sv.DefaultSpec("app", api)))
		l.until("both Run functions have returned", func() bool { return released.Load() == 2 })
	})
}

func TestPanicInOneCleanupDoesNotSkipTheNext(t *testing.T) {
	l := virtualLibrary(t, 0)
	released := 0
	api := reopening(func() {
		released++
		if released == 1 {
			panic("cannot close")
		}
	}, shutDownAndWait)
	l.result(l.boot(sv.DefaultSpec("app", api)))
	if released != 2 || l.logged("supervised actor panicked") != 1 {
		t.Errorf("%d Run functions were called, log %q; want 2 and the panic", released, &l.log)
	}
}

func TestFailedStartCallsNoRunFunction(t *testing.T) {
	l := virtualLibrary(t, 0)
	called := func() { t.Error("a Run function was called") }
	api := reopening(called, func(ctx context.Context, sc *sv.StartContext) error {
		return errors.Join(shutDownAndWait(ctx, sc), ctx.Err())
	})
	l.result(l.boot(sv.DefaultSpec("app", api)))
}
