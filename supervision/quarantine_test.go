package supervision_test

import (
	"context"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	sv "github.com/failshut/failshut/supervision"
)

func TestActorHandlesEqualMessagesAfterTwoPanics(t *testing.T) {
	l := virtualLibrary(t, 0)
	calls := 0
	spec := sv.DefaultSpec("app", sv.DefaultChild("a", func(_ context.Context, sc *sv.StartContext) error {
		_, err := sv.Spawn(sc, actors.Func[string](func(*actors.Context[string], string) error {
			if calls++; calls <= 2 {
				panic("a dependency is down")
			}
			return nil
		}))
		return err
	}))
	spec.Intensity = 10
	l.boot(spec)
	for range 22 {
		if err := actors.Follow[string](l.sys, "a").Tell("deposit 10"); err != nil {
			t.Fatal(err)
		}
		l.pass(100 * time.Millisecond)
	}
	if withheld := len(l.sys.Quarantine()); calls != 22 || withheld != 0 {
		t.Errorf("%d of 22 messages were delivered and %d withheld, want all delivered", calls, withheld)
	}
}
