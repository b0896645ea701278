package daemon_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

func TestRepeatedOnceKeyOutlastsItsRetentionAndRestarts(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		for range 5 {
			r.start()
			r.do(func(c *strategy.Context) { c.Buy(stock(0), share, strategy.Once("first")) })
			r.settles(stock(0), "holds 1")
			r.Kill(n1)
			r.Pass(24 * time.Hour)
		}
	}, "strategies:", "orders: {retain_ids: 48h}\nstrategies:")
}
