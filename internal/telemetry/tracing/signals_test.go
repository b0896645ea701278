package tracing

import (
	"encoding/hex"
	"testing"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

func TestPublisherDecidesWhetherASignalAndItsOrdersAreTraced(t *testing.T) {
	from, to := newFixture(t, Config{SampleBps: 10_000}), newFixture(t, Config{Node: "n2"})
	s := &strategy.Signal{Topic: "t", Strategy: "a", Node: "n1", Seq: 1}
	if got := to.SignalPublished(actors.Trace{}, s); got.Sampled() {
		t.Errorf("trace %v with sample_bps 0, want none", got)
	}
	sent := from.SignalPublished(actors.Trace{}, s)
	handling, end := to.SignalReceived(sent, "s", s)
	to.SignalOrdered(handling, "s", risk.Cause{})
	to.after(us)
	to.SignalPublished(handling, s)
	end(nil)
	to.send("first", us)
	to.send("second", us)

	id := hex.EncodeToString(sent.ID[:])
	a, _ := from.Lookup(id)
	b, _ := to.Lookup(id)
	if len(a.Spans) != 1 || len(b.Spans) != 2 || b.Spans[0].Parent != a.Spans[0].ID || b.Spans[1].Parent != b.Spans[0].ID {
		t.Errorf("spans %+v and %+v, want publish, handle and publish, each the parent of the next", a.Spans, b.Spans)
	}
	for order, want := range map[string]string{"first": id, "second": ""} {
		if o, _ := to.Lookup(order); o.Spans[0].Attributes["failshut.signal_trace"] != want {
			t.Errorf("order %s has attributes %v, want signal_trace %q", order, o.Spans[0].Attributes, want)
		}
	}
}
