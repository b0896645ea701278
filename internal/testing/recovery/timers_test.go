package recovery

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

var stateless = []setup{alpaca, {"Binance", "plain", 1}}

// downUntil kills the owner now, and replaces it at the given time.
func (r *rig) downUntil(minute, second int) {
	r.Kill("n1")
	r.print(minute, second, 100)
	r.restart()
}

func (r *rig) sellTwo(c *strategy.Context) { c.Sell(r.i, 2*market.Unit) }

func TestExitTimerOutlastsARestartWithoutSavedState(t *testing.T) {
	run(t, append([]setup{{"Alpaca", "plain", 3}, {"Binance", "plain", 3}}, stateless...), func(r *rig) {
		r.afterPurchase(2 * time.Minute)
		r.timer = r.sell
		r.begin(r.enter, protected)
		r.downUntil(2, 15)
		r.expect(2, 58, protected)
		r.expect(3, 3, "holds 0")
		r.expectExactReplay()
	})
}

func TestOverdueTimerClosesAShortBeforeALaterBarStopsIt(t *testing.T) {
	run(t, []setup{alpaca}, func(r *rig) {
		r.fill = func(c *strategy.Context, f strategy.Fill) {
			if f.Side == market.Sell {
				c.At("timer", c.Now().Add(30*time.Second))
			}
		}
		r.timer = r.buy
		r.bars[1] = func(c *strategy.Context) { c.Stop("timer") }
		r.begin(func(c *strategy.Context) { c.Target(r.i, -ten) }, "holds -10")
		r.downUntil(3, 15)
		r.expect(3, 30, "holds 0")
	})
}

func TestRepeatingTimerOfABarKeepsItsScheduleAndItsEnd(t *testing.T) {
	run(t, stateless, func(r *rig) {
		r.timer = func(c *strategy.Context) {
			r.sellTwo(c)
			if c.Position(r.i).Qty < ten {
				c.Stop("timer")
			}
		}
		r.begin(func(c *strategy.Context) {
			r.buy(c)
			c.Every("timer", 40*time.Second)
		}, "holds 10")
		r.downUntil(1, 20)
		r.expect(1, 39, "holds 10")
		r.expect(1, 42, "holds 8")
		r.expect(2, 25, "holds 6")
		r.downUntil(2, 30)
		r.at(2, 50)
		r.downUntil(2, 55)
		r.expect(4, 0, "holds 6")
	})
}

func TestReplayDoesNotRepeatATimerThatFiredEarly(t *testing.T) {
	run(t, []setup{alpaca}, func(r *rig) {
		r.afterPurchase(time.Second)
		r.timer = r.sellTwo
		r.begin(func(c *strategy.Context) {
			r.buy(c)
			c.After("timer", time.Minute)
		}, "holds 8")
		r.downUntil(1, 20)
		r.expect(2, 10, "holds 8")
	})
}

func TestTimerEntersAfterARestartOnlyIfItsBarWasReplayed(t *testing.T) {
	for setter, want := range map[string]string{"OnBar": "holds 30", "OnFill": "holds 10"} {
		t.Run(setter, func(t *testing.T) {
			run(t, []setup{alpaca}, func(r *rig) {
				r.timer = func(c *strategy.Context) {
					r.buy(c)
					c.After("timer", 40*time.Second)
				}
				enter := r.timer
				if setter == "OnFill" {
					r.afterPurchase(40 * time.Second)
					enter = r.buy
				}
				r.begin(enter, "holds 10")
				r.downUntil(1, 20)
				r.expect(2, 30, want)
			})
		})
	}
}

func TestCancelledStopReturnsUnlessItsTimerPlacesAnother(t *testing.T) {
	for name, c := range map[string]struct {
		restart int          // second of minute 1; the timer is due at 45
		price   market.Price // 0 if the handler has lost it
		want    string
	}{
		"placed":              {20, 97, "holds 10, gtc sell 10 stop 97"},
		"placed when overdue": {50, 97, "holds 10, gtc sell 10 stop 97"},
		"lost":                {20, 0, protected},
		"lost when overdue":   {50, 0, protected},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, stateless, func(r *rig) {
				r.fill = func(x *strategy.Context, _ strategy.Fill) {
					x.Sell(r.i, ten, strategy.StopAt(95*dollar))
					x.After("timer", 5*time.Second)
				}
				r.timer = func(x *strategy.Context) {
					if len(x.Working(r.i)) > 0 {
						x.CancelAll()
						x.After("timer", 40*time.Second)
					} else if c.price != 0 {
						x.Sell(r.i, ten, strategy.StopAt(c.price*dollar))
					}
				}
				r.begin(r.buy, "holds 10")
				r.downUntil(1, c.restart)
				r.expect(2, 5, c.want)
			})
		})
	}
}
