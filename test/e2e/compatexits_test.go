package e2e_test

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/testing/tier"
)

// expectProtectFormats checks that the journal has a checkpoint of version 11, and after it an order
// record of version 6.
func (r restoreRun) expectProtectFormats() {
	r.t.Helper()
	var checkpoint, record uint8
	for rec, err := range journal.ReplayDir(journal.OS(), r.path("data/n1/journal")) {
		if err != nil {
			r.t.Fatal(err)
		}
		if rec.Kind != journal.KindCheckpoint {
			record = max(record, rec.Version)
		} else if part, err := journal.PartOf(rec); err == nil && part.Index == 0 {
			_, state, _ := bytes.Cut(part.Bytes, []byte("A1")) // the version follows the account's name
			checkpoint = state[0]
		}
	}
	if checkpoint != 11 || record != 6 {
		r.t.Fatalf("the fixture has order checkpoint %d and order record %d, want 11 and 6", checkpoint, record)
	}
}

// The strategies request nothing when they start, so each order must follow from the journal.
func TestReleasedLevelsExitTimerAndWorkerContinue(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	skipWithoutWorkers(t)
	for _, release := range since(sixthRelease) {
		t.Run(filepath.Base(release), func(t *testing.T) { testReleasedExits(t, release) })
	}
}

func testReleasedExits(t *testing.T, release string) {
	r := unpackRelease(t, release, "exits.tar.gz")
	r.expectProtectFormats()
	var released struct{ Orders []api.Order }
	if err := json.Unmarshal([]byte(readText(t, r.path("orders.json"))), &released); err != nil {
		t.Fatal(err)
	}
	r.openVenue()
	r.runKeeper("gate: OPEN")
	g := r.guards()

	g.awaitWorker("guard1")
	g.expectRequests("guard1", "hold 4")
	for _, level := range []struct {
		name         string
		shares, stop int
	}{{"guard1", 4, 30}, {"guard2", 3, 80}} {
		id := g.awaitStop(level.name, level.shares, level.stop)
		if !slices.ContainsFunc(released.Orders, func(o api.Order) bool { return o.ID == id }) {
			t.Errorf("%s has the stop %s, want the one that the release placed", level.name, id)
		}
		// Only a level makes a stop grow with a target that has no Protect.
		g.hold(level.name, 6, 0)
		g.awaitStop(level.name, 6, level.stop)
	}

	g.awaitWaitingExits()
	_, control, _ := strings.Cut(r.venue.seen.String(), "control: ")
	setCorePhase(t, strings.Fields(control)[0], "continuous")
	g.finishExits()
	r.judge()
}

// The rules of this build apply to these recordings. If a rule changes on purpose and one of them then
// differs, expect that difference here: the recording must still open.
func TestReleasedRunsOfLevelsExitsAndWorkersReplay(t *testing.T) {
	t.Parallel()
	for _, release := range since(sixthRelease) {
		t.Run(filepath.Base(release), func(t *testing.T) {
			data := unpackRelease(t, release, "recorded.tar.gz").path("data/n1")
			replay := func(name string) *process {
				return start(t, "keeper", "strategy", "replay", name, "--data", data, "--replays", "1", "--output", "json")
			}
			for _, name := range []string{"cross1", "drifter1", "saver1", "seller1", "sleeper1"} {
				expectReleasedRunsToReplay(t, replay(name))
			}
			expectGuardToReplay(t, release, replay("guard1"))
		})
	}
}

// expectGuardToReplay judges a replay of the runs of guard1 that a release has recorded.
func expectGuardToReplay(t *testing.T, release string, p *process) {
	t.Helper()
	if filepath.Base(release) == filepath.Base(sixthRelease) {
		expectOnlyTheAdditionToDiffer(t, p)
	} else {
		expectReleasedRunsToReplay(t, p)
	}
}

// expectOnlyTheAdditionToDiffer judges a replay of guard1. Its addition without Protect now carries the
// level of its side, as the upgrade notes say.
func expectOnlyTheAdditionToDiffer(t *testing.T, p *process) {
	t.Helper()
	code := p.end(t)
	var report struct {
		Complete    bool
		Differences int
		First       struct{ Recorded, Replayed string } `json:"first_difference"`
	}
	err := json.Unmarshal([]byte(p.out.String()), &report)
	addition, found := strings.CutSuffix(report.First.Recorded, " ioc marketable")
	if err != nil || !report.Complete || report.Differences != 1 || !found || !strings.HasPrefix(addition, "buy ") ||
		report.First.Replayed != addition+" ioc protected at 30 marketable" {
		t.Errorf("guard1: want only its addition to differ, by its level; got %v", ran{code, p.out.String(), p.seen.String()})
	}
}
