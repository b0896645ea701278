package actorstest

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/failshut/failshut/actors"
)

// These flags reproduce a failure found by Explore.
var (
	onlySeed  = flag.Uint64("explore.seed", 0, "run only the Explore schedule with this seed, as printed by a failure (0 runs all)")
	onlyDraws = flag.Int("explore.draws", -1, "limit the random choices made for -explore.seed (negative means unlimited)")
)

// Explore runs a scenario under n random schedules derived from seed and fails t on the first
// failure. Each run uses a new deterministic System that randomizes which actor runs next and
// whether a timer fires first.
//
// Explore shrinks a failing schedule to fewer random choices and prints the flags that reproduce it
// exactly.
//
// The scenario spawns its actors, drives the system and reports failures to the testing.TB it is
// given. That TB supports only Cleanup, Context, Helper, Log, Logf, Name, TempDir and the failure
// methods. Afterwards the system is stopped and its mailbox counters are checked. The scenario runs
// on its own goroutine and must not keep state between runs.
func Explore(t testing.TB, seed uint64, n int, scenario func(t testing.TB, s *actors.System)) {
	t.Helper()
	if *onlySeed != 0 {
		if failed := attempt(t, schedule{*onlySeed, *onlyDraws}, scenario); failed != nil {
			t.Fatal(failed)
		}
		return
	}
	draw := rand.New(rand.NewPCG(seed, 0x6578706c6f7265))
	for i := range n {
		failed := attempt(t, schedule{seed: draw.Uint64() | 1, draws: -1}, scenario)
		if failed == nil {
			continue
		}
		failed = simplest(t, failed, scenario)
		t.Fatalf("message schedule %d of %d failed\n%v", i+1, n, failed)
	}
}

// schedule identifies a reproducible order of events.
type schedule struct {
	seed  uint64
	draws int
}

// failure is a failing schedule with the scenario's output.
type failure struct {
	schedule
	output []string
	drawn  int
}

// Error returns the flags that reproduce the failure, followed by its output.
func (f *failure) Error() string {
	return fmt.Sprintf("repeat with -explore.seed=%d -explore.draws=%d\n%s", f.seed, f.draws, strings.Join(f.output, "\n"))
}

// simplest shrinks a failure by retrying its seed with fewer random choices. The result always
// fails but may not be minimal.
func simplest(t testing.TB, f *failure, scenario func(testing.TB, *actors.System)) *failure {
	f.draws = f.drawn
	for step := f.draws; step > 0; {
		if step > f.draws {
			step = f.draws
			continue
		}
		if fewer := attempt(t, schedule{f.seed, f.draws - step}, scenario); fewer != nil {
			f = fewer
			continue
		}
		step /= 2
	}
	return f
}

// attempt runs the scenario once.
func attempt(t testing.TB, of schedule, scenario func(testing.TB, *actors.System)) *failure {
	s, err := actors.New(actors.Config{
		Name: t.Name(), Clock: actors.Virtual(Start), Dispatch: actors.Deterministic(), Seed: of.seed,
		Explore: &actors.Exploration{Draws: of.draws},
	})
	if err != nil {
		t.Fatal(err)
	}
	try := &runTB{TB: t, ctx: t.Context()}
	done := make(chan struct{})
	go func() { // FailNow exits the calling goroutine
		defer close(done)
		defer try.cleanUp()
		defer func() {
			if p := recover(); p != nil {
				try.Errorf("panic: %v", p)
			}
		}()
		scenario(try, s)
	}()
	<-done
	drawn := s.Drawn() // exclude choices made during shutdown
	ctx, cancel := context.WithTimeout(context.Background(), stopMax)
	defer cancel()
	if err := s.Stop(ctx); err != nil {
		try.Errorf("System.Stop() error = %v, want nil", err)
	}
	Balanced(try, s)
	if !try.Failed() {
		return nil
	}
	return &failure{of, try.output, drawn}
}

// runTB is the testing.TB for one run. It captures output and failures instead of reporting them.
type runTB struct {
	testing.TB
	ctx context.Context

	mu       sync.Mutex
	output   []string
	failed   bool
	cleanups []func()
}

func (t *runTB) Helper() {}

// Context returns the parent test's context.
func (t *runTB) Context() context.Context { return t.ctx }

// Cleanup registers f to run after the scenario, in reverse order of registration.
func (t *runTB) Cleanup(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cleanups = append(t.cleanups, f)
}

func (t *runTB) cleanUp() {
	for {
		t.mu.Lock()
		n := len(t.cleanups)
		if n == 0 {
			t.mu.Unlock()
			return
		}
		f := t.cleanups[n-1]
		t.cleanups = t.cleanups[:n-1]
		t.mu.Unlock()
		f()
	}
}

func (t *runTB) say(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.output = append(t.output, text)
}

func (t *runTB) Fail() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed = true
}

func (t *runTB) Failed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failed
}

func (t *runTB) FailNow() {
	t.Fail()
	runtime.Goexit()
}

func (t *runTB) Log(args ...any)                 { t.say(fmt.Sprint(args...)) }
func (t *runTB) Logf(format string, args ...any) { t.say(fmt.Sprintf(format, args...)) }

func (t *runTB) Error(args ...any) {
	t.Log(args...)
	t.Fail()
}

func (t *runTB) Errorf(format string, args ...any) {
	t.Logf(format, args...)
	t.Fail()
}

func (t *runTB) Fatal(args ...any) {
	t.Log(args...)
	t.FailNow()
}

func (t *runTB) Fatalf(format string, args ...any) {
	t.Logf(format, args...)
	t.FailNow()
}
