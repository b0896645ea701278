package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/failshut/failshut/internal/telemetry/series"
)

var (
	tickToOrder = histogram("tick_to_order_seconds",
		"Time from receiving market data until the resulting order is passed to the venue session.", series.FastBuckets, "account")
	gateCheck = histogram("gate_check_seconds", "Duration of the pre-trade risk check.", series.FastBuckets, "account")
	orderAck  = histogram("order_ack_seconds",
		"Time from sending an order until the venue's first response.", series.FastBuckets, "account")
)

// OrderLatency holds the latency histograms of one account.
type OrderLatency struct{ TickToOrder, GateCheck, Ack Timer }

// OrderLatency returns an account's latency histograms. Call it once and keep the result.
func (m *Metrics) OrderLatency(account string) OrderLatency {
	return OrderLatency{m.timer(tickToOrder, account), m.timer(gateCheck, account), m.timer(orderAck, account)}
}

// Timer is a histogram of durations. It is safe for concurrent use.
type Timer struct{ histogram prometheus.Observer }

// Observe records d without allocating.
func (t Timer) Observe(d time.Duration) { t.histogram.Observe(d.Seconds()) }

// ObserveTraced records d with an exemplar that links to a trace.
func (t Timer) ObserveTraced(d time.Duration, traceID string) {
	t.histogram.(prometheus.ExemplarObserver).ObserveWithExemplar(d.Seconds(), prometheus.Labels{"trace_id": traceID})
}
