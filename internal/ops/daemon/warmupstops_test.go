package daemon_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// slowTrailer takes 20 seconds for its warm-up, and enters once with a trailing stop.
type slowTrailer struct {
	side    market.Side
	entered *atomic.Bool
}

func (*slowTrailer) OnBar(*strategy.Context, feeds.Bar) error {
	<-time.After(100 * time.Millisecond)
	return nil
}

func (s *slowTrailer) OnQuote(c *strategy.Context, q feeds.Quote) error {
	if c.WarmingUp() || s.entered.Swap(true) {
		return nil
	}
	enter := c.Buy
	if s.side == market.Sell {
		enter = c.Sell
	}
	enter(q.Instrument, 10*share, strategy.Trail(2*dollar))
	return nil
}

func TestTrailingStopStaysDuringASlowWarmup(t *testing.T) {
	tier.Long(t)
	for _, side := range []market.Side{market.Buy, market.Sell} {
		for _, moved := range []time.Duration{0, 3 * time.Second} {
			t.Run(fmt.Sprint(side, "/", moved), func(t *testing.T) {
				withOnCall(t, 1, oneNode, func(c *onCall) {
					i, entered := stock(0), new(atomic.Bool)
					c.addStrategy(strategy.Define("trailer", func() *slowTrailer { return &slowTrailer{side, entered} }),
						"bars: 24h, warmup: [SAA.csv]")
					c.text = strings.Replace(c.text, "name: standard,", "name: standard, short_sales: true,", 1)
					c.writeWarmup(0)
					entered.Store(true)
					c.start()
					c.Pass(time.Minute)
					entered.Store(false)
					c.must(c.Move(i.Symbol(), 100*dollar+cent))
					c.Pass(soon)
					before := c.Holding(i)
					c.Kill(n1)
					c.delayCancels(300 * time.Millisecond)
					c.Start(n1)
					c.Pass(moved)
					c.must(c.Move(i.Symbol(), (100+market.Price(side.Sign()))*dollar))
					bare := 0
					for range 60 {
						c.Pass(time.Second)
						if !strings.Contains(c.Holding(i), "stop") {
							bare++
						}
					}
					if after := c.Holding(i); bare > 1 || after == before {
						t.Errorf("%q became %q, with %d seconds without a stop; want a moved stop and no gap", before, after, bare)
					}
				})
			})
		}
	}
}
