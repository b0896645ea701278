package daemon_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// scheduled receives no market data. It runs open in an AtOpen timer, and hedges each fill of the first
// stock with the second if hedges is set.
type scheduled struct {
	offset time.Duration
	open   func(*strategy.Context)
	hedges bool
}

func (s *scheduled) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.AtOpen("open", s.offset)
	return nil
}

func (s *scheduled) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	s.open(c)
	return nil
}

func (s *scheduled) OnFill(c *strategy.Context, f strategy.Fill) error {
	if s.hedges && f.Instrument == stock(0) {
		c.Target(stock(1), -c.Position(stock(0)).Qty)
	}
	return nil
}

// beforeOpen runs test ten seconds before the open of a node with two stocks and the strategy s.
func beforeOpen(t *testing.T, s scheduled, test func(*trader)) {
	withStocks(t, 2, func(r *trader) {
		r.defs = append(r.defs, strategy.Define("scheduled", func() *scheduled { return new(s) }))
		r.text = strings.ReplaceAll(r.text, "multiplier: 1", "multiplier: 1, calendar: XNYS")
		r.Alpaca.SetHours(wednesday.Add(opening), wednesday.Add(closing))
		r.Pass(time.Until(wednesday.Add(opening - 30*time.Second)))
		r.start()
		r.Pass(time.Until(wednesday.Add(opening - 10*time.Second)))
		test(r)
	}, "use: manual", "use: scheduled",
		"first_open: auto", "first_open: auto\n  controls: {short_sale: {marking: true, locates: [{account: A1, symbol: SAB, qty: 10}]}}",
		"kind: alpaca,", "kind: alpaca, accounts: [{account: A1, cash: 5000}],")
}

func TestTargetsAtTheOpenWaitForTheFirstQuote(t *testing.T) {
	for name, open := range map[string]func(*strategy.Context){
		"Target":    func(c *strategy.Context) { c.Target(stock(0), 10*share) },
		"Rebalance": func(c *strategy.Context) { c.Rebalance(map[market.Instrument]float64{stock(0): 0.201}) },
	} {
		for _, offset := range []time.Duration{-5 * time.Second, 0, 3 * time.Second} {
			t.Run(fmt.Sprint(name, offset), func(t *testing.T) {
				beforeOpen(t, scheduled{offset: offset, open: open}, func(r *trader) {
					r.PauseQuotes(stock(0).Symbol(), 15*time.Second)
					r.expect(stock(0), 20*time.Second, "holds 10")
					r.expectHealthy()
				})
			})
		}
	}
}

func TestHedgeWaitsForAQuietQuote(t *testing.T) {
	buy := func(c *strategy.Context) { c.Buy(stock(0), 10*share) }
	beforeOpen(t, scheduled{offset: 10 * time.Second, open: buy, hedges: true}, func(r *trader) {
		r.Pass(15 * time.Second)
		r.PauseQuotes(stock(1).Symbol(), 10*time.Second)
		r.expect(stock(0), 7*time.Second, "holds 10")
		r.expect(stock(1), 10*time.Second, "holds -10")
		r.expectHealthy()
	})
}

func TestSingleOrderOutsideTheSessionIsExplained(t *testing.T) {
	buy := func(c *strategy.Context) { c.Buy(stock(0), 10*share) }
	beforeOpen(t, scheduled{offset: -5 * time.Second, open: buy}, func(r *trader) {
		r.Until("a warning", 10*time.Second, func() bool { return r.Log.Count("wait for the open") == 1 })
	})
}

// quieten stops the quotes of i for half a minute, and waits until the last is too old.
func (r *trader) quieten(i market.Instrument) {
	r.PauseQuotes(i.Symbol(), 30*time.Second)
	r.Pass(5 * time.Second)
}

func TestExitOutlastsOrdinaryTrouble(t *testing.T) {
	for name, trouble := range map[string]func(*trader){
		"thin book":   func(r *trader) { r.Exchange.SetSlowFills(0, 4*share) },
		"quiet quote": func(r *trader) { r.quieten(coin(0)) },
		"disconnect":  func(r *trader) { r.Network(n1).SetOffline(true) },
	} {
		t.Run(name, func(t *testing.T) {
			withCoins(t, 1, func(r *trader) {
				r.start()
				r.protect(coin(0), 30*share)
				trouble(r)
				r.do(func(c *strategy.Context) { c.Target(coin(0), 0) })
				r.Pass(5 * time.Second)
				r.Network(n1).SetOffline(false)
				r.expect(coin(0), time.Minute, "holds 0")
				r.expectHealthy()
			})
		})
	}
}

func TestContinuityFalseGivesATargetOneAttempt(t *testing.T) {
	for key, want := range map[string]string{"true": "holds 10", "false": "holds 0"} {
		t.Run(key, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				r.quieten(stock(0))
				r.do(func(c *strategy.Context) { c.Target(stock(0), 10*share) })
				r.Pass(40 * time.Second)
				r.expect(stock(0), 0, want)
				if n := r.Log.Count("a target ended before it was reached"); (n == 1) != (key == "false") {
					t.Errorf("%d unreached targets were logged", n)
				}
			}, "use: manual", "use: manual, continuity: "+key)
		})
	}
}

func TestOneQuietQuoteDelaysOnlyItsPartOfARebalance(t *testing.T) {
	withStocks(t, 5, func(r *trader) {
		r.start()
		r.quieten(stock(0))
		weights := map[market.Instrument]float64{}
		for n := range 5 {
			weights[stock(n)] = 0.101
		}
		r.do(func(c *strategy.Context) { c.Rebalance(weights) })
		for n := 1; n < 5; n++ {
			r.expect(stock(n), time.Second, "holds 5")
		}
		r.expect(stock(0), 30*time.Second, "holds 5")
		r.expectHealthy()
	}, "kind: alpaca,", "kind: alpaca, accounts: [{account: A1, cash: 5000}],")
}

func TestWaitingTargetsYieldToOperators(t *testing.T) {
	tripAndReset := func(scope string, mode risk.Mode) func(*trader) {
		return func(r *trader) {
			svc := r.node().Admin
			_, err := svc.Trip(control.TripRequest{Scope: scope, Mode: mode.String(), Reason: "test", Who: "ann"})
			r.must(err)
			r.Pass(time.Second)
			_, err = svc.Reset(r.t.Context(), control.ResetRequest{Scope: scope, Reason: "test", Who: "ann"})
			r.must(err)
		}
	}
	for name, c := range map[string]struct {
		act         func(*trader)
		exit, entry string
	}{
		"nothing":     {func(*trader) {}, "holds 5", "holds 20"},
		"kill switch": {tripAndReset("A1/manual/*", risk.Closed), "holds 10", "holds 10"},
		"reduce only": {tripAndReset("A1/manual/*", risk.ReduceOnly), "holds 5", "holds 10"},
		"one symbol":  {tripAndReset("A1/manual/SAA", risk.CancelOnly), "holds 10", "holds 20"},
		"flatten": {func(r *trader) {
			r.flatten()
			_, _, err := r.node().Admin.StartStrategy(r.t.Context(), control.Operation{Target: "manual", Reason: "test", Who: "ann"})
			r.must(err)
		}, "holds 0", "holds 0"},
		"adjustment": {func(r *trader) {
			for _, qty := range []string{"-1", "1"} {
				_, err := r.node().Admin.AdjustPosition(r.t.Context(), control.AdjustRequest{
					ID: "a" + qty, Account: "A1", Symbol: "SAB", Strategy: "manual", Qty: qty, Price: "100", Mark: "100", Reason: "test", Who: "ann",
				})
				r.must(err)
			}
		}, "holds 5", "holds 10"},
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 2, func(r *trader) {
				r.start()
				for n := range 2 {
					r.target(stock(n), 10*share)
					r.quieten(stock(n))
				}
				r.do(func(c *strategy.Context) {
					c.Target(stock(0), 5*share)
					c.Target(stock(1), 20*share)
				})
				c.act(r)
				r.Pass(time.Minute)
				r.expect(stock(0), 0, c.exit)
				r.expect(stock(1), 0, c.entry)
				r.expectHealthy()
			})
		})
	}
}

func TestTargetDoesNotRepeatAnOrderThatAnOperatorCancelled(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.Exchange.SetSlowFills(20*time.Second, 0)
		r.do(func(c *strategy.Context) { c.Target(stock(0), 10*share) })
		var id market.ClOrdID
		r.do(func(c *strategy.Context) { id = c.Working(stock(0))[0].Order })
		r.Pass(time.Second)
		_, _, err := r.node().Admin.CancelOrder(r.t.Context(), control.CancelRequest{Operation: control.Operation{Target: string(id)}})
		r.must(err)
		r.Pass(time.Minute)
		if r.expect(stock(0), 0, "holds 0"); r.Log.Count("remainder=10 reason=operator") != 1 {
			t.Error("the end of the target was not logged once")
		}
	})
}

func TestWaitingEntryDoesNotBuyBackWhatAStopSold(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.protect(stock(0), 10*share)
		r.quieten(stock(0))
		r.do(func(c *strategy.Context) { c.Target(stock(0), 20*share) })
		r.moveTo(97 * dollar)
		r.Pass(time.Minute)
		if r.expect(stock(0), 0, "holds 0"); r.Log.Count("remainder=20 reason=exited") != 1 {
			t.Error("the end of the target was not logged once")
		}
	})
}

func TestDailyBarsThatCannotTradeLiveGetAWarning(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		for _, c := range []struct{ strategy, instrument, want string }{
			{"bars: 1d, continuity: false", ", calendar: XNYS", "continuity is false"},
			{"bars: 1d", ", calendar: XNYS", ""},
			{"bars: 1d, continuity: false", ", calendar: 24/7", ""},
			{"bars: 1m", "", ""},
		} {
			f, _ := r.load(strings.NewReplacer("use: manual", "use: manual, "+c.strategy, "multiplier: 1", "multiplier: 1"+c.instrument).Replace(r.text))
			f.Warnings = nil
			f.WarnOfCalendars(wednesday)
			if (len(f.Warnings) == 0) != (c.want == "") || c.want != "" && !strings.Contains(f.Warnings[0].Message, c.want) {
				r.t.Errorf("%+v: warnings %v", c, f.Warnings)
			}
		}
	})
}
