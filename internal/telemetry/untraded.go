package telemetry

import (
	"math"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Each second of an account is counted by one node. The leader counts the time from an owner's last
// lease until the next owner registers. The owner counts the rest. While it has no lease, it cannot
// know whether it has been evicted, so it keeps that time back until its next lease.

var gatePending = desc("gate_pending_seconds",
	"Unavailable time that is not yet in failshut_gate_seconds_total, by cause: no_lease or startup.", "account", "cause")

// reasonNoOwner labels the time in which an account had no live owner.
const reasonNoOwner risk.Code = "NO_OWNER"

// vacancyMonitor adds the vacancies that this node has seen as the leader to the gate metrics.
type vacancyMonitor struct {
	*gateMonitor

	mu        sync.Mutex
	resumed   bool  // the time before this process started counts
	openSince int64 // monotonic time since which the venue has been open
	seen      map[market.Account]risk.Vacancy
	// delayed is kept back during startup, because Prometheus misses what a counter gains before
	// its first scrape.
	delayed map[market.Account]float64
}

func newVacancyMonitor(g *gateMonitor) *vacancyMonitor {
	return &vacancyMonitor{
		gateMonitor: g, openSince: g.started.Mono, seen: map[market.Account]risk.Vacancy{}, delayed: map[market.Account]float64{},
	}
}

// CountDowntime makes the time before the process started count as unavailable, from each account's last
// lease. Call it before the node starts, if the venue was open when the previous process ended.
func (m *Monitor) CountDowntime() {
	v := m.gates.vacancies
	v.mu.Lock()
	defer v.mu.Unlock()
	v.resumed, v.openSince = true, math.MinInt64/2
}

func (v *vacancyMonitor) sample() {
	engine := v.node.Risk()
	status, all := engine.Status(), engine.Vacancies()
	v.mu.Lock()
	defer v.mu.Unlock()
	now := v.node.Now().Mono
	if v.allClosed.Load() {
		v.resumed, v.openSince = false, now
	}
	open, known := time.Duration(now-v.openSince), v.venueReported() || !v.starting(now)
	for _, a := range all {
		before, listed := v.seen[a.Account]
		if !listed {
			v.count(a.Account, risk.Closed, reasonNoOwner, 0)
		}
		if !known {
			a.Counted = before.Counted
		}
		v.seen[a.Account] = a
		v.delayed[a.Account] += v.sessions.sessionTime(a.Account, min(a.Counted-before.Counted, open), v.node.Now()).Seconds()
		if h := v.histories[a.Account]; h != nil {
			h.mu.Lock()
			h.vacancy = v.sessions.sessionTime(a.Account, min(a.Latest, open), v.node.Now())
			if a.Vacant && a.Latest != before.Latest {
				clear(h.held) // the leader has counted it
			}
			if v.resumed && a.Latest > 0 && status != nil && status.Incarnation != 0 {
				h.started = true // a restart has no grace period
			}
			h.mu.Unlock()
		}
		if late := v.delayed[a.Account]; late > 0 && !v.starting(now) {
			v.count(a.Account, risk.Closed, reasonNoOwner, late)
			v.delayed[a.Account] = 0
		}
	}
}

// venueReported reports whether a feed has said if its venue is open.
func (m *Monitor) venueReported() bool {
	for _, f := range m.feeds {
		if f.reported.Load() {
			return true
		}
	}
	return false
}

// Describe implements prometheus.Collector.
func (*vacancyMonitor) Describe(ch chan<- *prometheus.Desc) { ch <- gatePending }

// Collect implements prometheus.Collector.
func (v *vacancyMonitor) Collect(ch chan<- prometheus.Metric) {
	pending := map[[2]string]float64{}
	v.mu.Lock()
	for a, late := range v.delayed {
		pending[[2]string{string(a), "startup"}] = late
	}
	v.mu.Unlock()
	for a, h := range v.histories {
		h.mu.Lock()
		var sum float64
		for _, elapsed := range h.held {
			sum += elapsed
		}
		h.mu.Unlock()
		pending[[2]string{string(a), "no_lease"}] = sum
	}
	for labels, value := range pending {
		gauges(ch).set(gatePending, value, labels[:]...)
	}
}
