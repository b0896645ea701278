package e2e_test

import (
	"context"
	"flag"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

var leaderDeaths = flag.Int("leader-deaths", soak.N(1, 20), "leaders that TestLeaderDeathCancelsNoOrder kills; above 1 it also runs under CPU load")

var trioAccounts = []market.Account{"A1", "A2", "A3"}

// restingTrio gives each account of the example cluster a resting order and no standby.
var restingTrio = []string{
	", standby: [n1]", "", ", standby: [n2]", "", ", standby: [n3]", "",
	`use: cross, account: A1, feeds: [sim], instruments: [ACME], params: {fast: 5, slow: 20, qty: "1"}`,
	`use: holder, account: A1, feeds: [sim], instruments: [ACME], params: {qty: "1"}`,
	`use: quoter, account: A2, feeds: [sim], instruments: [ACME, BOLT], params: {half_spread_ticks: 3, qty: "2", max_position: "20", refresh: 500ms}`,
	`use: holder, account: A2, feeds: [sim], instruments: [ACME], params: {qty: "1"}`,
	`use: cross, account: A3, feeds: [sim], instruments: [BOLT], params: {fast: 8, slow: 30, qty: "1"}`,
	`use: holder, account: A3, feeds: [sim], instruments: [ACME], params: {qty: "1"}`,
}

// The timings of Raft, the lease and reopening are always the defaults. A single death shares the
// machine with other tests, so it lifts the watchdogs, which have no part in an election.
func TestLeaderDeathCancelsNoOrder(t *testing.T) {
	tier.Long(t)
	if *leaderDeaths == 1 {
		t.Parallel()
		killLeaders(t, slices.Concat(restingTrio, noWatchdogs))
		return
	}
	t.Run("idle", func(t *testing.T) { killLeaders(t, restingTrio) })
	t.Run("busy", func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		var load sync.WaitGroup
		defer load.Wait()
		defer stop()
		for range runtime.NumCPU() {
			load.Go(func() {
				for ctx.Err() == nil {
					continue
				}
			})
		}
		killLeaders(t, restingTrio)
	})
}

func killLeaders(t *testing.T, change []string) {
	c := (&trio{t: t, kind: "holder"}).open(slices.Concat(change, killsOwners))
	homes := map[string]market.Account{"n1": "A1", "n2": "A2", "n3": "A3"}
	for death := range *leaderDeaths {
		var before []sim.Line
		c.await("each account has a resting order", func() (bool, any) {
			before = c.ledgerLines()
			resting := restingAccounts(before)
			return len(resting) == len(homes), resting
		})
		leader := c.leader()
		term := c.ask(leader, "failshut.gate/1", "gate")["term"].(float64)
		c.kill(leader)
		c.awaitOpenAfter(term)
		c.run(leader).until(t, "gate: OPEN")
		c.awaitOpenAfter(term)
		for _, line := range c.ledgerLines()[len(before):] {
			if account, cancels := cancelIn(line); cancels && account != homes[leader] {
				t.Errorf("death %d, of %s: the exchange recorded %+v", death+1, leader, line)
			}
		}
		if t.Failed() {
			for id, p := range c.nodes {
				t.Logf("%s:\n%s", id, p.seen.String())
			}
			return
		}
	}
}

// awaitOpenAfter waits until every running node is open in a later term.
func (c *trio) awaitOpenAfter(term float64) {
	for id := range c.nodes {
		c.await(id+" is open in a new term", func() (bool, any) {
			gate := c.ask(id, "failshut.gate/1", "gate")
			return gate["open"] == true && gate["term"].(float64) > term, gate
		})
	}
}

func (c *trio) ledgerLines() []sim.Line {
	l, err := ledger.Open(c.path("data/venue/ledger.jsonl"))
	if err != nil {
		c.t.Fatal(err)
	}
	return l.Lines
}

// restingAccounts returns the nodes' accounts that have a working day order.
func restingAccounts(lines []sim.Line) map[market.Account]bool {
	latest, resting := map[string]*sim.OrderLine{}, map[market.Account]bool{}
	for _, line := range lines {
		if o, ok := line.(*sim.OrderLine); ok && slices.Contains(trioAccounts, o.Account) {
			latest[o.OID] = o
		}
	}
	for _, o := range latest {
		if o.TIF == market.Day && o.Leaves > 0 {
			resting[o.Account] = true
		}
	}
	return resting
}

// cancelIn reports whether a line is a node's cancel request, or the end of its day order by a cancel.
func cancelIn(line sim.Line) (account market.Account, cancels bool) {
	switch l := line.(type) {
	case *sim.RecvLine:
		account, cancels = l.Account, l.Msg == "F" || l.Msg == "q"
	case *sim.OrderLine:
		account, cancels = l.Account, l.TIF == market.Day && l.Status == sim.StatusCancelled
	}
	return account, cancels && slices.Contains(trioAccounts, account)
}
