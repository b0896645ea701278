package main

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/harness"
)

// injector applies a fault to nodes and returns a function that ends it. That function returns how
// often the fault took effect, such as the number of packets dropped. Zero makes a trial
// inconclusive.
type injector func(ctx context.Context, c *cluster, hit []*node) (end func(context.Context) (felt int, err error), err error)

// killed sends SIGKILL to the nodes, and restarts them when the fault ends.
func killed(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
	for _, n := range hit {
		if err := n.End(ctx, syscall.SIGKILL); err != nil {
			return nil, err
		}
	}
	return func(context.Context) (int, error) { return len(hit), c.revive(hit) }, nil
}

// replaced kills the nodes permanently and waits until others take over their accounts.
func replaced(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
	if _, err := killed(ctx, c, hit); err != nil {
		return nil, err
	}
	for _, lost := range hit {
		err := harness.Until(ctx, "another node to take over from "+lost.ID, func() (bool, error) {
			for _, n := range c.nodes {
				if !n.Exited() && n.trades(ctx, homes[lost.ID]) {
					return true, nil
				}
			}
			return false, nil
		})
		if err != nil {
			return nil, err
		}
	}
	return func(context.Context) (int, error) { return len(hit), nil }, nil
}

// paused suspends the nodes with SIGSTOP, which leaves their connections open.
func paused(_ context.Context, _ *cluster, hit []*node) (func(context.Context) (int, error), error) {
	tell := func(s syscall.Signal) (err error) {
		for _, n := range hit {
			err = errors.Join(err, n.Cmd.Process.Signal(s))
		}
		return err
	}
	return func(context.Context) (int, error) { return len(hit), tell(syscall.SIGCONT) }, tell(syscall.SIGSTOP)
}

// pausedInTurn suspends one node after the other, each for less than a takeover needs.
func pausedInTurn(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
	for _, n := range hit {
		resume, err := paused(ctx, c, []*node{n})
		if err := errors.Join(err, harness.Pause(ctx, 700*time.Millisecond)); err != nil {
			return nil, err
		}
		if _, err := resume(ctx); err != nil {
			return nil, err
		}
	}
	return func(context.Context) (int, error) { return len(hit), nil }, nil
}

// pair applies one fault to each of two nodes. Both must take effect.
func pair(first, second injector) injector {
	return func(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
		endFirst, err1 := first(ctx, c, hit[:1])
		endSecond, err2 := second(ctx, c, hit[1:])
		return func(ctx context.Context) (int, error) {
			felt1, err1 := endFirst(ctx)
			felt2, err2 := endSecond(ctx)
			return min(felt1, felt2), errors.Join(err1, err2)
		}, errors.Join(err1, err2)
	}
}

// thenRestart wraps a fault after which the nodes must exit, and restarts them.
func thenRestart(h injector) injector {
	return func(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
		end, err := h(ctx, c, hit)
		return func(ctx context.Context) (int, error) {
			felt, err := end(ctx)
			for _, n := range hit {
				err = errors.Join(err, n.WaitExit(ctx))
			}
			return felt, errors.Join(err, c.revive(hit))
		}, err
	}
}

// thenReset wraps h to reset the kill switches of the affected accounts afterwards.
func thenReset(h injector) injector {
	return func(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
		end, err := h(ctx, c, hit)
		return func(ctx context.Context) (felt int, err error) {
			felt, err = end(ctx)
			for _, n := range hit {
				req := control.ResetRequest{Scope: n.account(), Reason: "fault ended"}
				err = errors.Join(err, harness.Until(ctx, n.ID+" to be reset", func() (bool, error) {
					return n.Post(ctx, "/api/v1/resets", req, &struct{}{}) == nil, ctx.Err()
				}))
			}
			return felt, err
		}, err
	}
}

// thenRetryFeeds wraps h to end a feed quarantine afterwards, which otherwise lasts five minutes.
func thenRetryFeeds(h injector) injector {
	return func(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
		end, err := h(ctx, c, hit)
		return func(ctx context.Context) (int, error) {
			felt, err := end(ctx)
			return felt, errors.Join(err, c.retryFeeds(ctx))
		}, err
	}
}

// nftables match expressions for the packets to drop.
var (
	nothing      = []string(nil)
	fromNodes    = []string{"ip saddr { 10.77.0.1, 10.77.0.2, 10.77.0.3 }"}
	toNodes      = []string{"ip daddr { 10.77.0.1, 10.77.0.2, 10.77.0.3 }"}
	fromExchange = []string{"ip saddr " + exchangeAt}
	toExchange   = []string{"ip daddr " + exchangeAt}
	threeOfTen   = []string{"iifname eth0 numgen random mod 10 < 3"}
)

// The exchange takes orders on port 7001, and serves its feed on 7011 to 7013.
var (
	routeLost = dropping([]string{"tcp sport 7001"}, []string{"tcp dport 7001"})
	feedLost  = thenRetryFeeds(dropping([]string{"udp dport 7011", "udp sport 7012", "tcp sport 7013"}, nothing))
)

// dropping drops each node's inbound and outbound packets that match the rules.
func dropping(in, out []string) injector {
	return func(ctx context.Context, _ *cluster, hit []*node) (func(context.Context) (int, error), error) {
		for _, n := range hit {
			if err := dropPackets(ctx, n.ID, in, out); err != nil {
				return nil, err
			}
		}
		return func(ctx context.Context) (felt int, err error) {
			for _, n := range hit {
				lost, wrong := restoreNetwork(ctx, n.ID)
				felt, err = felt+lost, errors.Join(err, wrong)
			}
			return felt, err
		}, nil
	}
}

// cutOffInTurn cuts two nodes off from their peers. Orders wait for a standby, so none is sent once
// both are cut off. The pause between the two lets the fault meet orders, and is shorter than a lease.
func cutOffInTurn(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
	const between = 250 * time.Millisecond
	cutOff := dropping(fromNodes, toNodes)
	endFirst, err := cutOff(ctx, c, hit[:1])
	if err == nil {
		err = harness.Pause(ctx, between)
	}
	if err != nil {
		return nil, err
	}
	endRest, err := cutOff(ctx, c, hit[1:])
	return func(ctx context.Context) (int, error) {
		first, errFirst := endFirst(ctx)
		rest, errRest := endRest(ctx)
		return first + rest, errors.Join(errFirst, errRest)
	}, err
}

// rollingRestart restarts the nodes gracefully one at a time, waiting for all gates to open in
// between.
func rollingRestart(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
	for _, n := range hit {
		if err := n.End(ctx, syscall.SIGTERM); err != nil {
			return nil, err
		}
		from := time.Now()
		if err := c.run(n); err != nil {
			return nil, err
		}
		if err := c.waitOpen(ctx, from, c.nodes); err != nil {
			return nil, err
		}
	}
	return func(context.Context) (int, error) { return len(hit), nil }, nil
}
