package main

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/failshut/failshut/internal/control"
)

// harm does something to nodes, and gives what ends it. That tells how often it was felt: 0 proves nothing.
type harm func(ctx context.Context, c *cluster, hit []*node) (end func(context.Context) (felt int, err error), err error)

// killed ends nodes without a word; they come back on the disks that they had.
func killed(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
	for _, n := range hit {
		if err := n.end(ctx, syscall.SIGKILL); err != nil {
			return nil, err
		}
	}
	return func(context.Context) (int, error) { return len(hit), c.revive(hit) }, nil
}

// replaced ends nodes for good, and waits until others trade for them.
func replaced(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
	if _, err := killed(ctx, c, hit); err != nil {
		return nil, err
	}
	for _, lost := range hit {
		err := until(ctx, "somebody to trade for "+lost.id, func() (bool, error) {
			for _, n := range c.nodes {
				if n.has(false) && n.trades(ctx, homes[lost.id]) {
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

// asleep stops the process of each node, whose connections stay.
func asleep(_ context.Context, _ *cluster, hit []*node) (func(context.Context) (int, error), error) {
	tell := func(s syscall.Signal) (err error) {
		for _, n := range hit {
			err = errors.Join(err, n.Process.Signal(s))
		}
		return err
	}
	return func(context.Context) (int, error) { return len(hit), tell(syscall.SIGCONT) }, tell(syscall.SIGSTOP)
}

// thenReset ends like a harm, and has an operator reset the accounts that were hit: a node whose disk has failed shuts its own for good.
func thenReset(h harm) harm {
	return func(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
		end, err := h(ctx, c, hit)
		return func(ctx context.Context) (felt int, err error) {
			felt, err = end(ctx)
			for _, n := range hit {
				wish := control.ResetRequest{Scope: n.account(), Reason: "it is well again"}
				err = errors.Join(err, until(ctx, n.id+" to be reset", func() (bool, error) {
					return n.order(ctx, "/api/v1/resets", wish, &struct{}{}) == nil, ctx.Err()
				}))
			}
			return felt, err
		}, err
	}
}

// Rules of what a network loses: the words of nft.
var (
	nothing      = []string(nil)
	fromNodes    = []string{"ip saddr { 10.77.0.1, 10.77.0.2, 10.77.0.3 }"}
	toNodes      = []string{"ip daddr { 10.77.0.1, 10.77.0.2, 10.77.0.3 }"}
	fromExchange = []string{"ip saddr " + exchangeAt}
	toExchange   = []string{"ip daddr " + exchangeAt}
	threeOfTen   = []string{"iifname eth0 numgen random mod 10 < 3"}
)

// losing has the network of each node lose what comes in or leaves and fits a rule.
func losing(in, out []string) harm {
	return func(ctx context.Context, _ *cluster, hit []*node) (func(context.Context) (int, error), error) {
		for _, n := range hit {
			if err := lose(ctx, n.id, in, out); err != nil {
				return nil, err
			}
		}
		return func(ctx context.Context) (felt int, err error) {
			for _, n := range hit {
				lost, wrong := mend(ctx, n.id)
				felt, err = felt+lost, errors.Join(err, wrong)
			}
			return felt, err
		}, nil
	}
}

// inTurn stops each node in order and starts it again, and goes on to the next one when all trade.
func inTurn(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
	for _, n := range hit {
		if err := n.end(ctx, syscall.SIGTERM); err != nil {
			return nil, err
		}
		from := time.Now()
		if err := c.run(n); err != nil {
			return nil, err
		}
		if err := c.opens(ctx, from, c.nodes); err != nil {
			return nil, err
		}
	}
	return func(context.Context) (int, error) { return len(hit), nil }, nil
}
