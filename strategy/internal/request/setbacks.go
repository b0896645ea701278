package request

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/internal/retry"
	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// This file holds the backoff after failed orders. OnOrder follows every order event, and the owner
// of a failed order calls Failed. Current and BlockedUntil then say when the next order may go, and
// StopWaitsUntil when a rejected stop may. A stop is "away" from its lift until the venue has
// accepted it again.

// Setbacks paces the orders of targets and the exits of brackets after the venue has rejected one,
// or after a stop was lifted for one that then failed. The state belongs to an instrument and a
// side, not to a request, so no call of the strategy resets it. Only a fill or a quiet period does.
//
// An exit and the stop that it has lifted take turns. The stop is tried once after each failed
// exit. If the venue rejects it too, it waits for the next exit, which follows within
// stoprule.MaxDelay. In the other order, a venue that holds the shares of a cancelled stop for a
// while would accept the stop first every time, and the exit would never succeed. Once the stop is
// back, it stays liftRest times as long as it was away, but an exit never waits longer than
// retry.Max.
//
// The zero value is empty.
type Setbacks struct {
	Of map[SetbackKey]*Setback
}

// SetbackKey identifies the orders that share a backoff.
type SetbackKey struct {
	Instrument market.Instrument
	Side       market.Side
}

// Setback is the backoff of one instrument and side.
type Setback struct {
	retry.Backoff
	Reason string // of the latest failure
	Text   string // the venue's text about its latest order, or empty if it accepted that

	// Monotonic times.
	failedAt    int64
	liftedAt    int64 // since when a stop has been away, less the time that this node held it back; or 0
	stopEndedAt int64 // when the latest attempt to restore it failed
}

const (
	// liftRest is how many times as long as they were away the stops stay after an order that did
	// not fill.
	liftRest = 4
	// LiftFailures is how many failures a lift adds to the first, so that the stop has a second to
	// return.
	LiftFailures = 2
	// forgetAfter is how long after an attempt was due a setback ends without one.
	forgetAfter = int64(time.Minute)
)

// RestAfter returns until when stops must stay at the venue after they were away from liftedAt
// until now. They stay for at most limit.
func RestAfter(liftedAt, now int64, limit time.Duration) int64 {
	return now + min(liftRest*(now-liftedAt), int64(limit))
}

// LiftedSince returns from when the stops count as away for the failed exit e, which was requested
// at sentAt. An order that never left has waited for this node, as in a stall of its disk. That
// time must not delay the exit again once the stall is over.
func LiftedSince(e *orders.Event, sentAt, now int64) int64 {
	if e.Kind == orders.EventUnsent || sentAt == 0 {
		return now
	}
	return sentAt
}

// Current returns the setback of k, or nil. The caller must not modify it.
func (s *Setbacks) Current(k SetbackKey, now int64) *Setback {
	if len(s.Of) == 0 {
		return nil
	}
	if b := s.Of[k]; b != nil && now < b.Until+forgetAfter {
		return b
	}
	return nil
}

// BlockedUntil returns the monotonic time before which b, which may be nil, allows no order.
func (b *Setback) BlockedUntil() int64 {
	if b == nil {
		return 0
	}
	return b.Until
}

// entry returns the current setback of k, or starts a new one.
func (s *Setbacks) entry(k SetbackKey, now int64) *Setback {
	if s.Of == nil {
		s.Of = map[SetbackKey]*Setback{}
	}
	b := s.Current(k, now)
	if b == nil {
		b = &Setback{}
		s.Of[k] = b
	}
	return b
}

// OnOrder must be called for every order event. It delays nothing by itself: the owner of a failed
// order then calls Failed.
func (s *Setbacks) OnOrder(e *orders.Event, now int64) {
	k := SetbackKey{e.Instrument, e.Side}
	switch {
	case e.Kind == orders.EventRejected && e.StopPrice == 0:
		b := s.entry(k, now)
		b.Text = cmp.Or(e.Text, "no reason given")
		b.Until = max(b.Until, now) // or else Current would treat a new entry as forgotten
	case len(s.Of) == 0: // the usual case needs no lookup
	case e.Kind == orders.EventFill:
		delete(s.Of, k)
		delete(s.Of, SetbackKey{e.Instrument, e.Side.Opposite()})
	case e.Kind == orders.EventAccepted && e.StopPrice != 0:
		s.StopReturned(k, now)
	case (e.Kind == orders.EventUnsent || e.Kind == orders.EventRejected) && e.StopPrice != 0 && s.Of[k] != nil:
		s.Of[k].stopFailed(e.Kind == orders.EventUnsent, now)
	case e.Kind == orders.EventAccepted && s.Of[k] != nil:
		s.Of[k].Text = ""
	}
}

// Failed delays the next order. liftedAt is when a stop was lifted for the failed one, or 0.
func (s *Setbacks) Failed(k SetbackKey, reason string, liftedAt, now int64) {
	b := s.entry(k, now)
	b.Reason = cmp.Or(reason, HeldUnfilled)
	b.failedAt = now
	if liftedAt == 0 {
		b.liftedAt = 0
		b.Fail(now, retry.Max)
		return
	}
	b.liftedAt = cmp.Or(b.liftedAt, liftedAt)
	b.Failures = max(b.Failures, LiftFailures)
	b.Fail(now, stoprule.MaxDelay)
}

// stopFailed records a failed attempt to restore the stop. As in LiftedSince, the wait for one that
// never left does not count.
func (b *Setback) stopFailed(unsent bool, now int64) {
	if unsent && b.liftedAt != 0 {
		b.liftedAt += now - max(b.failedAt, b.stopEndedAt)
	}
	b.stopEndedAt = now
}

// StopReturned records that the venue has accepted the lifted stop again. The next exit then waits
// for the ordinary backoff, or until the stop has stayed long enough, whichever is later.
func (s *Setbacks) StopReturned(k SetbackKey, now int64) {
	b := s.Of[k]
	if b == nil || b.liftedAt == 0 {
		return
	}
	b.Until = max(b.failedAt+int64(retry.Delay(b.Failures, retry.Max)), RestAfter(b.liftedAt, now, retry.Max))
	b.liftedAt = 0
}

// StopWaitsUntil returns until when a stop that the venue has just rejected waits for the next
// exit, or 0. It is tried sooner if that exit fails.
func (s *Setbacks) StopWaitsUntil(k SetbackKey, now int64) int64 {
	if b := s.Current(k, now); b != nil && b.liftedAt != 0 && now < b.Until {
		return b.Until + int64(stoprule.ExitGrace)
	}
	return 0
}
