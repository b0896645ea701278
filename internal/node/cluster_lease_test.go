package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/risk"
)

func TestPermissionKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := virtualMember(t, "risk.permission={ttl: 3s, renew: 1s, cancel_after: 8s}")
		m.untilGate(risk.Open, "")
		left := func() int64 { return m.Risk.Gatez(m.Now(), "").Permission.LeftMS }
		m.until("a lease that is about to be renewed", func() bool { return left() < 2100 })
		m.until("the renewal", func() bool { return left() > 2900 })
		m.raft.Depose(time.Hour)
		wantSeconds(t, "CANCEL_ONLY", m.untilGate(risk.CancelOnly, risk.CodeNoPermission), 2.9, 3.1)
		wantSeconds(t, "CLOSED", m.untilGate(risk.Closed, risk.CodeNoPermission), 7.9, 8.1)
	})
}

func TestDelayBetweenClockReadingsIsNoClockJump(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := virtualMember(t)
		m.untilGate(risk.Open, "")
		m.bootDelay.Store(int64(80 * time.Millisecond))
		<-time.After(time.Second)
		if strings.Contains(m.log.String(), string(risk.CodeClockJump)) {
			t.Error("a descheduled holder was reported as a clock jump")
		}
		m.suspended.Store(int64(80 * time.Millisecond))
		m.untilGate(risk.CancelOnly, risk.CodeClockJump)
	})
}

func TestOpeningPolicyKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := virtualMember(t, "risk.first_open=operator",
			"risk.opening={collect: 300ms, orphan_after: 3s, adopt_after: 5s, stuck_after: 2s}")
		wantSeconds(t, "the warning", m.untilLogged("trading is taking longer than expected to start or resume"), 2, 2.3)
		m.untilGate(risk.CancelOnly, risk.CodeNeedsOperator)
	})
	for policy, want := range map[string]bool{"auto": true, "operator": false} {
		synctest.Test(t, func(t *testing.T) {
			m := virtualMember(t, "risk.reopen="+policy)
			<-time.After(time.Second)
			m.raft.Elect("n1")
			<-time.After(2 * time.Second)
			if m.Up() != want {
				t.Errorf("reopen: %s: open after an election = %t, want %t", policy, m.Up(), want)
			}
		})
	}
}

func TestTakeoverKeys(t *testing.T) {
	for _, c := range []struct {
		home, standby int // indexes of nodes; node 0 leads
		elections     uint64
		seconds       float64 // orphan_after, or collect after an election, plus adopt_after
	}{{1, 2, 0, 6 + 1}, {2, 0, 1, 2 + 1}} {
		synctest.Test(t, func(t *testing.T) {
			nodes := virtualMembers(t, nil, virtualVoters(
				fmt.Sprintf("venues[0].accounts[0].home=n%d", c.home+1),
				fmt.Sprintf("venues[0].accounts[0].standby=[n%d]", c.standby+1),
				"risk.opening={collect: 2s, orphan_after: 6s, adopt_after: 1s, stuck_after: 10s}")...)
			nodes[c.home].untilGate(risk.Open, "")
			nodes[c.home].stop()
			for range c.elections {
				nodes[0].raft.Elect("n1")
			}
			standby := nodes[c.standby]
			wantSeconds(t, "the takeover", standby.until("the takeover", standby.ownsA1), c.seconds-0.2, c.seconds+0.3)
		})
	}
}

// The node holds almost no capacity in advance and may ask for more once in 300 ms. An order that
// follows another within that time is refused, unless a key lets it wait or makes waiting needless.
func TestCapacityKeys(t *testing.T) {
	base := []string{
		"risk.permission={ttl: 20s, renew: 9s, cancel_after: 5s}", "risk.near_limit={queue: 64, wait: 50ms}",
		"risk.escrow={urgent: 300ms, ask_min_bps: 1, ask_max_bps: 1, return_after: 1h}",
		`risk.limits[0].max_long_notional="1900"`, `risk.limits[0].max_short_notional="1900"`,
	}
	burst := []string{"2 buy ACME 10 99 day", "2.1 buy ACME 2 99 day", "2.1 buy BOLT 2 99 day"}
	reuse := []string{"2 buy ACME 5 99 day", "2.5 cancel ACME", "3 buy BOLT 1 99 day", "5 buy BOLT 1 99.5 day", "5.1 buy ACME 2 99 day"}
	large := []string{"2 sell BOLT 10 101 day", "2.1 buy ACME 10 99 day"}
	const uncapped = "risk.escrow.ask_max_bps=10000" // the node then holds half of each limit
	for _, c := range []struct {
		set     string
		steps   []string
		refused int
	}{
		{"", burst, 2},
		{"risk.near_limit.wait=900ms", burst, 0},
		{"risk.near_limit.wait=900ms risk.near_limit.queue=1", burst, 1},
		{"risk.escrow.urgent=5ms", burst, 0},
		{"risk.escrow.ask_max_bps=2500", burst, 0},
		{uncapped, large, 1},
		{uncapped + " risk.escrow.ask_min_bps=10000", large, 0},
		{"", reuse, 0},
		{"risk.escrow.return_after=1s", reuse, 1},
	} {
		t.Run(c.set, func(t *testing.T) {
			r := scenario.Scenario{Steps: c.steps, Set: slices.Concat(base, strings.Fields(c.set))}.Run(t)
			scenario.Want(t, r.Refusals, slices.Repeat([]string{"NO_CAPACITY"}, c.refused)...)
		})
	}
}

// largeNode returns overrides for strategies that each trade 200 instruments in one account.
func largeNode(strategies int) []string {
	symbols, names := []string{"ACME", "BOLT"}, []string{}
	var set []string
	for i := len(symbols); i < 200; i++ {
		symbols = append(symbols, fmt.Sprint("S", i))
		set = append(set, fmt.Sprintf(`instruments[%d]={symbol: S%[1]d, venue: SIM, currency: USD, tick: "0.01", `+
			`lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}`, i))
	}
	all := "[" + strings.Join(symbols, ", ") + "]"
	for i := range strategies {
		names = append(names, fmt.Sprint("s", i))
		set = append(set, fmt.Sprintf("strategies[%d]={name: s%[1]d, use: cross, account: A1, feeds: [sim], instruments: %s}", i, all))
	}
	return append(set, "risk.controls.entitlements[0].instruments="+all,
		"risk.controls.entitlements[0].strategies=["+strings.Join(names, ", ")+"]")
}

// Allocations stand in for time: a turn that visits every pair of strategy and instrument
// allocates for each.
func TestLargeNodeOpensAndIdlesCheaply(t *testing.T) {
	strategies := soak.N(10, 100)
	synctest.Test(t, func(t *testing.T) {
		m := virtualMember(t, largeNode(strategies)...)
		m.until("the opening", m.Up)
		if got := testing.AllocsPerRun(1, func() { <-time.After(time.Second) }); int(got) > 5*200*strategies {
			t.Errorf("ten lease renewals allocate %v times, want fewer than five for each pair", got)
		}
	})
}
