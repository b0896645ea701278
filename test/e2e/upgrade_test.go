package e2e_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/internal/ops/harness/portfolio"
	"github.com/failshut/failshut/internal/testing/stepper"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/cross"
	"github.com/failshut/failshut/strategy/quoter"
	"github.com/failshut/failshut/testdata/027794f9/saver"
	"github.com/failshut/failshut/testdata/26824195/opener"
	"github.com/failshut/failshut/testdata/7cbb47a4/guard"
)

// The nodes keep the release's config files and data directories. One old node is killed instead of
// stopped, and one new node is killed while the cluster is mixed.
func TestRollingUpgradeKeepsTradingAndPositions(t *testing.T) {
	release := os.Getenv("FAILSHUT_RELEASE") // relative to the repository, and named after its commit
	if release == "" {
		t.Skip("run make upgrade-test")
	}
	// f967196 has no strategy that could stand in for the portfolio.
	var change []string
	withPortfolio := filepath.Base(release) != "f967196"
	if withPortfolio {
		change = dormantPortfolio()
	}
	// Earlier releases cannot pass state to another executable.
	withState, steps := withPortfolio && filepath.Base(release) != "bd57678", 0
	if withState {
		change = append(change, "strategies: [cross1]", "strategies: [cross1, stepper]",
			"- {name: cross1,", "- {name: stepper, use: stepper, account: A1, feeds: [sim], instruments: [BOLT]}\n  - {name: cross1,")
	}
	// Earlier releases store no timers, bars or targets.
	withSaver := withState && filepath.Base(release) != "1ef51a0c"
	// Earlier releases have no trade history, manifests, renames or orders that wait for the open.
	withOpener := withSaver && filepath.Base(release) != "027794f9"
	withGuard := hasGuards(release)
	var closes time.Time
	if withOpener {
		var added []string
		added, closes = openerChanges(t)
		if withGuard {
			added = withGuards(added)
		}
		change = append(added, change...)
	} else if withSaver {
		change = append(saverChanges(), change...)
	}
	c := openTrioOf(t, release, change...)
	c.release, c.kind = "", "upgraded"
	var history string
	if withOpener {
		c.leaveOrderWaiting(closes)
		c.expectPlanToContinue(release)
		history = c.awaitHistory("", 4)
	}
	guards := c.guards()
	if withGuard {
		guards.openPositions()
	}
	var saved saver.Report
	if withSaver {
		saved = c.leaveTargetWaiting()
	}
	if withGuard {
		guards.leaveExitsWaiting()
	}
	// The release ran cross3 without the state that n1 had saved, so the last upgrade suspends it
	// if it has a position. It may close that position before the test looks for a trade.
	upgraded := false
	resetCross := func() {
		if withState && upgraded && strings.Contains(c.command("n3", "gate").stdout, "has run without saving") {
			c.ask("n3", "failshut.reset/1", "reset", "--scope", "A3/cross3/*", "--reason", "it works from its position")
			t.Log("cross3 was suspended, and has been reset")
		}
	}
	allTrade := func() {
		c.trades("A1")
		c.trades("A2")
		c.tradesWhile("A3", resetCross)
		if withState {
			c.stepFrom(steps)
			steps++
		}
		if withSaver {
			saved = c.awaitSaver(saved)
		}
		if withOpener {
			c.awaitWaitingOrder()
			c.awaitHistory(history, 4)
		}
		if withGuard {
			guards.growFrom(steps)
			guards.awaitWaitingExits()
		}
	}
	allTrade()
	for _, step := range []struct {
		id     string
		signal syscall.Signal
	}{{"n1", syscall.SIGTERM}, {"n2", syscall.SIGKILL}, {"n1", syscall.SIGKILL}, {"n3", syscall.SIGTERM}} {
		if err := c.nodes[step.id].Process.Signal(step.signal); err != nil {
			t.Fatal(err)
		}
		if status := c.nodes[step.id].end(t); status != 0 && step.signal == syscall.SIGTERM {
			t.Errorf("%s exited with status %d:\n%s", step.id, status, c.nodes[step.id].seen.String())
		}
		c.run(step.id).until(t, "admin: ")
		upgraded = step.id == "n3"
		allTrade()
		if step.id == "n1" && step.signal == syscall.SIGTERM {
			if !withPortfolio {
				c.expectMoveRefusedBesideRelease()
				c.failOverBothWays(release)
				allTrade() // n2 may have adopted A1; killed in that takeover, it would rightly wait for an operator
			} else {
				if withState { // a slow restart leaves it on n2
					c.move("A1", "n1")
					allTrade()
				}
				c.move("A1", "n2")
				allTrade()
				c.failOverBothWays(release)
				allTrade()
				c.move("A1", "n1")
				if filepath.Base(release) == "bd57678" { // later releases send a copy
					c.confirmTakeover("n1", "A1")
				}
			}
		}
		t.Logf("%s runs this build after %v, and every account trades", step.id, step.signal)
	}
	resetCross()
	for _, to := range []string{"n2", "n1"} {
		c.awaitOwner("A1", "is replicated", ownedAccount.replicated)
		c.move("A1", to)
	}
	allTrade()
	if withSaver {
		c.finishWaitingTarget()
	}
	if withGuard {
		guards.finishExits()
	}
	if withOpener {
		c.finishWaitingOrder()
		c.awaitHistory(history, 1)
	}
	c.expectFailoverToLoseNothing(withPortfolio)
	c.ask("n1", "failshut.trip/1", "trip", "--keep-stops=false", "--reason", "compare positions", "--wait", "10s")
	c.end()
	if withGuard {
		c.expectGuardsToReplay(release)
	}
}

// failOverBothWays kills n3, which runs the release, and then its successor n1, which runs this build. Each
// stays down until the other trades A3.
func (c *trio) failOverBothWays(release string) {
	copies := !slices.Contains([]string{"f967196", "bd57678"}, filepath.Base(release))
	for _, step := range []struct{ from, to, release string }{{"n3", "n1", release}, {"n1", "n3", ""}} {
		if copies {
			c.awaitOwner("A3", "is replicated", ownedAccount.replicated)
		}
		if !c.owns(step.from, "A3") {
			c.t.Fatalf("%s does not own A3", step.from)
		}
		c.kill(step.from)
		c.await(step.to+" has taken A3 over", func() (bool, any) { return c.owns(step.to, "A3"), nil })
		if !copies && step.to == "n1" {
			c.confirmTakeover(step.to, "A3")
		}
		c.trades("A3")
		c.release = step.release
		c.run(step.from).until(c.t, "admin: ")
		c.t.Logf("A3 has failed over from %s to %s", step.from, step.to)
	}
}

// stepFrom expects the stepper to remember its steps, and to buy one share for another.
func (c *trio) stepFrom(steps int) {
	add := func(n string, steps, shares int) {
		want := fmt.Sprintf(`"%d steps, %d shares"`, steps, shares)
		c.await("the stepper replies "+want, func() (bool, any) {
			got := c.command("n1", "strategy", "send", "stepper", "add", n)
			return strings.Contains(got.stdout, want), got
		})
	}
	add("0", steps, steps)
	add("1", steps+1, steps)
	add("0", steps+1, steps+1)
}

// confirmTakeover expects an account that arrived without a copy to be REDUCE_ONLY, and resets it.
func (c *trio) confirmTakeover(id string, account market.Account) {
	c.awaitOwner(account, "waits for an operator", func(a ownedAccount) bool { return a.Mode == risk.ReduceOnly && c.awaitsConfirmation(id) })
	c.await(string(account)+" is reset", func() (bool, any) {
		got := c.command(id, "reset", "--scope", string(account)+"/*/*", "--reason", "the positions are right")
		return got.code == 0, got
	})
	c.resumeStrategies(id)
}

// expectFailoverToLoseNothing kills the owner of A2, which has never moved. Its standby must open it
// without an operator, with every order and execution since the release began to trade it.
func (c *trio) expectFailoverToLoseNothing(withPortfolio bool) {
	owner := c.awaitOwner("A2", "is replicated", func(a ownedAccount) bool { return a.replicated() && (protected(a) || !withPortfolio) }).Owner
	processes := slices.Collect(maps.Values(c.nodes))
	fault := portfolio.Fault{From: time.Now(), KeepsOrders: true}
	c.kill(owner)
	c.awaitOwner("A2", "is open on its standby", func(a ownedAccount) bool { return a.Mode == risk.Open })
	fault.To = time.Now()
	c.trades("A2")
	c.run(owner).until(c.t, "admin: ")
	run := &portfolio.Run{
		Start: fault.From, Reopen: waitLimit, Grace: waitLimit, Accounts: map[market.Account]portfolio.Account{"A2": {Faults: []portfolio.Fault{fault}}},
	}
	if withPortfolio {
		c.awaitViews(processes, "A2", fault.To)
	}
	if result := c.check(run, processes); withPortfolio && (result.Protected == 0 || result.Resting == 0) {
		c.t.Errorf("%d stops and %d other orders were at the exchange when the owner died, want some of each", result.Protected, result.Resting)
	}
}

// dormantPortfolio returns the changes that give A2 the portfolio's strategies under the name sma. All nodes
// must have the same file, and the release's sma waits for 30 minutes of bars.
func dormantPortfolio() []string {
	node, exchange := portfolio.ExampleChanges("A2")
	for i := range node {
		node[i] = regexp.MustCompile("use: "+portfolio.Prefix+`\w+`).ReplaceAllString(node[i], "use: sma")
	}
	return slices.Concat(node, exchange, []string{
		"cancel_on_disconnect: both", "cancel_on_disconnect: off", "cancel_on_disconnect: true", "cancel_on_disconnect: false",
		"continuous: [limit, market]", "continuous: [limit, market, stop]", // the release's example allows no stops
	})
}

// upgradedMain runs the product with an sma that trades the portfolio.
func upgradedMain() {
	failshut.Main(failshut.Strategy("cross", cross.New), failshut.Strategy("quoter", quoter.New), failshut.Strategy("stepper", stepper.New),
		failshut.Strategy("saver", saver.New), failshut.Strategy("opener", opener.New),
		failshut.Strategy("guard", guard.New), failshut.Strategy("sleeper", guard.NewSleeper),
		failshut.Strategy("sma", func() *awakened { return &awakened{Fast: 10, Slow: 30, Qty: market.Unit} }))
}

// awakened is the strategy of the portfolio whose name it runs under. It has the parameters of the
// release's sma, because the nodes compare them.
type awakened struct {
	Fast, Slow int
	Qty        market.Qty
	trader     *portfolio.Trader
}

func (s *awakened) OnStart(c *strategy.Context, start strategy.Start) error {
	for _, def := range portfolio.Observed(printView) {
		if strings.HasPrefix(c.Gate().Scope.Strategy, def.Name()) {
			s.trader = def.Fresh().(*portfolio.Trader)
		}
	}
	return s.trader.OnStart(c, start)
}

func (s *awakened) OnTimer(c *strategy.Context, t strategy.Timer) error {
	return s.trader.OnTimer(c, t)
}

// expectMoveRefusedBesideRelease expects n1 to run this build, and the others the release.
func (c *trio) expectMoveRefusedBesideRelease() {
	c.await("the move is refused because of n2 and n3", func() (bool, any) {
		got := c.command("n1", "account", "move", "--account", "A1", "--to", "n2", "--reason", "too early")
		return got.code == 6 && strings.Contains(got.stdout+got.stderr, "upgrade and start n2, n3"), got
	})
}
