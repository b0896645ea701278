package daemon_test

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/internal/util/logqueue"
	"github.com/failshut/failshut/strategy"
)

// pausableLog passes lines to a cluster's log, unless it is paused.
type pausableLog struct {
	to     *nodetest.Log
	paused atomic.Bool
}

func (l *pausableLog) Write(line []byte) (int, error) {
	for l.paused.Load() {
		<-time.After(time.Second)
	}
	return l.to.Write(line)
}

// queueLog gives the node the log of `failshut run`.
func (r *trader) queueLog() *pausableLog {
	reader := &pausableLog{to: &r.Log}
	r.t.Cleanup(func() { reader.paused.Store(false) })
	queue := logqueue.New(slog.NewTextHandler(reader, nil))
	r.Logger = func(*nodetest.Process) *slog.Logger { return slog.New(slog.NewTextHandler(queue.Writer(reader), nil)) }
	r.Hooks = func(_ *nodetest.Process, h *node.Hooks) { h.LogQueue = queue }
	return reader
}

func TestNodeWorksWhileItsLogIsBlocked(t *testing.T) {
	withOnCallAt(t, func(t *testing.T) *nodetest.Broker { return nodetest.NewBinance(t, 1) }, oneNode, func(c *onCall) {
		c.queueLog().paused.Store(true)
		c.start()
		c.do(func(ctx *strategy.Context) {
			ctx.Buy(coin(0), 10*share, strategy.Limit(101*dollar), strategy.StopLoss(95*dollar), strategy.TakeProfit(104*dollar))
		})
		c.Until("the stop", soon, func() bool { return strings.Contains(c.Holding(coin(0)), "95") })
		c.do(func(*strategy.Context) { panic("a bug of the strategy") })
		c.Pass(5 * time.Second)
		c.do(func(ctx *strategy.Context) { ctx.Log().Warn("restarted") })
		c.Exchange.Disconnect()
		c.Pass(10 * time.Second)
		c.must(c.Move(coin(0).Symbol(), 105*dollar))
		c.expect(coin(0), soon, "holds 0")
		c.expectHealthy()

		trip := control.TripRequest{Scope: "*/*/*", Mode: "CLOSED", Reason: "test"}
		confirm, err := c.node().Admin.Trip(trip)
		c.must(err)
		// A confirmation needs a later reconciliation, and in virtual time that of the trip is
		// simultaneous.
		c.Pass(time.Second)
		_, err = c.node().Admin.Trip(trip)
		c.must(err)
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
		defer cancel()
		if answer, confirmed := confirm(ctx); !confirmed {
			c.t.Errorf("the kill switch is not confirmed: %+v", answer)
		}
		if status := c.Stop(n1); status != 0 {
			c.t.Errorf("the shutdown ended with status %d", status)
		}
	})
}

func TestClusterWithBlockedLogsPagesAndFailsOver(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 1, threeMembers, func(c *onCall) {
		c.queueLog().paused.Store(true)
		for _, id := range threeMembers {
			c.Start(id)
		}
		c.Pass(30 * time.Second)
		c.do(func(ctx *strategy.Context) { ctx.Target(stock(0), 10*share, strategy.Protect(98*dollar)) })
		c.settles(stock(0), tenWithStop)
		c.takePages()
		c.Kill(n1)
		c.Pass(time.Minute)
		if len(c.takePages()) == 0 {
			c.t.Error("nobody was notified of the lost owner")
		}
		c.must(c.Fence("A1", n1))
		c.Pass(time.Minute)
		c.expect(stock(0), 0, tenWithStop)
		c.exit(stock(0))
		c.expect(stock(0), soon, "holds 0")
	})
}

func TestDroppedLogLinesRaiseATicketUntilTheLogIsRead(t *testing.T) {
	const ticket = "ticket: A queue on n1 drops messages"
	withOnCall(t, 1, oneNode, func(c *onCall) {
		reader := c.queueLog()
		c.start()
		reader.paused.Store(true)
		c.node().Log().Info("blocks")
		c.Pass(time.Second)
		for range logqueue.MaxLines + 7 {
			c.node().Log().Info("routine")
		}
		c.says(c.expectPages(20*time.Second, "firing "+ticket)[0], "lines of the log")
		c.expectPages(time.Minute)
		dropped := c.node().Admin.Status().Queues[0].Dropped
		c.expectDrops(api.Queue{Path: "/root", Queue: "log", Dropped: dropped, Overloaded: true})
		metrics, err := c.node().Metrics().Snapshot()
		c.must(err)
		if got := metrics.Sum("failshut_log_dropped_total"); got != float64(dropped) || got < 7 {
			c.t.Errorf("the metric counts %v lines and the status %d, want at least 7", got, dropped)
		}

		reader.paused.Store(false)
		c.expectPages(time.Minute, "resolved "+ticket)
		if !strings.Contains(c.Log.Tail(4<<20), `msg="log lines were dropped" event=log dropped=`) {
			c.t.Error("the log lacks the notice")
		}
	})
}

func TestEveryMailboxHasAClassForItsTicket(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.start()
		metrics, err := c.node().Metrics().Snapshot()
		c.must(err)
		for _, s := range metrics.Select("failshut_mailbox_capacity") {
			if s.Labels["class"] == "" {
				c.t.Errorf("the mailboxes %v have no class", s.Labels)
			}
		}
	})
}
