package backtest_test

import (
	"fmt"
	"reflect"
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

// sessionGambler takes only bars, and mixes a repeated target with brackets and other orders.
type sessionGambler struct {
	log             func(c *strategy.Context, what ...any)
	sessions, daily bool
	target          strategy.Per[market.Qty]
}

func (g *sessionGambler) OnStart(c *strategy.Context, _ strategy.Start) error {
	if g.daily {
		c.SubscribeBars(24 * time.Hour)
	}
	if g.sessions {
		c.AtOpen("open", 0)
		c.AtClose("close", 0)
	}
	return nil
}

func (g *sessionGambler) OnTimer(c *strategy.Context, t strategy.Timer) error {
	q, _ := c.Quote(c.Instruments()[0])
	g.log(c, t.Key, q)
	return nil
}

func (g *sessionGambler) OnCorporateAction(c *strategy.Context, a market.CorporateAction) error {
	q, _ := c.Quote(a.Instrument)
	g.log(c, a, q)
	return nil
}

func (g *sessionGambler) OnOrder(c *strategy.Context, e strategy.OrderEvent) error {
	g.log(c, e)
	return nil
}

func (g *sessionGambler) OnBar(c *strategy.Context, b feeds.Bar) error {
	i := b.Instrument
	q, _ := c.Quote(i)
	equity, _ := c.Equity()
	g.log(c, c.BarLength(), b, q, c.Position(i), equity)
	switch away := 30 * c.Contract(i).Tick; c.Rand().IntN(30) {
	case 0, 1:
		*g.target.Of(i) = market.Qty(c.Rand().IntN(5)) * market.Unit
	case 2:
		c.Buy(i, market.Unit, strategy.StopLoss(b.Close-away), strategy.TakeProfit(b.Close+away))
	case 3:
		c.Buy(i, market.Unit, strategy.Trail(away))
	case 4:
		c.Buy(i, market.Unit, strategy.Limit(b.Close-away))
	case 5, 6:
		c.CancelAll()
	}
	c.Target(i, *g.target.Of(i))
	return nil
}

// stepGambler is a sessionGambler that also has OnBars.
type stepGambler struct{ sessionGambler }

func (g *stepGambler) OnBars(c *strategy.Context, bars []feeds.Bar) error {
	g.log(c, bars)
	return nil
}

func TestBarRunsChangeNoEventWithOtherFeatures(t *testing.T) {
	nyse, err := calendar.Lookup("XNYS")
	if err != nil {
		t.Fatal(err)
	}
	from := time.Date(2024, 11, 25, 0, 0, 0, 0, time.UTC) // a holiday and a half day follow
	sessions := nyse.Sessions(from, from.AddDate(0, 0, 9))
	for seed := *firstSeed; seed < *firstSeed+soak.N[uint64](12, 500); seed++ {
		r := seeded(seed)
		sometimes := func() bool { return r.IntN(3) == 0 }
		bars, actions, _ := sessionLines(sessions, seed, 0, 1)
		src := file(t, bars...)
		if r.IntN(2) == 0 {
			src.Symbols = []market.Symbol{"A"}
		}
		if sometimes() {
			src.Calendar = nyse
		}
		if sometimes() {
			src.Actions = file(t, actions...).Files
		}
		cash, daily, steps := sometimes(), sometimes(), sometimes()
		var logs [2][]string
		var results [2]backtest.Result
		for n := range logs {
			data, err := backtest.Survey(t.Context(), src, nil)
			if err != nil {
				t.Fatal(err)
			}
			if n == 1 {
				data.DisableBarRuns()
			}
			g := sessionGambler{sessions: src.Calendar != nil, daily: daily, log: func(c *strategy.Context, what ...any) {
				logs[n] = append(logs[n], fmt.Sprintf("%s %+v", c.Now().UTC(), what))
			}}
			def := strategy.Define("gambler", func() *sessionGambler { return new(g) })
			if steps {
				def = strategy.Define("gambler", func() *stepGambler { return &stepGambler{g} })
			}
			s := settings(t, "gambler", "", def)
			if s.Seed, s.Observer = seed, (markLog{&logs[n]}); cash {
				s.Cash = money(t, "3000")
			}
			if results[n], err = data.Run(t.Context(), s); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
		with, without := results[0], results[1]
		if !slices.Equal(logs[0], logs[1]) {
			t.Errorf("seed %d: events with bar runs:\n%q\nwithout:\n%q", seed, logs[0], logs[1])
		}
		if !reflect.DeepEqual(with.ReplaySummary, without.ReplaySummary) || len(with.Failures) > 0 {
			t.Errorf("seed %d: result with bar runs = %+v, without = %+v", seed, with, without)
		}
		if with.Fills == 0 || with.Steps() >= without.Steps() {
			t.Errorf("seed %d: %d fills, and %d steps against %d; the test proves nothing", seed, with.Fills, with.Steps(), without.Steps())
		}
	}
}
