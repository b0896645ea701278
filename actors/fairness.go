package actors

import (
	"time"

	"github.com/failshut/failshut/mailbox"
)

// maxRound is how long the timers of a lane may together keep the same queued messages waiting.
const maxRound = int64(100 * time.Millisecond)

// byLane holds a counter for each lane. Index 0 is unused.
type byLane [mailbox.Data + 1]uint64

// fairness keeps timers from starving what they overtake: messages of their own lane, and everything in
// lower lanes. Only the actor accesses it.
type fairness struct {
	taken    byLane // all deliveries, less those that timers repeat
	ticks    byLane // those of timers
	overtook byLane // progress when a timer last went ahead of waiting work
	inTimer  bool   // a timer's handler is running
	round    timerRound
}

// timerRound is a sequence of timers in one lane that have gone ahead of the same queued messages.
// After maxRound the lane's timers pause, until those messages are delivered or maxRound has passed
// again. Without that bound, a slow actor's backlog would hold its timers.
type timerRound struct {
	lane     mailbox.Lane
	progress uint64 // when the round began
	began    int64  // monotonic time at which the round or its pause began
	waitsFor uint64 // the progress that ends the pause; 0 if there is none
}

// isRoundOver reports whether a timer in lane l, which is about to go ahead of queued messages, has
// to wait because its round has lasted maxRound.
func (f *fairness) isRoundOver(l mailbox.Lane, now int64) bool {
	r := &f.round
	if p := f.progress(l); r.lane != l || r.progress != p {
		*r = timerRound{lane: l, progress: p, began: now}
	}
	return now-r.began >= maxRound
}

func (r *timerRound) pause(queued uint64, now int64) {
	r.began = now
	r.waitsFor = r.progress + queued
}

// mayOvertake reports whether a timer in lane l has no backlog to wait for.
func (f *fairness) mayOvertake(t *timerTurn, l mailbox.Lane, now int64) bool {
	p, r := f.progress(l), &f.round
	paused := r.lane == l && r.waitsFor > p && now-r.began < maxRound
	return t.waitsFor <= p && !paused
}

// timerTurn is one timer's state under that rule, as values of fairness.progress. 0 means none.
type timerTurn struct {
	overtook uint64
	waitsFor uint64
}

// progress counts, from 1, the deliveries that a timer in lane l can delay.
func (f *fairness) progress(l mailbox.Lane) uint64 {
	n := uint64(1)
	for _, taken := range f.taken[l:] {
		n += taken
	}
	return n - f.ticks[l]
}

// deliver records the delivery of a timer.
func (f *fairness) deliver(t *timerTurn, l mailbox.Lane, overtakes bool) {
	*t = timerTurn{}
	if overtakes {
		t.overtook = f.progress(l)
	}
	f.overtook[l] = t.overtook
	f.ticks[l]++
	f.inTimer = true
}

// repeat takes back the delivery of a message that a timer unstashes. Otherwise a retry timer would
// make its own progress, and never wait for the queue.
func (f *fairness) repeat(l mailbox.Lane) { f.taken[l]-- }

// backlog returns an upper bound on the deliveries that wait behind a due timer in lane l.
func (in *incarnation[M]) backlog(l mailbox.Lane) uint64 {
	return uint64(max(int(in.due.Load())-1, 0)) + in.queuedFrom(l)
}

// queuedFrom returns the number of messages in lane l and the lower ones.
func (in *incarnation[M]) queuedFrom(l mailbox.Lane) (n uint64) {
	for ; l <= mailbox.Data; l++ {
		n += uint64(in.box.Queued(l))
	}
	return n
}
