package supervision_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	sv "github.com/failshut/failshut/supervision"
)

func TestCallBeyondTheLimitNamesTheLimit(t *testing.T) {
	l := virtualLibrary(t, 0)
	tree := l.boot(sv.DefaultSpec("app"))
	var errs []error
	for i := range 1025 {
		tree.StartChild("", runner(fmt.Sprint("job", i), waits), func(a sv.Answer) {
			if !a.OK {
				errs = append(errs, a.Err())
			}
		}, nil)
	}
	l.pass(0)
	if len(errs) != 1 || !errors.Is(errs[0], sv.ErrBusy) || !strings.Contains(errs[0].Error(), "1,024") {
		t.Errorf("errors = %v, want one ErrBusy that names the limit", errs)
	}
}

// Strategies wait for their account, so their starts must not keep it from starting.
func TestPendingStartsHoldUpNoOtherCall(t *testing.T) {
	l := virtualLibrary(t, 0)
	tree := l.boot(sv.DefaultSpec("app", sv.SubTree("venues", sv.DefaultSpec("venues"))))
	for i := range 1024 {
		tree.StartChild("", runner(fmt.Sprint("job", i), waits), nil, nil)
	}
	var started, stopped sv.Answer
	tree.StartChild("venues", runner("A1", waits), func(a sv.Answer) { started = a }, nil)
	tree.TerminateChild("", "job0", func(a sv.Answer) { stopped = a })
	l.pass(time.Second)
	if !started.OK || !stopped.OK {
		t.Errorf("the start has the answer %+v, and the termination %+v; want both to succeed", started, stopped)
	}
}

func TestRosterStopsMoreChildrenThanTheLimitOfCalls(t *testing.T) {
	const count = 1100
	var want []sv.Child
	for i := range count {
		want = append(want, runner(fmt.Sprint("job", i), waits))
	}
	r := sv.NewRoster(sv.RosterOptions{Children: func() []sv.Child { return want }})
	l := virtualLibrary(t, 0)
	tree := l.boot(sv.DefaultSpec("app", sv.RosterChild(r)))
	expectRunning := func(jobs int) {
		t.Helper()
		l.pass(5 * time.Second)
		snapshot, got := tree.Snapshot(), 0
		for i := range count {
			if e, ok := snapshot.Find(fmt.Sprint("job", i)); ok && e.Status == sv.Running {
				got++
			}
		}
		if got != jobs {
			t.Fatalf("%d jobs are running, want %d", got, jobs)
		}
	}
	expectRunning(count)
	want = nil
	if err := r.Look(); err != nil {
		t.Fatal(err)
	}
	expectRunning(0)
}
