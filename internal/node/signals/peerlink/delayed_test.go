package peerlink

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/actors/remote"
	"github.com/failshut/failshut/internal/node/signals"
	"github.com/failshut/failshut/strategy"
)

// delayWire is the start of version 2 of the encoding.
const delayWire = "\x00\x00\x00\x00\x00\x00\x01\x00"

func TestDelayedEncoding(t *testing.T) {
	current, _ := decode([]byte(wire))
	past, _ := decodeFrame([]byte(pastWire))
	for encoded, want := range map[string]signals.Message{"\x00" + wire: current, "\x01" + pastWire: past.message} {
		want.Delay = 256
		if got, err := decodeDelayed([]byte(delayWire + encoded)); err != nil || got != want {
			t.Errorf("decoded %+v (%v), want %+v", got, err, want)
		}
	}
	for name, bad := range map[string]string{
		"short header":   delayWire,
		"no signal":      delayWire + "\x01",
		"unknown form":   delayWire + "\x02" + wire,
		"request":        delayWire + "\x01\x01",
		"no delay":       delayWire[:6] + "\x00\x00\x00" + wire,
		"negative delay": "\xff" + delayWire[1:] + "\x00" + wire,
		"endless delay":  "\x7f" + delayWire[1:] + "\x00" + wire,
	} {
		if _, err := decodeDelayed([]byte(bad)); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

func FuzzDecodeDelayed(f *testing.F) {
	f.Add([]byte(delayWire + "\x00" + wire))
	f.Add([]byte(delayWire + "\x01" + pastWire))
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := decodeDelayed(b)
		if err != nil {
			return
		}
		if again, err := encodeDelayed(m); err != nil || !bytes.Equal(again, b) {
			t.Errorf("%x was encoded again as %x (%v)", b, again, err)
		}
	})
}

// receiveUntil returns what e handles up to the signal with the data last. Unlike a subscriber, it also
// sees the duplicates in the queue.
func (n *network) receiveUntil(e *signals.Endpoint, last string) (got []string) {
	n.t.Helper()
	done := false
	n.until(last, func() bool {
		for range e.Queued() {
			text := "duplicate"
			_ = e.Next(func(x strategy.Signal) error {
				text = fmt.Sprint(x.Data, " ", e.CurrentDelay(), " ", x.Missed, x.Retained)
				done = done || x.Data == last
				return nil
			})
			got = append(got, text)
		}
		return done
	})
	return got
}

func TestSignalKeepsItsDelayOnAnotherNode(t *testing.T) {
	n := newNetwork(t)
	n1, n2 := n.bus("n1", "p"), n.bus("n2", "p")
	p, to := connect(n1, "p"), connect(n2, "to", "t")
	p.PublishAt("t", "retained", time.Time{}, 7*time.Second)
	n.link("n1", n1)
	n.link("n2", n2)
	got := n.receiveUntil(to, "retained")
	p.PublishAt("t", "delayed", time.Time{}, 8*time.Second)
	p.Publish("t", "timely")
	got = append(got, n.receiveUntil(to, "timely")...)
	if want := []string{"retained 7s 0 true", "delayed 8s 0 false", "timely 0s 0 false"}; !slices.Equal(got, want) {
		t.Errorf("received %q, want %q", got, want)
	}
}

// The peer exposes and sends only what a node of 0.5.0 does.
func TestNodeWithoutDelaysExchangesEverySignalOnce(t *testing.T) {
	n := newNetwork(t)
	old, err := remote.Start(n.config("n2"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = old.Close() })
	oldBus, bus := n.bus("n2", "p"), n.bus("n1", "p")
	if _, err := remote.Expose(old, "signals", codec, func(_ actors.Trace, d remote.Delivery[signals.Message]) error {
		d.Message.Node = d.From
		oldBus.Deliver(d.Message)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if _, err := remote.Expose(old, "signals-past", pastCodec, func(_ actors.Trace, d remote.Delivery[frame]) error {
		if d.Message.kind == frameSignal {
			oldBus.Deliver(d.Message.message)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	p, onOld, onNew := connect(bus, "p"), connect(oldBus, "to", "t"), connect(bus, "to", "back")
	p.PublishAt("t", "retained", time.Time{}, 7*time.Second)
	n.link("n1", bus)
	got := n.receiveUntil(onOld, "retained")
	p.PublishAt("t", "delayed", time.Time{}, 8*time.Second)
	p.Publish("t", "timely")
	got = append(got, n.receiveUntil(onOld, "timely")...)

	back, err := remote.NewRef(old, "n1", "signals", codec)
	if err != nil {
		t.Fatal(err)
	}
	reply := signals.Message{Signal: strategy.Signal{Topic: "back", Strategy: "q", Data: "reply", Seq: 1, Time: time.Unix(9, 0)}}
	n.until("the link back", func() bool { return back.Tell(reply) == nil })
	got = append(got, n.receiveUntil(onNew, "reply")...)
	if want := []string{"retained 0s 0 true", "delayed 0s 0 false", "timely 0s 0 false", "reply 0s 0 false"}; !slices.Equal(got, want) {
		t.Errorf("received %q, want %q", got, want)
	}
}
