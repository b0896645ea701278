package e2e_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
)

func TestReportOfARunningNodeEqualsItsPositionsAfterAKill(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := &duel{t: t, dir: t.TempDir()}
	change := append(free(t), ":7201", ":0")
	d.write("venue.yaml", venueFile, change)
	d.write("node.yaml", "examples/single/node.example.yaml", change)
	if r := run("cluster", "init", "--config", d.path("node.yaml")); r.code != 0 {
		t.Fatal(r)
	}
	d.openVenue()
	d.openNode()
	d.awaitOutput("report", `"cause":"signal"`)
	d.kill(d.node)
	d.openNode()
	d.awaitOutput("status", `"position_check":"verified"`, `"open":true`)
	addr := "--addr=unix:" + d.path("data/n1/admin.sock")
	d.ask("failshut.flatten/1", "flatten", "--scope", "*/*/*", "--reason", "test", "--wait", "1m", addr)

	books := d.ask("failshut.positions/1", "positions", addr)["totals"].([]any)[0].(map[string]any)
	var got map[string]any
	complete := func() bool {
		return got["realised"] == books["realised"] && got["net_pnl"] == books["net"] &&
			strings.Contains(fmt.Sprint(got["outages"]), "NO_OWNER")
	}
	for end := time.Now().Add(waitLimit); !complete(); nextPoll() {
		if time.Now().After(end) {
			t.Fatalf("the report has %v, want the restart and the books' %v", got, books)
		}
		got = d.ask("failshut.report/1", "report", addr, "--trades", d.path("trades.csv"), "--report", d.path("report.html"))
	}
	trades, _ := os.ReadFile(d.path("trades.csv"))
	page, _ := os.ReadFile(d.path("report.html"))
	if float64(strings.Count(string(trades), "\n")-1) != got["fills"] || !strings.Contains(string(page), "NO_OWNER") {
		t.Errorf("want %v fills and the restart in the files:\n%s", got["fills"], trades)
	}

	_, rest, _ := strings.Cut(d.node.seen.String(), "admin: ")
	viewer, _, _ := strings.Cut(rest, "\n")
	if r := run("report", "--from", "today", "--strategy", "cross1", "--addr", "http://"+viewer); r.code != 0 {
		t.Errorf("as a viewer: %v", r)
	}
	ends{"unknown strategy", []string{"report", "--strategy", "cros1", addr}, 2, "cros1"}.check(t)
	d.stop(d.node)
	d.stop(d.venue)
}
