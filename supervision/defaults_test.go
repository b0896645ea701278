package supervision_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
	sv "github.com/failshut/failshut/supervision"
)

// library is an actor system with default settings and a captured log.
type library struct {
	*world
	logMu sync.Mutex
	log   bytes.Buffer
}

func (l *library) Write(p []byte) (int, error) {
	l.logMu.Lock()
	defer l.logMu.Unlock()
	return l.log.Write(p)
}

// logged counts the occurrences of text in the log.
func (l *library) logged(text string) int {
	l.logMu.Lock()
	defer l.logMu.Unlock()
	return strings.Count(l.log.String(), text)
}

func (l *library) boot(spec sv.Spec) *sv.Tree {
	l.t.Helper()
	tree, err := sv.Start(l.t.Context(), l.sys, spec, sv.Options{})
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() {
		tree.Stop()
		if l.bubble {
			synctest.Wait()
		} else if err := l.sys.Advance(context.WithoutCancel(l.t.Context()), 0); err != nil {
			l.t.Error(err)
		}
	})
	return tree
}

func (l *library) startChild(tree *sv.Tree, c sv.Child) error {
	l.t.Helper()
	answers := make(chan sv.Answer, 1)
	tree.StartChild("", c, func(a sv.Answer) { answers <- a }, nil)
	l.until("StartChild has replied", func() bool { return len(answers) > 0 })
	return (<-answers).Err()
}

func newLibrary(t *testing.T, cfg actors.Config) *library {
	t.Helper()
	l := &library{}
	cfg.Log = slog.New(slog.NewTextHandler(l, nil))
	sys, err := actors.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	l.world = &world{t: t, sys: sys, bubble: !sys.Deterministic()}
	t.Cleanup(func() {
		if err := sys.Stop(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	return l
}

func virtualLibrary(t *testing.T, seed uint64) *library {
	t.Helper()
	return newLibrary(t, actors.Config{Clock: actors.Virtual(began), Dispatch: actors.Deterministic(), Seed: seed})
}

func sharedLibrary(t *testing.T, name string, test func(*library)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			test(newLibrary(t, actors.Config{Clock: actors.Real(), Dispatch: actors.Shared(2)}))
		})
	})
}

func libraries(t *testing.T, name string, test func(*library)) {
	t.Helper()
	sharedLibrary(t, name+"/shared", test)
	t.Run(name+"/deterministic", func(t *testing.T) { test(virtualLibrary(t, 0)) })
}

// store is an actor with a Starting method. A message is a function that it calls.
type store func(*actors.Context[job]) error

type job = func() error

func (s store) Starting(c *actors.Context[job]) error     { return s(c) }
func (store) Receive(_ *actors.Context[job], f job) error { return f() }

func storeChild(name string, starting store, o ...actors.Option) sv.Child {
	return sv.DefaultChild(name, func(_ context.Context, sc *sv.StartContext) error {
		_, err := sv.Spawn[job](sc, starting, o...)
		return err
	})
}

func nothing() error { return nil }

func noSetup(*actors.Context[job]) error { return nil }

// slowly takes d in a bubble, and no time in a deterministic system.
func slowly(c *actors.Context[job], d time.Duration) {
	if !c.System().Deterministic() {
		<-time.After(d)
	}
}

func (l *library) send(name actors.Name, f job) {
	l.t.Helper()
	if err := actors.Follow[job](l.sys, name).Tell(f); err != nil {
		l.t.Fatalf("Tell(%s) = %v, want nil", name, err)
	}
}

func TestNextChildStartsAfterStartingHasReturned(t *testing.T) {
	test := func(l *library, o ...actors.Option) {
		var loaded, used atomic.Uint64
		db := storeChild("db", func(c *actors.Context[job]) error {
			slowly(c, 5*time.Millisecond)
			loaded.Store(uint64(c.Epoch()))
			return nil
		}, o...)
		web := sv.DefaultChild("web", func(_ context.Context, sc *sv.StartContext) error {
			if loaded.Load() != sc.Epoch() {
				l.t.Errorf("web#%d started before db had loaded", sc.Epoch())
			}
			return actors.Follow[job](l.sys, "db").Tell(func() error {
				used.Add(1)
				return nil
			})
		})
		spec := sv.DefaultSpec("app", db, web)
		spec.Strategy = sv.RestForOne
		l.boot(spec)
		l.send("db", func() error { return os.ErrClosed })
		l.until("both runs of web have used db", func() bool { return used.Load() == 2 })
	}
	sharedLibrary(t, "pool", func(l *library) { test(l) })
	sharedLibrary(t, "pinned", func(l *library) { test(l, actors.WithPlace(actors.Pinned(actors.Park))) })
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { test(virtualLibrary(t, seed)) })
	}
}

func TestTellWorksStraightAfterStart(t *testing.T) {
	pinned := actors.WithPlace(actors.Pinned(actors.Park))
	for range 50 {
		sharedLibrary(t, "pinned", func(l *library) {
			manual := sv.DefaultChild("manual", func(_ context.Context, sc *sv.StartContext) error {
				_, err := sv.Spawn[job](sc, store(noSetup), pinned)
				return errors.Join(err, sc.Ready(""))
			})
			manual.Manual = true
			tree := l.boot(sv.DefaultSpec("app", manual))
			l.send("manual", nothing)
			plain := sv.DefaultChild("plain", func(_ context.Context, sc *sv.StartContext) error {
				_, err := sv.Spawn(sc, actors.Func[job](store(nil).Receive), pinned)
				return err
			})
			sent := make(chan error)
			to := actors.Follow[job](l.sys, "plain")
			tree.StartChild("", plain, func(sv.Answer) { sent <- to.Tell(nothing) }, nil)
			if err := <-sent; err != nil {
				l.t.Errorf("Tell() after StartChild = %v, want nil", err)
			}
		})
	}
}

func TestTreeStartsWhileStartingWaitsForIt(t *testing.T) {
	const short = 100 * time.Millisecond
	for name, limits := range map[string]struct{ ctx, own, watchdog, parent time.Duration }{
		"defaults":         {},
		"context":          {ctx: short},
		"no timeout":       {own: sv.Infinity},
		"own timeout":      {own: short},
		"watchdog":         {watchdog: short},
		"parent's timeout": {parent: short},
	} {
		sharedLibrary(t, name, func(l *library) {
			gate := make(chan struct{})
			db := storeChild("db", func(*actors.Context[job]) error {
				<-gate
				return nil
			})
			db.StartTimeout = limits.own
			db.Watchdog = limits.watchdog
			sub := sv.SubTree("sub", sv.DefaultSpec("", db))
			sub.StartTimeout = limits.parent
			ctx, cancel := context.WithTimeout(l.t.Context(), cmp.Or(limits.ctx, time.Hour))
			defer cancel()
			tree, err := sv.Start(ctx, l.sys, sv.DefaultSpec("app", sub, storeChild("later", noSetup)), sv.Options{})
			if err != nil {
				close(gate)
				l.t.Fatal(err)
			}
			handled := make(chan struct{})
			l.send("sub/db", func() error {
				close(handled)
				return nil
			})
			close(gate)
			<-handled
			tree.Stop()
			if r := <-tree.Done(); r.Code != sv.CodeOrderly || r.Err != nil || l.logged("level=") != 1 {
				l.t.Errorf("result %+v, log %q; want an orderly stop and one warning", r, &l.log)
			}
		})
	}
}

func TestStartingMayWaitForItsOwnRunFunction(t *testing.T) {
	sharedLibrary(t, "fence", func(l *library) {
		l.boot(sv.DefaultSpec("app", sv.DefaultChild("db", func(_ context.Context, sc *sv.StartContext) error {
			connected := make(chan error, 1)
			sc.Run(func(ctx context.Context, out actors.Outside) error {
				connected <- out.Fence().Check()
				return waits(ctx, out)
			})
			_, err := sv.Spawn[job](sc, store(func(*actors.Context[job]) error { return <-connected }))
			return err
		})))
		if l.logged("level=") != 0 {
			l.t.Errorf("log %q, want none", &l.log)
		}
	})
}

// failing returns a child whose Starting method fails in the runs up to last.
func failing(name string, last actors.Epoch) sv.Child {
	return storeChild(name, func(c *actors.Context[job]) error {
		slowly(c, time.Millisecond)
		if c.Epoch() <= last {
			return os.ErrPermission
		}
		return nil
	})
}

func TestFailureInStartingFollowsTheRestartPolicy(t *testing.T) {
	libraries(t, "once", func(l *library) {
		db := failing("db", 1)
		db.Backoff = sv.Backoff{Base: time.Second, Cap: time.Second, Reset: time.Minute}
		l.boot(sv.DefaultSpec("app", db))
		l.send("db", nothing)
	})
	libraries(t, "temporary", func(l *library) {
		db := failing("db", 1)
		db.Restart = sv.Temporary
		l.boot(sv.DefaultSpec("app", db, storeChild("web", noSetup)))
		l.send("web", nothing)
	})
	libraries(t, "restarted without end", func(l *library) {
		db := failing("db", 1000)
		db.Backoff = sv.Backoff{Base: time.Second, Cap: time.Minute, Reset: time.Hour}
		spec := sv.DefaultSpec("app", db, storeChild("web", noSetup))
		spec.Intensity = 100
		l.boot(spec)
		l.send("web", nothing)
	})
}

func TestFailedStartWrapsItsCause(t *testing.T) {
	returning := sv.DefaultChild("db", func(context.Context, *sv.StartContext) error { return os.ErrPermission })
	panicking := sv.DefaultChild("db", func(context.Context, *sv.StartContext) error { panic(os.ErrPermission) })
	inner := sv.SubTree("b", sv.DefaultSpec("", returning))
	for name, child := range map[string]sv.Child{
		"start function": returning,
		"panic":          panicking,
		"nested":         sv.SubTree("app", sv.DefaultSpec("", worker("first"), inner)),
		"Starting":       failing("db", 1000),
	} {
		check := func(l *library, err error) {
			if !errors.Is(err, sv.ErrStartFailed) || !errors.Is(err, os.ErrPermission) {
				l.t.Errorf("error = %v, want ErrStartFailed and os.ErrPermission", err)
			}
			l.until("the cause is logged", func() bool { return l.logged(`db epoch=1 err=`) == 1 })
		}
		libraries(t, name+"/Start", func(l *library) {
			_, err := sv.Start(l.t.Context(), l.sys, sv.DefaultSpec("app", worker("other"), child), sv.Options{})
			check(l, err)
		})
		libraries(t, name+"/StartChild", func(l *library) {
			check(l, l.startChild(l.boot(sv.DefaultSpec("app")), child))
		})
	}
}

func TestResultWrapsTheErrorThatEndedTheTree(t *testing.T) {
	expired := errors.New("password expired")
	db := runner("db", func(ctx context.Context, out actors.Outside) error {
		return errors.Join(out.Until(ctx, out.Now().Add(50*time.Millisecond)), expired)
	})
	for _, c := range []struct {
		child sv.Child
		path  string
		exits int
	}{{db, "db", 2}, {sv.SubTree("sub", sv.DefaultSpec("", db)), "sub/db", 4}} {
		libraries(t, c.path, func(l *library) {
			r := l.result(l.boot(sv.DefaultSpec("app", c.child, worker("web"))))
			want := "supervision: " + c.path + ": error: password expired"
			if !errors.Is(r.Err, expired) || r.Err.Error() != want {
				l.t.Errorf("Result.Err = %v, want %s", r.Err, want)
			}
			if l.logged("password expired") != c.exits || l.logged("level=") != c.exits+l.logged("supervisor failed") {
				l.t.Errorf("log %q, want one line for each of %d exits, and the escalations", &l.log, c.exits)
			}
		})
	}
}

func TestTimeoutsAreLoggedAndRequestedStopsAreNot(t *testing.T) {
	libraries(t, "log", func(l *library) {
		brutal := worker("brutal")
		brutal.Shutdown = sv.Brutal
		ignored := sv.DefaultChild("ignored", func(context.Context, *sv.StartContext) error { return sv.ErrIgnore })
		tree := l.boot(sv.DefaultSpec("app", brutal, ignored, runner("runner", waits)))
		late := worker("late")
		late.Manual = true
		if err := l.startChild(tree, late); !errors.Is(err, sv.ErrStartFailed) {
			l.t.Errorf("StartChild() = %v, want ErrStartFailed", err)
		}
		tree.Shutdown()
		l.result(tree)
		if l.logged("level=") != 1 || l.logged(`did not start in time" actor=late`) != 1 {
			l.t.Errorf("log %q, want only the timeout", &l.log)
		}
	})
}

func TestMessageIsHandledAgainAfterAnOutage(t *testing.T) {
	l := virtualLibrary(t, 0)
	down, handled := true, 0
	l.boot(sv.DefaultSpec("app", sv.DefaultChild("db", func(_ context.Context, sc *sv.StartContext) error {
		_, err := sv.Spawn(sc, actors.Func[string](func(*actors.Context[string], string) error {
			if down {
				return errors.New("database is down")
			}
			handled++
			return nil
		}))
		return err
	})))
	for i := range 1002 {
		down = i < 2
		if err := actors.Follow[string](l.sys, "db").Tell("flush"); err != nil {
			t.Fatal(err)
		}
		l.pass(time.Minute)
	}
	if handled != 1000 || l.logged("database is down") != 2 {
		t.Errorf("handled %d flushes and logged %q, want 1000 and two errors", handled, &l.log)
	}
}

func TestFinishedChildrenAreForgotten(t *testing.T) {
	template := storeChild("job", noSetup, actors.WithBox(mailbox.One(1, mailbox.Reject)))
	template.Restart = sv.Temporary
	pool := sv.DefaultSpec("app", template)
	pool.Strategy = sv.SimpleOneForOne
	subtree := sv.SubTree("", sv.DefaultSpec("", storeChild("worker", noSetup)))
	subtree.Restart = sv.Temporary
	for _, c := range []struct {
		name, actor string
		spec        sv.Spec
		child       sv.Child
		jobs        int
	}{{"jobs", "", pool, sv.Child{}, 50_000}, {"subtrees", "/worker", sv.DefaultSpec("app"), subtree, 1000}} {
		t.Run(c.name, func(t *testing.T) {
			l := virtualLibrary(t, 0)
			tree := l.boot(c.spec)
			run := func(name string) (epoch uint64) {
				c.child.Name = name
				if err := l.startChild(tree, c.child); err != nil {
					t.Fatal(err)
				}
				e, _ := tree.Snapshot().Find(name)
				if c.actor == "" {
					l.send(actors.Name(name), func() error { return actors.ErrDone })
				} else {
					tree.TerminateChild("", name, nil)
				}
				l.pass(0)
				return e.Epoch
			}
			for i := range c.jobs {
				run(fmt.Sprint("job", i))
			}
			boxes, ended := l.sys.Boxes(), 0
			for _, b := range boxes {
				ended += b.Ended
			}
			if len(boxes) != 258 || ended != c.jobs || boxes[0].Class != actors.Class("*"+c.actor) {
				t.Errorf("%d mailboxes of %d jobs, the first of class %q; want 256, one sum and the tree's",
					len(boxes), ended, boxes[0].Class)
			}
			if n := tree.Remembered(); n != 258 {
				t.Errorf("the tree holds %d records, want 256 epochs and two of the root", n)
			}
			if epoch := run("job0"); epoch < 2 {
				t.Errorf("a forgotten name has epoch %d again", epoch)
			}
		})
	}
}
