package e2e_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders/fix/fixhook"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// TestStrictChecksHoldForKeysThatNeedRealProcesses covers the keys that the simulator cannot change.
// Either the strict check refuses a new value, or its rollout leaves the exchange's orders untouched.
func TestStrictChecksHoldForKeysThatNeedRealProcesses(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := openGuarded(t)
	c.expectRefused(identityKeys)

	c.step("enter", guardedReport{Steps: 1, Shares: 10})
	c.step("protect", guardedReport{Steps: 2, Shares: 10, Working: 2})
	c.awaitExchange(10, 2)
	c.await("the journal of n1 has both stops", func() (bool, any) {
		_, got := c.plan("n1.yaml")
		return got.code == 0 && strings.Count(got.stdout, "kept for 4 ACME") == 2, got
	})
	before := c.orderEvents()
	c.expectRefused(slices.Concat(identityKeys, refusedKeys))

	// Without an address, the check looks for the node in the new directory.
	c.edit("n1.yaml", "next.yaml", "node.data=./data/other")
	if _, got := c.plan("next.yaml"); got.code != 0 || !strings.Contains(got.stderr, "nothing was compared") {
		t.Errorf("a data directory without a node: %v, want a note", got)
	}

	for _, id := range guardedNodes {
		c.deploy(id, deployedKeys)
	}
	c.step("report", guardedReport{Steps: 3, Shares: 10, Working: 2})
	if after := c.orderEvents(); !slices.Equal(after, before) {
		t.Fatalf("the rollout changed orders:\n%s", strings.Join(after[len(before):], "\n"))
	}
	c.step("exit", guardedReport{Steps: 4})
	c.awaitExchange(0, 0)
}

// guarded takes each step that it is sent once, so that a message can be repeated.
type guarded struct {
	strategy.Saved[struct{ Steps []string }]
}

type guardedReport struct{ Steps, Shares, Working int }

func (g *guarded) OnStart(c *strategy.Context, _ strategy.Start) error {
	strategy.Answer(c, "step", g.step)
	return nil
}

func (g *guarded) step(c *strategy.Context, name string) (guardedReport, error) {
	i := c.Instruments()[0]
	if !slices.Contains(g.State.Steps, name) {
		g.State.Steps = append(g.State.Steps, name)
		switch tick := c.Contract(i).Tick; name {
		case "enter":
			c.Target(i, 10*market.Unit)
		case "protect": // 10% from the market
			c.Sell(i, 4*market.Unit, strategy.StopAt(9000*tick))
			c.Sell(i, 6*market.Unit, strategy.Limit(11000*tick), strategy.TimeInForce(market.GTC))
		case "exit":
			c.CancelAll()
			c.Target(i, 0)
		}
	}
	return guardedReport{len(g.State.Steps), int(c.Position(i).Qty / market.Unit), len(c.Working(i))}, nil
}

func guardedApp() failshut.App {
	unused := func(string) (fixhook.Rewriter, error) { return fixhook.Rewriter{}, nil }
	return failshut.App{
		Strategies: []strategy.Def{failshut.Strategy("guarded", func() *guarded { return &guarded{} })},
		FIXHooks:   []fixhook.Hook{{Name: "plain", New: unused}},
	}
}

var (
	guardedNodes = []string{"n1", "n2", "n3"}
	guardedNames = []string{"cross1", "quoter2", "cross3"} // as the example's entitlements have them
)

// guardedTrio runs a guarded in each account.
type guardedTrio struct{ *trio }

func openGuarded(t *testing.T) guardedTrio {
	c := guardedTrio{&trio{t: t}}
	c.prepare(slices.Concat(noFailover, []string{
		"cancel_on_disconnect: both", "cancel_on_disconnect: off", "cancel_on_disconnect: true", "cancel_on_disconnect: false",
		`collar_bps: "200"`, `collar_bps: "2000"`, `collar_ticks: "500"`, `collar_ticks: "2000"`,
		"rate: 200 ", "rate: 40 ",
	}))
	c.kind = "guarded" // until here, the files have the strategies of the example
	overrides := []string{
		"orders.keep_stops=true", "feeds[0].staleness.heartbeats=60", "risk.near_limit.wait=1m",
		"cluster.raft={heartbeat: 1s, election: 1s, lease: 1s}", strings.Replace(longSupervision, ":", "=", 1),
	}
	for n, name := range guardedNames {
		const entry = "strategies[%d]={name: %s, use: guarded, account: A%d, feeds: [sim], instruments: [ACME]}"
		overrides = append(overrides, fmt.Sprintf(entry, n, name, n+1))
	}
	for _, id := range guardedNodes {
		c.edit(id+".yaml", id+".yaml", overrides...)
	}
	c.write("secret", []byte("abcdef"))
	for _, name := range []string{"admin.pem", "admin.key", "member.pem", "member.key"} { // for protoactor.certs
		c.write("certs/"+name, []byte(readText(t, c.path("certs/n1"+filepath.Ext(name)))))
	}
	c.launch()
	c.awaitReplicated()
	return c
}

func (c guardedTrio) write(name string, text []byte) {
	c.t.Helper()
	if err := os.WriteFile(c.path(name), text, 0o600); err != nil {
		c.t.Fatal(err)
	}
}

func (c guardedTrio) edit(from, to string, overrides ...string) {
	c.t.Helper()
	c.write(to, scenario.Override(c.t, []byte(readText(c.t, c.path(from))), overrides...))
}

func (c guardedTrio) awaitReplicated() {
	c.t.Helper()
	for _, account := range trioAccounts {
		c.awaitOwner(account, "is open and replicated", ownedAccount.replicated)
	}
}

// step sends a step to each strategy until it replies with want.
func (c guardedTrio) step(step string, want guardedReport) {
	c.t.Helper()
	for _, name := range guardedNames {
		c.await(fmt.Sprintf("%s reports %+v after %s", name, want, step), func() (bool, any) {
			got := c.command("n1", "strategy", "send", name, "step", `"`+step+`"`)
			var sent struct{ Reply guardedReport }
			return json.Unmarshal([]byte(got.stdout), &sent) == nil && sent.Reply == want, got
		})
	}
}

// plan runs the strict check. The report is empty unless the output has one plan.
func (c guardedTrio) plan(file string, flags ...string) (redeploy.Report, ran) {
	var stdout, stderr strings.Builder
	args := []string{"config", "check", c.path(file), "--strict", "--timeout", "2m", "--output", "json"}
	code := guardedApp().Run(append(args, flags...), &stdout, &stderr)
	got := ran{code, stdout.String(), stderr.String()}
	var checked struct{ Plans []redeploy.Report }
	if json.Unmarshal([]byte(got.stdout), &checked) != nil || len(checked.Plans) != 1 {
		return redeploy.Report{}, got
	}
	return checked.Plans[0], got
}

// expectRefused requires a warning that names each key, so that no key is refused for another one.
func (c guardedTrio) expectRefused(rows []keyRow) {
	c.t.Helper()
	for _, row := range rows {
		c.edit("n1.yaml", "next.yaml", row.overrides()...)
		plan, got := c.plan("next.yaml", "--addr", "unix:"+c.path("data/n1/admin.sock"))
		words := strings.FieldsFunc(withoutItems(strings.Join(plan.Risks, " ")), func(r rune) bool {
			return strings.ContainsRune(" ,;`", r)
		})
		unnamed := slices.DeleteFunc(row.keys(), func(key string) bool { return slices.Contains(words, key) })
		explained := len(unnamed) == 0 || row.warns != "" && strings.Contains(got.stderr, row.warns)
		if got.code != command.ExitPrecondition || !explained {
			c.t.Errorf("%s: exit status %d, want 6 and warnings of %v:\n%s", row.set, got.code, unnamed, got.stderr)
		}
	}
}

// deploy checks, drains and restarts a node. It repeats the checks, which also fail while a busy
// node has not caught up.
func (c guardedTrio) deploy(id string, rows []keyRow) {
	c.t.Helper()
	file := id + ".yaml"
	for _, row := range rows {
		c.edit(file, file, row.overrides()...)
	}
	c.awaitPlan(file, keysOfRows(rows))
	c.await(id+" is drained", func() (bool, any) {
		got := c.command(id, "node", "drain", "--strict", "--reason", "a deploy")
		return got.code == 0, got
	})
	c.nodes[id].stopped(c.t, 0)
	c.run(id).until(c.t, "socket: ")
	c.awaitReplicated()
	c.awaitPlan(file, nil) // the node runs with the new values
}

// awaitPlan waits until the strict check passes. Its plan must have the sorted keys, and no cancel.
func (c guardedTrio) awaitPlan(file string, keys []string) {
	c.t.Helper()
	c.await(fmt.Sprintf("%s passes the strict check with changes of %v", file, keys), func() (bool, any) {
		plan, got := c.plan(file)
		var changed []string
		for _, change := range plan.Changes {
			changed = append(changed, withoutItems(change.Key))
		}
		slices.Sort(changed)
		return got.code == 0 && plan.Node != "" && len(plan.Cancels) == 0 && slices.Equal(changed, keys), got
	})
}

// awaitExchange waits until the ledger gives each account that many shares and open orders.
func (c guardedTrio) awaitExchange(shares market.Qty, orders int) {
	c.t.Helper()
	for _, account := range trioAccounts {
		c.await(fmt.Sprintf("%s has %d shares and %d orders", account, shares, orders), func() (bool, any) {
			l, err := ledger.Open(c.path("data/venue/ledger.jsonl"))
			if err != nil {
				return false, err
			}
			held := ledger.Positions(l)[account]["ACME"]
			open := ledger.CheckNoOpenOrders(l, account)
			return held == shares*market.Unit && len(open) == orders, fmt.Sprint(held, open)
		})
	}
}

// orderEvents returns the accounts' orders, replaces and cancels, and each change of their orders.
func (c guardedTrio) orderEvents() (events []string) {
	for _, line := range c.ledgerLines() {
		switch l := line.(type) {
		case *sim.RecvLine:
			if slices.Contains(trioAccounts, l.Account) && slices.Contains([]string{"D", "F", "G", "q"}, l.Msg) {
				events = append(events, fmt.Sprintf("%+v", *l))
			}
		case *sim.OrderLine:
			if slices.Contains(trioAccounts, l.Account) {
				events = append(events, fmt.Sprintf("%+v", *l))
			}
		}
	}
	return events
}
