package strategy

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/internal/retry"
	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// setbacks paces the orders of targets and the exits of brackets after the venue has rejected one, or
// after a stop has made way for one in vain. The state belongs to an instrument and a side, not to a
// request, so no call of the strategy resets it. Only a fill or a quiet period does.
//
// An exit and the stop that it has lifted take turns. The stop is tried once after each failed exit. If
// the venue rejects it too, it waits for the next exit, which follows within stoprule.MaxDelay. In the
// other order, a venue that holds the shares of a cancelled stop for a while would accept the stop first
// every time, and the exit would never succeed. Once the stop is back, it stays liftRest times as long as
// it was away, but an exit never waits longer than retry.Max.
//
// The zero value is empty.
type setbacks struct {
	of map[setbackKey]*setback
}

type setbackKey struct {
	instrument market.Instrument
	side       market.Side
}

type setback struct {
	retry.Backoff
	reason string // of the latest failure
	text   string // the venue's words about its latest order, or empty if it accepted that

	// Monotonic times.
	failedAt    int64
	liftedAt    int64 // since when a stop has been away, less the time that this node held it back; or 0
	stopEndedAt int64 // when the latest attempt to restore it failed
}

const (
	// liftRest is how many times as long as they were away the stops stay after an order that did not fill.
	liftRest = 4
	// liftFailures is how many failures a lift adds to the first, so that the stop has a second to return.
	liftFailures = 2
	// forgetAfter is how long after an attempt was due a setback ends without one.
	forgetAfter = int64(time.Minute)
)

// restAfter returns until when stops stay that were away from liftedAt until now, at most for limit.
func restAfter(liftedAt, now int64, limit time.Duration) int64 {
	return now + min(liftRest*(now-liftedAt), int64(limit))
}

// liftedSince returns from when the stops count as away for the failed exit e, which was requested at
// sentAt. An order that never left has waited for this node, as in a stall of its disk. That time
// must not delay the exit again once the stall is over.
func liftedSince(e *orders.Event, sentAt, now int64) int64 {
	if e.Kind == orders.EventUnsent || sentAt == 0 {
		return now
	}
	return sentAt
}

// current returns the setback of k, or nil. The caller must not modify it.
func (s *setbacks) current(k setbackKey, now int64) *setback {
	if len(s.of) == 0 {
		return nil
	}
	if b := s.of[k]; b != nil && now < b.Until+forgetAfter {
		return b
	}
	return nil
}

// until returns the monotonic time before which b, which may be nil, allows no order.
func (b *setback) until() int64 {
	if b == nil {
		return 0
	}
	return b.Until
}

func (s *setbacks) entry(k setbackKey, now int64) *setback {
	if s.of == nil {
		s.of = map[setbackKey]*setback{}
	}
	b := s.current(k, now)
	if b == nil {
		b = &setback{}
		s.of[k] = b
	}
	return b
}

// onOrder takes every order event. The owner of a failed order then calls failed.
func (s *setbacks) onOrder(e *orders.Event, now int64) {
	k := setbackKey{e.Instrument, e.Side}
	switch {
	case e.Kind == orders.EventRejected && e.StopPrice == 0:
		b := s.entry(k, now)
		b.text = cmp.Or(e.Text, "no reason given")
		b.Until = max(b.Until, now)
	case len(s.of) == 0:
	case e.Kind == orders.EventFill:
		delete(s.of, k)
		delete(s.of, setbackKey{e.Instrument, e.Side.Opposite()})
	case e.Kind == orders.EventAccepted && e.StopPrice != 0:
		s.stopReturned(k, now)
	case (e.Kind == orders.EventUnsent || e.Kind == orders.EventRejected) && e.StopPrice != 0 && s.of[k] != nil:
		s.of[k].stopFailed(e.Kind == orders.EventUnsent, now)
	case e.Kind == orders.EventAccepted && s.of[k] != nil:
		s.of[k].text = ""
	}
}

// failed delays the next order. liftedAt is when a stop made way for the failed one, or 0.
func (s *setbacks) failed(k setbackKey, reason string, liftedAt, now int64) {
	b := s.entry(k, now)
	b.reason = cmp.Or(reason, heldUnfilled)
	b.failedAt = now
	if liftedAt == 0 {
		b.liftedAt = 0
		b.Fail(now, retry.Max)
		return
	}
	b.liftedAt = cmp.Or(b.liftedAt, liftedAt)
	b.Failures = max(b.Failures, liftFailures)
	b.Fail(now, stoprule.MaxDelay)
}

// stopFailed takes a failed attempt to restore the stop. As in liftedSince, the wait for one that
// never left does not count.
func (b *setback) stopFailed(unsent bool, now int64) {
	if unsent && b.liftedAt != 0 {
		b.liftedAt += now - max(b.failedAt, b.stopEndedAt)
	}
	b.stopEndedAt = now
}

// stopReturned takes the acceptance of the order that was lifted.
func (s *setbacks) stopReturned(k setbackKey, now int64) {
	b := s.of[k]
	if b == nil || b.liftedAt == 0 {
		return
	}
	b.Until = max(b.failedAt+int64(retry.Delay(b.Failures, retry.Max)), restAfter(b.liftedAt, now, retry.Max))
	b.liftedAt = 0
}

// stopWaitsUntil returns how long a stop that the venue has just rejected waits for the next exit, or 0.
// It is tried sooner if that exit fails.
func (s *setbacks) stopWaitsUntil(k setbackKey, now int64) int64 {
	if b := s.current(k, now); b != nil && b.liftedAt != 0 && now < b.Until {
		return b.Until + int64(stoprule.ExitGrace)
	}
	return 0
}
