package daemon_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

// nightCancels are the ways to cancel a stop.
var nightCancels = map[string]func(*strategy.Context, strategy.Decision){
	"Cancel":    (*strategy.Context).Cancel,
	"CancelAll": func(c *strategy.Context, _ strategy.Decision) { c.CancelAll() },
}

// laterHandlers arrange for a stop at 99, after the last bar has cancelled the old one.
var laterHandlers = map[string]func(r *overnight, old strategy.Decision){
	"timer": func(r *overnight, _ strategy.Decision) {
		r.Pass(time.Minute)
		r.do(func(c *strategy.Context) { sellStop(c, 10, 99) })
	},
	"timer after a restart": func(r *overnight, _ strategy.Decision) {
		r.Kill(n1)
		r.start()
		r.do(func(c *strategy.Context) { sellStop(c, 10, 99) })
	},
	"OnOrder": func(r *overnight, old strategy.Decision) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.onOrder = func(c *strategy.Context, e strategy.OrderEvent) {
			if e.Decision == old && e.Kind == "cancelled" {
				sellStop(c, 10, 99)
			}
		}
	},
}

func TestStopThatALaterHandlerPlacesAgainAtNight(t *testing.T) {
	for how, cancel := range nightCancels {
		for handler, place := range laterHandlers {
			for name, open := range map[string]func(*overnight){
				"with a node":    func(r *overnight) { r.dawn(100*dollar, withoutAddition) },
				"without a node": func(r *overnight) { r.openWithoutNode(protected(10 * share)) },
			} {
				t.Run(how+"/"+handler+"/"+name, func(t *testing.T) {
					withOldStop(t, alone, func(r *overnight, old strategy.Decision) {
						r.dusk(func(c *strategy.Context) { cancel(c, old) })
						place(r, old)
						r.Pass(time.Second)
						open(r)
						r.expect(stock(0), soon, withoutAddition)
						r.expectWorking("sell 10")
						r.expectEvents()
						r.expectHealthy()
					})
				})
			}
		}
	}
}

func TestStopThatIsCancelledAtNightDoesNotSellAtTheOpen(t *testing.T) {
	for how, cancel := range nightCancels {
		for name, c := range map[string]struct {
			members []string
			night   func(*overnight)
		}{
			"quiet night": {alone, func(*overnight) {}},
			"restart": {alone, func(r *overnight) {
				r.Kill(n1)
				r.start()
			}},
			"kill before the open": {alone, func(r *overnight) {
				r.Pass(time.Until(r.opens.Add(-15 * time.Second)))
				r.Kill(n1)
			}},
			"failover": {[]string{n1, "n2", "n3"}, func(r *overnight) {
				r.Kill(n1)
				r.Pass(time.Minute)
				r.must(r.Fence("A1", n1))
			}},
		} {
			t.Run(how+"/"+name, func(t *testing.T) {
				withOldStop(t, c.members, func(r *overnight, old strategy.Decision) {
					r.dusk(func(c *strategy.Context) { cancel(c, old) })
					r.expectWorkingStops("")
					c.night(r)
					r.Pass(time.Until(r.opens.Add(-2 * time.Second)))
					r.must(r.Move("SAA", 97*dollar))
					r.Pass(soon)
					r.must(r.Move("SAA", 97*dollar))
					r.expectToStay(stock(0), soon, "holds 10")
				})
			})
		}
	}
}

func TestMissedBarPlacesTheStopThatWasCancelledAtNight(t *testing.T) {
	withOldStop(t, alone, func(r *overnight, old strategy.Decision) {
		r.everyBar = func(c *strategy.Context, b feeds.Bar) {
			if b.End.Time().Equal(r.opens.Add(time.Minute)) {
				sellStop(c, 10, 99)
			}
		}
		r.dusk(func(c *strategy.Context) { c.Cancel(old) })
		r.Kill(n1)
		r.Pass(time.Until(r.opens.Add(time.Second)))
		r.must(r.Move("SAA", 10_010*cent))
		r.Pass(4 * time.Minute)
		r.start()
		r.expect(stock(0), soon, withoutAddition)
		r.expectHealthy()
	})
}

func TestStopThatIsRejectedAndCancelledAtNightEnds(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		early  time.Duration // for which the stop is rejected before the close; 0 if it is placed at night
		cancel func(c *strategy.Context, accepted, rejected strategy.Decision)
	}{
		"CancelAll":                      {10 * time.Second, cancelAllOfTwo},
		"CancelAll before the rejection": {0, cancelAllOfTwo},
		"Cancel":                         {10 * time.Second, cancelBoth},
		"Cancel before the rejection":    {0, cancelBoth},
	} {
		t.Run(name, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.Alpaca.DelayCancels()
				r.begin()
				r.hold(false)
				var accepted, rejected strategy.Decision
				r.do(func(x *strategy.Context) { accepted = sellStop(x, 5, 98) })
				r.expect(stock(0), soon, "holds 10, gtc sell 5 stop 98")
				until := r.opens.Add(-time.Minute)
				r.rejectOrders(func(nodetest.Request, time.Duration) bool { return time.Now().Before(until) })
				r.lastBar = func(*strategy.Context) {}
				r.Pass(time.Until(r.closes.Add(time.Second - c.early)))
				r.do(func(x *strategy.Context) { rejected = sellStop(x, 5, 97) })
				r.Pass(2 * c.early)
				r.do(func(x *strategy.Context) {
					c.cancel(x, accepted, rejected)
					sellStop(x, 2, 99)
				})
				const want = "holds 10, gtc sell 2 stop 99"
				r.dawn(100*dollar, want)
				r.expectToStay(stock(0), 2*time.Minute, want)
				r.expectWorking("sell 2")
			})
		})
	}
}

func cancelAllOfTwo(c *strategy.Context, _, _ strategy.Decision) { c.CancelAll() }

func cancelBoth(c *strategy.Context, a, b strategy.Decision) {
	c.Cancel(a)
	c.Cancel(b)
}
