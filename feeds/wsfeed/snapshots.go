package wsfeed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

var errResync = errors.New("an order book is out of sync, and only a new connection provides a snapshot")

// retry is a snapshot request that has failed.
type retry struct {
	symbol   market.Symbol
	failures int
	due      int64 // monotonic time of the next attempt
}

// serveRequests carries out the Feed's snapshot requests, one at a time. A symbol whose request
// fails waits for its retry without delaying the others.
func (x *session) serveRequests(ctx context.Context) error {
	var retries []retry // sorted by due; at most one per symbol
	for {
		r, err := x.nextRequest(ctx, &retries)
		if err != nil {
			return err
		}
		if r.symbol == "" || x.Snapshot == nil && x.Resubscribe == nil {
			return errResync
		}
		if err := x.pace(ctx, x.sys); err != nil {
			return err
		}
		if x.Snapshot == nil {
			if err := x.resubscribe(ctx, r.symbol); err != nil {
				return fmt.Errorf("resubscribe to %s: %w", r.symbol, err)
			}
			continue
		}
		body, err := x.snapshot(ctx, r.symbol)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			if err := x.port.Deliver(ctx, feeds.Input{Kind: feeds.Body, Symbol: string(r.symbol), Data: body}); err != nil {
				return err
			}
		default:
			r.failures++
			wait := x.delay(x.sys, r.failures, err)
			x.log.Warn("snapshot fetch failed", "event", "feed", "symbol", r.symbol, "err", err, "retry_in", wait.Round(time.Millisecond))
			r.due = x.sys.Mono() + int64(wait)
			at, _ := slices.BinarySearchFunc(retries, r.due, func(o retry, due int64) int { return cmp.Compare(o.due, due) })
			retries = slices.Insert(retries, at, r)
		}
	}
}

// nextRequest returns the Feed's next request or the first retry, whichever is due first.
func (x *session) nextRequest(ctx context.Context, retries *[]retry) (retry, error) {
	for {
		wait, cancel := ctx, func() {}
		if len(*retries) > 0 {
			wait, cancel = context.WithTimeout(ctx, time.Duration((*retries)[0].due-x.sys.Mono()))
		}
		o, err := x.port.Next(wait)
		cancel()
		symbol := o.Instrument.Symbol()
		switch {
		case ctx.Err() != nil:
			return retry{}, ctx.Err()
		case err != nil:
			first := (*retries)[0]
			*retries = slices.Delete(*retries, 0, 1)
			return first, nil
		case o.Kind == feeds.NeedSnapshot && !slices.ContainsFunc(*retries, func(r retry) bool { return r.symbol == symbol }):
			return retry{symbol: symbol}, nil
		}
	}
}

func (x *session) snapshot(ctx context.Context, symbol market.Symbol) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, x.Timing.Timeout)
	defer cancel()
	return x.Snapshot(ctx, x.Client, symbol)
}

func (x *session) resubscribe(ctx context.Context, symbol market.Symbol) error {
	ctx, cancel := context.WithTimeout(ctx, x.Timing.Timeout)
	defer cancel()
	for _, frame := range x.Resubscribe(symbol) {
		if err := x.conns[0].Send(ctx, frame); err != nil {
			return err
		}
	}
	return nil
}
