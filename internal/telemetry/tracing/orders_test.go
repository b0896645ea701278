package tracing

import (
	"bytes"
	"cmp"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

const us = time.Microsecond

type testClock struct{ mono atomic.Int64 }

func (c *testClock) Mono() int64    { return c.mono.Load() }
func (c *testClock) Now() time.Time { return time.Unix(1_800_000_000, c.Mono()) }

// fixture drives a Tracer's hooks as an order manager does.
type fixture struct {
	*Tracer
	tb    testing.TB
	clock testClock
	deps  orders.Deps
	log   bytes.Buffer
}

func newFixture(tb testing.TB, cfg Config) *fixture {
	f := &fixture{tb: tb}
	cfg.Cluster, cfg.Node, cfg.Slow = "prod", cmp.Or(cfg.Node, "n1"), time.Millisecond
	cfg.Clock, cfg.Metrics, cfg.Log = &f.clock, telemetry.New(), slog.New(slog.NewTextHandler(&f.log, nil))
	f.Tracer = New(cfg)
	tb.Cleanup(f.Close)
	f.deps = f.InstrumentOrders(orders.Deps{Options: orders.Options{Account: "A1"}})
	return f
}

func (f *fixture) after(d time.Duration) int64 { return f.clock.mono.Add(int64(d)) }

func (f *fixture) decide(id market.ClOrdID, refusal orders.Reason) {
	in := risk.Intent{ID: id, Strategy: "s", Side: market.Buy, Qty: 5e9, Read: f.after(us), Decided: f.after(20 * us)}
	f.deps.Events.Decided(in, orders.Timing{
		Submitted: f.after(30 * us), Dequeued: f.after(10 * us), Attempted: f.Mono(),
		CheckStart: f.Mono(), CheckEnd: f.after(10 * us), Checked: true,
	}, refusal)
	if refusal != "" {
		f.deps.Listener(orders.Event{Kind: orders.EventRefused, Request: id, Reason: refusal})
	}
}

func (f *fixture) send(id market.ClOrdID, sync time.Duration) {
	f.decide(id, "")
	f.after(sync)
	f.deps.Events.Durable(id, sync)
	f.after(10 * us)
	f.deps.Events.Sent(orders.New{ID: id}, risk.Reading{})
}

func (f *fixture) report(id market.ClOrdID, after time.Duration, kind orders.EventKind) {
	f.after(after)
	e := orders.Event{Kind: kind, Order: id}
	if kind == orders.EventFill {
		e.LastQty, e.LastPx = 5e9, 100e9
	}
	f.deps.Listener(e)
}

func (f *fixture) trade(id market.ClOrdID) {
	f.send(id, 120*us)
	f.report(id, 80*us, orders.EventAccepted)
	f.report(id, 20*us, orders.EventFill)
	f.report(id, 0, orders.EventClosed)
}

func (f *fixture) trace(key string) Trace {
	f.tb.Helper()
	trace, ok := f.Lookup(key)
	if !ok {
		f.tb.Fatalf("no trace of %s", key)
	}
	return trace
}

func (f *fixture) metric(name string) float64 {
	f.tb.Helper()
	s, err := f.cfg.Metrics.Snapshot()
	if err != nil {
		f.tb.Fatal(err)
	}
	return s.Sum("failshut_" + name)
}

func (f *fixture) wantMetric(name string, want float64) {
	f.tb.Helper()
	if got := f.metric(name); got != want {
		f.tb.Errorf("%s = %v, want %v", name, got, want)
	}
}

func orderIDs(n int) (ids []market.ClOrdID) {
	for i := range n {
		ids = append(ids, market.ClOrdID(fmt.Sprintf("O%015d", i)))
	}
	return ids
}

func TestOrderWaterfallAndLatencies(t *testing.T) {
	f := newFixture(t, Config{})
	f.trade("O1")
	want := "trace " + OrderTraceID("O1") + ` on n1 at 2027-01-15T08:00:00.000001Z
account=A1 order=O1 qty=5 side=buy strategy=s

SPAN               START  DURATION  TIMELINE
order              0s     300µs     |##############################|
  feed.receive     0s     20µs      |##                            |
  strategy.handle  20µs   30µs      |  ###                         |
  orders.queue     50µs   10µs      |     #                        |
  risk.check       60µs   10µs      |      #                       |
  journal.sync     70µs   120µs     |       ############           |
  order.send       190µs  10µs      |                   #          |
  venue.ack        200µs  80µs      |                    ########  |
  venue.fill       300µs  0s        |                             #| price=100 qty=5
`
	for _, key := range []string{"O1", OrderTraceID("O1")} {
		if got := f.trace(key).Waterfall(); got != want {
			t.Errorf("waterfall of %s:\n%swant:\n%s", key, got, want)
		}
	}
	f.wantMetric("tick_to_order_seconds_sum", 200e-6)
	f.wantMetric("gate_check_seconds_sum", 10e-6)
	f.wantMetric("order_ack_seconds_sum", 80e-6)
}

func TestUnusualOrdersOutliveOrdinaryOnes(t *testing.T) {
	f := newFixture(t, Config{})
	f.trade("ordinary")
	f.send("slow disk", 2*time.Millisecond)
	f.send("slow venue", us)
	f.report("slow venue", 51*time.Millisecond, orders.EventAccepted)
	f.decide("refused", "LIMIT")
	f.send("rejected", us)
	f.report("rejected", us, orders.EventRejected)
	f.send("resting", us)
	f.send("late", us)
	for _, id := range orderIDs(maxRecent) {
		f.trade(id)
	}
	f.report("resting", us, orders.EventUnknown)
	f.report("late", us, orders.EventAccepted)
	f.wantMetric("order_ack_seconds_count", maxRecent+3)
	for id, want := range map[string]string{
		"late": "slow", "slow disk": "slow", "slow venue": "slow", "refused": "rejected", "rejected": "rejected", "resting": "unknown",
	} {
		if got := f.trace(id).Spans[0].Attributes["failshut.kept"]; got != want {
			t.Errorf("%s was kept as %q, want %q", id, got, want)
		}
	}
	if _, ok := f.Lookup("ordinary"); ok {
		t.Error("the ordinary order was not evicted")
	}
}

func TestSamplingKeepsTheConfiguredShare(t *testing.T) {
	f := newFixture(t, Config{SampleBps: 1000})
	for _, id := range orderIDs(10_000) {
		f.decide(id, "")
	}
	if kept := f.store.kept.next; kept < 700 || kept > 1300 { // ten standard deviations
		t.Errorf("kept %d of 10000 orders, want about 1000", kept)
	}
}

func TestStoreIsBounded(t *testing.T) {
	f := newFixture(t, Config{SampleBps: 5000})
	for _, id := range orderIDs(3 * (maxRecent + maxKept)) {
		f.decide(id, "")
	}
	if n := len(f.store.byID); n > maxRecent+maxKept {
		t.Errorf("the store holds %d traces", n)
	}
	f.send("large", us)
	for range 100 {
		f.report("large", us, orders.EventFill)
	}
	if s := f.trace("large").Spans; len(s) != 1+maxSteps || s[0].Attributes["failshut.omitted_spans"] != "43" {
		t.Errorf("107 steps gave %d spans and %v", len(s), s[0].Attributes)
	}
}

func TestRefusalsAreRateLimitedButAlwaysTimed(t *testing.T) {
	f := newFixture(t, Config{})
	for _, id := range orderIDs(100) {
		f.decide(id, "LIMIT")
	}
	f.after(time.Second)
	f.decide("later", "LIMIT")
	f.wantMetric("traces_dropped_total", 100-refusalsPerSecond)
	f.wantMetric("gate_check_seconds_count", 101)
	if got := f.trace("later").Waterfall(); !strings.Contains(got, "reason=LIMIT") || !strings.Contains(got, "error=refused") {
		t.Errorf("the trace lacks the refusal:\n%s", got)
	}
}

func TestSlowOrdersAreRateLimitedButAlwaysTimed(t *testing.T) {
	f := newFixture(t, Config{})
	for _, id := range orderIDs(100) {
		f.send(id, 2*time.Millisecond)
	}
	f.wantMetric("traces_dropped_total", 100-slowPerSecond)
	f.wantMetric("tick_to_order_seconds_count", 100)
	f.send("rejected", 2*time.Millisecond)
	f.report("rejected", us, orders.EventRejected)
	f.after(time.Second)
	f.send("later", 2*time.Millisecond)
	for id, want := range map[string]string{"rejected": "rejected", "later": "slow"} {
		if got := f.trace(id).Spans[0].Attributes["failshut.kept"]; got != want {
			t.Errorf("%s was kept as %q, want %q", id, got, want)
		}
	}
}

func TestExemplarsPointOnlyAtKeptTraces(t *testing.T) {
	f := newFixture(t, Config{Exemplars: true})
	f.send("slow", 2*time.Millisecond)
	f.trade("ordinary")
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/metrics", nil)
	r.Header.Set("Accept", "application/openmetrics-text")
	f.cfg.Metrics.Handler().ServeHTTP(w, r)
	if body := w.Body.String(); strings.Count(body, "trace_id=") != 1 || !strings.Contains(body, OrderTraceID("slow")) {
		t.Errorf("want one exemplar, for the slow order:\n%s", body)
	}
}

func TestUnsampledOrderDoesNotAllocate(t *testing.T) {
	f := newFixture(t, Config{Exemplars: true})
	ids, next := orderIDs(4*maxRecent), 0
	const batch = 100 // AllocsPerRun rounds down, so a run covers many orders
	allocs := testing.AllocsPerRun(len(ids)/batch-1, func() {
		for range batch {
			f.trade(ids[next])
			next++
		}
	})
	if allocs != 0 {
		t.Errorf("%d orders allocate %v times", batch, allocs)
	}
}

func BenchmarkOrder(b *testing.B) {
	for name, bps := range map[string]int{"unsampled": 0, "sampled": 10_000} {
		b.Run(name, func(b *testing.B) {
			f, ids := newFixture(b, Config{SampleBps: bps, Exemplars: true}), orderIDs(4*maxRecent)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				f.trade(ids[i%len(ids)])
			}
		})
	}
}
