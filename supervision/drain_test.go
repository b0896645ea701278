package supervision_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/mailbox"
	sv "github.com/failshut/failshut/supervision"
)

// jobQueue is a child named "jobs" that counts its messages.
type jobQueue struct {
	sv.Child
	handled atomic.Int64
}

// newJobQueue returns a draining child with the given Run functions.
func newJobQueue(runs ...func(context.Context, actors.Outside) error) *jobQueue {
	q := &jobQueue{}
	q.Child = sv.DefaultChild("jobs", func(_ context.Context, sc *sv.StartContext) error {
		for _, f := range runs {
			sc.Run(f)
		}
		_, err := sv.Spawn[job](sc, store(noSetup), actors.WithBox(mailbox.One(128, mailbox.Block)))
		return err
	})
	return q
}

// work returns a job that takes d in a bubble.
func (q *jobQueue) work(l *library, d time.Duration) job {
	return func() error {
		if l.bubble {
			<-time.After(d)
		}
		q.handled.Add(1)
		return nil
	}
}

// fill sends n jobs that take d each. In a bubble, the first has begun when it returns.
func (q *jobQueue) fill(l *library, n int, d time.Duration) {
	l.t.Helper()
	for range n {
		l.send("jobs", q.work(l, d))
	}
	if l.bubble {
		synctest.Wait()
	}
}

func TestShutdownLogsHowManyMessagesItDiscards(t *testing.T) {
	sharedLibrary(t, "no drain", func(l *library) {
		q := newJobQueue()
		q.Drain = false
		tree := l.boot(sv.DefaultSpec("app", q.Child))
		q.fill(l, 100, time.Millisecond)
		tree.Shutdown()
		r := l.result(tree)
		if r.Code != sv.CodeOrderly || q.handled.Load() != 1 || l.logged("level=") != 1 || l.logged("actor=jobs epoch=1 discarded=99") != 1 {
			l.t.Errorf("code %d, handled %d, log %q; want 0, 1 and one line with discarded=99", r.Code, q.handled.Load(), &l.log)
		}
	})
}

func TestDiscardedCountIncludesControlMessagesOnlyWithoutARestart(t *testing.T) {
	l := virtualLibrary(t, 0)
	control := actors.WithLane(func(job) mailbox.Lane { return mailbox.Control })
	tree := l.boot(sv.DefaultSpec("app", storeChild("jobs", noSetup, control)))
	fail := func() error { return errors.New("broken") }
	for _, f := range []job{fail, nothing, fail, nothing, nothing} { // The second failure ends the tree.
		l.send("jobs", f)
	}
	l.result(tree)
	if l.logged("discarded=") != 1 || l.logged("epoch=2 discarded=2") != 1 {
		t.Errorf("log %q, want only the two messages that the last run left", &l.log)
	}
}

func TestShutdownOfARosterLogsNothing(t *testing.T) {
	l := virtualLibrary(t, 0)
	children := func() []sv.Child { return []sv.Child{storeChild("jobs", noSetup)} }
	tree := l.boot(sv.DefaultSpec("app", sv.RosterChild(sv.NewRoster(sv.RosterOptions{Children: children}))))
	tree.Shutdown()
	l.result(tree)
	if l.logged("level=") != 0 {
		t.Fatalf("log %q, want none", &l.log)
	}
}

// A node sets the Ended hook, and the commands that run a feed alone do not.
func TestDiscardsAreNotLoggedWithAHookOrForAFeed(t *testing.T) {
	for _, name := range []string{"hook", "feed"} {
		sharedLibrary(t, name, func(l *library) {
			q := newJobQueue()
			q.Drain = false
			var o sv.Options
			if start := q.Start; name == "feed" {
				q.Class = sv.FeedClass
				q.Start = func(ctx context.Context, sc *sv.StartContext) error {
					return errors.Join(start(ctx, sc), sc.Ready(sv.Synced))
				}
			} else {
				o.Events.Ended = func(sv.End) {}
			}
			tree, err := sv.Start(l.t.Context(), l.sys, sv.DefaultSpec("app", q.Child), o)
			if err != nil {
				l.t.Fatal(err)
			}
			q.fill(l, 100, time.Millisecond)
			tree.Shutdown()
			l.result(tree)
			if len(l.sys.DeadLetters()) != 99 || l.logged("level=") != 0 {
				l.t.Errorf("%d dead letters and log %q, want 99 and none", len(l.sys.DeadLetters()), &l.log)
			}
		})
	}
}

func TestDrainHandlesEveryAcceptedMessage(t *testing.T) {
	for name, stop := range map[string]func(*sv.Tree){
		"Shutdown":       (*sv.Tree).Shutdown,
		"TerminateChild": func(tree *sv.Tree) { tree.TerminateChild("", "jobs", nil) },
		"group restart":  func(tree *sv.Tree) { _ = tree.Inject("before", sv.PanicRun) },
	} {
		libraries(t, name, func(l *library) {
			atCancel := make(chan int64, 2)
			var q *jobQueue
			q = newJobQueue(func(ctx context.Context, out actors.Outside) error {
				err := waits(ctx, out)
				atCancel <- q.handled.Load()
				return err
			})
			spec := sv.DefaultSpec("app", runner("before", waits), q.Child)
			spec.Strategy = sv.RestForOne
			tree := l.boot(spec)
			q.fill(l, 100, time.Millisecond)
			stop(tree)
			l.until("the Run function has ended", func() bool { return len(atCancel) > 0 })
			tree.Shutdown()
			r := l.result(tree)
			if n := <-atCancel; n != 100 || r.Code != sv.CodeOrderly || l.logged("actor=jobs") != 0 {
				l.t.Errorf("handled %d before the context ended, code %d, log %q; want 100, 0 and nothing", n, r.Code, &l.log)
			}
		})
	}
}

func TestDrainEndsAtTheShutdownTimeout(t *testing.T) {
	sharedLibrary(t, "slow", func(l *library) {
		q := newJobQueue()
		tree := l.boot(sv.DefaultSpec("app", q.Child))
		q.fill(l, 100, 2*time.Second) // The third is running after five seconds.
		tree.Shutdown()
		r := l.result(tree)
		l.pass(time.Minute)
		if r.Code != sv.CodePartial || q.handled.Load() != 3 || l.logged("discarded=") != 1 || l.logged("discarded=97") != 1 {
			l.t.Errorf("code %d, handled %d, log %q; want CodePartial, 3 and discarded=97", r.Code, q.handled.Load(), &l.log)
		}
	})
}

func TestFailureEndsADrain(t *testing.T) {
	broken := errors.New("broken")
	sharedLibrary(t, "actor", func(l *library) {
		q := newJobQueue(waits)
		tree := l.boot(sv.DefaultSpec("app", q.Child))
		q.fill(l, 10, time.Millisecond)
		l.send("jobs", func() error { return broken })
		q.fill(l, 89, time.Millisecond)
		tree.Shutdown()
		if r := l.result(tree); r.Code != sv.CodeOrderly || l.logged("discarded=89") != 1 || l.logged("abandoned") != 0 {
			l.t.Errorf("code %d, log %q; want the Run function to stop, and discarded=89", r.Code, &l.log)
		}
	})
	for _, when := range []string{"before", "during"} {
		sharedLibrary(t, "Run function "+when, func(l *library) {
			q := newJobQueue(func(ctx context.Context, out actors.Outside) error {
				return errors.Join(out.Until(ctx, out.Now().Add(25*time.Millisecond)), broken)
			})
			q.Restart = sv.Temporary
			tree := l.boot(sv.DefaultSpec("app", q.Child))
			q.fill(l, 100, 10*time.Millisecond)
			if when == "during" {
				tree.Shutdown()
			}
			l.pass(time.Minute)
			if q.handled.Load() != 3 || l.logged("discarded=97") != 1 {
				l.t.Errorf("handled %d, log %q; want 3 and discarded=97", q.handled.Load(), &l.log)
			}
		})
	}
}

func TestDrainOutlastsARunFunctionThatFeedsTheActor(t *testing.T) {
	sharedLibrary(t, "reader", func(l *library) {
		var accepted atomic.Int64
		var q *jobQueue
		q = newJobQueue(func(ctx context.Context, out actors.Outside) error {
			for {
				if err := actors.Follow[job](l.sys, "jobs").OfferWait(ctx, out, q.work(l, time.Millisecond)); err != nil {
					return err
				}
				accepted.Add(1)
			}
		})
		tree := l.boot(sv.DefaultSpec("app", q.Child))
		synctest.Wait()
		tree.Shutdown()
		l.result(tree)
		if n := accepted.Load(); n < 128 || q.handled.Load() != n || l.logged("level=") != 0 {
			l.t.Errorf("accepted %d, handled %d, log %q; want all handled and no log", n, q.handled.Load(), &l.log)
		}
	})
}

func TestStartingChildIsStoppedWithoutADrain(t *testing.T) {
	sharedLibrary(t, "starting", func(l *library) {
		tree := l.boot(sv.DefaultSpec("app"))
		c := storeChild("jobs", func(c *actors.Context[job]) error {
			<-c.Context().Done()
			return nil
		})
		tree.StartChild("", c, nil, nil)
		synctest.Wait()
		tree.Shutdown()
		if r := l.result(tree); r.Code != sv.CodeOrderly || l.logged("level=") != 0 {
			l.t.Errorf("code %d, log %q; want an orderly stop", r.Code, &l.log)
		}
	})
}

func TestJournalOfADrainReplays(t *testing.T) {
	l := virtualLibrary(t, 0)
	q, disk := newJobQueue(), journal.NewMemFS(1)
	tree, err := sv.Start(t.Context(), l.sys, sv.DefaultSpec("app", q.Child), sv.Options{Journal: sv.Journal{Dir: "decisions", Disk: disk}})
	if err != nil {
		t.Fatal(err)
	}
	q.fill(l, 100, 0)
	tree.Shutdown()
	l.result(tree)
	l.closed(disk, "decisions")
	if r := replayOf(t, disk, "decisions"); r.Records == 0 || r.Judged != r.Records || q.handled.Load() != 100 {
		t.Errorf("handled %d and replayed %+v, want 100 and every decision", q.handled.Load(), r)
	}
}

func TestDefaultChildCanBeBrutal(t *testing.T) {
	sharedLibrary(t, "brutal", func(l *library) {
		q := newJobQueue()
		q.Shutdown = sv.Brutal
		tree := l.boot(sv.DefaultSpec("app", q.Child))
		q.fill(l, 100, time.Millisecond)
		tree.Shutdown()
		l.result(tree)
		l.pass(time.Second)
		if n := q.handled.Load(); n != 1 {
			l.t.Errorf("handled %d messages, want only the current one", n)
		}
	})
}
