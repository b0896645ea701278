package drill

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/harness"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

func ms(n int64) time.Time { return time.UnixMilli(1e12 + n) }

// outage returns a history that meets each expectation exactly. The fault lasts from 1s to 3s, and
// the gate is closed from 1.2s to 3.5s.
func outage(t *testing.T) *history {
	d := load(t, `{name: x, faults: [{at: 500ms, for: 2s, inject: refuse-connections}], expect: {
  detected_within: 200ms, gate_closed_within: 200ms, orders_stop_within: 100ms, recovered_within: 600ms,
  max_order_gap: 2400ms, max_retries: 0, strategies_resume: true, reactions: [session-down], alerts: []}}`)
	h := &history{Drill: d, steady: ms(500), injections: []*injection{{fault: d.Faults[0], id: "1", from: ms(1000), to: ms(3000), firings: 1}}}
	h.received = requests{{at: ms(0), account: "A1", kind: strategyOrder}}
	for at := int64(0); at <= 7000; at += 100 {
		s := sample{began: ms(at), at: ms(at), closures: map[market.Account]string{}}
		if at >= 1200 && at < 3500 {
			s.problem, s.reactions, s.closures["A1"] = "down", []reaction{gateClosed, sessionDown}, "first"
		} else if at < 7000 {
			h.received = append(h.received, request{at: ms(at), account: "A1", kind: canaryOrder})
		}
		h.samples = append(h.samples, s)
	}
	h.received = append(h.received, request{at: ms(6950), account: "A1", kind: strategyOrder})
	return h
}

func failed(c checks) string {
	var names []string
	for _, check := range c {
		if !check.Passed {
			names = append(names, check.Name)
		}
	}
	return list(names)
}

func TestEachCheckCanFail(t *testing.T) {
	for want, change := range map[string]func(*history){
		"none":                           func(*history) {},
		checkTraded:                      func(h *history) { h.received = h.received[1:] },
		checkFinalState:                  func(h *history) { h.samples[60].problem = "relapse" },
		"times fired":                    func(h *history) { h.injections[0].firings = 0 },
		"time to detect":                 func(h *history) { h.Expect.DetectedWithin-- },
		"time to close the gate":         func(h *history) { h.Expect.GateClosedWithin-- },
		"time to stop orders":            func(h *history) { h.Expect.OrdersStopWithin-- },
		"time to recover":                func(h *history) { h.Expect.RecoveredWithin-- },
		"longest gap between orders":     func(h *history) { h.Expect.MaxOrderGap-- },
		"most retries of one request":    func(h *history) { h.received = append(h.received, request{at: ms(2000), account: "A1", kind: retry}) },
		"strategy orders after recovery": func(h *history) { h.received = h.received[:len(h.received)-1] },
		"reactions":                      func(h *history) { h.Expect.Reactions = []reaction{feedGap} },
		"alerts":                         func(h *history) { h.alerts = []string{"FailshutSessionDown"} },
		"orders while a gate was closed": func(h *history) {
			h.received = append(h.received, request{at: ms(3200), account: "A1", kind: failedOrder})
		},
	} {
		h := outage(t)
		change(h)
		if got := strings.TrimPrefix(failed(h.check()), "fault 1 (refuse-connections): "); got != want {
			t.Errorf("failed checks: %s; want %s", got, want)
		}
	}
}

func TestTakeoverNeedsAnOrderDuringTheFaultAndNoKillSwitch(t *testing.T) {
	const late = "fault 1 (drop-route): time to a standby's first order"
	for i, tt := range []struct {
		want   string
		change func(*history)
	}{
		{"none", func(*history) {}},
		{late, func(h *history) { h.Expect.TakenOverWithin-- }},
		{late, func(h *history) { h.samples[35].moved = nil }},
		{late, func(h *history) { h.injections[0].to = ms(3000) }},
		{"kill switches", func(h *history) { h.samples[20].killSwitch = "A1/*/*" }},
	} {
		h := outage(t)
		f := h.injections[0]
		f.Inject, f.Target, f.to, f.owned = injectDropRoute, "leader", ms(4000), h.accounts()
		h.Expect, h.samples[35].moved = expectations{TakenOverWithin: 2500 * time.Millisecond}, f.owned
		tt.change(h)
		if got := failed(h.check()); got != tt.want {
			t.Errorf("case %d: failed checks: %s; want %s", i, got, tt.want)
		}
	}
}

func TestHealthBeforeDetectionIsNotRecovery(t *testing.T) {
	if got := formatDelay(outage(t).recovered(&injection{fault: fault{Inject: "rule", At: time.Second}, from: ms(500), to: ms(600)})); got != "3s" {
		t.Errorf("recovered after %s, want 3s", got)
	}
}

// The fault lasts from 1s to 3s. The periods exclude their ends.
func TestUntradedTime(t *testing.T) {
	for name, c := range map[string]struct {
		silent, notOpen [2]int64
		want            time.Duration
	}{
		"detected late":        {[2]int64{900, 3500}, [2]int64{2900, 3500}, 2500 * time.Millisecond},
		"never detected":       {[2]int64{1000, 3000}, [2]int64{}, 2 * time.Second},
		"brief":                {[2]int64{1000, 1600}, [2]int64{1400, 1600}, 600 * time.Millisecond},
		"a standby takes over": {[2]int64{1000, 2500}, [2]int64{1000, 2500}, 1500 * time.Millisecond},
		"a late canary":        {[2]int64{1000, 1600}, [2]int64{}, 0},
	} {
		h := outage(t)
		h.received = nil
		for i := range h.samples {
			at := int64(100 * i)
			if at <= c.silent[0] || at >= c.silent[1] {
				h.received = append(h.received, request{at: ms(at), account: "A1", kind: canaryOrder})
			}
			if at > c.notOpen[0] && at < c.notOpen[1] {
				h.samples[i].untraded = h.accounts()
			}
		}
		if account, got := h.untraded(h.injections[0]); got != c.want || slices.Contains(h.accounts(), account) != (got > 0) {
			t.Errorf("%s: got %q and %v, want %v", name, account, got, c.want)
		}
	}
}

func TestUncheckedClosureFails(t *testing.T) {
	h := outage(t)
	for _, s := range h.samples[13:] {
		clear(s.closures)
	}
	if got := failed(h.check()); got != "orders while a gate was closed" {
		t.Errorf("failed checks: %s; want the closed gate check", got)
	}
}

func TestRejectedOrderIsAnAttempt(t *testing.T) {
	seen := traffic{accounts: []market.Account{"A1"}}
	seen.record(&sim.RecvLine{Account: "A1", Msg: "D", Sent: ms(0).UnixNano(), Fate: sim.FateRejected})
	if all := seen.requests(); len(all.attempts(ms(0), ms(1))) != 1 || len(all.orders(ms(0), ms(1))) != 0 {
		t.Errorf("got %v, want one attempt and no accepted order", all)
	}
}

func TestOnlyAStopAfterAFillMayLeaveWithoutAFeed(t *testing.T) {
	for name, tt := range map[string]struct {
		target   string
		order    market.OrderType
		filledAt int64
		want     time.Duration
	}{
		"stop after a fill":      {"feed", market.Stop, 5990, 0},
		"stop long after a fill": {"feed", market.Stop, 1000, 6 * time.Second},
		"limit order":            {"feed", market.Limit, 5990, 6 * time.Second},
		"another fault":          {"majority", market.Stop, 5990, 6 * time.Second},
	} {
		seen := traffic{accounts: []market.Account{"A1"}}
		seen.record(&sim.TradeLine{Head: sim.Head{T: ms(tt.filledAt).UnixNano()}, Sym: "ACME", Buy: &sim.Party{Account: "A1"}})
		seen.record(&sim.RecvLine{Head: sim.Head{T: ms(6000).UnixNano()}, Account: "A1", Sym: "ACME", Msg: "D", Type: tt.order, Fate: sim.FateApplied})
		h := history{received: seen.requests()}
		if got := *h.ordersStopped(&injection{fault: fault{Target: tt.target}, from: ms(0), to: ms(9000)}); got != tt.want {
			t.Errorf("%s: orders stopped after %v, want %v", name, got, tt.want)
		}
	}
}

func TestWarmupAwaitsTwoProtectiveStops(t *testing.T) {
	seen := traffic{portfolio: true}
	for _, step := range []struct {
		id     string
		shares market.Qty
		waits  bool
	}{{"entry", 1, true}, {"first", 3, true}, {"second", 3, false}, {"first", 0, true}} {
		seen.record(&sim.OrderLine{OID: step.id, Sym: "SWING", Type: market.Stop, Leaves: step.shares * market.Unit})
		if got := seen.awaitsStops(); got != step.waits {
			t.Errorf("after %+v: awaitsStops() = %v", step, got)
		}
	}
}

func TestLedgerViolationsFail(t *testing.T) {
	d := load(t, "{name: x, faults: [], max_position: 5}")
	order := func() sim.Line { return &sim.RecvLine{Account: "A1", Msg: "D", Cl: "C1", Fate: sim.FateApplied} }
	fill := &sim.TradeLine{Sym: "ACME", Qty: market.Unit, Buy: &sim.Party{Account: "A1", Exec: "E1"}}
	for want, lines := range map[string][]sim.Line{
		"none":                    {order(), &sim.ExposureLine{Account: "A1", Sym: "ACME", WorstLong: 5 * market.Unit}},
		"duplicate orders":        {order(), order()},
		"position limit breaches": {&sim.ExposureLine{Account: "A1", Sym: "ACME", WorstLong: 6 * market.Unit}},
		"lost fills":              {fill},
		"orders left open":        {&sim.OrderLine{OID: "O1", Account: "A1", Leaves: market.Unit}},
	} {
		if got := failed(d.checkLedger(&ledger.Ledger{Lines: lines}, map[market.Account]*harness.Book{"A1": {}})); !strings.Contains(got, want) {
			t.Errorf("failed checks: %s; want %s", got, want)
		}
	}
}
