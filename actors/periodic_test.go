package actors_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

// metronome logs the ticks of two periodic timers and one that fires once.
type metronome struct{ log []string }

func (m *metronome) Starting(c *actors.Context[string]) error {
	c.Every("a", 2*time.Second, "a")
	c.Every("b", 3*time.Second, "b")
	c.After("once", 10*time.Second, "once")
	return nil
}

func (m *metronome) Receive(c *actors.Context[string], name string) error {
	m.log = append(m.log, fmt.Sprint(name, " ", time.Duration(c.Instant())))
	if name == "once" {
		c.Cancel("b")
	}
	return nil
}

func TestPausedPeriodicTimersResumeOnSchedule(t *testing.T) {
	sys, err := actors.New(actors.Config{Name: "test", Clock: actors.Virtual(time.Unix(0, 0)), Dispatch: actors.Deterministic()})
	if err != nil {
		t.Fatal(err)
	}
	m := &metronome{}
	_, err = actors.Spawn(sys, actors.Spec[string]{Name: "metronome", Box: mailbox.One(8, mailbox.Reject), Actor: m})
	err = errors.Join(err, sys.Advance(t.Context(), 3*time.Second), sys.PausePeriodic(), sys.Advance(t.Context(), 50*time.Second))
	sys.ResumePeriodic()
	if err := errors.Join(err, sys.Advance(t.Context(), 4*time.Second), sys.Stop(t.Context())); err != nil {
		t.Fatal(err)
	}
	if want := []string{"a 2s", "b 3s", "once 10s", "a 54s", "a 56s"}; !slices.Equal(m.log, want) {
		t.Errorf("ticks = %q, want %q", m.log, want)
	}
}
