package orders_test

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// cramped is a gate that, while it is full, has capacity for orders of one unit only.
type cramped struct {
	orders.Gate
	full bool
}

func (g *cramped) Check(in risk.Intent, now risk.Reading) (risk.Permit, error) {
	if err := g.LeaveRoom(in, 0); err != nil {
		return risk.Permit{}, err
	}
	return g.Gate.Check(in, now)
}

func (g *cramped) LeaveRoom(in risk.Intent, qty market.Qty) error {
	if g.full && in.Qty+qty > market.Unit {
		return risk.Refusal{Code: risk.CodeNoCapacity}
	}
	return nil
}

func TestEntriesLeaveTheCapacityThatAStopWaitsFor(t *testing.T) {
	g := &cramped{}
	b, stop := stopBench(t, func(p *orders.Deps) { g.Gate, p.Gate, p.ShortQueue = p.Gate, g, 0 })
	b.tickFor(5 * time.Second) // the entry is no longer recent
	g.full = true
	b.hear(stopReport(stop, orders.ExecCanceled, orders.StatusCanceled))
	b.tickFor(15 * time.Second) // the attempts are now five seconds apart

	entry := intent(3)
	entry.Strategy, entry.Side, entry.Qty, entry.Price = "other", market.Sell, market.Unit, 51*dollar
	b.events = nil
	b.handle(orders.Place{Intent: entry})
	b.commit()
	if got := b.answers(); !slices.Contains(got, "3 NO_CAPACITY") {
		t.Errorf("refused are %v, want the other strategy's entry, for lack of capacity", got)
	}

	g.full = false
	b.tickFor(6 * time.Second)
	if sent := b.wire.placed[2:]; len(sent) != 1 || sent[0].StopPrice != stop.StopPrice || sent[0].Qty != stop.Qty {
		t.Errorf("sent %+v, want only the stop again", sent)
	}
}
