package supervision

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/failshut/failshut/internal/journal"
)

// jobTree is the state machine of a started SimpleOneForOne tree, with its journal.
type jobTree struct {
	*treeState
	log     *decisionLog
	records []journal.Record
}

func newJobTree(version uint8) *jobTree {
	job := DefaultChild("job", func(context.Context, *StartContext) error { return nil })
	job.Restart = Temporary
	spec := DefaultSpec("app", job)
	spec.Strategy = SimpleOneForOne
	j := &jobTree{treeState: newTreeState(&spec, Child{StartTimeout: Infinity, Shutdown: Infinity}, nil, Siblings)}
	j.ledger.keepsAll = version <= keepsAllVersion
	j.log = newDecisionLog(func(r logRecord) bool {
		for b := range pieces(r.body) {
			j.records = append(j.records, journal.Record{Kind: r.kind, Version: version, Body: b})
		}
		return true
	})
	j.decide(treeStart{})
	j.decide(Started{"", 1})
	return j
}

func (j *jobTree) decide(in Input) {
	at := At{Now: caseBegan}
	j.log.before(j.treeState, at.Now)
	j.log.after(in, at, j.Decide(in, at))
}

func (j *jobTree) startJob(name string) Incarnation {
	j.decide(supCall{call: Call{Verb: StartChild, Name: name}})
	id := Incarnation{name, j.child(name).epoch}
	j.decide(Started(id))
	return id
}

func TestJournalOfManyFinishedChildrenReplays(t *testing.T) {
	for version, paths := range map[uint8]int{keepsAllVersion: 1001, recordVersion: finishedMax + 1} {
		j := newJobTree(version)
		for i := range 1000 {
			id := j.startJob(fmt.Sprint("job", i))
			j.decide(Exited{id.Path, id.Epoch, Normal})
		}
		if r, err := read(j.records); err != nil || r.First != nil || r.Judged != 3002 || len(j.ledger.epochs) != paths {
			t.Errorf("version %d: replay = %+v, %v with %d paths; want 3002 decisions reproduced and %d paths",
				version, r, err, len(j.ledger.epochs), paths)
		}
	}
}

func TestSnapshotsOfManyChildrenKeepTheirOrderAndNeverChange(t *testing.T) {
	names := func(s *Snapshot) (out []string) {
		for e := range s.Sups[0].Children() {
			out = append(out, e.Name)
		}
		return out
	}
	j := newJobTree(recordVersion)
	var running []string
	before, wantBefore := j.snapshot(), []string(nil)
	for i := range 1500 {
		if i < 1000 {
			running = append(running, j.startJob(fmt.Sprint("job", i)).Path)
		}
		if i%2 == 1 || i >= 1000 {
			at := i * 7919 % len(running)
			j.decide(Exited{running[at], j.child(running[at]).epoch, Normal})
			running = slices.Delete(running, at, at+1)
		}
		s := j.snapshot()
		unchanged := slices.Equal(names(before), wantBefore)
		if !slices.Equal(names(s), running) || s.Sups[0].Len() != len(running) || !unchanged {
			t.Fatalf("step %d: snapshot lists %v, want %v, and the previous one unchanged", i, names(s), running)
		}
		before, wantBefore = s, slices.Clone(running)
	}
}

func TestForgottenChildrenRaiseOnlyTheEpochsBelowTheirSupervisor(t *testing.T) {
	l := NewLedger(Siblings)
	for _, path := range []string{"", "jobs", "services"} {
		l.next(path)
	}
	for i := range 1000 {
		job := fmt.Sprint("jobs/", i)
		paths := []string{job, job + "/worker"}
		l.next(paths[0])
		l.next(paths[1])
		l.next(paths[1])
		l.finish(paths[i%2])
		l.finish(paths[1-i%2])
	}
	if len(l.floors) != 1 {
		t.Errorf("floors = %v, want only that of jobs", l.floors)
	}
	if epoch := l.next("services/new"); epoch != 1 {
		t.Errorf("a new child of another supervisor has epoch %d, want 1", epoch)
	}
	for _, path := range []string{"jobs/0/worker", "jobs/1/worker"} {
		if epoch := l.next(path); epoch <= 2 {
			t.Errorf("%s has epoch %d again", path, epoch)
		}
	}
}
