package actors_test

import (
	"context"
	"errors"
	"testing"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

// startsWith is an actor whose Starting method calls the function.
type startsWith func(c *actors.Context[int]) error

func (f startsWith) Starting(c *actors.Context[int]) error { return f(c) }
func (startsWith) Receive(*actors.Context[int], int) error { return nil }

func (f startsWith) spec() actors.Spec[int] {
	return actors.Spec[int]{Name: "a", Box: mailbox.One(1, mailbox.Reject), Actor: f}
}

func readySystem(t *testing.T, deterministic bool) *actors.System {
	t.Helper()
	s := driven()
	if !deterministic {
		var err error
		if s, err = actors.New(actors.Config{Clock: actors.Real(), Dispatch: actors.Shared(2)}); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		if err := s.Stop(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	return s
}

func TestTellIsAcceptedStraightAfterSpawnReady(t *testing.T) {
	for _, deterministic := range []bool{false, true} {
		s := readySystem(t, deterministic)
		sp := startsWith(func(*actors.Context[int]) error { return nil }).spec()
		for i := range 300 {
			sp.Name = "a" + actors.Name(rune('0'+i))
			ref, err := actors.SpawnReady(t.Context(), s, sp)
			if err = errors.Join(err, ref.Tell(i)); err != nil {
				t.Fatalf("deterministic = %v, actor %d: %v", deterministic, i, err)
			}
		}
	}
}

func TestSpawnReadyReportsFailedStart(t *testing.T) {
	cause := errors.New("no database")
	for _, deterministic := range []bool{false, true} {
		s := readySystem(t, deterministic)
		for reason, start := range map[actors.Reason]startsWith{
			actors.ReasonError: func(*actors.Context[int]) error { return cause },
			actors.ReasonCrash: func(*actors.Context[int]) error { panic(cause) },
		} {
			_, err := actors.SpawnReady(t.Context(), s, start.spec())
			if down, _ := errors.AsType[actors.ErrDown](err); down.Reason != reason || !errors.Is(err, cause) {
				t.Errorf("deterministic = %v: error = %v, want reason %s and %q", deterministic, err, reason, cause)
			}
		}
	}
}

func TestSpawnReadyStopsActorWhenContextEnds(t *testing.T) {
	s := readySystem(t, false)
	ctx, cancel := context.WithCancel(t.Context())
	stopped, returned := make(chan error), make(chan struct{})
	_, err := actors.SpawnReady(ctx, s, startsWith(func(c *actors.Context[int]) error {
		cancel()
		<-returned
		_, nested := actors.SpawnReady(c.Context(), s, actors.Spec[int]{})
		stopped <- errors.Join(c.Context().Err(), nested)
		return nil
	}).spec())
	close(returned)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("error = %v, want context.Canceled", err)
	}
	if err := <-stopped; !errors.Is(err, context.Canceled) || !errors.Is(err, actors.ErrInActor) {
		t.Errorf("inside the actor: %v, want a cancelled context and ErrInActor", err)
	}
}

func TestSpawnReadyFailsIfMailboxNeverOpens(t *testing.T) {
	s := readySystem(t, true)
	sp := startsWith(func(*actors.Context[int]) error { return nil }).spec()
	var err error
	if sp.Life, err = s.Begin(actors.StartOptions{Name: "a"}); err != nil {
		t.Fatal(err)
	}
	if _, err := actors.SpawnReady(t.Context(), s, sp); err == nil {
		t.Error("SpawnReady succeeded although the mailbox never opened")
	}
}

// failsAndStops is an actor that fails on its first message. Its Stopping method calls the function.
type failsAndStops func()

func (failsAndStops) Receive(*actors.Context[int], int) error { return errors.New("no database") }

func (f failsAndStops) Stopping(*actors.Context[int], actors.Reason) error {
	f()
	return nil
}

// A supervisor opens a child again when it sees that Starting has returned, which can be after a
// crash.
func TestMailboxOfFailedActorIsNotOpenedAgain(t *testing.T) {
	s := readySystem(t, true)
	life, err := s.Begin(actors.StartOptions{Name: "a"})
	if err != nil {
		t.Fatal(err)
	}
	defer life.End(false)
	var ref actors.Ref[int]
	var late error
	ref, err = actors.Spawn(s, actors.Spec[int]{
		Life: life, Box: mailbox.One(1, mailbox.Reject),
		Actor: failsAndStops(func() {
			life.Open()
			life.Admit()
			late = ref.Tell(2)
		}),
	})
	life.Open()
	if err = errors.Join(err, s.Advance(t.Context(), 0), ref.Tell(1), s.Advance(t.Context(), 0)); err != nil {
		t.Fatal(err)
	}
	if late == nil {
		t.Error("the failed actor accepted a message")
	}
}
