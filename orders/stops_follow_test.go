package orders_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// withoutStop is stopBench once the strategy has cancelled the stop.
func withoutStop(t *testing.T) *bench {
	b, stop := stopBench(t)
	b.handle(orders.CancelOrder{Strategy: strategy, Cause: intent(2).Cause})
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	return b
}

// setLevel asks for the level of the position, and returns the order that follows.
func (b *bench) setLevel(price market.Price) orders.New {
	b.t.Helper()
	sent := len(b.wire.placed)
	b.handle(orders.Place{Intent: risk.Intent{Strategy: strategy, Instrument: acme, Side: market.Sell, Type: market.Stop, Protect: price}})
	b.tickFor(100 * time.Millisecond)
	if len(b.wire.placed) != sent+1 {
		b.t.Fatalf("the orders are %+v, want one more; the last event is %+v", b.wire.placed, b.last())
	}
	return b.wire.placed[sent]
}

func TestLevelLeavesAStopThatTheVenueHasRestated(t *testing.T) {
	b := withoutStop(t)
	stop := b.setLevel(46 * dollar)
	b.hear(stopReport(stop, orders.ExecNew, orders.StatusNew))
	restated := stopReport(stop, orders.ExecRestated, orders.StatusNew)
	restated.ExecID = "R1"
	restated.StopPrice = 45 * dollar
	b.hear(restated)
	b.tickFor(5 * time.Second)
	if o := b.order(stop.ID); o.Trigger != 45*dollar || len(b.wire.cancelled) != 1 {
		t.Errorf("the stop is %+v after the cancels %+v, want it open at 45", o, b.wire.cancelled)
	}
}

func TestExitDoesNotSellBesideTheOrderThatClosesAPassedLevel(t *testing.T) {
	b := withoutStop(t)
	closing := b.setLevel(51 * dollar)
	sent := len(b.wire.placed)
	exit := intent(3)
	exit.Side = market.Sell
	exit.TIF = market.IOC
	exit.Marketable = true
	b.handle(orders.Place{Intent: exit})
	b.commit()
	b.hear(fill(closing, "E2", 10*market.Unit, 10*market.Unit))
	b.tickFor(time.Second)
	if e := b.last(); len(b.wire.placed) != sent || e.Reason != orders.Reason(risk.CodeReduceOnly) {
		t.Errorf("the further orders are %+v and the last event is %+v, want none and REDUCE_ONLY", b.wire.placed[sent:], e)
	}
}

// restateLevel sets a level of 46, whose stop the venue then restates at 48.
func restateLevel(t *testing.T, reason orders.RestateReason, shares market.Qty) *bench {
	b := withoutStop(t)
	stop := b.setLevel(46 * dollar)
	b.hear(stopReport(stop, orders.ExecNew, orders.StatusNew))
	restated := stopReport(stop, orders.ExecRestated, orders.StatusNew)
	restated.ExecID = "R1"
	restated.Restate = reason
	restated.StopPrice = 48 * dollar
	restated.Qty = shares * market.Unit
	restated.Leaves = restated.Qty
	b.hear(restated)
	b.wire.cancelled = nil
	return b
}

func TestOnlyAnEditOfTheOwnerBoundsTheLevel(t *testing.T) {
	for reason, moves := range map[orders.RestateReason]bool{orders.RestateRepricing: false, orders.RestateCorporate: true} {
		b := restateLevel(t, reason, 10)
		b.handle(orders.Place{Intent: risk.Intent{
			Strategy: strategy, Instrument: acme, Side: market.Sell, Type: market.Stop, Protect: 47 * dollar,
		}})
		b.tickFor(2 * time.Second)
		if got := len(b.wire.cancelled)+len(b.wire.replaced) > 0; got != moves {
			t.Errorf("after a restatement for reason %d, a looser level moves the stop: %t, want %t", reason, got, moves)
		}
	}
}

func TestRestOfAStopThatTheVenueHasReducedIsUnprotected(t *testing.T) {
	b := restateLevel(t, orders.RestateRepricing, 6)
	b.tickFor(5 * time.Second)
	b.wantUnprotected(4)
}
