package daemon_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// unitHolder wants one unit of each of its instruments.
type unitHolder struct{}

func (*unitHolder) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("hold", 100*time.Millisecond)
	return nil
}

func (*unitHolder) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	for _, i := range c.Instruments() {
		c.Target(i, market.Unit)
	}
	return nil
}

// handoverFile returns the file of one of three members. Each strategy has the form name:account:symbols.
func handoverFile(t *testing.T, id, accounts, strategies string) string {
	var entries []string
	for text := range strings.FieldsSeq(strategies) {
		part := strings.Split(text, ":")
		entries = append(entries, fmt.Sprintf("{name: %s, use: holder, account: %s, instruments: [%s]}", part[0], part[1], part[2]))
	}
	set := []string{
		"node.id=" + id, fmt.Sprintf(`journal.group="%s0"`, id[1:]), "cluster.listen=127.0.0.1:" + id[1:],
		"venues[0].accounts=[" + accounts + "]", "strategies=[" + strings.Join(entries, ", ") + "]", "supervision.stop_after_deaths=false",
		"risk={first_open: auto, preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 1000}}",
	}
	for i := range strings.Count(accounts, "account:") {
		account := fmt.Sprintf("venues[0].accounts[%d].", i)
		set = append(set, account+"addr=127.0.0.1:9", fmt.Sprint(account, "sender=A", i+1), account+"target=SIM")
	}
	for i := range 3 {
		set = append(set, fmt.Sprintf(`cluster.peers[%d]={id: n%d, addr: "127.0.0.1:%[2]d", role: voter}`, i, i+1))
	}
	return string(scenario.NodeFile(t, set...))
}

// newHolders starts three members whose strategies are of the type unitHolder.
func newHolders(t *testing.T, file func(id string) string) (*nodetest.Exchange, *nodetest.Cluster) {
	x := nodetest.NewExchange(t, "SIM", []market.Symbol{"ACME", "BOLT"}, sim.DefaultSession("A1"), sim.DefaultSession("A2"))
	w := nodetest.New(t, nodetest.Setup{
		Members: threeMembers, Venues: []nodetest.Venue{x}, Alerts: true, File: file,
		Defs: func(*nodetest.Process) []strategy.Def {
			return []strategy.Def{strategy.Define("holder", func() *unitHolder { return &unitHolder{} })}
		},
	})
	for _, id := range w.Members {
		w.Start(id)
	}
	return x, w
}

// expectPlannedWait requires that `config check --strict` refuses a member's next file for the wait of u.
func expectPlannedWait(t *testing.T, w *nodetest.Cluster, id string) {
	t.Helper()
	held, err := w.Process(id).Holdings(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	file, defs := w.ReadFile(w.File(id), w.Defs(nil))
	plan, err := daemon.PlanStart(file, defs, held)
	if err != nil || !strings.Contains(strings.Join(plan.Risks(), "\n"), "strategy u could not enter BOLT") {
		t.Errorf("the plan of %s has the risks %q (%v), want the wait", id, plan.Risks(), err)
	}
}

func TestDrainPlanNamesTheWaitForAPositionOnAnotherNode(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		strategies := "s:A1:BOLT u:A2:ACME"
		x, w := newHolders(t, func(id string) string {
			return handoverFile(t, id, "{account: A1, home: n1}, {account: A2, home: n2, standby: [n3]}", strategies)
		})
		w.Pass(20 * time.Second)
		strategies = "u:A2:ACME,BOLT"
		for _, id := range []string{"n1", "n3"} {
			w.Stop(id)
			w.Start(id)
			w.Pass(20 * time.Second)
		}
		all, err := w.Process("n2").Admin.DrainPlan(t.Context())
		if err != nil || !strings.Contains(fmt.Sprint(all.Plans), "strategy u could not enter BOLT") {
			t.Fatalf("got the plans %+v, %v; want the wait", all.Plans, err)
		}
		if _, done, err := w.Process("n2").Admin.Drain(t.Context(), control.DrainRequest{}); err != nil || !done {
			t.Fatalf("drained: %t, %v", done, err)
		}
		w.Pass(20 * time.Second)
		if a1, a2 := x.Positions("A1")["BOLT"], x.Positions("A2")["BOLT"]; a1 != market.Unit || a2 != 0 {
			t.Errorf("A1 holds %s and A2 %s, want one unit in A1", a1, a2)
		}
	})
}

func TestStrategyThatGainsAnInstrumentWaitsForTheOldPosition(t *testing.T) {
	tier.Long(t)
	const (
		together = "{account: A1, home: n1}, {account: A2, home: n1}"
		copied   = "{account: A1, home: n1, standby: [n2]}, {account: A2, home: n2, standby: [n1]}"
		apart    = "{account: A1, home: n1}, {account: A2, home: n2}"
		added    = "{account: A1, home: n1}, {account: A2, home: n3}"
	)
	for name, c := range map[string]struct {
		accounts, before, after string
		gains                   market.Account
		order                   string // of the restarts; the wait outlasts further ones
		warns                   string // the member whose first plan names the wait
	}{
		"split":             {together, "s:A1:ACME,BOLT", "s:A1:ACME u:A1:BOLT", "A1", "n1 n2 n3 n2 n1", "n1"},
		"older strategy":    {together, "s:A1:BOLT u:A1:ACME", "u:A1:ACME,BOLT", "A1", "n1 n2 n3 n2 n1", "n1"},
		"other account":     {together, "s:A1:BOLT", "u:A2:BOLT", "A2", "n1 n2 n3 n2 n1", "n1"},
		"standby":           {copied, "s:A1:ACME,BOLT", "s:A1:ACME u:A2:BOLT", "A2", "n1 n2 n3 n2 n1", "n1"},
		"on another node":   {apart, "s:A1:BOLT", "u:A2:BOLT", "A2", "n1 n2 n3 n2 n1", "n2"},
		"its node first":    {apart, "s:A1:BOLT u:A2:ACME", "u:A2:ACME,BOLT", "A2", "n2 n3 n2 n1", "n2"},
		"new account first": {added, "s:A1:BOLT", "u:A2:BOLT", "A2", "n2 n3 n1", "n3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				accounts, strategies := c.accounts, c.before
				if c.accounts == added {
					accounts = "{account: A1, home: n1}"
				}
				x, w := newHolders(t, func(id string) string { return handoverFile(t, id, accounts, strategies) })
				expectOneUnit := func(in market.Account) {
					t.Helper()
					w.Pass(20 * time.Second)
					if a1, a2 := x.Positions("A1")["BOLT"], x.Positions("A2")["BOLT"]; a1+a2 != market.Unit || x.Positions(in)["BOLT"] == 0 {
						t.Fatalf("A1 holds %s and A2 %s, want one unit in %s", a1, a2, in)
					}
				}
				expectOneUnit("A1")
				strategies = c.after
				accounts = c.accounts
				planned := false
				for id := range strings.FieldsSeq(c.order) {
					if id == c.warns && !planned {
						planned = true
						expectPlannedWait(t, w, id)
					}
					w.Stop(id)
					w.Start(id)
					expectOneUnit("A1")
				}
				if text := strings.Join(w.Owner(c.gains).Warnings(), "\n"); !strings.Contains(text, "may not enter BOLT") {
					t.Errorf("the warnings lack the wait: %s", text)
				}

				_, _, err := w.Owner("A1").Admin.Flatten(t.Context(), control.FlattenRequest{
					Operation: control.Operation{Reason: "handover", Who: "ann"}, Scope: "A1/s/BOLT@SIM", WaitMS: 10_000,
				})
				if err != nil {
					t.Fatal(err)
				}
				w.Pass(30 * time.Second) // the longest delay of a refused target
				expectOneUnit(c.gains)
				if text := strings.Join(w.Owner(c.gains).Warnings(), "\n"); strings.Contains(text, "BOLT") {
					t.Errorf("a warning outlasts the old position: %s", text)
				}
			})
		})
	}
}
