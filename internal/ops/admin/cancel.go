package admin

import (
	"context"
	"net/http"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// CancelOrder cancels one order and reports whether it ended within the requested time.
func (svc *Service) CancelOrder(ctx context.Context, r control.CancelRequest) (api.Cancel, bool, error) {
	wait, err := waitOf(r.WaitMS)
	if err != nil {
		return api.Cancel{}, false, err
	}
	acc, row, err := svc.order(r.Target, r.Account)
	if err != nil {
		return api.Cancel{}, false, err
	}
	before := row.Status.String()
	if !row.Closed {
		if !acc.MayCancel(row.ID) {
			return api.Cancel{}, false, control.Precondition("NO_PERMISSION", "account %s: %s", acc.ID(), node.HeldCancels)
		}
		if row.Type != market.Stop {
			svc.n.Interventions.Cancelling(acc.ID(), row.Strategy, row.Instrument, svc.n.Now())
		}
		if err := acc.Tell(orders.CancelOrder{ID: row.ID, OrderID: row.OrderID}); err != nil {
			return api.Cancel{}, false, &control.Problem{
				Status: http.StatusServiceUnavailable, Code: "busy", Exit: 6, Message: "the order manager is unavailable; nothing was changed: " + err.Error(),
			}
		}
	}
	svc.await(ctx, wait, func() bool {
		if latest, ok := acc.Blotter().Order(r.Target); ok {
			row = latest
		}
		return row.Closed
	})
	return api.Cancel{
		Schema: control.CancelSchema, ID: nameOf(row), Account: acc.ID(), Status: row.Status.String(), Closed: row.Closed, Cum: row.Cum, Leaves: row.Leaves,
		Audit: api.Changed(api.Values{"status": before}, api.Values{"status": row.Status.String()}),
	}, row.Closed, nil
}

func waitOf(ms int64) (time.Duration, error) {
	if ms < 0 || ms > control.LongestWait.Milliseconds() {
		return 0, badValue("wait_ms is %d, want 0 to %d", ms, control.LongestWait.Milliseconds())
	}
	return time.Duration(ms) * time.Millisecond, nil
}

// await checks done after each change of the node, until it returns true, limit passes or ctx ends.
func (svc *Service) await(ctx context.Context, limit time.Duration, done func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		changed := svc.n.Changed()
		if done() {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
