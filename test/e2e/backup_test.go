package e2e_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// restoreRun is a duel whose node loses its disk.
type restoreRun struct {
	*duel
	config string
}

// newRestoreRun starts a trading node. The changes are pairs of old and new text in a config file.
func newRestoreRun(t *testing.T, nodeChanges, venueChanges []string) restoreRun {
	r := restoreRun{config: "node.yaml"}
	r.duel = openDuel(t, "journal", func(d *duel, ports []string) []string {
		d.write("venue.yaml", d.path("venue.yaml"), venueChanges)
		return append(ports, nodeChanges...)
	})
	r.openNode()
	r.awaitTrades()
	return r
}

func (r restoreRun) await(what string, done func() bool) {
	r.t.Helper()
	for end := time.Now().Add(waitLimit); !done(); nextPoll() {
		if time.Now().After(end) {
			r.t.Fatalf("timed out waiting until %s\n%v\n%s", what, r.admin("gate"), r.node.seen.String())
		}
	}
}

func (r restoreRun) admin(args ...string) ran {
	return run(append(args, "--addr", "unix:"+r.path("data/n1/admin.sock"), "--output", "json", "--timeout", "2m")...)
}

// trader runs a command of the binary that has the node's strategies.
func (r restoreRun) trader(args ...string) ran {
	p := start(r.t, "trader", args...)
	return ran{p.end(r.t), p.out.String(), p.seen.String()}
}

func (r restoreRun) expect(got ran, code int, text string) {
	r.t.Helper()
	if got.code != code || !strings.Contains(got.stdout+got.stderr, text) {
		r.t.Fatalf("got %v, want exit status %d and %q", got, code, text)
	}
}

// awaitTrades returns once the node has sent more orders and its position has changed.
func (r restoreRun) awaitTrades() {
	r.t.Helper()
	positions, orders := r.positions(), len(r.ask("failshut.orders/1", "orders", "--limit", "10000")["orders"].([]any))
	r.await("the node trades", func() bool {
		now := r.positions()
		return (now["ACME"] != positions["ACME"] || now["BOLT"] != positions["BOLT"]) &&
			len(r.ask("failshut.orders/1", "orders", "--limit", "10000")["orders"].([]any)) > orders+4
	})
}

func (r restoreRun) positions() map[market.Symbol]market.Qty {
	out := map[market.Symbol]market.Qty{}
	for _, p := range r.positionsSince(time.Now()) {
		row := p.(map[string]any)
		qty, err := market.ParseQty(row["qty"].(string))
		if err != nil {
			r.t.Fatal(err)
		}
		out[market.Symbol(row["symbol"].(string))] += qty
	}
	return out
}

func (r restoreRun) restoreArgs(file string) []string {
	return []string{"restore", r.path(file), "--config", r.path(r.config), "--reason", "disk lost", "--output", "json"}
}

// loseDisk kills the node and deletes its data directory.
func (r restoreRun) loseDisk() {
	r.kill(r.node)
	if err := os.RemoveAll(r.path("data/n1")); err != nil {
		r.t.Fatal(err)
	}
}

func (r restoreRun) startNode() {
	r.node = start(r.t, "trader", "run", "--config", r.path(r.config), "--output", "json")
	r.node.until(r.t, "socket: ")
}

// awaitReconciled waits until only a kill switch keeps the node from trading.
func (r restoreRun) awaitReconciled() {
	r.t.Helper()
	r.await("the node has reconciled", func() bool {
		gate := object(r.t, r.admin("gate").stdout, "failshut.gate/1")
		why := gate["why"].([]any)
		return gate["permission"].(map[string]any)["valid"] == true && len(why) > 0 &&
			!slices.ContainsFunc(why, func(w any) bool { return w.(map[string]any)["code"] != "TRIPPED" }) &&
			strings.Contains(r.admin("status").stdout, `"session":"open"`)
	})
}

// confirm resets the firm-wide kill switch as two operators.
func (r restoreRun) confirm() {
	t := r.t
	t.Helper()
	reset := []string{"reset", "--scope", "*/*/*", "--reason", "restored"}
	r.expect(r.admin(reset...), 6, "approval pending")
	if open, _ := r.node.seen.has("gate: OPEN"); open {
		t.Fatalf("the gate opened before the confirmation\n%s", r.node.seen.String())
	}
	if err := os.WriteFile(r.path("bob"), []byte("example-bob-not-for-production"), 0o600); err != nil {
		t.Fatal(err)
	}
	r.expect(run(append(reset, "--addr", r.tcp(), "--token-file", r.path("bob"), "--timeout", "2m")...), 0, "")
	r.await("the strategies are resumed", func() bool { return resumeStrategies(r.admin) })
	r.node.until(t, "gate: OPEN")
}

var suspension = regexp.MustCompile(`is suspended, [^']*reset --scope '([^']+)'`)

// resumeStrategies runs the resets that a node's status advises. It reports whether every strategy has
// started without a suspension.
func resumeStrategies(admin func(args ...string) ran) bool {
	if strings.Contains(admin("strategy", "list", "--local").stdout, `"status":"starting"`) {
		return false
	}
	scopes := suspension.FindAllStringSubmatch(admin("status").stdout, -1)
	for _, m := range scopes {
		admin("reset", "--scope", m[1], "--reason", "it needs no state")
	}
	return len(scopes) == 0
}

func (c *trio) resumeStrategies(id string) {
	c.await("the strategies are resumed", func() (bool, any) {
		return resumeStrategies(func(args ...string) ran { return c.command(id, args...) }), id
	})
}

func (r restoreRun) tcp() string {
	r.await("the admin API listens", func() bool { return strings.Contains(r.node.seen.String(), "console: ") })
	_, rest, _ := strings.Cut(r.node.seen.String(), "admin: ")
	addr, _, _ := strings.Cut(rest, "\n")
	return "http://" + addr
}

// judge stops both sides and compares the node with the exchange's ledger, which it returns.
func (r restoreRun) judge() *ledger.Ledger {
	t := r.t
	t.Helper()
	r.ask("failshut.trip/1", "trip", "--keep-stops=false", "--reason", "the end of the test", "--wait", "1m", "--timeout", "2m")
	positions := r.positions()
	if code := r.stop(r.node); code != 0 {
		t.Errorf("the node exited with status %d\n%s", code, r.node.seen.String())
	}
	r.stop(r.venue)
	truth, err := ledger.Open(r.path("data/venue/ledger.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	limits := ledger.Limits{Long: 150 * market.Unit, Short: 150 * market.Unit}
	for _, f := range slices.Concat(
		ledger.CheckDuplicates(truth), ledger.CheckPositions(truth, "A1", positions), ledger.CheckNoOpenOrders(truth, "A1"),
		ledger.CheckLimits(truth, "A1", map[market.Symbol]ledger.Limits{"ACME": limits, "BOLT": limits, "CORE": limits}),
	) {
		t.Error(f)
	}
	return truth
}

func sequenceResets(truth *ledger.Ledger) int {
	return len(slices.DeleteFunc(ledger.Of[*sim.LinkLine](truth), func(l *sim.LinkLine) bool { return l.Event != "seq_reset" }))
}

func requireSoak(t *testing.T) {
	if !soak.Enabled() {
		t.Skip("run `make kills`")
	}
	t.Parallel()
}

// TestRestoredNodeTradesAgain restores one backup twice. The exchange refuses a sequence reset, keeps
// the orders of a disconnected session open, and executes an order whose ID was used before.
func TestRestoredNodeTradesAgain(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	r := newRestoreRun(t, nil, nil)
	limit := []string{"limits", "set", "--scope", "+/+/+", "--measure", "max_order_qty", "--value", "17", "--reason", "before the backup"}
	r.expect(r.admin(limit...), 0, "")
	r.expect(r.admin("trip", "--scope", "A1/*/BOLT@SIM", "--reason", "before the backup", "--wait", "1m"), 0, "")
	r.expect(run("backup", r.path("denied"), "--addr", r.tcp()), 5, "role")
	r.expect(r.admin("backup", r.path("b.tar.gz")), 0, `"restorable":true`)
	r.expect(r.admin("backup", r.path("b.tar.gz")), 6, "exists")
	r.expect(r.admin("audit", "--action", "backup"), 0, `"outcome":"applied"`)
	r.expect(r.trader(r.restoreArgs("b.tar.gz")...), 6, "locked")
	r.expect(r.trader(r.restoreArgs("node.yaml")...), 8, "damaged")

	for range 2 {
		r.awaitTrades()
		r.loseDisk()
		r.expect(r.trader(r.restoreArgs("b.tar.gz")...), 0, `"manual_accounts":[]`)
		r.startNode()
		r.awaitReconciled()
		r.expect(r.admin("limits", "get", "--scope", "+/+/+"), 0, `"17"`)
		r.expect(r.admin("audit", "--action", "restore"), 0, "disk lost")
		r.confirm()
		r.expect(r.admin("gate", "--scope", "A1/*/BOLT@SIM"), 6, "before the backup")
	}
	r.awaitTrades()
	r.judge()
}

// TestRestoreWithSequenceReset also restarts the restored node, and restores a backup of it.
func TestRestoreWithSequenceReset(t *testing.T) {
	tier.Long(t)
	requireSoak(t)
	r := newRestoreRun(t, []string{"mode: journal", "block: 32\n  mode: horizon", "sender: A1, ", "sender: A1, drop_copy: A1C, "}, []string{"reset: takeover", "reset: always"})
	for _, file := range []string{"first", "second"} {
		r.expect(r.admin("backup", r.path(file)), 0, "")
		r.awaitTrades()
		r.loseDisk()
		r.expect(r.trader(r.restoreArgs(file)...), 0, "")
		r.startNode()
		r.awaitReconciled()
		r.confirm()
		r.awaitTrades()
		r.kill(r.node)
		r.openNode()
		r.awaitTrades()
	}
	if n := sequenceResets(r.judge()); n < 2 {
		t.Errorf("%d sequence resets, want one for each restore", n)
	}
}

// TestRestoreWithoutPositionReports learns the later orders and fills from the venue's resend.
func TestRestoreWithoutPositionReports(t *testing.T) {
	tier.Long(t)
	requireSoak(t)
	r := newRestoreRun(t, []string{"quiet_after: 5s", "position_check: 0s\n  quiet_after: 5s"}, nil)
	r.expect(r.admin("backup", r.path("b")), 0, "")
	r.awaitTrades()
	r.loseDisk()
	r.expect(r.trader(r.restoreArgs("b")...), 0, `"manual_accounts":["A1"]`)
	r.startNode()
	r.awaitReconciled()
	r.confirm()
	r.awaitTrades()
	r.judge()
}

// TestRestoreThroughAdapter has resting orders fill while the node is down.
func TestRestoreThroughAdapter(t *testing.T) {
	tier.Long(t)
	requireSoak(t)
	for _, adapter := range killedAdapters {
		t.Run(adapter.kind, func(t *testing.T) {
			t.Parallel()
			a := newAdapterRun(t, adapter)
			a.initNodes(1, "home: n1")
			r, stopMarket := restoreRun{a.duel, "n1.yaml"}, a.startMarket()
			a.openNode()
			a.awaitFill()
			r.expect(r.admin("backup", r.path("b")), 0, "")
			r.awaitTrades()
			r.loseDisk()
			r.expect(r.trader(r.restoreArgs("b")...), 0, `"manual_accounts":[]`)
			r.startNode()
			a.await("the node has no unknown orders", func() bool {
				a.resolveUnsent()
				return !strings.Contains(r.admin("gate").stdout, "ORPHANED")
			})
			r.awaitReconciled()
			r.confirm()
			a.awaitFill()
			stopMarket()
			r.ask("failshut.trip/1", "trip", "--keep-stops=false", "--reason", "the end of the test", "--wait", "1m")
			gross := r.positions() // the ledger has no fees
			for _, f := range a.x.State().Fills {
				if f.FeeAsset == string(f.Order.Symbol) {
					gross[f.Order.Symbol] += a.qty(f.Fee.String())
				}
			}
			truth, err := a.x.Ledger()
			a.check(err)
			limit := ledger.Limits{Long: killLimit + feesInBase(a.x.State()), Short: killLimit}
			for _, f := range slices.Concat(
				ledger.CheckDuplicates(truth), ledger.CheckPositions(truth, "A1", gross), ledger.CheckNoOpenOrders(truth, "A1"),
				ledger.CheckLimits(truth, "A1", map[market.Symbol]ledger.Limits{"ACME": limit, "BOLT": limit}),
			) {
				t.Error(f)
			}
		})
	}
}

// awaitFile returns the first path that matches pattern and holds data, or "" if p exits first.
func (r restoreRun) awaitFile(p *process, pattern string) string {
	for {
		names, _ := filepath.Glob(r.path(pattern))
		for _, name := range names {
			if info, err := os.Stat(name); err == nil && info.Size() > 0 {
				return name
			}
		}
		select {
		case <-p.ended:
			return ""
		case <-time.After(time.Millisecond):
		}
	}
}

// TestRestoreAfterKills kills each side of a backup, a restore, and the restored node while it
// reconciles.
func TestRestoreAfterKills(t *testing.T) {
	tier.Long(t)
	requireSoak(t)
	r := newRestoreRun(t, nil, nil)
	if err := os.MkdirAll(r.path("data/n1/audit"), 0o700); err != nil {
		t.Fatal(err)
	}
	// A large file makes a backup and a restore long enough to be hit.
	if err := os.WriteFile(r.path("data/n1/audit/padding"), make([]byte, 64<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	backup := func(file string) (p *process, partial string) {
		p = start(t, "trader", "backup", r.path(file), "--addr", "unix:"+r.path("data/n1/admin.sock"), "--timeout", "2m")
		if partial = r.awaitFile(p, "."+file+".partial-*"); partial == "" {
			t.Fatalf("the backup ended before it was killed: %s", p.seen.String())
		}
		return p, partial
	}
	p, partial := backup("client-killed")
	r.kill(p)
	r.expect(run("backup", "--verify", partial), 8, "damaged")
	r.awaitTrades()
	r.await("the node notices", func() bool { return strings.Contains(r.admin("audit", "--action", "backup").stdout, "refused") })

	p, _ = backup("node-killed")
	r.kill(r.node)
	if code := p.end(t); code != 4 {
		t.Errorf("the backup of a killed node exited with status %d, want 4: %s", code, p.seen.String())
	}
	if left, _ := filepath.Glob(r.path("*-killed*")); !slices.Equal(left, []string{partial}) {
		t.Errorf("the interrupted backups left %v, want only %s", left, partial)
	}
	r.openNode()
	r.expect(r.admin("backup", r.path("b")), 0, "")

	for i := range *kills {
		r.awaitTrades()
		r.loseDisk()
		p = start(t, "trader", r.restoreArgs("b")...)
		r.awaitFile(p, "data/n1/unfinished-restore/"+[]string{"audit/padding", "journal/*.seg", "identity"}[i%3])
		_ = p.Process.Kill() // it may have finished
		p.end(t)
		if _, err := os.Stat(r.path("data/n1/identity")); err != nil {
			r.expect(r.trader("run", "--config", r.path(r.config)), 6, "restore was interrupted")
			r.expect(r.trader("cluster", "init", "--config", r.path(r.config)), 6, "not empty")
			r.expect(r.trader(r.restoreArgs("b")...), 0, "")
			t.Log("killed a restore")
		}
		r.startNode()
		r.moment()
		r.kill(r.node)
		r.startNode()
		r.awaitReconciled()
		r.confirm()
	}
	r.awaitTrades()
	r.judge()
}

func TestRestoreRefusesClusterMember(t *testing.T) {
	tier.Long(t)
	requireSoak(t)
	c := openTrio(t)
	c.trades("A1")
	if b := c.ask("n1", "failshut.backup/1", "backup", c.path("b")); b["restorable"] != true {
		t.Errorf("backup of a member: %v", b)
	}
	p := c.start("restore", c.path("b"), "--config", c.path("n1.yaml"), "--data", c.path("restored"))
	if p.end(t) != 6 || !strings.Contains(p.seen.String(), "cluster replace") {
		t.Errorf("restore of a member: %s", p.seen.String())
	}
	if _, err := os.Stat(c.path("restored")); err == nil {
		t.Error("the refused restore created its data directory")
	}
	c.trades("A1")
}
