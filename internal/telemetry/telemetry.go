// Package telemetry exports a node's Prometheus metrics, and is the only package that imports
// Prometheus. It counts events through hooks and reads published snapshots at scrape time, so a
// scrape never delays an order. To bound cardinality, mailboxes are labelled by class and
// supervised children by their path in the static tree.
package telemetry

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// Source supplies the values read at each scrape. Its functions may be nil and must not wait for an
// actor.
type Source struct {
	Boxes       func() []actors.BoxStats
	Quarantined func(visit func(account, kind string, n int)) // quarantined messages
	Users       func() []strategy.Meter                       // metrics defined by strategies
	Tree        func() *supervision.Snapshot                  // returns nil before the tree starts; requires Now
	Labels      func() *PathLabels                            // returns nil before the tree starts
	Now         func() time.Time                              // the supervision tree's clock
	Cluster     func() (Cluster, bool)                        // returns false if the node runs without Raft

	Certificate func(visit func(days int, expires time.Time)) // the admin certificate, if any
}

// Metrics holds the registry of one process.
type Metrics struct {
	registry     *prometheus.Registry
	tree         *tree
	refused      *prometheus.CounterVec
	gateRefusals *prometheus.CounterVec
	fills        prometheus.Counter
	source       atomic.Pointer[Source]

	strategies       *strategies
	signals          *signalVectors
	programs         programVectors
	failedHandshakes prometheus.Counter
	lostEvents       prometheus.Counter

	mu      sync.Mutex
	vectors map[string]prometheus.Collector // by name
}

var (
	boxDepth    = desc("mailbox_queued", "Messages waiting in mailboxes.", "class", "lane")
	boxCapacity = desc("mailbox_capacity", "Capacity of a lane, summed over the mailboxes of a class.", "class", "lane")
	boxAccepted = desc("mailbox_accepted_total", "Messages accepted; equals handled + dropped + queued.", "class", "lane")
	boxHandled  = desc("mailbox_handled_total", "Messages handled.", "class", "lane")
	boxDropped  = desc("mailbox_dropped_total", "Accepted messages that were not handled, by reason.", "class", "lane", "reason")
	boxRefused  = desc("mailbox_refused_total", "Messages that a mailbox rejected, by reason.", "class", "lane", "reason")
	quarantined = desc("set_aside", "Order events and market data messages quarantined after repeatedly crashing a strategy.", "account", "kind")
	certificate = desc("certificate_days_left", "Whole days until the admin TLS certificate expires. Deprecated: use failshut_certificate_expiry_timestamp_seconds.")

	certificateExpiry = desc("certificate_expiry_timestamp_seconds",
		"Unix time at which the admin or cluster TLS certificate expires. Absent without TLS.", "listener")
)

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("failshut_"+name, help, labels, nil)
}

// New returns a registry with all metrics. Call Read to connect it to a node.
func New() *Metrics {
	m := &Metrics{
		registry:     prometheus.NewRegistry(),
		tree:         newTree(),
		vectors:      map[string]prometheus.Collector{},
		refused:      prometheus.NewCounterVec(prometheus.CounterOpts{Name: "failshut_refused_total", Help: "Orders refused, by reason."}, []string{"reason"}),
		gateRefusals: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "failshut_gate_refusals_total", Help: "Rejections by the risk gate. An order that waits for capacity may count more than once."}, []string{"code", "scope"}),
		fills:        prometheus.NewCounter(prometheus.CounterOpts{Name: "failshut_fills_total", Help: "Executions, excluding duplicates."}),

		failedHandshakes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "failshut_handshakes_refused_total", Help: "Failed TLS handshakes on the admin listener.",
		}),
	}
	m.lostEvents = m.counter(counter("strategy_events_lost_total",
		"Order events that did not fit in a strategy's mailbox. The strategy restarts from the journal."))
	m.strategies, m.signals = newStrategies(m.registry), m.newSignalVectors()
	m.programs = m.newProgramVectors()
	m.registry.MustRegister(m.tree.collectors()...)
	m.registry.MustRegister(m.refused, m.gateRefusals, m.fills, m.failedHandshakes, collector{m}, treeCollector{m}, userCollector{m}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

// Read sets the source for later scrapes.
func (m *Metrics) Read(s Source) { m.source.Store(&s) }

// WatchAudit exports the state of the audit log. Call it at most once.
func (m *Metrics) WatchAudit(writable func() bool) {
	opts := prometheus.GaugeOpts{
		Name: "failshut_audit_writable", Help: "0 while audit log writes fail or hang, which blocks actions that can add risk.",
	}
	m.registry.MustRegister(prometheus.NewGaugeFunc(opts, func() float64 {
		if writable() {
			return 1
		}
		return 0
	}))
}

// WatchLog exports the losses of the process log. Call it at most once.
func (m *Metrics) WatchLog(dropped func() uint64) {
	opts := prometheus.CounterOpts{
		Name: "failshut_log_dropped_total", Help: "Lines missing from the log, because its reader was blocked, slow or gone.",
	}
	m.registry.MustRegister(prometheus.NewCounterFunc(opts, func() float64 { return float64(dropped()) }))
}

// WatchRecording exports the losses of a feed's recording. Call it at most once for each feed.
func (m *Metrics) WatchRecording(feed string, lost func() uint64) {
	opts := prometheus.CounterOpts{
		Name: "failshut_feed_record_lost_total", ConstLabels: prometheus.Labels{"feed": feed},
		Help: "Inputs missing from the recording of the feed in the label `feed`, because its disk was slow, full or failing.",
	}
	m.registry.MustRegister(prometheus.NewCounterFunc(opts, func() float64 { return float64(lost()) }))
}

// Refused counts an order that was refused.
func (m *Metrics) Refused(reason string) { m.refused.WithLabelValues(reason).Inc() }

// GateRefused counts a rejection by the risk gate.
func (m *Metrics) GateRefused(no risk.Refusal) {
	m.gateRefusals.WithLabelValues(string(no.Code), scopeLabel(no.Scope)).Inc()
}

// EventLost counts an order event that did not fit in its strategy's mailbox.
func (m *Metrics) EventLost() { m.lostEvents.Inc() }

// Filled counts an execution.
func (m *Metrics) Filled() { m.fills.Inc() }

// HandshakeFailed counts a failed TLS handshake.
func (m *Metrics) HandshakeFailed() { m.failedHandshakes.Inc() }

// collector reads the source at each scrape. It is a separate type to keep Prometheus out of this
// package's API.
type collector struct{ *Metrics }

// Describe implements prometheus.Collector.
func (m collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		boxDepth, boxCapacity, boxAccepted, boxHandled, boxDropped, boxRefused, quarantined, certificate, certificateExpiry,
		clusterLed, clusterRefused, clusterDays, raftLeader, raftApplied, raftLag,
	} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (m collector) Collect(ch chan<- prometheus.Metric) {
	s := m.source.Load()
	if s == nil {
		return
	}
	if s.Boxes != nil {
		collectBoxes(ch, s.Boxes())
	}
	out := gauges(ch)
	if s.Quarantined != nil {
		s.Quarantined(func(account, kind string, n int) { out.set(quarantined, float64(n), account, kind) })
	}
	if s.Certificate != nil {
		s.Certificate(func(days int, expires time.Time) {
			out.set(certificate, float64(days))
			out.set(certificateExpiry, float64(expires.Unix()), "admin")
		})
	}
	if s.Cluster != nil {
		if c, ok := s.Cluster(); ok {
			c.collect(out)
		}
	}
}

type laneKey struct {
	class string
	lane  mailbox.Lane
}

func collectBoxes(ch chan<- prometheus.Metric, boxes []actors.BoxStats) {
	sums := map[laneKey]mailbox.LaneStats{}
	for _, b := range boxes {
		for i, s := range b.Lanes {
			if s.Cap == 0 && s.Offered == 0 {
				continue
			}
			k := laneKey{string(b.Class), mailbox.Lane(i + 1)}
			sum := sums[k].Add(s)
			sum.Cap = sums[k].Cap + s.Cap
			sums[k] = sum
		}
	}
	for k, s := range sums {
		class, lane := k.class, k.lane.String()
		ch <- prometheus.MustNewConstMetric(boxDepth, prometheus.GaugeValue, float64(s.Queued), class, lane)
		ch <- prometheus.MustNewConstMetric(boxCapacity, prometheus.GaugeValue, float64(s.Cap), class, lane)
		ch <- prometheus.MustNewConstMetric(boxAccepted, prometheus.CounterValue, float64(s.Accepted), class, lane)
		ch <- prometheus.MustNewConstMetric(boxHandled, prometheus.CounterValue, float64(s.Handled), class, lane)
		for reason, n := range s.Dropped.All() {
			ch <- prometheus.MustNewConstMetric(boxDropped, prometheus.CounterValue, float64(n), class, lane, reason.String())
		}
		for reason, n := range s.Refused.All() {
			ch <- prometheus.MustNewConstMetric(boxRefused, prometheus.CounterValue, float64(n), class, lane, reason.String())
		}
	}
}
