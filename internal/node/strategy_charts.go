package node

import (
	"context"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node/charts"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// Charts returns the charts of a strategy, or nil if this node does not have the strategy.
func (n *Node) Charts(name string) *charts.Store {
	if s := n.strategies.named(name); s != nil {
		return s.charts
	}
	return nil
}

// ChartSampler returns the task that samples prices for the charts. It also runs on a standby, whose
// charts therefore reach back before a takeover.
func (n *Node) ChartSampler() supervision.Child {
	return supervision.DefaultChild("charts", func(_ context.Context, b *supervision.StartContext) error {
		b.Run(func(ctx context.Context, out actors.Outside) error {
			for {
				if err := out.Until(ctx, out.Now().Add(charts.SampleEvery)); err != nil {
					return err
				}
				n.strategies.sampleCharts(market.StampOf(out.Now()))
			}
		})
		return nil
	})
}

func (ss *strategies) sampleCharts(now market.Timestamp) {
	for _, s := range ss.all {
		s.charts.Sample(now, s.host.quote)
	}
}

// feedCharts passes the bars, plots and bracket levels of a run to the strategy's charts.
func (s *hostedStrategy) feedCharts(cfg *strategy.Config) {
	if s.env.NoCommits { // a backtest draws its own
		return
	}
	cfg.Events.RecordBar = s.charts.Bar
	plotted := cfg.Events.Plotted
	cfg.Events.Plotted = func(name, plot string, value float64) {
		s.charts.Plot(market.StampOf(s.sys.Now()), plot, value)
		if plotted != nil {
			plotted(name, plot, value)
		}
	}
	s.chartExits(&cfg.Routing.SetExits)
	for i := range cfg.Routing.Others {
		s.chartExits(&cfg.Routing.Others[i].SetExits)
	}
}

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
