package recovery

import (
	"testing"
	"time"

	"github.com/failshut/failshut/strategy"
)

func TestTimerThatIsRepeatedAfterOverdueBarsEntersOnlyIfTheySetIt(t *testing.T) {
	for setter, want := range map[string]string{"OnBar": "holds 20", "OnFill": "holds 10"} {
		t.Run(setter, func(t *testing.T) {
			run(t, []setup{alpaca}, func(r *rig) {
				r.timer = r.buy
				if setter == "OnFill" {
					r.afterPurchase(2 * time.Minute)
				}
				r.begin(func(c *strategy.Context) {
					r.buy(c)
					if setter == "OnBar" {
						c.After("timer", 2*time.Minute)
					}
				}, "holds 10")
				r.failBars.Store(true)
				r.downUntil(2, 15)
				r.expect(3, 5, "holds 10")
				r.failBars.Store(false)
				r.expect(4, 30, want)
			})
		})
	}
}
