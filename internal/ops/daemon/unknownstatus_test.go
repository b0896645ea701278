package daemon_test

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// oddStatuses renames the status of every open order at both venues, and keeps the lengths.
var oddStatuses = strings.NewReplacer(
	`"status":"new"`, `"status":"odd"`, `"event":"new"`, `"event":"odd"`, `"status":"NEW"`, `"status":"ODD"`, `"X":"NEW"`, `"X":"ODD"`,
)

// oddEndings does the same for cancelled orders.
var oddEndings = strings.NewReplacer(
	`"canceled"`, `"oddended"`, `"status":"CANCELED"`, `"status":"ODDENDED"`, `"X":"CANCELED"`, `"X":"ODDENDED"`,
)

type renamingConn struct {
	net.Conn
	names *strings.Replacer
}

func (c renamingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	copy(b, c.names.Replace(string(b[:n])))
	return n, err
}

// renameStatuses applies names to all that the node receives. It must precede the start.
func (r *trader) renameStatuses(names *strings.Replacer) {
	r.Configure = func(_ *nodetest.Process, _ *nodeplan.Plan, env *node.Env) {
		dial := env.Dial
		env.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return renamingConn{conn, names}, nil
		}
	}
}

func TestStopThatEndsInAnUnknownStatusPagesAndHoldsNoOtherExit(t *testing.T) {
	tier.Long(t)
	test := func(r *trader, protected, other market.Instrument) {
		r.renameStatuses(oddEndings)
		r.Alerts = true
		r.start()
		r.do(func(c *strategy.Context) {
			c.Target(protected, 10*share, strategy.Protect(98*dollar))
			c.Target(other, 10*share)
		})
		r.Until("the stop", soon, func() bool { return strings.Contains(r.Holding(protected), "stop 98") })
		r.Pass(soon)
		open, err := r.Exchange.OpenOrders(protected.Symbol())
		r.must(err)
		id := open[0].ClientID
		r.cancelStop(protected)
		r.Until("the page", 30*time.Second, func() bool { return r.firing("FailshutUnknownOrder") })
		r.Exchange.Disconnect()
		r.Pass(30 * time.Second)
		r.do(func(c *strategy.Context) { c.Target(other, 0) })
		r.expect(other, soon, "holds 0")
		r.expect(protected, 0, "holds 10")
		_, err = r.node().Admin.Resolve(r.t.Context(), control.ResolveRequest{ID: id, As: "cancelled", Reason: "test", By: "ann", Who: "ann"})
		r.must(err)
		r.expect(protected, time.Minute, tenWithStop)
	}
	t.Run("Alpaca", func(t *testing.T) { withStocks(t, 2, func(r *trader) { test(r, stock(0), stock(1)) }) })
	t.Run("Binance", func(t *testing.T) { withCoins(t, 2, func(r *trader) { test(r, coin(0), coin(1)) }) })
}

func TestUnknownOrderStatusHoldsNoExit(t *testing.T) {
	test := func(r *trader, held, resting market.Instrument) {
		r.renameStatuses(oddStatuses)
		r.start()
		r.do(func(c *strategy.Context) {
			c.Buy(held, 10*share, strategy.StopLoss(98*dollar))
			c.Buy(resting, share, strategy.Limit(9950*cent))
		})
		r.Until("the stop", soon, func() bool { return strings.Contains(r.Holding(held), "stop 98") })
		r.Exchange.Disconnect()
		r.Pass(10 * time.Second)
		r.expectHealthy()
		r.do(func(c *strategy.Context) { c.Target(held, 0) })
		r.expect(held, soon, "holds 0")
		r.must(r.Move(resting.Symbol(), 99*dollar))
		r.expect(resting, soon, "holds 1")
		r.expectHealthy()
		if r.Log.Count("unknown order status") == 0 {
			r.t.Error("the log has no warning")
		}
	}
	t.Run("Alpaca", func(t *testing.T) { withStocks(t, 2, func(r *trader) { test(r, stock(0), stock(1)) }) })
	t.Run("Binance", func(t *testing.T) { withCoins(t, 2, func(r *trader) { test(r, coin(0), coin(1)) }) })
}
