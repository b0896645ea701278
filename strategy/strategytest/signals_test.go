package strategytest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// relay subscribes to "in" and describes each signal on "out".
type relay struct {
	signal func(c *strategy.Context) error
}

func (r *relay) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.SubscribeSignals("in")
	c.Publish("out", "started")
	return nil
}

func (r *relay) OnSignal(c *strategy.Context, s strategy.Signal) error {
	c.Publish("out", fmt.Sprintf("%s: seq %d, missed %d, first %t", s.Data, s.Seq, s.Missed, s.First))
	if r.signal != nil {
		return r.signal(c)
	}
	return nil
}

func (r *relay) OnStop(c *strategy.Context, _ strategy.Stop) error {
	c.Publish("out", "stopped")
	return nil
}

func TestScriptedSignalsHaveTheSameGapsWithAndWithoutANode(t *testing.T) {
	script := []string{"quote ACME 99 1 101 1", "lost in", "signal in two words", "signal other x", "lost in", "lost in", "signal in b"}
	want := []string{"started", "two words: seq 2, missed 1, first true", "b: seq 5, missed 2, first false", ": seq 6, missed 0, first false"}

	w := strategytest.New(t, failshut.World(), strategy.Define("relay", func() *relay { return &relay{} }), strategytest.Setup{})
	w.Feed(strategytest.Lines(script...))
	w.Feed(strategytest.Lines("signal in"))
	w.ExpectSignals("out", want...)

	var got []string
	for _, s := range strategytest.Handle(t, &relay{}).Tell(append(script, "signal in")...).Published {
		got = append(got, s.Data)
	}
	if !slices.Equal(got, want) {
		t.Errorf("Handle published %q, want %q", got, want)
	}
}

func TestFailedHandlerPublishesNothing(t *testing.T) {
	h := strategytest.Handle(t, &relay{signal: func(*strategy.Context) error { return errors.New("no") }})
	h.Wait(0)
	if e := h.Tell("signal in x"); e.Err == nil || len(e.Published) != 0 {
		t.Errorf("error %v and signals %v, want an error and no signal", e.Err, e.Published)
	}
}

func TestSimultaneousSignalsPlaceSeparateOrders(t *testing.T) {
	h := strategytest.Handle(t, &relay{signal: func(c *strategy.Context) error {
		c.Buy(c.Instruments()[0], market.Unit)
		return nil
	}})
	if e := h.Tell("quote ACME 99 1 101 1", "signal in x", "signal in x"); len(e.Placed) != 2 || e.Placed[0].Cause == e.Placed[1].Cause {
		t.Errorf("placed %v (error %v), want two orders with different idempotency keys", e.Placed, e.Err)
	}
}

func TestSignalMisuseStopsTheStrategy(t *testing.T) {
	for want, misuse := range map[string]func(c *strategy.Context){
		"outside OnStart":           func(c *strategy.Context) { c.SubscribeSignals("late") },
		"ReceivePastSignals called": (*strategy.Context).ReceivePastSignals,
		`invalid topic "a b"`:       func(c *strategy.Context) { c.Publish("a b", "") },
		`invalid topic ""`:          func(c *strategy.Context) { c.Publish("", "") },
		"has 4097 bytes":            func(c *strategy.Context) { c.Publish("t", strings.Repeat("x", strategy.MaxSignalSize+1)) },
		"more than 1024 signals": func(c *strategy.Context) {
			for range 1024 {
				c.Publish("t", "")
			}
		},
	} {
		h := strategytest.Handle(t, &relay{signal: func(c *strategy.Context) error { misuse(c); return nil }})
		if e := h.Tell("signal in x"); e.Err == nil || !strings.Contains(e.Err.Error(), want) {
			t.Errorf("error %v, want %q", e.Err, want)
		}
	}
}

// ownOnSignal has a method of its own with the name of the handler.
type ownOnSignal struct{ Subscribe bool }

func (*ownOnSignal) OnSignal(int) {}

func (s *ownOnSignal) OnStart(c *strategy.Context, _ strategy.Start) error {
	if s.Subscribe {
		c.SubscribeSignals("in")
	}
	return nil
}

func TestOnSignalIsRequiredOnlyToSubscribe(t *testing.T) {
	if err := strategy.Define("own", func() *ownOnSignal { return &ownOnSignal{} }).Check(); err != nil {
		t.Error(err)
	}
	h := strategytest.Handle(t, &ownOnSignal{Subscribe: true})
	if err := h.Wait(0).Err; err == nil || !strings.Contains(err.Error(), "needs the method OnSignal(") {
		t.Errorf("error %v, want the signature of OnSignal", err)
	}
}
