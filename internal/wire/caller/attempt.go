package caller

import (
	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/resilience"
)

// call is the state of a Call in progress. It is reused after the Call ends.
type call struct {
	Call
	generation uint64 // incremented on each transition to invalidate old timers
	first      uint64 // serial number of the first request
	n          int    // number of the current or scheduled attempt
	asks       int
	out        request // the zero value if none is in flight
	waited     bool    // queued for a bulkhead permit
}

// request is an attempt in flight.
type request struct {
	Attempt
	ticket resilience.Ticket
	permit resilience.Permit
}

func (r request) active() bool { return r.serial != 0 }

// answerTimer is a timer key. The retry timer uses the call itself as its key.
type answerTimer struct{ *call }

func (x *call) until() resilience.Instant {
	if x.Deadline == 0 {
		return resilience.Never
	}
	return resilience.Instant(x.Deadline)
}

func (k *Caller[M]) fresh(in Call) *call {
	var x *call
	if n := len(k.spare); n > 0 {
		x, k.spare = k.spare[n-1], k.spare[:n-1]
	} else {
		x = &call{}
	}
	x.Call, x.first, x.n, x.asks, x.waited = in, k.serial+1, 0, 0, false
	x.generation++
	return x
}

// attempt sends a request if the deadline, breaker, rate limit, bulkhead and retry budget allow it,
// in that order. If one refuses, earlier reservations are released.
func (k *Caller[M]) attempt(c *actors.Context[M], x *call) {
	k.attemptWith(c, x, resilience.Permit{})
}

// attemptWith implements attempt. p is a permit obtained by waiting, or the zero value.
func (k *Caller[M]) attemptWith(c *actors.Context[M], x *call, p resilience.Permit) {
	now := resilience.Instant(c.Instant())
	had := p != resilience.Permit{}
	back := func() {
		if had {
			k.bulkhead.Release(p)
		}
	}
	if x.Deadline.Past(now) {
		back()
		k.end(c, x, resilience.WhyDeadline)
		return
	}
	t, v := k.breaker.Ask(now)
	if v.Pass == resilience.Refused {
		back()
		k.wait(c, x, k.spreadOver(v.Until), resilience.WhyBreaker)
		return
	}
	if ok, at := k.limit.Take(now, 1, x.Class); !ok {
		k.breaker.Done(now, t, resilience.Ignored)
		back()
		k.wait(c, x, k.spreadOver(at), resilience.WhyLimit)
		return
	}
	if !had {
		var err error
		if p, err = k.bulkhead.Acquire(now, x.Owner); err != nil {
			k.limit.Refund(1, x.Class)
			k.breaker.Done(now, t, resilience.Ignored)
			k.queue(c, x, now)
			return
		}
	}
	if x.n > 0 && !k.budget.Withdraw(now) {
		k.bulkhead.Release(p)
		k.limit.Refund(1, x.Class)
		k.breaker.Done(now, t, resilience.Ignored)
		k.end(c, x, resilience.WhyBudget)
		return
	}
	if x.n == 0 {
		k.budget.Deposit(now)
	} else if k.events.Tokens != nil {
		k.events.Tokens(k.budget.Tokens(now))
	}
	k.ask(c, x, now, t, p)
}

// spreadOver adds up to Retry.Base of jitter, so that calls waiting for the same time do not start
// together.
func (k *Caller[M]) spreadOver(until resilience.Instant) resilience.Instant {
	if until == resilience.Never {
		return until
	}
	at, _, _ := resilience.Backoff{Base: k.cfg.Retry.Base, Cap: k.cfg.Retry.Base, Jitter: resilience.Full}.
		Next(until, resilience.Never, 1, 0, k.rng, resilience.Hint{})
	return at
}

// wait reschedules the attempt, or ends the call if that would miss its deadline.
func (k *Caller[M]) wait(c *actors.Context[M], x *call, at resilience.Instant, why resilience.Why) {
	switch {
	case at == resilience.Never:
		k.end(c, x, why)
	case at > x.until():
		k.end(c, x, resilience.WhyDeadline)
	default:
		k.later(c, x, at, why)
	}
}

// queue adds the call to the bulkhead's wait queue, or ends it if the queue is full.
func (k *Caller[M]) queue(c *actors.Context[M], x *call, now resilience.Instant) {
	if err := k.bulkhead.Wait(now, resilience.Waiter{Owner: x.Owner, Until: x.until(), Key: x.Key}); err != nil {
		k.end(c, x, resilience.WhyBulkhead)
		return
	}
	x.waited = true
	if until := x.until(); until != resilience.Never {
		k.later(c, x, until.Add(1), resilience.WhyBulkhead)
	}
}

// serve gives free permits to waiting calls.
func (k *Caller[M]) serve(c *actors.Context[M]) {
	for !k.closed {
		p, w, ok := k.bulkhead.Next(resilience.Instant(c.Instant()))
		if !ok {
			return
		}
		x := k.calls[w.Key]
		if x == nil || !x.waited || x.Owner != w.Owner {
			k.bulkhead.Release(p)
			continue
		}
		x.waited = false
		x.generation++
		c.Cancel(x)
		k.attemptWith(c, x, p)
	}
}

func (k *Caller[M]) later(c *actors.Context[M], x *call, at resilience.Instant, why resilience.Why) {
	x.generation++
	if k.events.Retry != nil {
		k.events.Retry(why, at)
	}
	c.After(x, at.Sub(resilience.Instant(c.Instant())), k.wrap(Wake{kind: wakeAttempt, call: x, generation: x.generation}))
}

// ask sends a request and arms its timeout.
func (k *Caller[M]) ask(c *actors.Context[M], x *call, now resilience.Instant, t resilience.Ticket, p resilience.Permit) {
	x.generation++
	k.serial++
	x.asks++
	x.out = request{Attempt{x.Key, x.n, k.serial}, t, p}
	answer := min(now.Add(k.cfg.Answer), x.until())
	c.After(answerTimer{x}, answer.Sub(now), k.wrap(Wake{kind: wakeAnswer, call: x, generation: x.generation}))
	x.Try(x.out.Attempt)
}

// settle returns the permit and the ticket of the request in flight.
func (k *Caller[M]) settle(x *call, now resilience.Instant, o resilience.Outcome) {
	r := x.out
	x.out = request{}
	k.bulkhead.Release(r.permit)
	if r.ticket != (resilience.Ticket{}) {
		k.breaker.Done(now, r.ticket, o)
	}
}

// succeeded ends a call. current is false if the response is to an earlier attempt.
func (k *Caller[M]) succeeded(c *actors.Context[M], x *call, current bool, now resilience.Instant) {
	if current {
		k.settle(x, now, resilience.OK)
	}
	k.end(c, x, "")
}

// failed handles the failure of the request in flight.
func (k *Caller[M]) failed(c *actors.Context[M], x *call, w Answer) {
	outcome := resilience.Failed
	if w.Failure == resilience.Permanent {
		outcome = resilience.Ignored // the dependency is healthy but the request was invalid
	}
	k.settle(x, resilience.Instant(c.Instant()), outcome)
	if ok, why := w.Failure.Again(); !ok {
		k.end(c, x, why)
		return
	}
	k.retry(c, x, w.Hint)
	k.serve(c)
}

// unanswered fails the call's request after a timeout and schedules a retry.
func (k *Caller[M]) unanswered(c *actors.Context[M], x *call) {
	k.giveBack(c, x, resilience.Failed)
	k.retry(c, x, resilience.Hint{})
	k.serve(c)
}

func (k *Caller[M]) retry(c *actors.Context[M], x *call, h resilience.Hint) {
	now := resilience.Instant(c.Instant())
	c.Cancel(answerTimer{x})
	x.n++
	at, ok, why := k.cfg.Retry.Next(now, x.until(), x.n, 0, k.rng, h)
	if !ok {
		k.end(c, x, why)
		return
	}
	k.later(c, x, at, "")
}

// giveBack drops the request in flight, if there is one.
func (k *Caller[M]) giveBack(c *actors.Context[M], x *call, o resilience.Outcome) {
	if !x.out.active() {
		return
	}
	a := x.out.Attempt
	k.settle(x, resilience.Instant(c.Instant()), o)
	if x.Drop != nil {
		x.Drop(a)
	}
}

// end releases the call's resources and invokes its End callback.
func (k *Caller[M]) end(c *actors.Context[M], x *call, why resilience.Why) {
	outcome := resilience.Abandoned
	if why == "" {
		outcome = resilience.Ignored // an earlier attempt has succeeded
	}
	k.giveBack(c, x, outcome)
	c.Cancel(x)
	c.Cancel(answerTimer{x})
	delete(k.calls, x.Key)
	told, e := x.End, End{Key: x.Key, Asks: x.asks, Why: why}
	x.Call = Call{}
	x.generation++
	k.spare = append(k.spare, x)
	if why != "" && k.events.Refused != nil {
		k.events.Refused(why)
	}
	if told != nil {
		told(e)
	}
	k.serve(c)
}
