package actors

import "github.com/failshut/failshut/mailbox"

// byLane holds a counter for each lane. Index 0 is unused.
type byLane [mailbox.Data + 1]uint64

// fairness keeps timers from starving what they overtake: messages of their own lane, and everything in
// lower lanes. Only the actor accesses it.
type fairness struct {
	taken    byLane // all deliveries, less those that timers repeat
	ticks    byLane // those of timers
	overtook byLane // progress when a timer last went ahead of waiting work
	inTimer  bool   // a timer's handler is running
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
	n := int(in.due.Load()) - 1
	for i := l; i <= mailbox.Data; i++ {
		n += in.box.Queued(i)
	}
	return uint64(max(n, 0))
}
