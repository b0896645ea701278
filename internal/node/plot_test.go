package node_test

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// plotter has the parameters of the demo's strategy.
type plotter struct {
	Fast, Slow int
	Qty        market.Qty
}

func (*plotter) OnTrade(c *strategy.Context, _ feeds.Trade) error {
	c.Plot("\xff", 1)
	c.Plot("average/fast", 2.5)
	return nil
}

func TestPlotIsExportedAsAGauge(t *testing.T) {
	metrics, hooks := node.NewMetrics()
	h := open(t, strategy.Define("cross", func() *plotter { return &plotter{} }), func(c *daemon.DemoConfig) {
		c.Metrics, c.Hooks = metrics, hooks
	})
	h.until("a plotted value", func() bool {
		_, body := get(t, h.Admin(), "/metrics")
		return strings.Contains(string(body), `failshut_strategy_plot{name="average/fast",strategy="cross1"} 2.5`)
	})
}
