package actorstest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

// EffectKind is a kind of Effect. The zero EffectKind is invalid.
type EffectKind uint8

// Effect kinds.
const (
	Told    EffectKind = iota + 1 // a message was sent to a stub
	Spawned                       // an actor was started
	Ended                         // the tested actor, or one it started, ended
)

// Effect is an observed action of the actor under test.
type Effect struct {
	Kind EffectKind
	// At is the virtual time of the action.
	At time.Time
	// Name identifies the receiving stub, or the actor that started or ended.
	Name actors.Name
	// Message is the message sent, for a Told effect.
	Message any
	// Reason and Err describe the exit, for an Ended effect.
	Reason actors.Reason
	Err    error
}

// String returns "tell NAME MESSAGE", "spawn NAME" or "end NAME REASON".
func (e Effect) String() string {
	switch e.Kind {
	case Told:
		return fmt.Sprintf("tell %s %+v", e.Name, e.Message)
	case Spawned:
		return fmt.Sprintf("spawn %s", e.Name)
	case Ended:
		return fmt.Sprintf("end %s %s", e.Name, e.Reason)
	}
	return "nothing"
}

// Behaviour runs one actor on a private deterministic system and records its effects. Time passes,
// and timers fire, only through Advance.
type Behaviour[M any] struct {
	stage *stage
	ref   actors.Ref[M]
}

// stage is the part of a Behaviour that does not depend on the message type.
type stage struct {
	sys     *actors.System
	stubs   map[actors.Name]bool
	effects []Effect
}

// Stage is the test environment in which [Behave] runs an actor. Create any stub actors on it
// first, so that their Refs can be passed to the actor under test.
type Stage struct{ *stage }

// NewStage creates an empty test environment. Its system is stopped and checked as with NewSystem.
func NewStage(t testing.TB) Stage {
	t.Helper()
	st := &stage{stubs: map[actors.Name]bool{}}
	st.sys = newSystem(t, actors.Config{
		Name: t.Name(), Clock: actors.Virtual(Start), Dispatch: actors.Deterministic(),
		Events: actors.Events{Spawned: func(n actors.Name, _ actors.Epoch, _ actors.Class) {
			st.add(Effect{Kind: Spawned, Name: n})
		}},
	})
	st.sys.OnExit(func(x actors.Exit) {
		if x.Part == "" {
			st.add(Effect{Kind: Ended, Name: x.Name, Reason: x.Reason, Err: x.Err})
		}
	})
	return Stage{st}
}

// System returns the underlying actor system.
func (s Stage) System() *actors.System { return s.sys }

func (st *stage) add(e Effect) {
	if st.stubs[e.Name] && e.Kind != Told {
		return
	}
	e.At = st.sys.Now()
	st.effects = append(st.effects, e)
}

// Stub starts an actor that ignores its messages. Each message sent to it is recorded as an Effect,
// in send order.
func Stub[N any](t testing.TB, s Stage, name actors.Name) actors.Ref[N] {
	t.Helper()
	s.stubs[name] = true
	ref, err := actors.Spawn(s.sys, actors.Spec[N]{
		Name: name, Class: "stub", Box: mailbox.One(8192, mailbox.Reject),
		// Lane is called at send time, so recording here preserves the order across stubs.
		Lane: func(m N) mailbox.Lane {
			s.add(Effect{Kind: Told, Name: name, Message: m})
			return mailbox.Data
		},
		Actor: actors.Func[N](func(*actors.Context[N], N) error { return nil }),
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.sys.Drive(t.Context(), ref.Open); err != nil {
		t.Fatal(err)
	}
	return ref
}

// Behave starts the actor under test. Its name defaults to "actor" and its mailbox to a single
// queue of 1,024 messages. Effects of its Starting method are recorded first.
func Behave[M any](t testing.TB, s Stage, sp actors.Spec[M]) *Behaviour[M] {
	t.Helper()
	sp.Name = cmp.Or(sp.Name, "actor")
	if sp.Box.Lanes == (mailbox.Config{}).Lanes {
		sp.Box = mailbox.One(1024, mailbox.Reject)
	}
	s.stubs[sp.Name] = true // do not record its own start as an effect
	ref, err := actors.Spawn(s.sys, sp)
	delete(s.stubs, sp.Name)
	if err != nil {
		t.Fatal(err)
	}
	b := &Behaviour[M]{s.stage, ref}
	Settle(t, s.sys, 0)
	return b
}

// Ref returns a reference to the actor under test.
func (b *Behaviour[M]) Ref() actors.Ref[M] { return b.ref }

// Tell sends m, runs the system until it is idle without advancing time, and returns the effects in
// order. It fails the test if m is rejected.
func (b *Behaviour[M]) Tell(t testing.TB, m M) []Effect {
	t.Helper()
	if err := b.ref.Tell(m); err != nil {
		t.Fatalf("%s: Tell(%+v) = %v, want nil; actor exit: %s", b.ref.Name(), m, err, b.ended())
	}
	return b.Advance(t, 0)
}

// Advance runs the system for d of virtual time and returns the effects.
func (b *Behaviour[M]) Advance(t testing.TB, d time.Duration) []Effect {
	t.Helper()
	Settle(t, b.stage.sys, d)
	return b.Effects()
}

// Effects returns the recorded effects in order and clears them.
func (b *Behaviour[M]) Effects() []Effect {
	out := b.stage.effects
	b.stage.effects = nil
	return out
}

// ended describes the actor's exit, if that effect is still unread.
func (b *Behaviour[M]) ended() string {
	i := slices.IndexFunc(b.stage.effects, func(e Effect) bool { return e.Kind == Ended && e.Name == b.ref.Name() })
	if i < 0 {
		return "before"
	}
	return b.stage.effects[i].String()
}

// Want fails the test unless got, formatted with Effect.String, equals want.
func Want(t testing.TB, got []Effect, want ...string) {
	t.Helper()
	lines := make([]string, len(got))
	for i, e := range got {
		lines[i] = e.String()
	}
	if !slices.Equal(lines, want) {
		t.Fatalf("the actor produced these effects:\n  %s\nwant:\n  %s", strings.Join(lines, "\n  "), strings.Join(want, "\n  "))
	}
}
