package e2e_test

import "github.com/failshut/failshut/testdata/027794f9/saver"

// saverChanges returns the changes that give A1 the strategy saver1 in a symbol of its own, CORE.
// They replace the stepper's change to the entitlements.
func saverChanges() []string {
	const terms = `currency: USD, tick: "0.01", lot: "1", multiplier: "1"`
	return []string{
		"{symbol: BOLT, venue: SIM,", "{symbol: CORE, venue: SIM, " + terms + "}\n  - {symbol: BOLT, venue: SIM,",
		"{symbol: BOLT, currency:", "{symbol: CORE, " + terms + `, min_qty: "1", max_qty: "1000", reference: "40.00"}` + "\n  - {symbol: BOLT, currency:",
		"{account: A1, strategies: [cross1]", "{account: A1, strategies: [cross1, stepper, saver1]",
		"BOLT]}\n", "BOLT, CORE]}\n", // in the entitlements
		"- {name: cross3,", "- {name: saver1, use: saver, account: A1, feeds: [sim], instruments: [CORE], bars: 200ms}\n  - {name: cross3,",
	}
}

// tellSaver sends a message until saver1 replies with a report that satisfies ok.
func (c *trio) tellSaver(what string, ok func(saver.Report) bool, message ...string) (report saver.Report) {
	c.t.Helper()
	c.await("saver1 "+what, func() (bool, any) {
		got := c.command("n1", append([]string{"strategy", "send", "saver1"}, message...)...)
		report = saverReport(c.t, got)
		return got.code == 0 && ok(report), got
	})
	return report
}

// leaveTargetWaiting makes saver1 buy five shares, and then ask for two during a halt.
func (c *trio) leaveTargetWaiting() saver.Report {
	c.t.Helper()
	replied := func(saver.Report) bool { return true }
	c.tellSaver("has bars", func(r saver.Report) bool { return len(r.Bars) >= 5 }, "report", "{}")
	c.tellSaver("has a target", replied, "hold", "5")
	c.tellSaver("holds five shares", func(r saver.Report) bool { return r.Shares == 5 }, "report", "{}")
	setCorePhase(c.t, "http://127.0.0.1"+portOf(c.ports, ":7091"), "halt")
	return c.tellSaver("has a second target", replied, "hold", "2")
}

// awaitSaver expects saver1 to continue from an earlier report, with its target still waiting.
func (c *trio) awaitSaver(before saver.Report) saver.Report {
	c.t.Helper()
	now := c.tellSaver("has its timer", func(r saver.Report) bool { return r.Ticks != before.Ticks }, "report", "{}")
	expectSaverContinues(c.t, before, now)
	c.await("the target is waiting", func() (bool, any) {
		got := c.command("n1", "account", "list")
		return waitingExit.MatchString(got.stdout), got
	})
	return now
}

// finishWaitingTarget ends the halt. The comparison with the exchange's ledger follows at the end.
func (c *trio) finishWaitingTarget() {
	c.t.Helper()
	setCorePhase(c.t, "http://127.0.0.1"+portOf(c.ports, ":7091"), "continuous")
	c.tellSaver("reaches its target", func(r saver.Report) bool { return r.Shares == 2 }, "report", "{}")
}
