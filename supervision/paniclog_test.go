package supervision_test

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/supervision"
)

func TestPanicIsLoggedUnlessAHookReportsIt(t *testing.T) {
	var logs bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&logs, nil)))
	for _, c := range []struct {
		name  string
		log   *slog.Logger
		ended func(supervision.End)
		want  int
	}{
		{name: "defaults", want: 1},
		{name: "own logger", log: slog.New(slog.NewTextHandler(&logs, nil)), want: 1},
		{name: "logs discarded on purpose", log: slog.New(slog.DiscardHandler)},
		{name: "hook", ended: func(supervision.End) {}},
	} {
		logs.Reset()
		must := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		sys, err := actors.New(actors.Config{Clock: actors.Virtual(time.Unix(0, 0)), Dispatch: actors.Deterministic(), Log: c.log})
		must(err)
		worker := supervision.DefaultChild("worker", func(_ context.Context, sc *supervision.StartContext) error {
			_, err := supervision.Spawn(sc, actors.Func[int](func(*actors.Context[int], int) error { panic("boom") }))
			return err
		})
		tree, err := supervision.Start(t.Context(), sys, supervision.DefaultSpec("app", worker), supervision.Options{Events: supervision.Events{Ended: c.ended}})
		must(err)
		must(sys.Advance(t.Context(), 0))
		must(actors.Follow[int](sys, "worker").Tell(1))
		must(sys.Advance(t.Context(), time.Second))
		tree.Stop()
		must(sys.Drive(t.Context(), nil))
		must(sys.Stop(t.Context()))
		for _, part := range []string{`actor=worker epoch=1 err="panic: boom"`, "paniclog_test.go"} {
			if got := strings.Count(logs.String(), part); min(got, 1) != c.want || strings.Count(logs.String(), "\n") != c.want {
				t.Errorf("%s: logged %q, want %d lines with %s", c.name, &logs, c.want, part)
			}
		}
	}
}

func TestSlowStartAndCallbackPanicAreLoggedWithoutALogger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &library{}
		defer slog.SetDefault(slog.Default())
		slog.SetDefault(slog.New(slog.NewTextHandler(l, nil)))
		sys, err := actors.New(actors.Config{Clock: actors.Real(), Dispatch: actors.Shared(2)})
		if err != nil {
			t.Fatal(err)
		}
		gate := make(chan struct{})
		db := storeChild("db", func(*actors.Context[job]) error {
			<-gate
			return nil
		})
		tree, err := supervision.Start(t.Context(), sys, supervision.DefaultSpec("app", db), supervision.Options{})
		close(gate)
		if err != nil {
			t.Fatal(err)
		}
		tree.StartChild("", storeChild("job", noSetup), func(supervision.Answer) { panic("boom") }, nil)
		synctest.Wait()
		tree.Stop()
		<-tree.Done()
		if err := sys.Stop(t.Context()); err != nil {
			t.Error(err)
		}
		for _, want := range []string{`without waiting" actor=db epoch=1`, `callback panicked" panic=boom`} {
			if l.logged(want) != 1 {
				t.Errorf("logged %q, want one line with %s", &l.log, want)
			}
		}
	})
}
