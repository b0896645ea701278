package admin

import (
	"context"
	"time"

	"github.com/failshut/failshut/orders"
)

// ticketsWait is how long a flatten waits for a broker's positions after its last order.
const ticketsWait = 3 * time.Second

// oppositeTickets returns a warning for each account whose broker has opened a trade where the
// flatten meant to close one. It asks only the brokers that report positions.
func (f *flattening) oppositeTickets(ctx context.Context) (warnings []string) {
	for _, a := range f.accounts {
		warning, before := a.OppositeTickets()
		if before > 0 && a.Status().Session == "open" && a.Tell(orders.AskPositions{}) == nil {
			f.svc.await(ctx, ticketsWait, func() bool {
				var replies uint64
				warning, replies = a.OppositeTickets()
				return replies > before
			})
		}
		if warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return warnings
}
