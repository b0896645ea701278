package backtest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy"
)

// portfolioGambler is a gambler that also reads history and equity, and trades by weight, on session
// timers, with trailing stops and at the close.
type portfolioGambler struct{ gambler }

func (g *portfolioGambler) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.SubscribeBars(24 * time.Hour)
	c.AtOpen("open", 0)
	c.AtClose("close", -10*time.Minute)
	return nil
}

func (g *portfolioGambler) OnTimer(c *strategy.Context, t strategy.Timer) error {
	g.log(c, t.Key)
	return g.OnBars(c, nil)
}

func (g *portfolioGambler) OnCorporateAction(c *strategy.Context, a market.CorporateAction) error {
	g.log(c, a)
	return nil
}

func (g *portfolioGambler) OnBars(c *strategy.Context, bars []feeds.Bar) error {
	all, r := c.Instruments(), c.Rand()
	i := all[r.IntN(2)]
	equity, unknown := c.Equity()
	cash, _ := c.Cash()
	g.log(c, fmt.Sprint(bars, equity, unknown, cash, c.History(i, 20), c.HistoryOf(i, 24*time.Hour, 5)))
	switch r.IntN(8) {
	case 0:
		c.Rebalance(map[market.Instrument]float64{all[0]: r.Float64() / 2, all[1]: r.Float64() / 2})
	case 1:
		c.TargetWeight(i, r.Float64())
	case 2:
		c.Buy(i, market.Unit, strategy.Trail(30*c.Contract(i).Tick))
	case 3:
		c.Buy(i, market.Unit, strategy.TimeInForce(market.AtClose))
	}
	return nil
}

// sessionLines returns half-hour bars of two symbols, and their actions: a split of A and a dividend
// of B every few sessions. From bar cut on, future chooses the prices and actions, and B's data ends
// early in even futures. It also returns the end of that bar.
func sessionLines(sessions []calendar.Session, seed uint64, cut int, future uint64) (bars, actions []string, changed time.Time) {
	bars, actions = []string{"time,symbol," + rowKinds[0].header}, []string{"ex_date,symbol,dividend,split"}
	r, prices, n := seeded(seed), [2]int{80_001, 5_001}, 0
	for day, session := range sessions {
		if date := session.Date.Format(time.DateOnly); day%3 == 1 && (n <= cut || future%2 == 1) {
			actions = append(actions, date+",A,0,2", date+",B,"+cents(1+r.IntN(50))+",1")
			prices[0] /= 2
		}
		for at := session.Open; at.Before(session.Close); at, n = at.Add(30*time.Minute), n+1 {
			if n == cut {
				r, changed = seeded(r.Uint64()+future), at.Add(30*time.Minute)
			}
			for s, before := range prices {
				prices[s] += r.IntN(81) - 40
				if s == 0 || n < cut+5 || future%2 == 1 {
					bars = append(bars, fmt.Sprintf("%s,%c,%s", at.Format(time.RFC3339), 'A'+s, rowKinds[0].row(r, before, prices[s])))
				}
			}
		}
	}
	return bars, actions, changed
}

func TestLaterPricesAndActionsChangeNothingEarlierInPortfolio(t *testing.T) {
	nyse, err := calendar.Lookup("XNYS")
	if err != nil {
		t.Fatal(err)
	}
	from := time.Date(2024, 11, 25, 0, 0, 0, 0, time.UTC) // a holiday and a half day follow
	sessions := nyse.Sessions(from, from.AddDate(0, 0, 15))
	for seed := *firstSeed; seed < *firstSeed+soak.N[uint64](4, 300); seed++ {
		play := func(future uint64) (before, after []string, result backtest.Result) {
			bars, actions, changed := sessionLines(sessions, seed, 20+seeded(seed).IntN(60), future)
			src := file(t, bars...)
			src.Calendar, src.Actions = nyse, file(t, actions...).Files
			s := settings(t, "gambler", "", strategy.Define("gambler", func() *portfolioGambler {
				return &portfolioGambler{gambler{func(c *strategy.Context, what any) {
					if line := fmt.Sprintf("%s %+v", c.Now().UTC(), what); c.Now().Before(changed) {
						before = append(before, line)
					} else {
						after = append(after, line)
					}
				}}}
			}))
			s.Seed, s.Cash = seed, money(t, "20000")
			result, _ = run(t, src, s)
			if len(result.Failures) > 0 || result.Unanswered > 0 {
				t.Errorf("seed %d: %+v", seed, result)
			}
			return before, after, result
		}
		before, after, result := play(1)
		otherBefore, otherAfter, _ := play(2)
		for n, line := range before {
			if n >= len(otherBefore) || line != otherBefore[n] {
				t.Fatalf("seed %d: event %d depends on later data:\n%s\n%q", seed, n, line, otherBefore[n:min(n+1, len(otherBefore))])
			}
		}
		if len(before) != len(otherBefore) || result.Fills == 0 || len(before) == 0 || slices.Equal(after, otherAfter) {
			t.Errorf("seed %d: %d fills, and %d and %d events before the cut", seed, result.Fills, len(before), len(otherBefore))
		}
	}
}
