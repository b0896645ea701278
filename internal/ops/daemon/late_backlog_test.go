package daemon_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/strategy"
)

// The trades of the bar that signals the exit are still queued when the run ends.
func TestExitInABacklogOutlastsTheRun(t *testing.T) {
	for name, end := range map[string]func(*laggard){
		"panic": func(r *laggard) { r.commands <- func(*strategy.Context) { panic("a bug") } },
		"restart": func(r *laggard) {
			r.Stop(n1)
			r.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(trader *trader) {
				trader.must(trader.Move("SAA", 100*dollar)) // without any past bar, each start would ask again
				trader.Pass(2 * time.Minute)
				r := newLaggard(trader)
				r.onBar = func(c *strategy.Context) { c.Target(stock(0), 0) }
				r.command(holdTen())
				r.expect(stock(0), 0, "holds 10")

				r.fallBehind(3 * time.Minute)
				r.passTo(time.Minute, time.Second)
				r.move(signalPrice)
				r.passTo(time.Minute, time.Second)
				r.move(100 * dollar)
				end(r)
				r.expect(stock(0), time.Minute, "holds 0")
			}, laggardKeys("1m")...)
		})
	}
}
