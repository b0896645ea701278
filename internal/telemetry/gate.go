package telemetry

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/failshut/failshut/internal/telemetry/series"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

var (
	gateSeconds = counter("gate_seconds_total",
		"Service time that an account's gate spent in each mode.", "account", "mode")
	gateClosedSeconds = counter("gate_closed_seconds_total",
		"Service time in which an account's gate was not OPEN, by the strictest reason.", "account", "reason")
	gateClosures = counter("gate_closures_total", "Times an account's gate left the mode OPEN.", "account")
	gateChanges  = counter("gate_changes_total",
		"Mode changes of an account's gate, by new mode and reason.", "account", "mode", "reason")
	termOpen = histogram("term_open_seconds",
		"Time for which a leader election kept an account's gate from being OPEN. "+
			"After a takeover, it counts from when this node gained the account.", series.SlowBuckets)
)

// pausedAfter is the time between two samples above which the process must have been paused.
const pausedAfter = time.Second

// gateMonitor measures gate availability.
type gateMonitor struct {
	*Monitor
	closedSeconds, changes *prometheus.CounterVec
	termOpen               Timer
	terms                  atomic.Uint64                   // Raft terms seen so far
	histories              map[market.Account]*gateHistory // read-only
}

// gateHistory is the last observed state of one account's gate.
type gateHistory struct {
	account  market.Account
	seconds  [risk.Open + 1]prometheus.Counter
	closures prometheus.Counter

	mu      sync.Mutex
	at      int64 // monotonic time of the observation
	owned   bool
	mode    risk.Mode
	reason  risk.Code
	started bool // startup is over: the gate has been OPEN, or the node has been a standby

	closedAt int64  // start of the current closure
	timed    bool   // the closure counts as a failover if it spans a new term
	terms    uint64 // gateMonitor.terms when the gate last opened; 0 for a standby
}

func newGateMonitor(mon *Monitor) *gateMonitor {
	m := mon.metrics
	g := &gateMonitor{
		Monitor: mon, closedSeconds: m.counters(gateClosedSeconds), changes: m.counters(gateChanges),
		termOpen: m.timer(termOpen), histories: map[market.Account]*gateHistory{},
	}
	for _, a := range mon.node.Accounts {
		h := &gateHistory{account: a, closures: m.counter(gateClosures, string(a))}
		for mode := range risk.Open + 1 {
			h.seconds[mode] = m.counter(gateSeconds, string(a), mode.String())
		}
		g.histories[a] = h
	}
	return g
}

func (g *gateMonitor) sample() {
	for _, h := range g.histories {
		g.observe(h)
	}
}

// changed records a mode change at once, so that closures shorter than the sampling interval count.
func (g *gateMonitor) changed(a market.Account) {
	if h := g.histories[a]; h != nil {
		g.observe(h)
	}
}

// observe reads the mode under the lock, so that a sample cannot overwrite a later hook's result.
func (g *gateMonitor) observe(h *gateHistory) {
	h.mu.Lock()
	defer h.mu.Unlock()
	engine, now := g.node.Risk(), g.node.Now()
	owned, mode, reason := engine.Here(h.account), risk.Closed, risk.CodeNoAccount
	if owned {
		var why []risk.Reason
		mode, why = engine.Mode(h.account, now)
		if reason = ""; len(why) > 0 {
			reason = why[0].Code
		}
	}
	g.addTime(h, now.Mono, mode, reason)
	if mode != h.mode {
		g.countChange(h, now.Mono, mode, reason)
	}
	// Ownership is settled once the node is registered in the ledger.
	if s := engine.Status(); !owned && s != nil && s.Incarnation != 0 {
		h.started, h.timed, h.closedAt, h.terms = true, true, now.Mono, 0
	}
	if reason == risk.CodeTripped || !g.inService() {
		h.timed = false
	}
	h.at, h.owned, h.mode, h.reason = now.Mono, owned, mode, reason
}

// addTime books the time since the last observation to the mode seen then. A pause that ends with
// the gate restricted is booked to that restriction instead.
func (g *gateMonitor) addTime(h *gateHistory, now int64, mode risk.Mode, reason risk.Code) {
	if !h.owned || !g.inService() || !h.started && g.starting(now) {
		return
	}
	if mode == risk.Open || now-h.at <= int64(pausedAfter) {
		mode, reason = h.mode, h.reason
	}
	elapsed := seconds(h.at, now)
	h.seconds[mode].Add(elapsed)
	if mode != risk.Open {
		g.closedSeconds.WithLabelValues(string(h.account), string(reason)).Add(elapsed)
	}
}

func (g *gateMonitor) countChange(h *gateHistory, now int64, mode risk.Mode, reason risk.Code) {
	g.changes.WithLabelValues(string(h.account), mode.String(), string(reason)).Inc()
	switch {
	case h.mode == risk.Open:
		h.closures.Inc()
		h.closedAt, h.timed = now, true
	case mode == risk.Open:
		terms := g.terms.Load()
		if h.timed && terms != h.terms {
			g.termOpen.Observe(time.Duration(now - h.closedAt))
		}
		h.started, h.terms = true, terms
	}
}
