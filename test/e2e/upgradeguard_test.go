package e2e_test

import (
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// hasGuards reports whether a release has Protect, resends, workers, and exits and timers that outlast a restart.
func hasGuards(release string) bool {
	return !slices.Contains([]string{"f967196", "bd57678", "1ef51a0c", "027794f9", "26824195"}, filepath.Base(release))
}

// withGuards extends the result of openerChanges. It gives A1 the worker guard1 in BOLT, and seller1 and
// sleeper1 in CORE, and records every strategy.
func withGuards(change []string) []string {
	add := strings.NewReplacer(
		"opener2]", "opener2, guard1, seller1, sleeper1]",
		"- {name: saver1,", fmt.Sprintf(`- {name: guard1, use: guard, account: A1, feeds: [sim], instruments: [BOLT], process: %t}
  - {name: seller1, use: guard, account: A1, feeds: [sim], instruments: [CORE]}
  - {name: sleeper1, use: sleeper, account: A1, feeds: [sim], instruments: [CORE]}
  - {name: saver1,`, runtime.GOOS == "linux"),
	)
	added := []string{
		"\nwatchdog:", "\nrecording: {enabled: true}\nwatchdog:",
		"\nledger:", "\nledger:\n  max_size: 256MiB", // for a run on a busy machine
	}
	// These releases count deaths too, and on a busy machine three of the test's kills can hit owners of one account.
	added = append(added, killsOwners...)
	for _, text := range change {
		added = append(added, add.Replace(text))
	}
	return added
}

// openPositions must run before CORE is halted.
func (g guardRig) openPositions() {
	g.t.Helper()
	g.hold("seller1", 5, 0)
	g.hold("sleeper1", 2, 0)
	g.hold("guard1", 1, 30)
	g.awaitStop("guard1", 1, 30)
}

// leaveExitsWaiting must run while CORE is halted.
func (g guardRig) leaveExitsWaiting() {
	g.t.Helper()
	g.send("seller1", "sell", "3")
	g.send("sleeper1", "arm", "{}")
}

// growFrom expects guard1 to remember each target up to its shares, and to have their stop. It then adds a
// share without Protect, which only the stored level can cover.
func (g guardRig) growFrom(shares int) {
	g.t.Helper()
	if runtime.GOOS == "linux" {
		g.awaitWorker("guard1")
	}
	var requests []string
	for n := range shares {
		requests = append(requests, fmt.Sprint("hold ", n+1))
	}
	g.expectRequests("guard1", requests...)
	g.awaitStop("guard1", shares, 30)
	g.hold("guard1", shares+1, 0)
	g.awaitStop("guard1", shares+1, 30)
}

// expectGuardsToReplay replays what the release and this build have recorded on n1, the first owner of A1.
func (c *trio) expectGuardsToReplay(release string) {
	c.t.Helper()
	replay := func(name string) *process {
		return c.start("strategy", "replay", name, "--data", c.path("data/n1"), "--replays", "1", "--output", "json")
	}
	expectGuardToReplay(c.t, release, replay("guard1"))
	expectReleasedRunsToReplay(c.t, replay("seller1"))
	expectReleasedRunsToReplay(c.t, replay("sleeper1"))
}
