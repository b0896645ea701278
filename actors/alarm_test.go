package actors_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

func TestAlarmsFireInTimeThenCreationOrder(t *testing.T) {
	s, err := actors.New(actors.Config{Name: "alarms", Clock: actors.Virtual(time.Unix(0, 0)), Dispatch: actors.Deterministic()})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	alarm := func(name string, d time.Duration) *actors.Alarm {
		a, err := s.NewAlarm(func() { got = append(got, name+" "+time.Duration(s.Mono()).String()) })
		if err != nil {
			t.Fatal(err)
		}
		a.Set(d)
		return a
	}
	moved := alarm("moved", time.Second)
	alarm("first", 2*time.Second)
	alarm("stopped", time.Second).Stop()
	alarm("past", -time.Second)
	moved.Set(2 * time.Second)
	if err := errors.Join(s.Drive(t.Context(), nil), s.Stop(t.Context())); err != nil {
		t.Fatal(err)
	}
	if want := []string{"past 0s", "first 2s", "moved 2s"}; !slices.Equal(got, want) {
		t.Errorf("calls = %q, want %q", got, want)
	}
}

func TestAlarmNeedsDeterministicSystem(t *testing.T) {
	s, err := actors.New(actors.Config{Name: "alarms", Clock: actors.Real(), Dispatch: actors.Shared(1)})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.NewAlarm(func() {}); !errors.Is(err, actors.ErrConfig) {
		t.Errorf("NewAlarm error = %v, want ErrConfig", err)
	}
	if err := s.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func ExampleSystem_NewAlarm() {
	s, _ := actors.New(actors.Config{Name: "sim", Clock: actors.Virtual(time.Unix(0, 0)), Dispatch: actors.Deterministic()})
	defer func() { _ = s.Stop(context.Background()) }()
	alarm, _ := s.NewAlarm(func() { fmt.Println("rang after", time.Duration(s.Mono())) })
	alarm.Set(time.Hour)
	_ = s.Drive(context.Background(), nil)
	// Output: rang after 1h0m0s
}

func TestRunAlarmRunsOnlyNextStep(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(c *actors.Context[string], other actors.Ref[string])
		limit  time.Duration // of Advance
		want   []string
	}{
		"nothing else is due": {limit: time.Hour, want: []string{"alarm 2s", "ran true at 2s"}},
		"beyond Advance":      {limit: time.Second, want: []string{"ran false at 0s"}},
		"own message": {
			before: func(c *actors.Context[string], _ actors.Ref[string]) { _ = c.Self().Tell("own") },
			limit:  time.Hour, want: []string{"ran false at 0s", "own", "alarm 2s"},
		},
		"another actor has work": {
			before: func(_ *actors.Context[string], other actors.Ref[string]) { _ = other.Tell("other") },
			limit:  time.Hour, want: []string{"ran false at 0s", "other", "alarm 2s"},
		},
		"earlier timer": {
			before: func(c *actors.Context[string], _ actors.Ref[string]) { c.After("t", time.Second, "timer") },
			limit:  time.Hour, want: []string{"ran false at 0s", "timer", "alarm 2s"},
		},
		"timer set later for the same time": {
			before: func(c *actors.Context[string], _ actors.Ref[string]) { c.After("t", 2*time.Second, "timer") },
			limit:  time.Hour, want: []string{"alarm 2s", "ran true at 2s", "timer"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := actors.New(actors.Config{Name: "alarms", Clock: actors.Virtual(time.Unix(0, 0)), Dispatch: actors.Deterministic()})
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			alarm, _ := s.NewAlarm(func() { got = append(got, "alarm "+time.Duration(s.Mono()).String()) })
			var refs [2]actors.Ref[string]
			for n := range refs {
				refs[n], err = actors.Spawn(s, actors.Spec[string]{
					Name: actors.Name(fmt.Sprint("a", n)), Box: mailbox.One(8, mailbox.Reject),
					Actor: actors.Func[string](func(c *actors.Context[string], m string) error {
						if m == "go" {
							if alarm.Set(2 * time.Second); tt.before != nil {
								tt.before(c, refs[1])
							}
							ran := c.RunAlarm(alarm)
							m = fmt.Sprintf("ran %t at %v", ran, time.Duration(c.Instant()))
						}
						got = append(got, m)
						return nil
					}),
				})
				if err != nil {
					t.Fatal(err)
				}
			}
			if err := errors.Join(s.Advance(t.Context(), 0), refs[0].Tell("go"), s.Advance(t.Context(), tt.limit)); err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("steps = %q, want %q", got, tt.want)
			}
			alarm.Stop()
			if err := s.Stop(t.Context()); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func TestRunAlarmKeepsOrderAmongRandomTimers(t *testing.T) {
	play := func(seed uint64, runs bool) (steps []string, ran int) {
		s, err := actors.New(actors.Config{Name: "alarms", Clock: actors.Virtual(time.Unix(0, 0)), Dispatch: actors.Deterministic()})
		if err != nil {
			t.Fatal(err)
		}
		r := rand.New(rand.NewPCG(seed, 1))
		delay := func(n int) time.Duration { return time.Duration(r.IntN(n)) }
		var alarms [2]*actors.Alarm
		for n := range alarms {
			alarms[n], _ = s.NewAlarm(func() {
				steps = append(steps, fmt.Sprint("alarm ", n, " at ", s.Mono()))
				if r.IntN(8) > 0 {
					alarms[n].Set(delay(2 + 8*n))
				}
			})
		}
		ref, err := actors.Spawn(s, actors.Spec[int]{
			Name: "a", Box: mailbox.One(8, mailbox.Reject),
			Actor: actors.Func[int](func(c *actors.Context[int], n int) error {
				steps = append(steps, fmt.Sprint("timer ", n, " at ", s.Mono()))
				c.After(n, 1+delay(20), n)
				if a := alarms[r.IntN(2)]; r.IntN(5) == 0 {
					a.Stop()
				} else {
					a.Set(delay(4))
				}
				for runs && (c.RunAlarm(alarms[0]) || c.RunAlarm(alarms[1])) {
					ran++
				}
				return nil
			}),
		})
		if err := errors.Join(err, s.Advance(t.Context(), 0), ref.Tell(0), ref.Tell(1), s.Advance(t.Context(), 300),
			s.Advance(t.Context(), 300)); err != nil {
			t.Fatal(err)
		}
		alarms[0].Stop()
		alarms[1].Stop()
		if err := s.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		return steps, ran
	}
	for seed := range uint64(20) {
		want, _ := play(seed, false)
		if got, ran := play(seed, true); !slices.Equal(got, want) || ran == 0 {
			t.Errorf("seed %d: with %d calls by RunAlarm, steps = %q, want %q", seed, ran, got, want)
		}
	}
}

func TestVirtualClockEqualsStartPlusElapsed(t *testing.T) {
	for _, start := range []time.Time{{}, time.Unix(-1, 999_999_999).UTC(), time.Date(3000, 1, 1, 0, 0, 0, 7, time.FixedZone("east", 3600))} {
		s, err := actors.New(actors.Config{Name: "clock", Clock: actors.Virtual(start), Dispatch: actors.Deterministic()})
		if err != nil {
			t.Fatal(err)
		}
		const elapsed = 100*time.Hour + 999_999_999
		if err := s.Advance(t.Context(), elapsed); err != nil {
			t.Fatal(err)
		}
		if got, want := s.Now(), start.Add(elapsed); got.String() != want.String() || s.Instant(got) != int64(elapsed) {
			t.Errorf("Now() = %v, instant %d; want %v, %d", got, s.Instant(got), want, elapsed)
		}
		if err := s.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestPanicInRunAlarmFailsActorAndConsumesAlarm(t *testing.T) {
	s, err := actors.New(actors.Config{Name: "alarms", Clock: actors.Virtual(time.Unix(0, 0)), Dispatch: actors.Deterministic()})
	if err != nil {
		t.Fatal(err)
	}
	calls := 0
	alarm, _ := s.NewAlarm(func() { calls++; panic("alarm") })
	ref, err := actors.Spawn(s, actors.Spec[string]{
		Name: "a", Box: mailbox.One(8, mailbox.Reject),
		Actor: actors.Func[string](func(c *actors.Context[string], _ string) error {
			alarm.Set(time.Second)
			c.RunAlarm(alarm)
			return nil
		}),
	})
	if err := errors.Join(err, s.Advance(t.Context(), 0), ref.Tell("go"), s.Advance(t.Context(), time.Hour)); err != nil {
		t.Fatal(err)
	}
	if err := ref.Tell("again"); calls != 1 || !errors.Is(err, actors.ErrFenced) {
		t.Errorf("%d calls, then Tell() = %v; want 1 and ErrFenced", calls, err)
	}
	if err := s.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
}
