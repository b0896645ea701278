package actors_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
)

func TestAlarmsFireInOrderOfTimeThenOfSetting(t *testing.T) {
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
