package protostrategy_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/actor/middleware"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/protostrategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

type Dip struct {
	Qty  market.Qty // a parameter
	mode actor.Behavior
}

func (d *Dip) Receive(ctx actor.Context) {
	b, ok := ctx.Message().(feeds.Bar)
	if !ok {
		return
	}
	if protostrategy.Context(ctx).Position(b.Instrument).Qty == 0 {
		d.mode.Become(d.watch)
	} else {
		d.mode.Become(d.hold)
	}
	d.mode.Receive(ctx)
}

func (d *Dip) watch(ctx actor.Context) {
	if b := ctx.Message().(feeds.Bar); b.Close < b.Open {
		protostrategy.Context(ctx).Buy(b.Instrument, d.Qty, strategy.StopLoss(b.Close-b.Close/50))
	}
}

func (d *Dip) hold(ctx actor.Context) {
	if b := ctx.Message().(feeds.Bar); b.Close > b.Open {
		protostrategy.Context(ctx).Target(b.Instrument, 0)
	}
}

var dip = protostrategy.Define("dip", func() *Dip { return &Dip{Qty: 10 * market.Unit} },
	protostrategy.Needs{Bars: true}, middleware.Logger)

func Example() {
	fmt.Println(dip.Name(), dip.Check())
	// Output: dip <nil>
}

func TestDipOfTheGuide(t *testing.T) {
	bars := []string{"bar ACME 101 101 100.01 100.01 500", "bar ACME 100 100 99 99 500", "bar ACME 99 99 99 99 500"}
	outcome := func(more ...string) strategy.Outcome {
		w := strategytest.New(t, failshut.World(), dip, strategytest.Setup{Bars: time.Second})
		w.Feed(strategytest.Lines(append(bars, more...)...))
		return w.Outcome()
	}
	if o := outcome(); o.Positions[acme] != 10*market.Unit || len(o.Stops) != 1 {
		t.Errorf("the venue has %v and the stops %v, want 10 and one stop", o.Positions, o.Stops)
	}
	if o := outcome("bar ACME 99 102 99 102 500", "bar ACME 102 102 102 102 500"); len(o.Positions)+len(o.Stops) > 0 {
		t.Errorf("the venue has %v and the stops %v, want nothing", o.Positions, o.Stops)
	}
}
