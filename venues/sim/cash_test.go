package sim_test

import (
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

func TestCashFollowsFillsCorrectionsAndRestarts(t *testing.T) {
	var cfg sim.Config
	w := traders(t, func(c *sim.Config) {
		c.Sessions[0].Cash, _ = market.NotionalOf(1000, 0)
		c.Fees.PerUnit, _ = market.NotionalOf(1, 0)
		c.Fees.Min, _ = market.NotionalOf(3, 0)
		cfg = *c
	})
	want := func(cash string) {
		t.Helper()
		w.send("A1", sim.Request{Kind: sim.Positions, ClOrdID: "p"})
		if p := lastReply[sim.PositionReport](w); p.Cash.String() != cash || p.CashCurrency != "USD" {
			t.Fatalf("cash = %v %s, want %s USD", p.Cash, p.CashCurrency, cash)
		}
	}
	want("1000")
	first := w.buy("first", 4)
	want("596")
	second := w.buy("second", 1)
	want("493")
	w.operate(sim.Correct{Exec: first.ExecID, Qty: 4 * market.Unit, Price: price(t, "99")})
	want("497")
	w.phase(sim.PhaseAuction)
	w.operate(sim.Bust{Exec: second.ExecID})
	want("600")
	for range 2 {
		w = w.restarted(cfg)
		want("600")
	}
}

func TestOnlyLedgersWithCashHaveFormat3(t *testing.T) {
	without := traders(t, nil)
	with := traders(t, func(c *sim.Config) { c.Sessions[0].Cash, _ = market.NotionalOf(1000, 0) })
	with.buy("first", 4)
	for name, tt := range map[string]struct {
		w    *world
		want int
	}{"no cash": {without, 2}, "cash": {with, 3}, "carried cash": {with.restarted(config(t)), 3}} {
		if got := tt.w.lines[0].(*sim.OpenLine).V; got != tt.want {
			t.Errorf("%s: format = %d, want %d", name, got, tt.want)
		}
	}
}
