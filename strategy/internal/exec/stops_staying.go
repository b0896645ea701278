package exec

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// stayingStops returns the quantity of the plain stops that cannot make way for an exit of the target a,
// because the venue session could not send that exit after their cancel. A rejected exit is paced by
// its setback instead.
func (x *Executor) stayingStops(a *goalState, position market.Qty) (sum market.Qty) {
	if position == 0 || !x.run.KeepsExits() || !a.stands() {
		return 0
	}
	i := a.key.Instrument
	for _, w := range x.run.Blotter.In(i) {
		if !w.Closing && x.run.Blotter.Protects(&w.Working) && !x.brackets.Manages(&w.Working) {
			sum += w.Leaves
		}
	}
	if sum == 0 || x.setbacks.Current(request.SetbackKey{Instrument: i, Side: signed.Side(-position)}, x.run.Instant) != nil || !x.run.ExitTerms(i).Blocked {
		return 0
	}
	return sum
}
