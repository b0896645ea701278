//go:build unix

package e2e_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/internal/testing/ports"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy/trend"
)

func TestBacktestTradesOnSignals(t *testing.T) {
	t.Parallel()
	node := write(t, "node.yaml", `
node: {data: ./data}
venues: [{name: SIM, kind: sim}]
instruments: [{symbol: ACME, venue: SIM, currency: USD, tick: 0.01, lot: 1, multiplier: 1}]
strategies:
  - {use: trend, instruments: [ACME], params: {fast: 1, slow: 2}}
  - {use: follower, instruments: [ACME], params: {qty: 10, max_age: 1h}}
risk:
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
`)
	bars := write(t, "ACME.csv", `Date,Open,High,Low,Close,Volume
2024-01-02T10:00:00Z,100,100,100,100,500
2024-01-02T10:01:00Z,100,101,100,101,500
2024-01-02T10:02:00Z,102,102,100,100,500
2024-01-02T10:03:00Z,99,99,98,98,500
`)
	var out, log strings.Builder
	code := failshut.Run([]string{"backtest", bars, "--config", node}, &out, &log,
		failshut.Strategy("trend", trend.New), failshut.Strategy("follower", trend.NewFollower))
	// Each order fills at the open after its signal: 10 bought at 102 and sold at 99.
	if code != 0 || !strings.Contains(out.String(), "-30.00 USD") || strings.Contains(out.String(), "no handler") {
		t.Errorf("exit %d, want 0 with a loss of 30 and no warning about the follower:\n%s%s", code, &out, &log)
	}
}

// addSignals changes a node's file as examples/cluster3/up does, and then applies the replacements.
func (c *trio) addSignals(id string, change ...string) {
	c.t.Helper()
	text, err := exec.CommandContext(c.t.Context(), "sed", "-f", "examples/cluster3/signals.sed", c.path(id+".yaml")).Output()
	if err == nil {
		err = os.WriteFile(c.path(id+".yaml"), []byte(strings.NewReplacer(change...).Replace(string(text))), 0o600)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// awaitMetric waits until a node serves a line that starts with want.
func (c *trio) awaitMetric(id, want string) {
	c.t.Helper()
	for end := time.Now().Add(waitLimit); ; nextPoll() {
		_, metrics := (&square{door: c.admin(id)}).ask(c.t, http.MethodGet, "/metrics", "")
		if strings.Contains(metrics, "\n"+want) {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("%s lacks the metric %s:\n%s", id, want, strings.Join(regexp.MustCompile(`(?m)^failshut_signal.*`).FindAllString(metrics, -1), "\n"))
		}
	}
}

// firstSpan waits until a node has recorded a trace, and returns its first span.
func (c *trio) firstSpan(id, trace string) map[string]any {
	c.t.Helper()
	for end := time.Now().Add(waitLimit); ; nextPoll() {
		r := run("trace", trace, "--addr", "unix:"+c.path("data/"+id+"/admin.sock"), "--output", "json")
		if r.code == 0 || time.Now().After(end) {
			return object(c.t, r.stdout, "failshut.trace/1")["spans"].([]any)[0].(map[string]any)
		}
	}
}

// TestSignalsOutliveTheirPublishersNode runs the three-node example. The publisher's node is killed,
// and the subscriber continues with the signals of its standby.
func TestSignalsOutliveTheirPublishersNode(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := &trio{t: t, dir: t.TempDir(), nodes: map[string]*process{}, ports: free(t)}
	c.files().write("venue.yaml", "examples/cluster/venue.example.yaml", c.ports)
	var addrs [3]string
	change := []string{`qty: "1", max_age: 3s`, `qty: "1", max_age: 1h`, "sample_bps: 100,", "sample_bps: 10000,", "\nsignals:\n", "\nsignals:\n  timeout: 1h\n"}
	for i := range addrs {
		addrs[i] = fmt.Sprint("127.0.0.1:", ports.Reserve(t))
		change = append(change, fmt.Sprint("127.0.0.1:730", i+1), addrs[i])
		c.found(i + 1)
	}
	c.addSignals("n1", change...)
	c.addSignals("n2", change...)
	c.addSignals("n3", append(change, `    - {id: n3, addr: "127.0.0.1:7303"}`, "  listen: "+addrs[2])...)
	occupied, err := net.Listen("tcp", addrs[1]) //nolint:noctx // loopback
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = occupied.Close() }()
	c.venue = start(t, "trader", "venue", "--config", c.path("venue.yaml"), "--output", "json")
	c.venue.until(t, "control: ")
	for _, id := range []string{"n1", "n2", "n3"} {
		c.nodes[id] = start(t, "signals", "run", "--config", c.path(id+".yaml"), "--output", "json", "--verbose")
	}

	n3 := c.nodes["n3"]
	n3.until(t, "publisher_node=n1 first=true")
	trace := regexp.MustCompile(`signal_trace=(\w{32})`).FindStringSubmatch(n3.seen.String())
	if trace == nil {
		t.Fatalf("the signal has no trace: %s", n3.seen.String())
	}
	published, handled := c.firstSpan("n1", trace[1]), c.firstSpan("n3", trace[1])
	if published["name"] != "signal.publish" || handled["name"] != "signal.handle" || handled["parent"] != published["id"] {
		t.Errorf("n1 has the span %v and n3 has %v, want signal.publish and its child signal.handle", published, handled)
	}
	c.awaitMetric("n3", `failshut_signals_received_total{strategy="follower3"}`)

	// n2 trades although it cannot open its signal port, and connects once the port is free.
	c.nodes["n2"].wait(t, "signals cannot reach other nodes", c.nodes["n2"].seen.has)
	c.trades("A2")
	c.awaitMetric("n1", `failshut_signal_link_dropped_total{peer="n2",reason="unreachable"}`)
	if err := occupied.Close(); err != nil {
		t.Fatal(err)
	}

	if err := c.nodes["n1"].Process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	c.nodes["n1"].end(t)
	delete(c.nodes, "n1")
	c.awaitMetric("n3", `failshut_signal_link_up{peer="n1"} 0`)
	c.trades("A3")
	n3.until(t, "publisher_node=n2 first=true")
	c.ask("n3", "failshut.trip/1", "trip", "--keep-stops=false", "--reason", "the end of the test", "--wait", "10s")
	c.end()
}
