package e2e_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/testdata/027794f9/saver"
)

// waitingExit matches how the JSON of a status lists the target of saver1 during the halt.
var waitingExit = regexp.MustCompile(`"waiting":\[[^]]*\{"strategy":"saver1","symbol":"CORE","kind":"exit","target":"2"`)

// saverReport returns the reply to `strategy send`, or the zero Report if the command failed.
func saverReport(t *testing.T, got ran) saver.Report {
	t.Helper()
	var sent struct{ Reply saver.Report }
	if got.code != 0 {
		return saver.Report{}
	}
	if err := json.Unmarshal([]byte(got.stdout), &sent); err != nil {
		t.Fatalf("%v: %v", got, err)
	}
	return sent.Reply
}

// expectSaverContinues expects the same targets and position, more ticks, and all the earlier bars.
func expectSaverContinues(t *testing.T, before, now saver.Report) {
	t.Helper()
	keptBars := len(before.Bars) > 0 && slices.Equal(now.Bars[:min(len(before.Bars), len(now.Bars))], before.Bars)
	if !slices.Equal(now.Targets, before.Targets) || now.Shares != before.Shares || now.Ticks <= before.Ticks || !keptBars {
		t.Fatalf("saver1 reports\n%+v\nwhich does not continue\n%+v", now, before)
	}
}

func setCorePhase(t *testing.T, control, phase string) {
	t.Helper()
	setPhase(t, control, "CORE", phase)
}

func setPhase(t *testing.T, control, symbol, phase string) {
	t.Helper()
	body := fmt.Sprintf(`{"phase": %q, "symbols": [%q]}`, phase, symbol)
	if status, answer := (&square{door: control}).order(t, http.MethodPost, "/api/v1/phases", body); status != http.StatusOK {
		t.Fatalf("set the phase %s: %d %s", phase, status, answer)
	}
}

// awaitSaver returns the first report of saver1 that satisfies ok.
func (r restoreRun) awaitSaver(what string, ok func(saver.Report) bool) (report saver.Report) {
	r.t.Helper()
	r.await("saver1 "+what, func() bool {
		got := r.admin("strategy", "send", "saver1", "report", "{}")
		report = saverReport(r.t, got)
		return got.code == 0 && ok(report)
	})
	return report
}

// The strategy sets no target and no timer when it starts, so both must come from the journal.
func TestReleasedStateBarsAndTargetContinue(t *testing.T) {
	tier.Long(t)
	r := unpackRelease(t, fourthRelease, "state.tar.gz")
	var released saver.Report
	if err := json.Unmarshal([]byte(readText(t, r.path("saver.json"))), &released); err != nil {
		t.Fatal(err)
	}
	r.resume()
	r.expectOperatorState(fourthRelease)
	r.expectAsReleased("token list", "tokens", "name", "counts_as")

	// The kill came after the report, so a few later ticks can be stored.
	first := r.awaitSaver("runs", func(saver.Report) bool { return true })
	expectSaverContinues(t, released, r.awaitSaver("has its timer", func(now saver.Report) bool { return now.Ticks > first.Ticks+1 }))
	r.await("the target is waiting", func() bool { return waitingExit.MatchString(r.admin("status").stdout) })
	_, control, _ := strings.Cut(r.venue.seen.String(), "control: ")
	setCorePhase(t, strings.Fields(control)[0], "continuous")
	r.awaitSaver("reaches its target", func(now saver.Report) bool { return now.Shares == 2 })

	r.expectKeepers(150)
	r.tradeOn()
	r.judge()
}

// With `continuity: false`, the release kept the state only in a snapshot file.
func TestReleasedSnapshotFileContinues(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, change := range map[string][]string{"with the key": nil, "without the key": {" continuity: false,", ""}} {
		t.Run(name, func(t *testing.T) {
			r := unpackRelease(t, seventhRelease, "discontinuous.tar.gz", change...)
			r.openVenue()
			r.runKeeper("gate: OPEN")
			if got := r.awaitSaver("runs", func(saver.Report) bool { return true }); !slices.Equal(got.Targets, []int{5}) || got.Shares != 5 {
				t.Errorf("saver1 reports %+v, want the target of 5 and its shares", got)
			}
			r.awaitSaver("reaches a new target", func(now saver.Report) bool {
				r.admin("strategy", "send", "saver1", "hold", "7")
				return now.Shares == 7
			})
			r.judge()
		})
	}
}

// The price is back where the position was opened, so only the stored samples show the loss.
func TestReleasedLossDuringOutageTrips(t *testing.T) {
	tier.Long(t)
	r := unpackRelease(t, fourthRelease, "outage.tar.gz")
	r.openVenue()
	r.runKeeper("socket: ")
	r.await("the loss limit trips", func() bool { return strings.Contains(r.admin("gate").stdout, "DAILY_LOSS") })
	r.judge()
}

// The backup lacks the last share that saver1 bought.
func TestReleasedClusterBackupRestores(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	t.Run("by this build", func(t *testing.T) {
		r := unpackRelease(t, fourthRelease, "cluster.tar.gz")
		backup := r.path("backup.tar.gz")
		r.expect(run("backup", "--verify", backup, "--output", "json"), 0, `"restorable":true,"missing_accounts":[]`)
		for _, id := range []string{"n1", "n2", "n3"} {
			p := start(t, "keeper", "restore", backup, "--config", r.path(id+".yaml"), "--reason", "site lost")
			r.expect(ran{p.end(t), p.out.String(), p.seen.String()}, 0, "Restored")
		}
		start(t, "keeper", "run", "--config", r.path("n2.yaml"))
		start(t, "keeper", "run", "--config", r.path("n3.yaml"))
		r.expectClusterBackup("n1.yaml")
	})
	t.Run("by the release", func(t *testing.T) {
		r := unpackRelease(t, fourthRelease, "cluster.tar.gz")
		if err := os.Rename(r.path("data/restored"), r.path("data/n1")); err != nil {
			t.Fatal(err)
		}
		r.expectClusterBackup("node.yaml")
	})
}

// expectClusterBackup starts the exchange and the restored n1, and checks what the backup held.
func (r restoreRun) expectClusterBackup(config string) {
	r.t.Helper()
	r.openVenue()
	r.node = start(r.t, "keeper", "run", "--config", r.path(config), "--output", "json")
	r.node.until(r.t, "socket: ")
	r.awaitReconciled()
	r.expectAsReleased("limits get", "limits", "scope", "measure", "value")
	r.expectAsReleased("token list", "tokens", "name", "roles", "state", "counts_as")
	r.await("n1 has the exchange's positions", func() bool { return fmt.Sprint(r.positions()) == "map[BOLT:3 CORE:6]" })
	r.await("saver1 is suspended", func() bool { return strings.Contains(r.admin("status").stdout, "saver1 has the state of the backup") })
	if got := r.awaitSaver("runs", func(saver.Report) bool { return true }); !slices.Equal(got.Targets, []int{5}) {
		r.t.Errorf("saver1 remembers the targets %v, want those of the backup, [5]", got.Targets)
	}
	r.judge()
}
