package signals_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node/signals"
	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/strategy"
)

type rig struct {
	*signals.Bus
	now     time.Time
	t       *testing.T
	metrics *telemetry.Metrics
}

func newRig(t *testing.T, queue int) *rig {
	r := &rig{now: time.Unix(1000, 0), t: t, metrics: telemetry.New()}
	r.Bus = signals.New(signals.Config{
		Node: "n1", Run: 1, Queue: queue, Now: func() time.Time { return r.now }, Log: slog.New(slog.DiscardHandler), Metrics: r.metrics,
	})
	return r
}

// run is one run of a strategy.
type run struct {
	*signals.Endpoint
	announced int
	state     error
}

// start begins a run that also receives signals from the past.
func (r *rig) start(name string, topics ...string) *run {
	s := r.startPlain(name)
	s.IncludePast()
	s.Subscribe(topics)
	return s
}

func (r *rig) startPlain(name string, topics ...string) *run {
	s := &run{}
	s.Endpoint = r.Connect(name, func(strategy.Message) error { s.announced++; return nil }, func() error { return s.state })
	s.Subscribe(topics)
	return s
}

// expect receives the queued signals, each as DATA/SEQ/MISSED/FIRST and its marks.
func (r *rig) expect(s *run, want ...string) {
	r.t.Helper()
	var got []string
	for range s.Queued() {
		_ = s.Next(func(x strategy.Signal) error {
			got = append(got, fmt.Sprintf("%s/%d/%d/%t", x.Data, x.Seq, x.Missed, x.First))
			if x.Retained {
				got[len(got)-1] += " retained"
			}
			if x.Warmup {
				got[len(got)-1] += " warm-up"
			}
			return nil
		})
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("received %v, want %v", got, want)
	}
}

func (r *rig) expectCount(want float64, name string, labels ...string) {
	r.t.Helper()
	all, err := r.metrics.Snapshot()
	if got := all.Sum("failshut_signals_"+name+"_total", labels...); err != nil || got != want {
		r.t.Errorf("%s %v = %v (%v), want %v", name, labels, got, err, want)
	}
}

func TestSlowSubscriberLosesTheOldestSignals(t *testing.T) {
	r := newRig(t, 2)
	from, slow, quick := r.start("from", "t"), r.start("slow", "t", "t"), r.start("quick", "t")
	from.Publish("t", "0")
	r.expect(slow, "0/1/0/true")
	r.expect(quick, "0/1/0/true")
	for i := 1; i <= 5; i++ {
		from.Publish("t", strconv.Itoa(i))
		r.expect(quick, fmt.Sprintf("%d/%d/0/false", i, i+1))
	}
	r.expect(slow, "4/5/3/false", "5/6/0/false")
	r.expect(from)
	if slow.announced != 2 {
		t.Errorf("%d mailbox messages, want one for each of two batches", slow.announced)
	}
	r.expectCount(6, "published")
	r.expectCount(3, "dropped", "strategy", "slow", "reason", "overflow")
	r.expectCount(3, "missed")
	r.expectCount(9, "received")
}

func TestRestartsOfStrategies(t *testing.T) {
	r := newRig(t, 8)
	from, to := r.start("from"), r.start("to", "t")
	from.Publish("t", "queued at the crash")
	to.state = actors.ErrFenced
	from.Publish("t", "while down")
	r.expectCount(2, "dropped", "reason", "down")

	again, old := r.start("to", "t"), from
	to.Subscribe([]string{"t"})
	old.state, from = actors.ErrFenced, r.start("from")
	old.Publish("t", "from an abandoned run")
	from.Publish("t", "x")
	r.expect(again, "while down/2/1/true retained", "x/3/0/false")
	r.expect(to)
	r.expectCount(2, "dropped")
}

func TestSignalsOfOtherNodes(t *testing.T) {
	r := newRig(t, 8)
	to := r.start("to", "t")
	r.Forward(func(signals.Message) { t.Error("a signal of another node was forwarded") })
	for _, m := range []struct {
		node     string
		run, seq uint64
	}{{"n2", 7, 4}, {"n2", 7, 7}, {"n2", 7, 7}, {"n2", 7, 5}, {"n3", 7, 1}, {"n2", 8, 2}} {
		r.Deliver(signals.Message{Signal: strategy.Signal{Topic: "t", Data: m.node, Node: m.node, Strategy: "to", Seq: m.seq}, Run: m.run})
	}
	r.expect(to, "n2/4/3/true", "n2/7/2/false", "n3/1/0/true", "n2/2/1/true")
}

func TestTopicsOfAPublisherAreBounded(t *testing.T) {
	r := newRig(t, 8)
	from, to := r.start("from"), r.start("to", "0", "4096")
	for i := range 4097 {
		from.Publish(strconv.Itoa(i), "a")
	}
	from.Publish("0", "b")
	r.expect(to, "a/1/0/true", "b/2/0/false")
	r.expectCount(1, "dropped", "strategy", "from", "reason", "topics")
}
