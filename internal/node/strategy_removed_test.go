package node_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// bracketOnce buys one share in each account that it is given. Its take-profit is half a dollar
// above the bid.
type bracketOnce struct{}

func (*bracketOnce) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("buy", time.Second)
	return nil
}

func (*bracketOnce) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	for _, i := range c.Instruments() {
		q, err := c.Quote(i)
		if err == nil && c.Gate(i).Mode == risk.Open && c.Position(i).Qty == 0 {
			tick := c.Contract(i).Tick
			stop, profit := strategy.StopLoss(q.Bid.Price-2000*tick), strategy.TakeProfit(q.Bid.Price+50*tick)
			c.Buy(i, market.Unit, strategy.Once(i.String()), stop, profit)
		}
	}
	return nil
}

func TestExitsContinueInAnAccountThatTheStrategyHasLeft(t *testing.T) {
	tier.Long(t)
	const (
		dollar = market.Price(1e9)
		inA1   = "strategies=[{name: s1, use: once, account: A1, feeds: [sim], instruments: [ACME]}]"
		inA2   = "strategies=[{name: s1, use: once, account: A2, feeds: [alt], instruments: [BOLT]}]"
		inBoth = "strategies=[{name: s1, use: once, accounts: [A1, A2], feeds: [sim, alt], instruments: [ACME, BOLT]}]"
		flat   = "holds 0, stops for 0"
	)
	for name, tt := range map[string]struct {
		before, after string
		left, kept    market.Account
	}{
		"moved":                      {inA1, inA2, "A1", "A2"},
		"its first account is gone":  {inBoth, inA2, "A1", "A2"},
		"its second account is gone": {inBoth, inA1, "A2", "A1"},
	} {
		t.Run(name, func(t *testing.T) {
			withMortalFleet(t, func(f *fleet) {
				f.Alerts = true
				f.set = append(f.set, tt.before, "risk.controls.entitlements[1].strategies=[s1]",
					"supervision.stop_after_deaths=false")
				f.Defs = func(*nodetest.Process) []strategy.Def {
					return []strategy.Def{strategy.Define("once", func() *bracketOnce { return &bracketOnce{} })}
				}
			}, func(w *mortalFleet) {
				expect := func(inLeft string) {
					want := map[market.Account]string{tt.left: inLeft, tt.kept: bracketed}
					w.expectHoldings(want["A1"], want["A2"])
				}
				w.exchanges[tt.left].ShiftQuotes(-dollar) // so that the book can fill the take-profit
				w.until("the entry", func() bool { return w.holding(tt.left) == bracketed })
				w.Pass(3 * time.Second)
				for _, id := range w.Members {
					w.Kill(id)
				}
				w.set = append(w.set, tt.after)
				w.startAll()
				w.Pass(10 * time.Second)
				expect(bracketed)
				warnings := w.ownerOf(tt.left).warningText()
				wantContains(t, warnings, "no longer has strategy s1 for account "+string(tt.left))
				wantContains(t, warnings, "its stops and exits keep working")
				wantContains(t, warnings, "put the account back")

				w.kill(w.ownerOf(tt.left).ID)
				w.supervise(10 * time.Second)
				expect(bracketed)
				w.exchanges[tt.left].ShiftQuotes(0)
				expect(flat)
				w.Pass(3 * time.Second)
				expect(flat)
				if text := w.ownerOf(tt.left).warningText(); strings.Contains(text, "no longer has") {
					t.Errorf("the warning outlasts the position: %s", text)
				}
			})
		})
	}
}
