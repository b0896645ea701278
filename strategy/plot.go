package strategy

import (
	"math"
	"slices"
	"unicode/utf8"
)

// MaxPlots is the number of names under which one strategy can plot values.
const MaxPlots = 16

const maxPlotName = 64

// Plot records the current value of a series, such as an indicator. The report of a backtest or of
// paper trading charts it from the start of the data, and a live node exports it as the gauge
// failshut_strategy_plot. Names with the same text before a slash, such as "average/fast" and
// "average/slow", share a chart.
//
// A name is 1 to 64 bytes of UTF-8. Values with another name, or with more than MaxPlots names, are
// dropped with a warning. Plot ignores NaN, infinities and calls during warm-up.
func (c *Context) Plot(name string, value float64) {
	if !c.valid() {
		return
	}
	s := c.s
	if s.cfg.Meters == nil || s.warming() || math.IsNaN(value) || math.IsInf(value, 0) {
		return
	}
	switch admitted, firstDrop := s.cfg.Meters.admitPlot(s.cfg.Name, name); {
	case admitted && s.cfg.Events.Plotted != nil:
		s.cfg.Events.Plotted(s.cfg.Name, name, value)
	case firstDrop:
		name = name[:min(len(name), 2*maxPlotName)]
		s.log.Warn("plot dropped: too many names, or an invalid one", "plot", name, "max_names", MaxPlots, "max_bytes", maxPlotName)
		if f := s.cfg.Events.PlotDropped; f != nil {
			f(s.cfg.Name, name)
		}
	}
}

// plotNames holds the names of one strategy's plots. They outlast its restarts, as the gauges do.
type plotNames struct {
	names   []string
	dropped bool
}

// admitPlot reports whether a strategy may use a name, and if not, whether it is the first such name.
func (r *Meters) admitPlot(strategy, name string) (admitted, firstDrop bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.plots[strategy]
	if slices.Contains(p.names, name) {
		return true, false
	}
	if admitted = len(p.names) < MaxPlots && name != "" && len(name) <= maxPlotName && utf8.ValidString(name); admitted {
		p.names = append(p.names, name)
	} else {
		firstDrop, p.dropped = !p.dropped, true
	}
	if r.plots == nil {
		r.plots = map[string]plotNames{}
	}
	r.plots[strategy] = p
	return admitted, firstDrop
}
