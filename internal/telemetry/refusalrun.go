package telemetry

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

var refusedInARow = desc("strategy_refused_in_a_row",
	"Orders of a strategy that the node or the venue has refused since it last accepted one, except stop-losses and during a trading "+
		"stop or a feed outage, late entries, and beside an UNKNOWN order. 0 from 15 minutes after the last refusal.", "strategy", "account")

// refusalsShownFor is how long a run of refusals is reported after its latest one. The count is kept,
// so that a strategy that seldom trades also reaches an alert's threshold.
const refusalsShownFor = 15 * time.Minute

type strategyAccount struct {
	strategy string
	account  market.Account
}

// refusalRun counts the refusals since an order was last accepted.
type refusalRun struct {
	count  atomic.Int64
	last   atomic.Int64 // monotonic time
	latest atomic.Pointer[refusal]
}

// refusal is a reason code and, for a rejection, the venue's text.
type refusal struct{ code, text string }

func newRefusalRuns(strategies map[string][]market.Account) map[strategyAccount]*refusalRun {
	runs := map[strategyAccount]*refusalRun{}
	for name, accounts := range strategies {
		for _, a := range accounts {
			runs[strategyAccount{name, a}] = &refusalRun{}
		}
	}
	return runs
}

func (m *Monitor) trackRefusals(a market.Account, e *orders.Event) {
	of := strategyAccount{e.Strategy, a}
	switch e.Kind {
	case orders.EventAccepted, orders.EventFill, orders.EventReplaced:
		if run := m.refusals[of]; run != nil {
			run.count.Store(0)
		}
	case orders.EventRefused:
		// Otherwise a cancel or replace was refused, or a stop that has the alerts of its position.
		if e.Order == "" && e.Instrument.Valid() && !e.Retained {
			m.refused(of, e.Instrument, string(e.Reason), "")
		}
	case orders.EventRejected:
		// A rejected stop-loss has the alerts of its position.
		stopLoss := e.StopPrice != 0 && reduces(m.node.Blotter(a), e.Strategy, e.Instrument, e.Side)
		if (e.Reason == orders.ReasonVenue || e.Reason == orders.ReasonBusiness) && !stopLoss {
			m.refused(of, e.Instrument, string(e.Reason), e.Text)
		}
	default:
	}
}

// StrategyEvents returns e, extended to count the orders that never reach the order manager. They count
// for the strategy's first account.
func (m *Monitor) StrategyEvents(e strategy.Events) strategy.Events {
	if m == nil {
		return e
	}
	next := e.Refused
	e.Refused = func(name, reason string, n int) {
		if accounts := m.node.Strategies[name]; len(accounts) > 0 {
			m.refused(strategyAccount{name, accounts[0]}, market.Instrument{}, reason, "")
		}
		if next != nil {
			next(name, reason, n)
		}
	}
	return e
}

// refused counts a refusal, unless it is routine or its cause has an alert of its own. i may be zero.
func (m *Monitor) refused(of strategyAccount, i market.Instrument, reason, text string) {
	run := m.refusals[of]
	switch reason {
	case strategy.ReasonWarmingUp, strategy.ReasonNotReady, strategy.ReasonStopping, strategy.ReasonNotMine, string(orders.ReasonCancelled):
		return
	case "late": // the overload has an alert, which must not be followed by a page for its refusals
		return
	case string(orders.ReasonUnknown): // an UNKNOWN order pages, and an exit is tried for as long as that lasts
		if m.node.Status(of.account).Unknown > 0 {
			return
		}
	case "AMBIGUOUS_SIDE": // the old stop stays, and a side without a level has a page of its own
		return
	}
	if run == nil || !m.accountInService(of.account) || !trading(m.node.Calendars[i], m.node.Now().Wall) {
		return
	}
	if i.Valid() {
		if q, _ := m.node.Board.Read(i); q.State != feeds.Live {
			return
		}
	}
	now := m.node.Now()
	_, why := m.node.Risk().ModeOf(of.account, of.strategy, i, now)
	if !slices.ContainsFunc(why, func(r risk.Reason) bool { return r.Code != risk.CodeBreach }) {
		run.last.Store(now.Mono)
		run.latest.Store(&refusal{reason, text})
		run.count.Add(1)
	}
}

type refusalCollector struct{ *Monitor }

// Describe implements prometheus.Collector.
func (refusalCollector) Describe(ch chan<- *prometheus.Desc) { ch <- refusedInARow }

// Collect implements prometheus.Collector.
func (c refusalCollector) Collect(ch chan<- prometheus.Metric) {
	for of := range c.refusals {
		if c.node.Risk().Here(of.account) {
			gauges(ch).set(refusedInARow, float64(c.RefusedInARow(of.strategy, of.account)), of.strategy, string(of.account))
		}
	}
}

// RefusedInARow returns the value of the metric strategy_refused_in_a_row. It is 0 for a stopped
// strategy, which has no further order that could end the alert.
func (m *Monitor) RefusedInARow(name string, a market.Account) int64 {
	if m == nil {
		return 0
	}
	run := m.refusals[strategyAccount{name, a}]
	if run == nil || m.node.Now().Mono-run.last.Load() > int64(refusalsShownFor) {
		return 0
	}
	if count := run.count.Load(); count > 0 && !m.isStopped(name) {
		return count
	}
	return 0
}

func (m *Monitor) isStopped(strategy string) bool {
	return m.node.IsStop != nil && slices.ContainsFunc(m.node.Risk().Latches(), func(l risk.Latch) bool {
		return l.Scope.Strategy == strategy && m.node.IsStop(l)
	})
}
