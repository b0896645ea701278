package backtest

import (
	"fmt"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// ChartObserver receives what only charts need. It is called like the Observer, but Plot can also
// precede Start.
type ChartObserver interface {
	// Bar comes just before the mark of the bar's close. It must not keep b.
	Bar(contract int, b *feeds.Bar)
	// Plot reports a call of strategy.Context.Plot.
	Plot(at market.Timestamp, strategy, name string, value float64)
}

func (r *runner) plotted(name, plot string, value float64) {
	if c := r.settings.Charts; c != nil {
		c.Plot(r.now(), name, plot, value)
	}
}

func (r *runner) plotDropped(name, plot string) {
	r.result.Warnings = append(r.result.Warnings, fmt.Sprintf(
		"Plots of strategy %s were dropped, first %q. Use at most %d names, each of 1 to 64 bytes.", name, plot, strategy.MaxPlots))
}
