package drill

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/ops/drill/result"
	"github.com/failshut/failshut/internal/ops/slo"
	"github.com/failshut/failshut/internal/telemetry/series"
)

const (
	scrapeInterval = 250 * time.Millisecond
	lagScrapes     = 8 // lag is measured over this many intervals, to ignore bursts
)

// monitor scrapes the nodes' metrics. It evaluates the alerts and SLOs, and finds the
// reactions that are too brief for the status polls.
type monitor struct {
	event   func(at time.Time, kind result.EventKind, source, text string)
	targets []scrapeTarget
	scraped time.Time
	fired   []string // distinct alerts of all nodes
}

type scrapeTarget struct {
	tracker *slo.Tracker
	recent  []series.Snapshot // at most lagScrapes, oldest first
	firing  []string
}

func newMonitor(nodes int, policy *slo.Policy, event func(time.Time, result.EventKind, string, string)) monitor {
	m := monitor{event: event}
	for range nodes {
		m.targets = append(m.targets, scrapeTarget{tracker: slo.NewTracker(policy)})
	}
	return m
}

// scrape adds the reactions since the previous scrape to s.
func (m *monitor) scrape(ctx context.Context, nodes []*nodeProcess, s *sample) {
	for i, n := range nodes {
		t, current := &m.targets[i], readMetrics(ctx, n)
		t.tracker.Observe(time.Now(), current)
		m.updateAlerts(n.ID, t)
		if current == nil {
			continue
		}
		if len(t.recent) > 0 {
			s.compare(t.recent[len(t.recent)-1], current)
		}
		if t.recent = append(t.recent, current); len(t.recent) > lagScrapes {
			s.react(strategyLagging, lagging(t.recent[0], current))
			t.recent = t.recent[1:]
		}
	}
	s.at = time.Now()
	m.scraped = s.at
}

// readMetrics returns nil if the scrape fails, which the alerts treat as a node that is down.
func readMetrics(ctx context.Context, n *nodeProcess) series.Snapshot {
	body, err := n.Read(ctx, "/metrics")
	if err != nil {
		return nil
	}
	snapshot, err := series.Parse(bytes.NewReader(body))
	if err != nil {
		return nil
	}
	return snapshot
}

// compare adds the reactions that happened between two scrapes of a node.
func (s *sample) compare(before, after series.Snapshot) {
	increase := func(name string, labels ...string) float64 {
		return after.Sum(name, labels...) - before.Sum(name, labels...)
	}
	s.react(gateClosed, increase("failshut_gate_closures_total") > 0)
	s.react(sessionDown, increase("failshut_session_disconnects_total") > 0)
	s.react(feedGap, increase("failshut_feed_gaps_total") > 0)
	s.react(orderUnknown, increase("failshut_order_outcome_total", "outcome", "timeout") > 0)
	s.react(breakerOpen, after.Sum("failshut_breaker_state", "state", "open") > 0)
	s.react(strategyRestarted, strategyRestarts(after) > strategyRestarts(before))
	s.react(childRestarted, increase("failshut_restarts_total", "child", "strategies/*/*") > 0)
	s.react(entryLate, increase("failshut_strategy_refused_total", "reason", "late") > 0)
	s.react(logDropped, increase("failshut_log_dropped_total") > 0)
	for _, wait := range after.Select("failshut_targets_waiting_oldest_seconds", "kind", "exit") {
		s.react(exitBlocked, wait.Value > 0 && strings.HasPrefix(wait.Labels["strategy"], probeName))
	}
}

// lagging reports whether the strategies handled less than half of their market data between two
// scrapes. The rest was conflated, dropped or is still queued.
func lagging(before, after series.Snapshot) bool {
	increase := func(name string) float64 {
		return sumStrategies(after.Select(name, "lane", "data"), "class") -
			sumStrategies(before.Select(name, "lane", "data"), "class")
	}
	accepted := increase("failshut_mailbox_accepted_total")
	return accepted >= 10 && increase("failshut_mailbox_handled_total") < accepted/2
}

func strategyRestarts(metrics series.Snapshot) float64 {
	return sumStrategies(metrics.Select("failshut_restarts_total"), "child")
}

// sumStrategies adds the samples in which label is the actor path of a strategy.
func sumStrategies(metrics series.Snapshot, label string) (n float64) {
	for _, s := range metrics {
		if strings.HasSuffix(s.Labels[label], "/strategy") {
			n += s.Value
		}
	}
	return n
}

func (m *monitor) updateAlerts(node string, t *scrapeTarget) {
	var firing []string
	for _, alert := range t.tracker.Status().Alerts {
		if !slices.Contains(firing, alert.Name) {
			firing = append(firing, alert.Name)
		}
	}
	for _, name := range firing {
		if !slices.Contains(t.firing, name) {
			m.event(time.Now(), result.EventAlert, node, name+" fired")
		}
		if !slices.Contains(m.fired, name) {
			m.fired = append(m.fired, name)
		}
	}
	for _, name := range t.firing {
		if !slices.Contains(firing, name) {
			m.event(time.Now(), result.EventAlert, node, name+" resolved")
		}
	}
	t.firing = firing
}

// budgets returns the cost of the drill to each SLO that had events or is the user's, over all nodes.
func (m *monitor) budgets() []result.Budget {
	var all []result.Budget
	for _, t := range m.targets {
		status := t.tracker.Status()
		for i, o := range status.Objectives {
			if i == len(all) {
				window := time.Duration(status.WindowMS) * time.Millisecond
				all = append(all, result.Budget{SLO: o.Name, Objective: o.Target, Window: window, Indicator: o.Indicator, Warning: o.Warning})
			}
			if b := &all[i]; o.Total > 0 {
				if b.Total == 0 || o.Warning == "" { // the other nodes need not have the series
					b.Warning = o.Warning
				}
				b.Spent = (b.Spent*b.Total + o.BudgetSpent*o.Total) / (b.Total + o.Total)
				b.Bad, b.Total = b.Bad+o.Total-o.Good, b.Total+o.Total
			}
		}
	}
	return slices.DeleteFunc(all, func(b result.Budget) bool { return b.Total == 0 && b.Indicator == "" })
}
