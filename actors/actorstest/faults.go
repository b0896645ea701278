package actorstest

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
)

// ErrFault is the handler error injected by FailAt.
var ErrFault = errors.New("actorstest: injected fault")

// Fault is a failure or delay to inject when an actor receives a message.
type Fault struct {
	at   uint64 // 1-based message number, or 0 for every message
	what string
	do   func(f *Faults, system *actors.System) error
}

// String describes the fault and when it triggers.
func (f Fault) String() string {
	if f.at == 0 {
		return f.what + " at any message"
	}
	return fmt.Sprintf("%s at message %d", f.what, f.at)
}

// PanicAt panics on the k-th message, counting from 1, before the actor receives it.
func PanicAt(k uint64) Fault {
	return Fault{k, "panic", func(*Faults, *actors.System) error { panic(fmt.Sprintf("actorstest: panic at message %d", k)) }}
}

// GoexitAt calls runtime.Goexit on the k-th message, as t.FailNow would in a handler.
func GoexitAt(k uint64) Fault {
	return Fault{k, "goexit", func(*Faults, *actors.System) error { runtime.Goexit(); return nil }}
}

// FailAt returns ErrFault for the k-th message.
func FailAt(k uint64) Fault {
	return Fault{k, "error", func(*Faults, *actors.System) error { return ErrFault }}
}

// HangAt blocks on the k-th message until the test ends. It panics on a deterministic system, which
// would deadlock.
func HangAt(k uint64) Fault {
	return Fault{k, "hang", func(f *Faults, s *actors.System) error {
		if s.Deterministic() {
			panic("actorstest: HangAt cannot run in a deterministic system; use NewShared")
		}
		<-f.over
		return nil
	}}
}

// Slow delays every message by d of real or testing/synctest time. It panics on a deterministic
// system, where time does not advance during a handler.
func Slow(d time.Duration) Fault {
	return Fault{0, "slow", func(f *Faults, s *actors.System) error {
		if s.Deterministic() {
			panic("actorstest: Slow cannot run in a deterministic system; use NewShared")
		}
		wait := time.NewTimer(d)
		defer wait.Stop()
		select {
		case <-wait.C:
		case <-f.over:
		}
		return nil
	}}
}

// Faults is a fault-injection plan for one actor. Messages are counted across restarts: after a
// crash on message 3, the next message is number 4.
type Faults struct {
	faults []Fault
	came   []atomic.Bool // whether each fault has triggered
	seen   atomic.Uint64
	over   chan struct{}
}

// NewFaults creates a fault-injection plan. The test fails at cleanup if any fault never triggered.
// Call it after creating the system, so that hangs are released before the system stops.
func NewFaults(t testing.TB, faults ...Fault) *Faults {
	t.Helper()
	f := &Faults{faults: slices.Clone(faults), came: make([]atomic.Bool, len(faults)), over: make(chan struct{})}
	t.Cleanup(func() {
		close(f.over)
		for i, fault := range f.faults {
			if !f.came[i].Load() {
				t.Errorf("injected fault %s did not happen: the actor received only %d messages", fault, f.seen.Load())
			}
		}
	})
	return f
}

// Seen returns the number of messages received.
func (f *Faults) Seen() uint64 { return f.seen.Load() }

// hit counts a message and injects the faults planned for it.
func (f *Faults) hit(s *actors.System) error {
	k := f.seen.Add(1)
	for i, fault := range f.faults {
		if fault.at != 0 && fault.at != k {
			continue
		}
		f.came[i].Store(true)
		if err := fault.do(f, s); err != nil {
			return err
		}
	}
	return nil
}

// Faulty wraps a so that it suffers the faults in f. On each restart, pass a new actor and the same
// f.
func Faulty[M any](f *Faults, a actors.Actor[M]) actors.Actor[M] { return faulty[M]{f, a} }

type faulty[M any] struct {
	faults *Faults
	actor  actors.Actor[M]
}

func (a faulty[M]) Receive(c *actors.Context[M], m M) error {
	if err := a.faults.hit(c.System()); err != nil {
		return err
	}
	return a.actor.Receive(c, m)
}

// Starting delegates to the wrapped actor.
func (a faulty[M]) Starting(c *actors.Context[M]) error {
	if s, ok := a.actor.(actors.Starter[M]); ok {
		return s.Starting(c)
	}
	return nil
}

// Stopping delegates to the wrapped actor.
func (a faulty[M]) Stopping(c *actors.Context[M], r actors.Reason) error {
	if s, ok := a.actor.(actors.Stopper[M]); ok {
		return s.Stopping(c, r)
	}
	return nil
}
