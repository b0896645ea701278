package telemetry

import (
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/failshut/failshut/internal/telemetry/series"
	"github.com/failshut/failshut/risk"
)

var (
	trips       = counter("trips_total", "Kill switch trips since the process started.")
	killSeconds = histogram("kill_seconds",
		"Time from a CLOSED trip until its scope has no live orders (drained; recorded after 10 s at the latest), "+
			"and until the venue confirms that (confirmed).",
		series.SlowBuckets, "stage")
)

const (
	maxKills    = 64              // trips that are timed at once
	killTimeout = 5 * time.Minute // the highest bucket bound; a slower trip is recorded when it passes

	// drainTimeout is shorter, so that a stuck trip alerts promptly. It limits the SLO's threshold.
	drainTimeout = 10 * time.Second
)

// killMonitor measures how long the kill switch takes to act.
type killMonitor struct {
	*Monitor
	trips              prometheus.Counter
	drained, confirmed Timer
	incoming           chan *kill

	mu      sync.Mutex
	pending []*kill
}

// kill is a trip that the venue has not confirmed yet.
type kill struct {
	latch   risk.Latch
	at      risk.Reading
	drained bool
}

func newKillMonitor(mon *Monitor) *killMonitor {
	m := mon.metrics
	return &killMonitor{
		Monitor: mon, trips: m.counter(trips), incoming: make(chan *kill, maxKills),
		drained: m.timer(killSeconds, "drained"), confirmed: m.timer(killSeconds, "confirmed"),
	}
}

func (k *killMonitor) tripped(l risk.Latch) {
	if int64(l.At) < k.started.Wall {
		return // restored from disk or replayed from the log
	}
	k.trips.Inc()
	if l.Mode != risk.Closed || !k.inService() {
		return
	}
	select {
	case k.incoming <- &kill{latch: l, at: k.node.Now()}:
	default:
	}
}

func (k *killMonitor) sample() {
	k.mu.Lock()
	defer k.mu.Unlock()
	for len(k.incoming) > 0 && len(k.pending) < maxKills {
		k.pending = append(k.pending, <-k.incoming)
	}
	k.pending = slices.DeleteFunc(k.pending, k.advance)
}

// advance records the stages that a trip has reached, and reports whether it is finished. A trip
// that is reset or times out is recorded with its duration so far.
func (k *killMonitor) advance(t *kill) (finished bool) {
	engine, scope := k.node.Risk(), t.latch.Scope
	affected, drained := false, true
	for _, a := range k.node.Accounts {
		if engine.Here(a) && (scope.Account == risk.All || scope.Account == string(a)) {
			s := k.node.Status(a)
			left := s.LiveIn(scope)
			if t.latch.KeepsStops(k.node.KeepStops) {
				left -= s.KeptIn(scope)
			}
			affected, drained = true, drained && s.At.Mono > t.at.Mono && left == 0
		}
	}
	if !affected {
		return true
	}
	took := time.Duration(k.node.Now().Mono - t.at.Mono)
	latched := slices.ContainsFunc(engine.Latches(), func(l risk.Latch) bool { return l.ID == t.latch.ID })
	finished = !latched || took > killTimeout || k.node.Confirmed(t.latch, t.at)
	if !t.drained && (drained || finished || took > drainTimeout) {
		t.drained = true
		k.drained.Observe(took)
	}
	if finished {
		k.confirmed.Observe(took)
	}
	return finished
}
