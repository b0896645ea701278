package strategy_test

import (
	"fmt"
	"testing"

	"github.com/failshut/failshut/testdata/1ef51a0c/drifter"
)

// The runs hold targets, weights and brackets under faults; see testdata/1ef51a0c/record_test.go. If a
// rule changes on purpose, expect its difference in changedRuns.
func TestReleasedTargetsAndBracketsReplay(t *testing.T) {
	t.Run("1ef51a0c", func(t *testing.T) { replayReleased(t, "../testdata/1ef51a0c/runs.gz", 24) })
	t.Run("027794f9", func(t *testing.T) { replayReleased(t, "../testdata/027794f9/runs.gz", 8) })
	t.Run("26824195", func(t *testing.T) { replayReleased(t, "../testdata/26824195/runs.gz", 8) })
	t.Run("7cbb47a4", func(t *testing.T) { replayReleased(t, "../testdata/7cbb47a4/runs.gz", 8) })
	t.Run("92f1dfac", func(t *testing.T) { replayReleased(t, "../testdata/92f1dfac/runs.gz", 8) })
}

// changedRuns holds the runs that differ by a rule which has changed on purpose, by the name of their test.
var changedRuns = map[string]struct {
	differences        int
	recorded, replayed string // the first
}{
	// An exit misses the close, so the stop that was cancelled for it returns.
	"TestReleasedTargetsAndBracketsReplay/7cbb47a4/seed_5": {1, "", "protect AWAY@FAR with a sell stop at 48"},
	// An exit does not wait for the limit on executions.
	"TestReleasedTargetsAndBracketsReplay/26824195/seed_2": {18, "", "sell 1 BOLT@SIM limit 48.2 ioc reduce-only marketable"},
	"TestReleasedTargetsAndBracketsReplay/26824195/seed_3": {4, "", "cancel sell 1 AWAY@FAR stop stop 49.06 gtc reduce-only confirmed"},
	"TestReleasedTargetsAndBracketsReplay/26824195/seed_6": {265, "", "sell 5 S5@SIM limit 49.97 ioc reduce-only marketable"},
	"TestReleasedTargetsAndBracketsReplay/7cbb47a4/seed_0": {74, "", "sell 5 S2@SIM limit 49.98 ioc reduce-only marketable"},
	"TestReleasedTargetsAndBracketsReplay/7cbb47a4/seed_2": {118, "", "buy 2 S0@SIM limit 50.01 ioc reduce-only marketable"},
	"TestReleasedTargetsAndBracketsReplay/7cbb47a4/seed_6": {265, "", "sell 5 S5@SIM limit 49.97 ioc reduce-only marketable"},
	"TestReleasedTargetsAndBracketsReplay/92f1dfac/seed_0": {56, "", "sell 5 S2@SIM limit 49.98 ioc reduce-only marketable"},
	"TestReleasedTargetsAndBracketsReplay/92f1dfac/seed_2": {118, "", "buy 2 S0@SIM limit 50.01 ioc reduce-only marketable"},
	"TestReleasedTargetsAndBracketsReplay/92f1dfac/seed_6": {265, "", "sell 5 S5@SIM limit 49.97 ioc reduce-only marketable"},
	// A bracket makes way for a market exit, which was refused as MIXED.
	"TestReleasedTargetsAndBracketsReplay/7cbb47a4/seed_1": {
		10, `signal seen: "[bracket ACME@SIM 6 50.14 50.76 0.33]"`, "sell 1 ACME@SIM market ioc reduce-only",
	},
	"TestReleasedTargetsAndBracketsReplay/7cbb47a4/seed_3": {
		69, `signal seen: "[bracket AWAY@FAR 5 49.83 0 0.2]"`, "cancel sell 5 AWAY@FAR stop stop 49.83 gtc reduce-only confirmed",
	},
}

func replayReleased(t *testing.T, file string, count int) {
	runs := splitFrames(gunzip(t, file))
	if len(runs) != count {
		t.Fatalf("%d runs, want %d", len(runs), count)
	}
	for seed, run := range runs {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := (&recording{frames: splitFrames(run)}).replay(t, drifter.New())
			want, changed := changedRuns[t.Name()]
			if !changed {
				wantSame(t, r)
			} else if r.Differences != want.differences || r.First.Recorded != want.recorded || r.First.Replayed != want.replayed {
				t.Errorf("%d differences, the first %+v; want %+v", r.Differences, r.First, want)
			}
			diverges := want.differences > 1 // it then reads values that were never recorded
			if r.Decisions < 50 || r.Guesses != 0 && !diverges || r.Ended == "" || r.Panic != nil {
				t.Errorf("%d decisions, %d guesses, end %q, panic %+v; want a whole run with at least 50 and no guess",
					r.Decisions, r.Guesses, r.Ended, r.Panic)
			}
		})
	}
}
