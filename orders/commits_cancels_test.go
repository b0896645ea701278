package orders_test

import (
	"testing"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// The strategy cancels an order and commits its successor during a tick, in which the manager takes
// the commits of another strategy first.
func TestCommittedOrderDoesNotOvertakeACancel(t *testing.T) {
	for name, cancel := range map[string]orders.Message{
		"one order":  orders.CancelOrder{Strategy: strategy, Cause: risk.Cause{1}},
		"all orders": orders.CancelAll{Scope: orders.Scope{Strategy: strategy}, Why: "strategy"},
	} {
		t.Run(name, func(t *testing.T) {
			other, queue := &commit.Queue{Strategy: "other"}, &commit.Queue{Strategy: strategy}
			cfg := actors.Config{Clock: actors.Virtual(houseStart), Dispatch: actors.Deterministic()}
			inHouse(t, cfg, false, func(h *house) {
				h.open()
				h.place(1, strategy, 49*dollar)
				h.event(orders.EventAccepted, 1)
				duringTick := func() {
					h.tell(cancel)
					successor := intent(2)
					successor.Price = 48 * dollar
					queue.Push(&commit.Batch{Requests: []any{orders.Place{Intent: successor}}})
				}
				other.Push(&commit.Batch{Safe: duringTick})
				h.event(orders.EventCancelled, 1)
				id := h.event(orders.EventAccepted, 2).Order
				if _, _, n, _ := orders.ParseID(id); n != 3 {
					t.Errorf("the successor is %s, want the third ID, after those of the order and its cancel", id)
				}
				h.until("one live order", func() bool { return h.account.Status().Live == 1 })
			}, other, queue)
		})
	}
}
