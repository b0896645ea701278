package fixbroker_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/wire/fix44/fix44test"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// fix42 edits the node file for a FIX 4.2 broker.
var fix42 = []string{"FIX.4.4, mass_status: true", "FIX.4.2, mass_status: false", `tag: 21, value: "1"`, "tag: 100, value: N"}

// takeOver returns a node that has just taken its account over without a current copy. Its ledger gives the
// strategy 10. The other node has replaced the stop, left a bid, and bought 3 that the ledger lacks.
func takeOver(t *testing.T, habits func(*fix44test.Broker), edits ...string) (*scripted, *fix44test.Order) {
	return takeOverAfter(t, func(*scripted) {}, habits, edits...)
}

// takeOverAfter is like takeOver, and calls last just before the first owner fails.
func takeOverAfter(t *testing.T, last func(*scripted), habits func(*fix44test.Broker), edits ...string) (*scripted, *fix44test.Order) {
	s := withHabits(t, noHabits, edits...)
	s.keepStops()
	s.start()
	s.target(10)
	old := s.protect()
	s.until("the position in the ledger", func() bool {
		posted, _ := s.Node().Risk.Gate("A1").Posted()
		return len(posted) == 1 && posted[0].Qty == 10*market.Unit
	})
	last(s)
	s.cutOff()
	stop := &fix44test.Order{ClOrdID: "2000001000000001", OrderID: "T1", Symbol: "ACME.N", Side: "2", Qty: 10, StopPrice: "97", TIF: "1"}
	s.orders.Do(func() {
		s.orders.Announce(old, "4", "4")
		s.orders.Enter(stop)
		s.orders.Enter(&fix44test.Order{ClOrdID: "2000001000000002", OrderID: "T2", Symbol: "ACME.N", Side: "1", Qty: 5, Price: "99"})
		s.orders.Enter(&fix44test.Order{ClOrdID: "2000001000000003", OrderID: "T3", Symbol: "ACME.N", Side: "1", Qty: 3, Price: "100.1"})
		s.orders.Expected += 5_000_000
		habits(s.orders)
	})
	s.write("data/restored.json", `{"version": 1, "takeovers": {"A1": 1000}}`) // a single node's source of takeover numbers
	s.open()
	s.awaitReduceOnly()
	return s, stop
}

func (s *scripted) awaitReduceOnly() {
	s.t.Helper()
	s.until("REDUCE_ONLY", func() bool {
		mode, _ := s.Node().Risk.Mode("A1", s.Node().Now())
		return mode == risk.ReduceOnly && !s.Node().Account("A1").Heir
	})
	if latches := s.Node().Risk.Latches(); len(latches) != 1 || !latches[0].FromTakeover() {
		s.t.Fatalf("kill switches %v, want the takeover's", latches)
	}
}

// awaitShares waits for the positions of the strategy and of no strategy.
func (s *scripted) awaitShares(own, unassigned market.Qty) {
	s.t.Helper()
	s.until("the positions", func() bool {
		held := map[string]market.Qty{}
		for _, p := range s.Node().OwnedAccounts()[0].Blotter().Positions {
			held[p.Strategy] = p.Inventory.Qty()
		}
		var seen market.Qty
		s.do(func(c *strategy.Context) { seen = c.Position(acme).Qty })
		return held["cross"] == own*market.Unit && seen == own*market.Unit && held[""] == unassigned*market.Unit
	})
}

func (s *scripted) reset() {
	s.t.Helper()
	s.until("the reset", func() bool {
		_, _ = s.admin().Reset(s.t.Context(), control.ResetRequest{Scope: "A1/*/*", Reason: "test", Who: "ann", Person: "ann"})
		return len(s.Node().Risk.Latches()) == 0
	})
	s.until("an open gate", s.Node().Up)
}

// The steps are those of docs/operations/takeover.md.
func TestTakeoverWithoutCopyFailsClosed(t *testing.T) {
	s, stop := takeOver(t, noHabits)
	s.awaitShares(10, 3)
	s.do(func(c *strategy.Context) { c.Buy(acme, market.Unit, strategy.Limit(100e9)) })
	s.until("the refusal", func() (onlyStop bool) {
		s.do(func(c *strategy.Context) {
			all := c.Working(acme)
			onlyStop = len(all) == 1 && all[0].StopPrice == 97e9
		})
		return onlyStop
	})
	if len(received(s.orders, "D")) != 2 || s.awaitWorking(1)[0] != stop {
		t.Fatal("the node has bought more, or has not kept the stop")
	}
	s.cutOff()
	s.open()
	s.awaitReduceOnly()
	for _, move := range [][2]string{{"cross", "3"}, {orders.NoStrategy, "-3"}} {
		_, err := s.admin().AdjustPosition(t.Context(), control.AdjustRequest{
			ID: move[0], Account: "A1", Symbol: "ACME", Strategy: move[0], Qty: move[1], Price: "100.1", Reason: "test", Who: "ann",
		})
		s.must(err)
	}
	s.awaitShares(13, 0)
	s.reset()
	if s.awaitWorking(1)[0] != stop {
		t.Fatal("the stop was replaced")
	}
	s.orders.Do(func() { s.orders.Fill(stop) })
	s.awaitShares(3, 0)
	s.buy(acme)
	s.awaitShares(4, 0)
}

// A trader holds as much as the strategy, so the stop may be either's.
func TestOperatorAssignsStopThatFitsTwoPositions(t *testing.T) {
	s, stop := takeOverAfter(t, func(s *scripted) {
		s.orders.Do(func() { s.orders.Positions["ACME.N"] += 10 })
		_, err := s.admin().AdjustPosition(t.Context(), control.AdjustRequest{
			ID: "T1", Account: "A1", Symbol: "ACME", Strategy: "ann", Qty: "10", Price: "100", Reason: "test", Who: "ann",
		})
		s.must(err)
		s.until("both positions in the ledger", func() bool { posted, _ := s.Node().Risk.Gate("A1").Posted(); return len(posted) == 2 })
	}, noHabits, "risk:\n", `admin: {tokens: [{name: ann, roles: [trader], sha256: "`+strings.Repeat("ab", 32)+`"}]}
risk:
  controls: {entitlements: [{account: A1, strategies: [cross], traders: [ann], venues: [BROKER], instruments: [ACME]}]}
`)
	s.until("the warning", func() bool { return strings.Contains(strings.Join(s.Node().Warnings(), "\n"), "resolve "+stop.ClOrdID) })
	result, _, err := s.admin().Flatten(t.Context(), control.FlattenRequest{Operation: control.Operation{Reason: "test"}, Scope: "A1/*/*", WaitMS: 10_000})
	if text := s.json(result); err != nil || !strings.Contains(text, "UNASSIGNED_STOP") || s.awaitWorking(1)[0] != stop {
		t.Fatalf("flatten: %s, %v; want it refused, and the stop kept", text, err)
	}
	_, _, err = s.admin().StartStrategy(t.Context(), control.Operation{Target: "cross", Reason: "test", Who: "ann"})
	s.must(err)
	first := s.Node().Risk.Latches()[0].ID
	s.until("a second kill switch after a reset", func() bool {
		_, _ = s.admin().Reset(t.Context(), control.ResetRequest{Scope: "A1/*/*", Trips: []string{first}, Reason: "test", Who: "ann", Person: "ann"})
		return slices.ContainsFunc(s.Node().Risk.Latches(), func(l risk.Latch) bool { return l.ID != first && l.FromTakeover() })
	})
	_, err = s.admin().Resolve(t.Context(), control.ResolveRequest{ID: stop.ClOrdID, Strategy: "cross", Reason: "test", Who: "ann"})
	s.must(err)
	s.reset()
	s.orders.Do(func() { s.orders.Fill(stop) })
	s.awaitShares(0, 3)
}

func TestFlattenAfterTakeoverClosesEveryPosition(t *testing.T) {
	s, _ := takeOver(t, noHabits)
	s.awaitShares(10, 3)
	s.flatten()
	s.awaitWorking(0)
}

func TestTakeoverReadsOtherPositionReports(t *testing.T) {
	s, _ := takeOver(t, func(b *fix44test.Broker) {
		row := regexp.MustCompile(`730=100\|702=2\|703=FIN(\|704=\d+\|705=\d+)\|703=SOD.*`)
		b.Rewrite = func(text string) string { return row.ReplaceAllString(text, "702=1|703=TQ$1|") }
	})
	s.awaitShares(10, 3)
	if check := s.Node().Account("A1").PositionCheck; check.State != orders.PositionsVerified {
		t.Errorf("position check %+v", check)
	}
}

func TestTakeoverAtBrokerWithoutResetsOrPositions(t *testing.T) {
	for name, edits := range map[string][]string{"FIX 4.4": nil, "FIX 4.2": fix42} {
		t.Run(name, func(t *testing.T) {
			s, stop := takeOver(t, func(b *fix44test.Broker) { b.NoReset, b.NoPositions = true, true }, edits...)
			s.awaitShares(10, 0)
			resets := slices.ContainsFunc(received(s.orders, "A"), func(m fix44test.Message) bool { return m[141] == "Y" })
			if sent := len(received(s.orders, "D")); sent != 2 || s.awaitWorking(1)[0] != stop || resets != (edits == nil) {
				t.Errorf("the broker received %d orders, asked for a reset: %t; want only the first 2, and the stop kept", sent, resets)
			}
			if reason := s.Node().Risk.Latches()[0].Reason; !strings.Contains(reason, "has not confirmed the positions") {
				t.Errorf("the kill switch says %q", reason)
			}
			s.reset()
			s.lift(acme, 100_100_000_000)
		})
	}
}

func TestTakeoverAtBrokerThatDropsLowLogons(t *testing.T) {
	for name, edits := range map[string][]string{"FIX 4.4": nil, "FIX 4.2": fix42} {
		t.Run(name, func(t *testing.T) {
			s, stop := takeOver(t, func(b *fix44test.Broker) {
				logout := regexp.MustCompile(`^35=5\|.*`)
				b.NoReset, b.Rewrite = true, func(text string) string { return logout.ReplaceAllString(text, "") }
			}, edits...)
			if sent := len(received(s.orders, "D")); sent != 2 || s.awaitWorking(1)[0] != stop {
				t.Errorf("the broker received %d orders; want only the first 2, and the stop kept", sent)
			}
		})
	}
}

// The stop fills while no node is logged on, and the broker neither resends that nor reports positions.
func TestUnverifiedPositionIsNotSoldAgain(t *testing.T) {
	s, _ := takeOver(t, func(b *fix44test.Broker) { b.NoPositions = true; b.Fill(b.Working()[0]) })
	s.awaitShares(10, 0)
	s.do(func(c *strategy.Context) {
		c.Sell(acme, 10*market.Unit, strategy.Limit(99_900_000_000), strategy.TimeInForce(market.IOC))
	})
	s.until("the end of the order", func() (none bool) {
		s.do(func(c *strategy.Context) { none = len(c.Working(acme)) == 0 })
		return none
	})
	result, flat, err := s.admin().Flatten(t.Context(), control.FlattenRequest{Operation: control.Operation{Reason: "test"}, Scope: "A1/*/*", WaitMS: 10_000})
	text := s.json(result)
	if sent := len(received(s.orders, "D")); sent != 2 || flat || err != nil || !strings.Contains(text, "POSITIONS_UNVERIFIED") {
		t.Fatalf("the broker received %d orders, want only the first 2; flatten: %s, %v", sent, text, err)
	}
	if warnings := strings.Join(s.Node().Warnings(), "\n"); !strings.Contains(warnings, "has not confirmed the positions") {
		t.Errorf("warnings: %s", warnings)
	}
}
