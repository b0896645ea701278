package hosting

import (
	"github.com/failshut/failshut/internal/node/charts"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// SampleCharts adds the latest quotes to the charts of each strategy.
func (m *Manager) SampleCharts(now market.Timestamp) {
	for _, s := range m.all {
		s.charts.Sample(now, s.Host.Quote)
	}
}

// feedCharts passes the bars, plots and bracket levels of a run to the strategy's charts.
func (s *hostedStrategy) feedCharts(cfg *strategy.Config) {
	if s.NoCharts {
		return
	}
	cfg.Events.RecordBar = s.charts.Bar
	plotted := cfg.Events.Plotted
	cfg.Events.Plotted = func(name, plot string, value float64) {
		s.charts.Plot(market.StampOf(s.System.Now()), plot, value)
		if plotted != nil {
			plotted(name, plot, value)
		}
	}
	s.chartExits(&cfg.Routing.SetExits)
	for i := range cfg.Routing.Others {
		s.chartExits(&cfg.Routing.Others[i].SetExits)
	}
}

// chartExits wraps *set, so that the charts also get each accepted change of bracket levels.
func (s *hostedStrategy) chartExits(set *func(risk.Cause, orders.Exits) error) {
	next := *set
	if next == nil {
		return
	}
	*set = func(entry risk.Cause, to orders.Exits) error {
		err := next(entry, to)
		if err == nil {
			s.charts.SetExits(entry, to)
		}
		return err
	}
}

// Charts returns the charts of a strategy, or nil if this node does not have the strategy.
func (m *Manager) Charts(id string) *charts.Store {
	if s := m.lookup(id); s != nil {
		return s.charts
	}
	return nil
}
