package node_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// holdThenExit buys one share of each instrument with a stop, and sets targets of zero when the
// test asks for that. Without its state it buys again.
type holdThenExit struct {
	strategy.Saved[struct{ Bought map[market.Symbol]bool }]
	exits *atomic.Bool
}

func (*holdThenExit) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("decide", time.Second)
	return nil
}

func (s *holdThenExit) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	if s.State.Bought == nil {
		s.State.Bought = map[market.Symbol]bool{}
	}
	exits := s.exits.Swap(false)
	for _, i := range c.Instruments() {
		q, err := c.Quote(i)
		switch {
		case exits:
			c.Target(i, 0)
		case err == nil && c.Gate(i).Mode == risk.Open && !s.State.Bought[i.Symbol()]:
			s.State.Bought[i.Symbol()] = true
			c.Buy(i, market.Unit, strategy.StopLoss(q.Bid.Price-2000*c.Contract(i).Tick))
		}
	}
	return nil
}

// deploy kills all nodes and starts them with a changed key. It returns the warnings of that plan.
func (w *mortalFleet) deploy(key string) string {
	held, err := w.ownerOf("A2").Holdings(w.t.Context())
	mustSucceed(w.t, err)
	for _, id := range w.Members {
		w.Kill(id)
	}
	w.set = append(w.set, key)
	w.startAll()
	w.Pass(15 * time.Second)
	d := redeploy.Describe(w.node("n1").Plan())
	d.Identities, err = redeploy.Identify(w.node("n1").Plan(), held.Overrides)
	mustSucceed(w.t, err)
	return strings.Join(redeploy.Compare(held.Accounts, d).Risks(), "\n")
}

// The strategy starts with both accounts, and each case then deploys its lists of accounts in turn.
func TestWaitingExitsSurviveChangesToTheListOfAccounts(t *testing.T) {
	tier.Long(t)
	const (
		dollar = market.Price(1e9)
		flat   = "holds 0, stops for 0"
		lost   = "the latest state was saved with another first account"
	)
	entryWith := func(accounts string) string {
		sources := map[string]string{"A1": "[sim], instruments: [ACME]", "A2": "[alt], instruments: [BOLT]"}[accounts]
		if sources == "" {
			sources = "[sim, alt], instruments: [ACME, BOLT]"
		}
		return "strategies=[{name: s1, use: holder, accounts: [" + accounts + "], feeds: " + sources + "}]"
	}
	for name, tt := range map[string]struct {
		deploys    []string
		suspension string
	}{
		"second removed":              {[]string{"A1"}, ""},
		"first removed":               {[]string{"A2"}, lost},
		"reordered":                   {[]string{"A2, A1"}, ""},
		"reordered, and one removed":  {[]string{"A2, A1", "A2"}, ""},
		"second removed and put back": {[]string{"A1", "A1, A2"}, ""},
		"first removed and put back":  {[]string{"A2", "A1, A2"}, lost},
		"each removed in turn":        {[]string{"A1", "A2"}, lost},
	} {
		t.Run(name, func(t *testing.T) {
			var exits atomic.Bool
			withMortalFleet(t, func(f *fleet) {
				f.set = append(f.set, entryWith("A1, A2"), "risk.controls.entitlements[1].strategies=[s1]",
					"supervision.stop_after_deaths=false")
				f.Defs = func(*nodetest.Process) []strategy.Def {
					fresh := func() *holdThenExit { return &holdThenExit{exits: &exits} }
					return []strategy.Def{strategy.Define("holder", fresh)}
				}
			}, func(w *mortalFleet) {
				setAuction := func(auction bool) {
					for _, x := range w.exchanges {
						x.SetAuction(auction)
					}
				}
				w.until("the entries", func() bool { return w.holding("A1") == bracketed && w.holding("A2") == bracketed })
				for _, x := range w.exchanges {
					x.ShiftQuotes(-dollar) // so that the book can fill the exits
				}
				setAuction(true)
				w.Pass(time.Second)
				exits.Store(true)
				w.Pass(3 * time.Second)
				var risks string
				for _, accounts := range tt.deploys {
					risks += w.deploy(entryWith(accounts))
				}
				if strings.Contains(risks, "would lose its state") != (tt.suspension != "") {
					t.Errorf("the plans warn %q, but the suspension is %q", risks, tt.suspension)
				}
				w.kill(w.ownerOf("A2").ID)
				w.supervise(10 * time.Second)
				w.expectHoldings(bracketed, bracketed)

				setAuction(false)
				w.expectHoldings(flat, flat)
				w.Pass(5 * time.Second)
				w.expectHoldings(flat, flat)
				var reasons string
				for _, l := range w.node("n1").Risk.Latches() {
					reasons += l.Reason
				}
				if !strings.Contains(reasons, tt.suspension) || tt.suspension == "" && reasons != "" {
					t.Errorf("the kill switches say %q, want %q", reasons, tt.suspension)
				}
			})
		})
	}
}
