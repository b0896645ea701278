package certify

import (
	"context"
	"errors"
	"fmt"

	"github.com/failshut/failshut/internal/ops/venuecheck"
	"github.com/failshut/failshut/internal/util/venueaccount"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

// This file tells the errors that are no verdict on the adapter from those that are. Before the first
// order, such an error means that the run cannot begin. After it, the run is incomplete.

// obstacle marks a state of the account that rules out trading. Its text has the cure.
type obstacle struct{ error }

func (o obstacle) Unwrap() error { return o.error }

// unready marks a problem of the key, the feed, the machine or the venue's availability.
type unready struct{ error }

func (u unready) Unwrap() error { return u.error }

func unavailable(err error) error {
	return unready{fmt.Errorf("the venue is unavailable: %w; check its address and status, and run this again later", err)}
}

// outsideCause returns what else than the adapter has made a step end with err, or nil.
func (r *run) outsideCause(ctx context.Context, err error) error {
	if cause := r.evidentCause(err); cause != nil {
		return cause
	}
	if r.node == nil { // the checks have just run
		return nil
	}
	if cause := r.changedSetup(ctx); cause != nil && ctx.Err() == nil {
		return fmt.Errorf("%w (the step ended with: %s)", cause, err.Error())
	}
	return nil
}

// evidentCause is like outsideCause, but sends no request.
func (r *run) evidentCause(err error) error {
	_, blocked := errors.AsType[obstacle](err)
	_, notReady := errors.AsType[unready](err)
	refusedKey := errors.Is(err, venues.ErrCredentials)
	switch {
	case notReady, errors.Is(err, ErrRefused):
		return err
	case blocked && refusedKey:
		return unready{err}
	case blocked:
		return err
	case refusedKey:
		return unready{fmt.Errorf("%w; %s", err, venuecheck.CureKey)}
	case venuecheck.IsUnavailable(err) && !errors.Is(err, context.DeadlineExceeded): // an adapter can overlook an answer
		return unavailable(err)
	case r.node == nil && !r.transcript.hasAnswer(): // the transcript could show no fault
		return unready{err}
	}
	return nil
}

// changedSetup repeats the checks of the step "connect", and returns what now rules out trading, or nil.
func (r *run) changedSetup(ctx context.Context) error {
	if o, pending := r.pendingCancel(ctx); pending {
		return unready{fmt.Errorf("the venue has accepted the cancel of %s, but not carried it out; run this again later", describeOrder(o))}
	}
	found := r.inspect(ctx)
	if len(found.Errors) > 0 { // an outage may just have ended the connection, and only a new one shows that
		r.conn.close()
		found = r.inspect(ctx)
	}
	for _, err := range found.Obstacles {
		if !errors.Is(err, venueaccount.ErrFunds) { // the run's position may have taken the cash
			return r.evidentCause(obstacle{err})
		}
	}
	for _, err := range found.Errors {
		switch _, limited := errors.AsType[*venues.RateLimitError](err); {
		case limited: // these checks may have reached the limit themselves
		case errors.Is(err, venues.ErrCredentials):
			return r.evidentCause(err)
		case venuecheck.IsUnavailable(err): // also after a timeout, because the same request has worked before
			return unavailable(err)
		}
	}
	if !r.hasSent() { // the steps before the first order need no open market
		return nil
	}
	r.listing.Halted = r.listingIn(found).Halted
	return r.checkOpen(0)
}

// pendingCancel returns an order of the run that the venue lists as being cancelled.
func (r *run) pendingCancel(ctx context.Context) (order venues.Order, found bool) {
	_ = r.conn.call(ctx, func(ctx context.Context, conn venues.Conn) error { // the checks report a failed request
		open, err := conn.Working(ctx)
		for _, o := range open {
			if o.Status == orders.StatusPendingCancel && r.records.atVenue(o.OrderID) != nil {
				order = o
				found = true
			}
		}
		return err
	})
	return order, found
}

// markFunds returns the error of an entry, as an obstacle if the account could not pay for it. An exit
// that is refused in the same words has a wrong quantity.
func markFunds(err error) error {
	if errors.Is(err, venueaccount.ErrFunds) {
		return obstacle{fmt.Errorf("%w: %w; %s", venueaccount.ErrFunds, err, venuecheck.CureFunds)}
	}
	return err
}
