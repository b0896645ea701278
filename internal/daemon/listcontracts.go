package daemon

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues"
)

// listContracts logs on to a venue once, to read the terms of env.Contracts.
func listContracts(ctx context.Context, driver venues.Driver, env venues.Env) (out []market.Contract, err error) {
	clock := actors.Real()
	var offset atomic.Int64 // the venue's clock minus ours
	env.Dial = new(net.Dialer).DialContext
	env.Now = func() market.Timestamp { return market.StampOf(clock.Now()) + market.Timestamp(offset.Load()) }
	stream := &idleStream{}
	stream.ctx, stream.fail = context.WithCancelCause(ctx)
	defer stream.running.Wait()
	defer stream.fail(nil)
	conn, err := driver.Open(stream.ctx, env, stream)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }() // nothing was written that a failure could lose
	now, err := conn.Time(stream.ctx)
	if err == nil {
		offset.Store(int64(now - env.Now()))
		err = conn.Logon(stream.ctx)
	}
	var listings []venues.Listing
	if err == nil {
		listings, err = conn.Instruments(stream.ctx)
	}
	if errors.Is(err, context.Canceled) {
		err = cmp.Or(context.Cause(stream.ctx), err)
	}
	for _, l := range listings {
		out = append(out, l.Contract)
	}
	return out, err
}

// idleStream is a venues.Stream that ignores events.
type idleStream struct {
	ctx     context.Context
	fail    context.CancelCauseFunc
	running sync.WaitGroup
}

// Update implements venues.Stream.
func (*idleStream) Update(venues.Order) {}

// Fill implements venues.Stream.
func (*idleStream) Fill(venues.Fill) {}

// Fail implements venues.Stream.
func (s *idleStream) Fail(err error) { s.fail(err) }

// Go implements venues.Stream.
func (s *idleStream) Go(f func(context.Context) error) {
	s.running.Go(func() {
		if err := f(s.ctx); err != nil {
			s.fail(err)
		}
	})
}
