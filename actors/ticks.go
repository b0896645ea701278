package actors

import (
	"time"

	"github.com/failshut/failshut/mailbox"
)

// tick is one of an actor's timers. The embedded timer and the flags are guarded by timers.mu.
type tick[M any] struct {
	timer
	in     *incarnation[M]
	key    any
	period int64
	m      M
	lane   mailbox.Lane
	turn   timerTurn // only the actor accesses it
	isDue  bool
	parked bool     // waiting for System.ResumePeriodic
	next   *tick[M] // next in the list of due ticks
}

// ticks holds an actor's timers. Only the actor accesses the map; timers.mu guards the list of due
// ticks.
type ticks[M any] struct {
	byKey       map[any]*tick[M]
	spare       *tick[M]
	spent       *tick[M] // has fired, but stays in byKey because its key is often set again at once
	first, last *tick[M]
	idle        *tick[M] // the receive timeout, if any
}

func (ts *ticks[M]) set(in *incarnation[M], key any, d time.Duration, period time.Duration, m M) {
	if in.phase >= phaseEnding {
		return
	}
	t := ts.spent
	if t == nil || t.key != key {
		ts.forgetSpent()
		t = ts.byKey[key]
	}
	if ts.spent = nil; t == nil {
		if t = ts.spare; t == nil {
			t = &tick[M]{in: in}
			t.pos, t.owns = -1, t
		}
		ts.spare = nil
		if ts.byKey == nil {
			ts.byKey = make(map[any]*tick[M])
		}
		ts.byKey[key] = t
	}
	now := in.sys.Mono()
	lane := min(max(in.laneOf(m), mailbox.Control), mailbox.Data) // a timer needs no lane in the mailbox
	timers := &in.sys.timers
	timers.mu.Lock()
	ts.unlink(in, t)
	t.key, t.m, t.period, t.lane = key, m, int64(period), lane
	t.turn = timerTurn{overtook: in.fair.overtook[lane]} // a chain of timers counts as one
	timers.arm(&t.timer, now+int64(max(d, 0)))
	timers.mu.Unlock()
}

func (ts *ticks[M]) cancel(in *incarnation[M], key any) bool {
	ts.forgetSpent()
	t := ts.byKey[key]
	if t == nil {
		return false
	}
	delete(ts.byKey, key)
	timers := &in.sys.timers
	timers.mu.Lock()
	timers.disarm(&t.timer)
	ts.unlink(in, t)
	timers.mu.Unlock()
	ts.retire(t)
	return true
}

// forgetSpent removes the tick that fired last, unless it has been set again.
func (ts *ticks[M]) forgetSpent() {
	if t := ts.spent; t != nil {
		delete(ts.byKey, t.key)
		ts.retire(t)
		ts.spent = nil
	}
}

// retire saves an unused tick for reuse.
func (ts *ticks[M]) retire(t *tick[M]) {
	var none M
	t.m, t.key = none, nil
	ts.spare = t
}

// expire adds the tick to the due list. The caller holds timers.mu.
func (t *tick[M]) expire(_ *timer, now int64) func() {
	in, ts := t.in, &t.in.ticks
	if timers := &in.sys.timers; timers.paused && t.period > 0 {
		t.parked, timers.parked = true, append(timers.parked, t)
		return nil
	}
	missed := 0
	if t.isDue {
		missed++
	} else {
		t.isDue, t.next = true, nil
		if ts.last == nil {
			ts.first = t
		} else {
			ts.last.next = t
		}
		ts.last = t
		in.due.Add(1)
	}
	if t.period > 0 {
		when := t.when + t.period
		if when <= now {
			skipped := (now-when)/t.period + 1
			missed += int(skipped)
			when += skipped * t.period
		}
		in.sys.timers.arm(&t.timer, when)
	}
	in.kick()
	if missed == 0 || in.sys.events.TimerMissed == nil {
		return nil
	}
	return func() { in.sys.hooks.missed(&in.sys.events, in.life.class, missed) }
}

// unlink removes t from the due list, if present, and keeps it from being resumed. The caller holds
// timers.mu.
func (ts *ticks[M]) unlink(in *incarnation[M], t *tick[M]) {
	t.parked = false
	if !t.isDue {
		return
	}
	var before *tick[M]
	for o := ts.first; o != t; o = o.next {
		before = o
	}
	if before == nil {
		ts.first = t.next
	} else {
		before.next = t.next
	}
	if ts.last == t {
		ts.last = before
	}
	t.isDue, t.next = false, nil
	in.due.Add(-1)
}

// choose returns the highest-priority due tick that does not wait for its turn, and whether it would go
// ahead of other work. The caller holds timers.mu.
func (ts *ticks[M]) choose(in *incarnation[M], queued bool, now int64) (best *tick[M], overtakes bool) {
	var lowest mailbox.Lane
	if in.sys.ordered != nil { // timers fire only when no actor has work, so they starve nothing
		queued = false
	} else {
		for t := ts.first; t != nil; t = t.next {
			lowest = max(lowest, t.lane)
		}
	}
	for t := ts.first; t != nil; t = t.next {
		if best != nil && t.lane >= best.lane {
			continue
		}
		if others := queued || t.lane < lowest; !others || in.fair.mayOvertake(&t.turn, t.lane, now) {
			best, overtakes = t, others
		}
	}
	return best, overtakes
}

// take moves the next due tick into item, unless the lane ahead (0 for none) has higher
// priority.
func (ts *ticks[M]) take(in *incarnation[M], item *mailbox.Item[envelope[M]], ahead mailbox.Lane) bool {
	timers := &in.sys.timers
	now := int64(0)
	if in.idle.length > 0 || ahead != 0 {
		now = in.sys.Mono()
	}
	timers.mu.Lock()
	if t := ts.idle; t != nil && t.isDue {
		ts.recheckIdle(in, now)
	}
	best, overtakes := ts.choose(in, ahead != 0, now)
	if best == nil || ahead != 0 && ahead < best.lane {
		timers.mu.Unlock()
		return false
	}
	if overtakes && best.turn.waitsFor == 0 && (best == ts.idle || best.turn.overtook >= in.fair.progress(best.lane)) {
		timers.mu.Unlock()
		best.turn.waitsFor = in.fair.progress(best.lane) + in.backlog(best.lane)
		return ts.take(in, item, ahead)
	}
	if overtakes && ahead != 0 && in.fair.isRoundOver(best.lane, now) {
		timers.mu.Unlock()
		in.fair.round.pause(in.queuedFrom(best.lane), now)
		return ts.take(in, item, ahead)
	}
	in.fair.deliver(&best.turn, best.lane, overtakes)
	ts.unlink(in, best)
	item.Message, item.Lane, item.At = envelope[M]{message: best.m}, best.lane, 0
	once := best.period == 0
	if best == ts.idle {
		once, in.idle.fired = false, true
		timers.arm(&best.timer, now+in.idle.length)
	}
	timers.mu.Unlock()
	if once {
		var none M
		ts.forgetSpent()
		best.m, ts.spent = none, best
	}
	return true
}

// cancelAll cancels the actor's timers and watches and drops its overflow messages.
func (in *incarnation[M]) cancelAll() {
	in.dropOverflow()
	in.stopWatching()
	ts := &in.ticks
	timers := &in.sys.timers
	timers.mu.Lock()
	for _, t := range ts.byKey {
		timers.disarm(&t.timer)
		ts.unlink(in, t)
	}
	timers.mu.Unlock()
	ts.byKey, ts.spare, ts.spent, ts.idle = nil, nil, nil, nil
}
