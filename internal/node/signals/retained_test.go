package signals_test

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node/signals"
	"github.com/failshut/failshut/strategy"
)

// from returns a signal of the strategy p on the topic t, whose data is its node.
func from(node string, seq uint64, second int64, retained, warmup bool) signals.Message {
	return signals.Message{Run: 7, Signal: strategy.Signal{
		Topic: "t", Strategy: "p", Node: node, Data: node, Seq: seq, Time: time.Unix(second, 0), Retained: retained, Warmup: warmup,
	}}
}

func TestNewSubscriberGetsTheLastSignalOfEachPublisher(t *testing.T) {
	r := newRig(t, 1)
	a, b := r.start("a"), r.start("b")
	a.Publish("t", "old")
	b.Publish("t", "b")
	r.now = r.now.Add(time.Second)
	a.Publish("t", "a")
	a.Publish("other", "x")

	late := r.start("late", "t", "t")
	late.state = actors.ErrNotReady
	b.Publish("t", "overflows")
	b.Publish("t", "new")
	r.expect(late, "b/1/0/true retained", "a/2/1/true retained", "new/3/1/false")
	r.expect(r.start("a", "t"), "new/3/2/true retained") // not its own
}

func TestRetainedSignalIsNeitherRepeatedNorOutOfOrder(t *testing.T) {
	r := newRig(t, 8)
	to := r.start("to", "t")
	for _, m := range []signals.Message{
		from("n2", 1, 10, false, false),
		from("n2", 1, 10, true, false), // the link has opened again
		from("n2", 3, 30, true, false), // and again, after a loss
		from("n2", 2, 20, true, false),
		from("n3", 1, 5, false, true),   // the publisher has moved, and warms up
		from("n3", 1, 25, false, false), // that node's clock is behind
		from("n2", 3, 30, true, false),  // its old node is back
		from("n4", 9, 1, true, false),   // and so is an even older one
	} {
		r.Deliver(m)
	}
	r.expect(to, "n2/1/0/true", "n2/3/1/false retained", "n3/1/0/true")
	r.expect(r.start("late", "t"), "n3/1/0/true retained")
	r.expect(r.start("p", "t")) // the publisher has moved here

	r.Forget("n2", "p", "t")
	r.expect(r.start("late", "t"), "n3/1/0/true retained")
	r.Forget("n3", "p", "t")
	r.expect(r.start("late", "t"))
}

func TestWarmupAfterARestartDoesNotReplaceALaterSignal(t *testing.T) {
	r := newRig(t, 8)
	to, p, past := r.start("to", "t"), r.start("p"), r.now.Add(-time.Hour)
	p.Publish("t", "OnStart")
	p.PublishWarmup("t", "file", past)
	r.start("p").PublishWarmup("t", "file again", past)
	r.expect(to, "OnStart/1/0/true", "file/1/0/false warm-up")
}

func TestPlainSubscriberSeesNoTraceOfThePast(t *testing.T) {
	r := newRig(t, 8)
	p, plain, to := r.start("p"), r.startPlain("plain", "t"), r.start("to", "t")
	for range 2 {
		p.PublishWarmup("t", "w", r.now)
		p.PublishWarmup("t", "w", r.now)
		p.Publish("t", "x")
	}
	r.expect(to, "w/1/0/true warm-up", "w/2/0/false warm-up", "x/1/0/false", "w/3/0/false warm-up", "w/4/0/false warm-up", "x/2/0/false")
	r.Deliver(from("n2", 1, 2000, true, false)) // a link has opened
	r.Deliver(from("n2", 2, 2001, false, false))
	r.expect(plain, "x/1/0/true", "x/2/0/false", "n2/2/1/true")
	r.expect(r.startPlain("late", "t"))
}

func TestLateWarmupSignalDoesNotReplaceALaterOne(t *testing.T) {
	r := newRig(t, 8)
	to := r.start("to", "t")
	r.Deliver(from("n2", 1, 10, false, false))
	r.Deliver(from("n2", 9, 10, false, true)) // After is 0
	r.expect(to, "n2/1/0/true")
}

func TestSignalThatCrashesASubscriberIsWithheld(t *testing.T) {
	r := newRig(t, 8)
	p, to := r.start("p"), r.start("to", "t")
	p.Publish("t", "bad")
	_ = to.Next(func(strategy.Signal) error { return errors.New("crash") })
	r.expect(r.start("to", "t"))
	r.expect(r.start("other", "t"), "bad/1/0/true retained")

	crashAfter := func(d time.Duration, want ...string) {
		t.Helper()
		r.now = r.now.Add(d)
		to = r.start("to")
		to.NoteCrash()
		to.Subscribe([]string{"t"})
		r.expect(to, want...)
	}
	p.Publish("t", "crashes a later handler")
	const again = "crashes a later handler/2/1/true retained"
	crashAfter(0, again)
	crashAfter(time.Hour, again) // not related
	crashAfter(time.Second, again)
	crashAfter(time.Second)
}

func TestRetainedSignalsAreBounded(t *testing.T) {
	r := newRig(t, 8)
	m := from("n2", 1, 10, false, false)
	for n := range 20_000 {
		m.Topic = strconv.Itoa(n)
		r.Deliver(m)
	}
	to := r.start("to", "t")
	r.Deliver(from("n2", 1, 10, false, false))
	r.expect(to, "n2/1/0/true")
	if n := len(r.Retained()); n != 16_384 {
		t.Errorf("%d signals are retained, want 16,384", n)
	}
}
