package exec

import (
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/opening"
)

// adoptSent marks the waiting orders as sent that are open, or have been journalled according to a
// missed event. Their events then reach the handlers, and end them like those of any other attempt.
func (op *waitingOrders) adoptSent(missed []blotter.Unprocessed) {
	journalled := map[risk.Cause]bool{}
	for n := range missed {
		if e := &missed[n].Event; e.Order != "" {
			journalled[e.Cause] = true
		}
	}
	for _, i := range op.run.Instruments {
		for _, o := range op.in(i) {
			switch sent := journalled[o.Key] || op.run.Blotter.Order(o.Key) != nil; {
			case !sent || o.State != opening.Waits:
			case o.Guards(): // the order manager keeps it
				op.remove(o)
			default:
				o.State = opening.Sent
				op.noteChange(i)
			}
		}
	}
}
