package supervision_test

import (
	"context"
	"log"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/supervision"
)

// blockedWriter takes no data until it is closed.
type blockedWriter chan struct{}

func (w blockedWriter) Write(text []byte) (int, error) {
	<-w
	return len(text), nil
}

func TestChildRestartsAndTreeStopsWhileTheDefaultLogIsBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stderr := make(blockedWriter)
		defer close(stderr)
		defer log.SetOutput(log.Writer()) // which SetDefault changes
		defer slog.SetDefault(slog.Default())
		slog.SetDefault(slog.New(slog.NewTextHandler(stderr, nil)))
		sys, err := actors.New(actors.Config{Clock: actors.Real(), Dispatch: actors.Shared(2)})
		if err != nil {
			t.Fatal(err)
		}
		started := make(chan actors.Ref[int], 1)
		worker := supervision.DefaultChild("worker", func(_ context.Context, sc *supervision.StartContext) error {
			ref, err := supervision.Spawn(sc, actors.Func[int](func(*actors.Context[int], int) error { panic("boom") }))
			started <- ref
			return err
		})
		tree, err := supervision.Start(t.Context(), sys, supervision.DefaultSpec("app", worker), supervision.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if err := (<-started).Tell(1); err != nil {
			t.Fatal(err)
		}
		select {
		case <-started:
		case <-time.After(time.Minute):
			t.Fatal("the worker was not restarted")
		}
		tree.Stop()
		<-tree.Done()
		if err := sys.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
