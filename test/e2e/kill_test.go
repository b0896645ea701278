package e2e_test

import (
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

var (
	kills    = flag.Int("kills", 2, "times that a process is killed in each test that kills one")
	killSeed = flag.Uint64("kill-seed", 1, "of the moments at which processes are killed; 0: drawn")
)

// killedSupervision is longStop for a node that a test kills again and again.
var killedSupervision = strings.Replace(longStop, "{", "{stop_after_deaths: false, ", 1)

// duel is a node and its exchange, each a process of its own, on free ports of the loopback. The exchange is as harsh as it can be: it executes a second
// order of one name, and leaves orders alone when a link is lost.
type duel struct {
	t           *testing.T
	dir         string
	moments     *rand.Rand
	venue, node *process
	unknown     int    // times that a node did not know the state of an order
	witness     string // key of the account's drop copy, where it has one
}

// newDuel returns a duel without files or processes, and logs the seed of its kills.
func newDuel(t *testing.T) *duel {
	t.Helper()
	seed := *killSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("-kill-seed %d", seed)
	return &duel{t: t, dir: t.TempDir(), moments: rand.New(rand.NewPCG(seed, 0))}
}

// openDuel initialises the node and starts the exchange. If between is not nil, it starts a proxy
// in front of the exchange and returns the ports that the node must use.
func openDuel(t *testing.T, mode string, between func(d *duel, venue []string) (node []string)) *duel {
	t.Helper()
	d := newDuel(t)
	if between == nil { // which counts connections
		d.witness = "drop_copy: A1C, "
	}
	ports := free(t)
	d.write("venue.yaml", "examples/cluster/venue.example.yaml", append(ports,
		"cancel_on_disconnect: both ", "cancel_on_disconnect: off ", "rate: 200 ", "rate: 500 ",
		"\nledger:\n", "\nledger:\n  max_size: 2GiB\n", // 50 recoveries in horizon mode outgrow the default
		"sessions:\n", "sessions:\n  - {target: A1C, account: A1, cancel_on_disconnect: off, grace: 0s, takeover: true, reset: takeover, drop_copy: true}\n",
	))
	if between != nil {
		ports = between(d, ports)
	}
	d.write("node.yaml", "examples/single/node.example.yaml", append(ports,
		"sender: A1, ", "sender: A1, "+d.witness, "listen: 127.0.0.1:7201", "listen: 127.0.0.1:0", "mode: journal", "mode: "+mode,
		"\nstrategies: ", "\n"+killedSupervision+"\nstrategies: ",
		"strategies: [cross1]", "strategies: [quoter1]", "A1/cross1/ACME", "A1/quoter1/ACME", `submit_rate: "50"`, `submit_rate: "500"`,
		`modify_rate: "50"`, `modify_rate: "500"`, `_reduce: "500"`, `_reduce: "1000000"`, `_close: "1000"`, `_close: "1000000"`,
		`max_order_to_trade: "2000"`, `max_order_to_trade: "1000000"`, `max_repeat_executions: "100"`, `max_repeat_executions: "1000000"`,
		`max_repeat_rejects: "20"`, `max_repeat_rejects: "1000000"`, `max_duplicates: "5"`, `max_duplicates: "1000"`, "{orders: 50, cancels: 50, questions: 10,", "{orders: 500, cancels: 500, questions: 100,",
		`{name: cross1, use: cross, account: A1, feeds: [sim], instruments: [ACME], params: {fast: 5, slow: 20, qty: "1"}}`,
		`{name: quoter1, use: quoter, account: A1, feeds: [sim], instruments: [ACME, BOLT], params: {half_spread_ticks: 1, qty: "1", max_position: "20", refresh: 20ms}}`,
	))
	if p := start(t, "trader", "cluster", "init", "--config", d.path("node.yaml")); p.end(t) != 0 {
		t.Fatal(p.seen.String())
	}
	d.openVenue()
	return d
}

func (d *duel) path(name string) string { return filepath.Join(d.dir, name) }

// smallFiles keeps each node from preallocating over 100 MiB, which stalls the disk for other tests.
var smallFiles = []string{"16MiB", "1MiB"}

func (d *duel) write(name, example string, change []string) {
	d.t.Helper()
	src, err := os.ReadFile(example)
	if err != nil {
		d.t.Fatal(err)
	}
	if err := os.WriteFile(d.path(name), []byte(strings.NewReplacer(slices.Concat(change, smallFiles)...).Replace(string(src))), 0o600); err != nil {
		d.t.Fatal(err)
	}
}

func (d *duel) openVenue() {
	d.t.Helper()
	d.venue = start(d.t, "trader", "venue", "--config", d.path("venue.yaml"), "--output", "json")
	d.venue.until(d.t, "control: ")
}

// openNode starts the node and waits until it trades by itself, which it does only when nothing differs.
func (d *duel) openNode() {
	d.t.Helper()
	d.node = start(d.t, "trader", "run", "--config", d.path("node.yaml"), "--output", "json")
	d.node.until(d.t, "gate: OPEN")
}

// moment lets a random time pass in which both trade. It is the one thing here that nothing tells of.
func (d *duel) moment() {
	<-time.After(time.Duration(d.moments.Int64N(int64(1500 * time.Millisecond))))
}

// kill ends a process without a word, and counts what it had said.
func (d *duel) kill(p *process) {
	d.t.Helper()
	if err := p.Process.Signal(syscall.SIGKILL); err != nil {
		d.t.Fatal(err)
	}
	p.end(d.t)
	d.unknown += strings.Count(p.seen.String(), "event=unknown")
}

func (d *duel) ask(schema string, args ...string) map[string]any {
	d.t.Helper()
	r := run(append(args, "--addr", "unix:"+d.path("data/n1/admin.sock"), "--output", "json")...)
	if r.code != 0 && r.code != 7 { // 7: a figure is not known, such as the mark of a position
		d.t.Fatalf("%v: %v", args, r)
	}
	return object(d.t, r.stdout, schema)
}

// judge trips the node, and holds what it says then against the ledger of the exchange.
func (d *duel) judge() {
	t := d.t
	t.Helper()
	for end := time.Now().Add(waitLimit); len(d.positionsSince(time.Now())) == 0; { // without a trade nothing is proven
		if time.Now().After(end) {
			t.Fatalf("for %v nothing has been executed", waitLimit)
		}
	}
	d.awaitDropCopy()
	d.ask("failshut.trip/1", "trip", "--keep-stops=false", "--reason", "the end of the test", "--wait", "10s")
	positions := map[market.Symbol]market.Qty{}
	for _, p := range d.positionsSince(time.Now()) {
		row := p.(map[string]any)
		qty, err := market.ParseQty(row["qty"].(string))
		if err != nil {
			t.Fatal(err)
		}
		positions[market.Symbol(row["symbol"].(string))] += qty
	}
	orders, execs := d.blotter()
	if code := d.stop(d.node); code != 0 {
		t.Errorf("the node ended with %d, want 0\n%s", code, d.node.seen.String())
	}
	d.unknown += strings.Count(d.node.seen.String(), "event=unknown")
	if code := d.stop(d.venue); code != 0 {
		t.Errorf("the exchange ended with %d, want 0\n%s", code, d.venue.seen.String())
	}
	truth, err := ledger.Open(d.path("data/venue/ledger.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	if !truth.Closed {
		t.Error("the ledger has no close line")
	}
	limits := ledger.Limits{Long: 150 * market.Unit, Short: 150 * market.Unit}
	findings := append(ledger.CheckDuplicates(truth), ledger.CheckPositions(truth, "A1", positions)...)
	findings = append(findings, ledger.CheckLimits(truth, "A1", map[market.Symbol]ledger.Limits{"ACME": limits, "BOLT": limits})...)
	findings = append(findings, ledger.CheckFills(truth, "A1", execs)...)
	findings = append(findings, ledger.CheckNoOpenOrders(truth, "A1")...)
	findings = append(findings, ledger.CheckLostOrders(truth, "A1", orders)...)
	for _, f := range findings {
		t.Error(f)
	}
	t.Logf("%d orders, %d executions of the node, %d orders not known for a while, positions %v", len(orders), len(execs), d.unknown, positions)
	if len(execs) == 0 {
		t.Error("nothing was executed: it proves nothing")
	}
}

// awaitDropCopy waits for the logon of the drop copy, whose backoff can outlast several short runs of the exchange.
func (d *duel) awaitDropCopy() {
	d.t.Helper()
	logon := func(l *sim.LinkLine) bool { return l.Session == "A1C" && l.Event == "logon" }
	for end := time.Now().Add(waitLimit); d.witness != ""; nextPoll() {
		l, err := ledger.Open(d.path("data/venue/ledger.jsonl"))
		if err == nil && slices.ContainsFunc(ledger.Of[*sim.LinkLine](l), logon) {
			return
		}
		if time.Now().After(end) {
			d.t.Fatalf("the drop copy never logged on: %v\n%s", err, d.node.seen.String())
		}
	}
}

// positionsSince are the positions as the owner of the account showed them no earlier than then: it does so ten times a second.
func (d *duel) positionsSince(then time.Time) []any {
	d.t.Helper()
	for ; ; nextPoll() {
		answer := d.ask("failshut.positions/1", "positions")
		at, err := time.Parse(time.RFC3339Nano, answer["accounts"].([]any)[0].(map[string]any)["at"].(string))
		if err != nil {
			d.t.Fatal(err)
		}
		if at.After(then) {
			return answer["positions"].([]any)
		}
	}
}

// blotter is every order of the node, and the id of every execution that it has.
func (d *duel) blotter() (orders []ledger.NodeOrder, execs []string) {
	d.t.Helper()
	for after, left := "", true; left; {
		args := []string{"orders", "--limit", "10000"}
		if after != "" {
			args = append(args, "--after", after)
		}
		page := d.ask("failshut.orders/1", args...)
		for _, o := range page["orders"].([]any) {
			row := o.(map[string]any)
			closed := row["closed"].(bool)
			for _, id := range row["ids"].([]any) {
				orders = append(orders, ledger.NodeOrder{ID: market.ClOrdID(id.(string)), Ended: closed})
			}
			if row["cum"] != "0" {
				execs = append(execs, d.executions(row["id"].(string))...)
			}
		}
		after, left = page["next"].(string)
	}
	return orders, execs
}

func (d *duel) executions(id string) (execs []string) {
	d.t.Helper()
	for _, o := range d.ask("failshut.orders/1", "orders", id)["orders"].([]any) {
		for _, e := range o.(map[string]any)["executions"].([]any) {
			execs = append(execs, e.(map[string]any)["exec"].(string))
		}
	}
	return execs
}

func (d *duel) stop(p *process) int {
	d.t.Helper()
	if err := p.Process.Signal(syscall.SIGTERM); err != nil {
		d.t.Fatal(err)
	}
	return p.end(d.t)
}

// TestLateNodeRecoversBooksFromSnapshot: the first messages of the day are kept no more by then.
func TestLateNodeRecoversBooksFromSnapshot(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := openDuel(t, "journal", func(d *duel, venue []string) []string {
		src, err := os.ReadFile(d.path("venue.yaml"))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(d.path("venue.yaml"), []byte(strings.Replace(string(src), "messages: 1000000", "messages: 500", 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		return venue
	})
	_, after, _ := strings.Cut(d.venue.seen.String(), "control: ")
	s := &square{process: d.venue, door: strings.TrimSpace(after)}
	for lines := 0.0; lines < 5000; nextPoll() {
		_, answer := s.order(t, "GET", "/api/v1/status", "")
		lines = object(t, answer, "failshut.venue.status/1")["lines"].(float64)
	}
	d.openNode()
	d.moment()
	d.judge()
}

// TestNodeSurvivesKills has the exchange survive: no order of it is doubled, no fill is lost, and
// the gate opens by itself each time.
func TestNodeSurvivesKills(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	modes := []string{"journal", "horizon"}
	if testing.Short() {
		modes = modes[:1]
	}
	for _, mode := range modes {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			d := openDuel(t, mode, nil)
			for range *kills {
				d.openNode()
				d.moment()
				d.kill(d.node)
			}
			d.openNode()
			d.moment()
			d.judge()
		})
	}
}

// TestExchangeSurvivesKills has the node survive: the session, the orders, the feed and the ledger
// go on where they were.
func TestExchangeSurvivesKills(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := openDuel(t, "journal", nil)
	d.openNode()
	for range *kills {
		d.moment()
		d.kill(d.venue)
		d.openVenue()
		d.node.until(t, "gate: OPEN")
	}
	d.moment()
	d.judge()
}
