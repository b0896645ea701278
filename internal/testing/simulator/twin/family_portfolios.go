package twin

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// both returns the two legs of a pair, once for each bar.
func (t turn) both() []turn {
	if t.leg > 0 {
		return nil
	}
	t = t.withPosition()
	other := t.p.turn(t.Context, 1)
	other.side = t.opposed().side
	return []turn{t, other}
}

// pairByTargets opens, reverses and closes a long and a short together.
func pairByTargets(t turn) {
	for _, leg := range t.both() {
		switch choice := t.roll(4); {
		case choice == 0:
			leg.target(0)
		case !t.mayEnter():
		case choice == 1:
			leg.opposed().target(whole)
		case choice == 2:
			leg.target(whole, strategy.Within(100, 10*time.Minute))
			leg.did("Within")
		}
	}
}

// pairByOrders sends the second leg of an entry only if the venue accepts the first.
func pairByOrders(t turn) {
	pair := t.both()
	switch {
	case len(pair) == 0:
	case t.held() == 0 && t.mayEnter():
		pair[1].enter(whole, strategy.IfAccepted(pair[0].enter(whole)))
		pair[1].did("IfAccepted")
	case t.held() != 0 && t.roll(3) == 0:
		for _, leg := range pair {
			exit := risk.Intent{Instrument: leg.i, Side: leg.side.Opposite(), Type: market.Market, Qty: leg.held()}
			leg.Place(exit, strategy.ReduceOnly())
			leg.did("Context.Place", "ReduceOnly")
		}
	}
}

// rebalance sets weights. Each is worth n + 0.5 shares, so that a small difference in equity changes no
// quantity.
func rebalance(t turn) {
	weights := map[market.Instrument]float64{}
	for _, leg := range t.both() {
		shares := float64(leg.roll(4)*5) + 0.5
		if leg.roll(3) == 0 {
			leg = leg.opposed()
		}
		price := leg.History(leg.i, 1)[0].Close
		weights[leg.i] = float64(leg.side.Sign()) * shares * float64(price) / float64(market.Unit) / (Cash / 4)
		leg.note("weight: %.3f", weights[leg.i])
	}
	switch {
	case !t.mayEnter() && t.roll(3) == 0:
		t.TargetWeight(t.i, 0)
		t.did("Context.TargetWeight")
	case !t.mayEnter() || len(weights) == 0:
	case t.roll(2) == 0:
		t.TargetWeight(t.i, weights[t.i])
		t.did("Context.TargetWeight")
	default:
		t.Rebalance(weights)
		t.did("Context.Rebalance")
	}
}
