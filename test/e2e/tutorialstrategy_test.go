package e2e_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/tier"
)

// TestStrategyTutorial builds and runs the code of the strategy tutorial, and checks at its mock of Alpaca
// what each section promises.
func TestStrategyTutorial(t *testing.T) {
	tier.Long(t)
	if testing.Short() {
		t.Skip("builds binaries")
	}
	t.Parallel()
	g := strategyTutorial{newGuideShell(t, ":7300")}
	g.env = append(g.env, "GOPROXY=off", "GOWORK=off", "GOFLAGS="+os.Getenv("GOFLAGS")+" -vet=off -ldflags=-s",
		"FAILSHUT_PROFILE=", "APCA_API_KEY_ID=", "APCA_API_SECRET_KEY=", "no_proxy=127.0.0.1")
	g.before = map[string]func(){"": g.requireLoopback}
	g.after = map[string]func(){"save node.yaml": g.adaptConfig}

	var stop string
	sameStop := func() {
		if got := g.onlyStop(); got != stop {
			t.Errorf("%s: the venue has the stop %s, want %s", g.section, got, stop)
		}
	}
	g.before["./swing run"] = func() {
		if g.section == "Crash and restart" {
			sameStop()
		}
	}
	g.before["curl -sS -X POST"] = sameStop
	g.after["curl -sS -X POST"] = func() { // the node must not see a price from before the drop
		g.await("the stop has filled", func() (bool, any) {
			left := g.list("positions")
			return len(left) == 0, left
		})
	}
	g.before["kill -9 $mock"] = func() {
		for _, path := range []string{"orders", "positions"} {
			if left := g.list(path); len(left) > 0 {
				t.Errorf("at the end, the venue has the %s %v", path, left)
			}
		}
	}
	g.followTutorial("docs/tutorials/strategy.md", map[string]func(){
		"See the stop at the broker": func() { stop = g.onlyStop() },
		"Crash and restart":          sameStop,
		"Let the stop fill":          func() { g.onlyStop() },
	})
}

type strategyTutorial struct{ *guideShell }

// requireLoopback runs before every command. An Alpaca venue or feed without a URL connects to Alpaca.
func (g strategyTutorial) requireLoopback() {
	names, err := filepath.Glob(g.path("*.yaml"))
	g.check(err)
	for _, name := range names {
		text := readText(g.t, name)
		for _, want := range []string{
			`kind: alpaca` + "\n" + `    options: {environment: paper, rest_url: "http://127.0.0.1:7300"}`,
			`stream_url: "ws://127.0.0.1:7300/v2", rest_url: "http://127.0.0.1:7300/v2"}`,
		} {
			if !strings.Contains(text, g.ports.Replace(want)) {
				g.t.Fatalf("%s could connect to Alpaca: it lacks %s", name, want)
			}
		}
		if strings.Count(text, "kind:") != 1 || strings.Count(text, "format:") != 1 {
			g.t.Fatalf("%s must have one venue and one feed", name)
		}
	}
}

// adaptConfig shortens the bars, so that the test does not wait for minutes. It also reserves the admin
// port, and lifts the timeouts that only a busy machine would trigger.
func (g strategyTutorial) adaptConfig() {
	change := strings.NewReplacer(
		"bars: 1m", "bars: 1s",
		"venues:", g.ports.Replace("admin: {listen: 127.0.0.1:7201}\nvenues:"),
		"source: iex", "source: iex, timing: {timeout: 1m}",
	)
	g.edit("node.yaml", func(text string) string { return withLongTimeouts(change.Replace(text)) })
}

// list returns the mock's open orders or its positions.
func (g strategyTutorial) list(path string) (items []map[string]any) {
	text := g.run(`curl -sS -H "APCA-API-KEY-ID: $APCA_API_KEY_ID" -H "APCA-API-SECRET-KEY: $APCA_API_SECRET_KEY" ` +
		g.ports.Replace("http://127.0.0.1:7300/v2/") + path)
	g.check(json.Unmarshal([]byte(text), &items))
	return items
}

// onlyStop checks that the venue holds one share and one stop for it, and returns the stop's ID.
func (g strategyTutorial) onlyStop() string {
	orders, positions := g.list("orders"), g.list("positions")
	if len(orders) != 1 || orders[0]["type"] != "stop" || orders[0]["side"] != "sell" || orders[0]["qty"] != "1" ||
		len(positions) != 1 || positions[0]["qty"] != "1" {
		g.t.Fatalf("%s: want one share with its stop, got positions %v and orders %v", g.section, positions, orders)
	}
	id, _ := orders[0]["id"].(string)
	return id
}
