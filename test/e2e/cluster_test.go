package e2e_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/harness/portfolio"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// trio is an exchange and the three nodes of a cluster that trade on it, each a process, with certificates.
type trio struct {
	t     *testing.T
	dir   string
	ports []string // of the loopback, in the places of those of the examples
	venue *process
	nodes map[string]*process

	kind    string // of the nodes' processes, if not "trader"; see TestMain
	release string // if set, the directory of the release whose binary and example files are used

	changeOf func(id string) []string // if set, returns further changes to the config file of one node
}

func openTrio(t *testing.T) *trio {
	t.Helper()
	return openTrioOf(t, "")
}

// openTrioOf is openTrio with a release, and with pairs of old and new text for the config files.
func openTrioOf(t *testing.T, release string, change ...string) *trio {
	t.Helper()
	return (&trio{t: t, release: release}).open(change)
}

// open starts the exchange and the nodes, and waits until all gates are open.
func (c *trio) open(change []string) *trio {
	c.t.Helper()
	c.prepare(change)
	c.launch()
	for id := range c.nodes {
		c.awaitFirstOpen(id)
	}
	return c
}

// awaitFirstOpen waits for a node's gate. On a busy machine a standby can take the account of a node that
// is slow to start, which then gets it back.
func (c *trio) awaitFirstOpen(id string) {
	c.t.Helper()
	const open = "gate: OPEN"
	p := c.nodes[id]
	p.wait(c.t, open, func(string) (bool, <-chan struct{}) {
		opened, more := p.seen.has(open)
		lost, _ := p.seen.has("no longer owns the account")
		return opened || lost, more
	})
	if opened, _ := p.seen.has(open); !opened {
		c.move("A"+strings.TrimPrefix(id, "n"), id)
	}
	p.until(c.t, open)
}

// prepare writes the config files and makes the data directories.
func (c *trio) prepare(change []string) {
	t := c.t
	t.Helper()
	c.dir, c.nodes = t.TempDir(), map[string]*process{}
	c.ports = append(free(t), change...)
	c.files().write("venue.yaml", "examples/cluster/venue.example.yaml", c.ports)
	for i := range 3 {
		c.found(i + 1)
	}
}

// launch starts the exchange and the nodes.
func (c *trio) launch() {
	t := c.t
	t.Helper()
	c.venue = start(t, "trader", "venue", "--config", c.path("venue.yaml"), "--output", "json")
	c.venue.until(t, "control: ")
	for _, id := range []string{"n1", "n2", "n3"} {
		c.run(id)
	}
}

// files writes files and knows where they are.
func (c *trio) files() *duel { return &duel{t: c.t, dir: c.dir} }

func (c *trio) path(name string) string { return filepath.Join(c.dir, name) }

// found writes the file of the nth node, which differs from the others' where the example says so, and makes its data directory.
func (c *trio) found(n int, how ...string) {
	c.t.Helper()
	id := fmt.Sprintf("n%d", n)
	change := slices.Clone(c.ports)
	if c.changeOf != nil {
		change = append(c.changeOf(id), change...)
	}
	if c.release == "" {
		change = append(change, longClusterStop...)
	}
	if n > 3 { // of the founding members nobody knows it
		change = append(change, "  raft:  ", fmt.Sprintf("    - {id: %s, addr: \"127.0.0.1%s\", role: nonvoter}\n  raft:  ", id, portOf(c.ports, fmt.Sprintf(":710%d", n))))
	}
	c.files().write(id+".yaml", filepath.Join(c.release, "examples/cluster/node.example.yaml"), append(change,
		"id: n1 ", "id: "+id+" ", "./data/n1", "./data/"+id, "listen: 127.0.0.1:7101", "listen: 127.0.0.1"+portOf(c.ports, fmt.Sprintf(":710%d", n)),
		"listen: 127.0.0.1:7201", "listen: 127.0.0.1:0", `group: "10"`, fmt.Sprintf(`group: "%d0"`, n),
		"tls: {mode: none}                       # none: every", fmt.Sprintf("tls: {mode: mutual, cert: certs/%s.pem, key: certs/%s.key, ca: certs/ca.pem} #", id, id),
		"first_open: operator", "first_open: auto",
		`max_repeat_executions: "100"`, `max_repeat_executions: "1000000"`, // cross can trade that often
	))
	if p := c.start(append([]string{"cluster", "init", "--config", c.path(id + ".yaml")}, how...)...); p.end(c.t) != 0 {
		c.t.Fatal(p.seen.String())
	}
}

// start runs a command of the current build or of the release.
func (c *trio) start(args ...string) *process {
	if c.release == "" {
		return start(c.t, cmp.Or(c.kind, "trader"), args...)
	}
	return startCommand(c.t, exec.CommandContext(c.t.Context(), filepath.Join(c.release, "failshut"), args...))
}

// run starts a node that was founded.
func (c *trio) run(id string) *process {
	c.t.Helper()
	c.nodes[id] = c.start("run", "--config", c.path(id+".yaml"), "--output", "json")
	return c.nodes[id]
}

// ask has a command of a node answered.
func (c *trio) ask(id, schema string, args ...string) map[string]any {
	c.t.Helper()
	nextPoll() // most callers ask in a loop
	r := run(append(args, "--addr", "unix:"+filepath.Join(c.dir, "data", id, "admin.sock"), "--output", "json")...)
	if r.stdout == "" {
		c.t.Fatalf("%s: %v: %v", id, args, r)
	}
	return object(c.t, r.stdout, schema)
}

// leader is who leads, once two nodes say the same.
func (c *trio) leader() string {
	c.t.Helper()
	for end := time.Now().Add(waitLimit); time.Now().Before(end); {
		says := map[any]int{}
		for id := range c.nodes {
			says[c.ask(id, "failshut.cluster.peers/1", "cluster", "peers")["leader"]]++
		}
		for id, n := range says {
			if name, known := id.(string); known && n >= 2 && c.nodes[name] != nil {
				return name
			}
		}
	}
	c.t.Fatal("no leader")
	return ""
}

// trades waits until an account has another execution.
func (c *trio) trades(account string) {
	c.t.Helper()
	c.tradesWhile(account, func() {})
}

// tradesWhile is trades, and calls poll while it waits.
func (c *trio) tradesWhile(account string, poll func()) {
	c.t.Helper()
	file, err := os.Open(c.path("data/venue/ledger.jsonl"))
	if err != nil {
		c.t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	if _, err := file.Seek(0, io.SeekEnd); err != nil {
		c.t.Fatal(err)
	}
	var unread bytes.Buffer
	traded := func() bool {
		if _, err := unread.ReadFrom(file); err != nil {
			c.t.Fatal(err)
		}
		for line := range bytes.Lines(unread.Next(bytes.LastIndexByte(unread.Bytes(), '\n') + 1)) {
			var l sim.SendLine
			if bytes.Contains(line, []byte(`"k":"send"`)) && json.Unmarshal(line, &l) == nil &&
				string(l.Account) == account && l.Type == sim.ExecTrade {
				return true
			}
		}
		return false
	}
	for end := time.Now().Add(waitLimit); !traded(); nextPoll() {
		poll()
		if time.Now().After(end) {
			for id, p := range c.nodes {
				c.t.Logf("%s:\n%s\n%s", id, run("gate", "--addr", "unix:"+filepath.Join(c.dir, "data", id, "admin.sock")).stdout, strings.Join(tail(p.seen.String(), 30), "\n"))
			}
			c.t.Fatalf("%s has traded nothing for %v", account, waitLimit)
		}
	}
}

// end stops everything in order, and has the exchange's ledger judge: no order was applied twice, none went over a limit, and where the nodes said what they hold it is so.
func (c *trio) end() {
	t := c.t
	t.Helper()
	holds := map[market.Account]map[market.Symbol]market.Qty{}
	for id := range c.nodes {
		for _, row := range c.ask(id, "failshut.status/1", "status")["accounts"].([]any) {
			a := row.(map[string]any)
			held := map[market.Symbol]market.Qty{}
			for _, row := range a["positions"].([]any) {
				p := row.(map[string]any)
				q, err := market.ParseQty(p["qty"].(string))
				if err != nil {
					t.Fatal(err)
				}
				held[market.Symbol(p["symbol"].(string))] = q
			}
			holds[market.Account(a["account"].(string))] = held
		}
	}
	for id, p := range c.nodes {
		if err := p.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		if code := p.end(t); code != 0 {
			t.Errorf("%s ended with %d, want 0\n%s", id, code, p.seen.String())
		}
	}
	if err := c.venue.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	c.venue.end(t)
	truth, err := ledger.Open(filepath.Join(c.dir, "data", "venue", "ledger.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	limits := ledger.Limits{Long: 150 * market.Unit, Short: 150 * market.Unit}
	swing := ledger.Limits{Long: portfolio.AccountLimit * market.Unit, Short: portfolio.AccountLimit * market.Unit}
	findings := ledger.CheckDuplicates(truth)
	for a, held := range holds {
		findings = append(findings,
			ledger.CheckLimits(truth, a, map[market.Symbol]ledger.Limits{"ACME": limits, "BOLT": limits, "CORE": limits, "DUNE": limits, portfolio.Symbol: swing})...)
		findings = append(findings, ledger.CheckPositions(truth, a, held)...)
	}
	for _, f := range findings {
		t.Error(f)
	}
	if t.Failed() {
		for id, p := range c.nodes {
			t.Logf("%s:\n%s", id, strings.Join(tail(p.seen.String(), 30), "\n"))
		}
	}
}

// TestClusterSurvivesLeaderKill: three nodes share the limits of the firm. When the leader is
// killed the others shut, elect another, and open by themselves. A trip asked of one of them shuts
// both, and what the dead one held stays charged: its account is nobody's.
func TestClusterSurvivesLeaderKill(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := openTrio(t)
	homes := map[string]string{"n1": "A1", "n2": "A2", "n3": "A3"}
	c.trades("A2")
	first := c.leader()
	if err := c.nodes[first].Process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	c.nodes[first].end(t)
	delete(c.nodes, first)
	for _, p := range c.nodes {
		p.until(t, "gate: OPEN")
	}
	if second := c.leader(); second == first {
		t.Errorf("%s leads, and it is dead", second)
	}
	c.expectFailoverTrace()
	for id := range c.nodes {
		c.trades(homes[id])
		c.expectOrderWaterfall(id)
	}
	var asked string
	for asked = range c.nodes {
		break
	}
	answer := c.ask(asked, "failshut.trip/1", "trip", "--keep-stops=false", "--reason", "the end of the test", "--wait", "10s")
	states := map[string]string{}
	for _, n := range answer["nodes"].([]any) {
		row := n.(map[string]any)
		states[row["node"].(string)] = row["state"].(string)
	}
	for id := range homes {
		if want := map[bool]string{true: "CONFIRMED", false: "ASSUMED"}[c.nodes[id] != nil]; states[id] != want {
			t.Errorf("after the trip %s is %q, want %s: %v", id, states[id], want, answer)
		}
	}
	c.end()
}

// TestNodeWithoutAccountsRuns: a fourth machine is let into the cluster before anybody gives it an
// account. It follows the log, its gate is no account's, and it ends in order.
func TestNodeWithoutAccountsRuns(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := openTrio(t)
	c.found(4, "--join")
	fourth := c.run("n4")
	fourth.until(t, "socket: ")
	fourth.until(t, "this node is not a member yet")
	if log := fourth.seen.String(); strings.Contains(log, "bad certificate") || strings.Contains(log, "has no leader") {
		t.Errorf("a node that waits to be added reports a fault:\n%s", log)
	}
	add := []string{"cluster", "add", "n4", "127.0.0.1" + portOf(c.ports, ":7104"), "--reason", "a fourth machine"}
	var added ran
	c.await("the cluster accepts n4", func() (bool, any) { // a busy member can have an outdated view, or reach no leader
		added = c.command("n2", add...)
		return added.code == 0, added
	})
	if step := object(t, added.stdout, "failshut.cluster.change/1")["step"]; step != "done" {
		t.Fatalf("step %v, want done: it has no vote to wait for", step)
	}
	var gate map[string]any
	for end := time.Now().Add(waitLimit); ; {
		gate = c.ask("n4", "failshut.gate/1", "gate")
		if gate["term"].(float64) > 0 {
			break // it has what the others have written
		}
		if time.Now().After(end) {
			t.Fatalf("n4 follows nobody: %v", gate)
		}
	}
	status, _ := (&square{door: c.admin("n4")}).ask(t, http.MethodGet, "/gatez", "")
	why := gate["why"].([]any)
	if status != http.StatusServiceUnavailable || len(why) != 1 || why[0].(map[string]any)["code"] != "NO_ACCOUNT" {
		t.Errorf("/gatez is %d with %v, want 503 with NO_ACCOUNT alone", status, why)
	}
	for end := time.Now().Add(waitLimit); ; { // each says of itself how it is
		known := 0
		nodes := c.ask("n2", "failshut.cluster.peers/1", "cluster", "peers")["nodes"].([]any)
		for _, n := range nodes {
			row := n.(map[string]any)
			wants := "OPEN"
			if owns, _ := row["owns"].([]any); row["id"] == "n4" || len(owns) == 0 { // a stall can move a node's account
				wants = "CLOSED"
			}
			if applied, _ := row["applied_index"].(float64); applied > 0 && row["disk_write_age_ms"] != nil && row["free_bytes"] != nil && row["mode"] == wants {
				known++
			}
		}
		if known == 4 {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("n2 knows this of the others: %v", nodes)
		}
	}
	if conn, err := net.Dial("tcp", "127.0.0.1"+portOf(c.ports, ":7104")); err != nil { //nolint:noctx // of this machine
		t.Error(err)
	} else if _, err = io.WriteString(conn, "who is there?"); err != nil || conn.Close() != nil {
		t.Error("the port for other nodes takes nothing")
	}
	for end := time.Now().Add(waitLimit); ; {
		_, metrics := (&square{door: c.admin("n4")}).ask(t, http.MethodGet, "/metrics", "")
		if strings.Contains(metrics, "failshut_cluster_led 1\n") && strings.Contains(metrics, `failshut_cluster_refused_total{reason="handshake"} 1`) &&
			strings.Contains(metrics, "failshut_cluster_certificate_days_left 36") {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("of the cluster is measured:\n%s", strings.Join(slices.DeleteFunc(strings.Split(metrics, "\n"), func(l string) bool { return !strings.HasPrefix(l, "failshut_cluster") }), "\n"))
		}
	}
	if err := fourth.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := fourth.end(t); code != 0 {
		t.Errorf("it ended with %d, want 0: %s", code, strings.Join(tail(fourth.seen.String(), 30), "\n"))
	}
}

func tail(s string, n int) []string {
	lines := strings.Split(s, "\n")
	return lines[max(0, len(lines)-n):]
}
