package e2e_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/testdata/027794f9/saver"
)

// withoutRename removes the key that a config file needs only until every node has run with it.
var withoutRename = []string{" renamed_from: saver1,", ""}

// expectPlan runs `config check` on the node file, and expects rows in its plan.
func (r restoreRun) expectPlan(rows ...string) {
	r.t.Helper()
	p := start(r.t, "keeper", "config", "check", r.path("node.yaml"))
	code := p.end(r.t)
	text := strings.Join(strings.Fields(p.out.String()+p.seen.String()), " ")
	for _, row := range rows {
		if code != 0 || !strings.Contains(text, row) {
			r.t.Errorf("exit status %d, want 0 and %q in:\n%s", code, row, text)
		}
	}
}

// Only the manifest in the journal says which strategies and symbols the release ran.
func TestReleasedManifestGivesThePlan(t *testing.T) {
	t.Parallel()
	t.Run("same strategies", func(t *testing.T) {
		unpackRelease(t, fifthRelease, "state.tar.gz", withoutRename...).expectPlan(
			"n1 A1 keeper1 continued 3 BOLT not judged for 3 BOLT kept not judged",
			"n1 A1 keeper2 continued flat none kept unrestricted",
			"n1 A1 saver2 continued 5 CORE none kept not judged")
	})
	for _, release := range since(sixthRelease) {
		t.Run("with the recorded settings of "+filepath.Base(release), func(t *testing.T) {
			r := unpackRelease(t, release, "state.tar.gz")
			r.expectPlan("n1 orders.retain_ids unjudged") // which unpackRelease has changed
			r.save("node.yaml", readText(t, release+"node.yaml"))
			r.expectPlan(
				"n1 A1 keeper1 continued 3 BOLT kept for 3 BOLT kept unrestricted",
				"n1 A1 saver2 continued 5 CORE none kept unrestricted")
		})
	}
	t.Run("a strategy and a symbol removed", func(t *testing.T) {
		unpackRelease(t, fifthRelease, "state.tar.gz", "keeper1", "keeper3", "instruments: [CORE]", "instruments: [ACME]").expectPlan(
			"n1 A1 keeper1 removed 3 BOLT not judged for 3 BOLT not compared exits only",
			"n1 A1 keeper3 added flat none none no entries in BOLT",
			"n1 A1 saver2 continued 5 CORE none kept no entries in CORE")
	})
}

// expectHistoryAsReleased compares the fills until the released node's report with those that it listed.
func (r restoreRun) expectHistoryAsReleased() {
	r.t.Helper()
	released := object(r.t, readText(r.t, r.path("report.json")), "failshut.report/1")
	var got ran
	r.await("the history has no gap", func() bool {
		got = r.admin("report", "--until", released["until"].(string), "--trades", r.path("now.csv"))
		return got.code == 0
	})
	report := object(r.t, got.stdout, "failshut.report/1")
	for _, field := range []string{"from", "fills", "turnover", "realised", "round_trips", "estimated_fills"} {
		if report[field] != released[field] {
			r.t.Errorf("%s = %v, but the released node reported %v", field, report[field], released[field])
		}
	}
	trades := readText(r.t, r.path("now.csv"))
	if want := readText(r.t, r.path("trades.csv")); trades != want {
		r.t.Errorf("fills:\n%s\nthe released node reported:\n%s", trades, want)
	}
	for _, fill := range []string{",BOLT,buy,3,", ",0,3,,keeper1,A1,", ",CORE,buy,5,", ",0,5,,saver2,A1,"} {
		if strings.Count(trades, fill) != 1 {
			r.t.Errorf("want one fill with %q in:\n%s", fill, trades)
		}
	}
}

// expectBackupHistory expects a restored node to have the backup's fills, and the new name of saver1.
func (r restoreRun) expectBackupHistory() {
	r.t.Helper()
	var want string
	for row := range strings.Lines(readText(r.t, r.path("trades.csv"))) {
		if strings.Contains(row, ",saver2,") {
			want += row
		}
	}
	r.await("the history has the purchase of saver2", func() bool {
		got := r.admin("report", "--strategy", "saver2", "--trades", r.path("now.csv"))
		return got.stdout != "" && want != "" && strings.Contains(readText(r.t, r.path("now.csv")), want)
	})
}

// The position, state, bars and target of saver2 are stored under its first name, which the config
// file no longer has.
func TestReleasedHistoryAndRenamedStrategyContinue(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, release := range since(fifthRelease) {
		t.Run(filepath.Base(release), func(t *testing.T) { testReleasedHistory(t, release) })
	}
}

func testReleasedHistory(t *testing.T, release string) {
	r := unpackRelease(t, release, "state.tar.gz", withoutRename...)
	var released saver.Report
	if err := json.Unmarshal([]byte(readText(t, r.path("saver.json"))), &released); err != nil {
		t.Fatal(err)
	}
	r.resume()
	r.expectOperatorState(release)
	r.expectHistoryAsReleased()
	r.expect(r.admin("positions"), 0, `"strategy":"saver2","symbol":"CORE","currency":"USD","multiplier":"1","qty":"5"`)

	first := r.awaitSaver("runs", func(saver.Report) bool { return true })
	expectSaverContinues(t, released, r.awaitSaver("has its timer", func(now saver.Report) bool { return now.Ticks > first.Ticks+1 }))
	_, control, _ := strings.Cut(r.venue.seen.String(), "control: ")
	setCorePhase(t, strings.Fields(control)[0], "continuous")
	r.awaitSaver("reaches its target", func(now saver.Report) bool { return now.Shares == 2 })
	r.await("the history has the sale after the purchase", func() bool {
		got := r.admin("report", "--strategy", "saver2", "--trades", r.path("now.csv"))
		if !strings.Contains(got.stdout, `"complete":true,`) {
			return false
		}
		// The sale can take several fills, if the best bid is small.
		rows := strings.Split(strings.TrimSpace(readText(t, r.path("now.csv"))), "\n")[1:]
		sales := strings.Count(strings.Join(rows, "\n"), ",CORE,sell,")
		return sales > 0 && len(rows) == sales+1 && strings.Contains(rows[0], ",CORE,buy,5,") &&
			strings.Contains(rows[sales], ",0,2,,saver2,A1,")
	})

	r.expectKeepers(150)
	r.tradeOn()
	r.judge()
}
