package hosting

import "time"

// Crashes are judged by two rules. Quick ones form a crash loop, which pages even if each outage is
// too short for FailshutStrategyDown. Slower ones, and those of child actors, raise a ticket.
const (
	// loopAfterCrashes is the number of crashes, without a stable run between them, that makes a loop.
	loopAfterCrashes = 3
	// stableAfter is how long a run must last to end a loop.
	stableAfter = time.Minute

	// frequentAfter is the number of restarts that raises the ticket.
	frequentAfter = 4
	// frequentWithin is the longest time between two of those, and ends the ticket.
	frequentWithin = 2 * time.Minute
)

// restartStreak counts restarts that follow each other within frequentWithin.
type restartStreak struct {
	count  int
	latest int64 // monotonic
}

// add returns the streak after a restart.
func (r restartStreak) add(now int64) restartStreak {
	if now-r.latest >= int64(frequentWithin) {
		r.count = 0
	}
	return restartStreak{r.count + 1, now}
}

// frequent reports whether the streak is long enough for a ticket, and has not ended.
func (r restartStreak) frequent(now int64) bool {
	return r.count >= frequentAfter && now-r.latest < int64(frequentWithin)
}

// instability is what has gone wrong since a strategy's last stable run.
type instability struct {
	crashes    int // of runs that had started
	lostEvents int
	since      int64 // monotonic time of the first of these
	downFor    int64 // nanoseconds of the outages that have ended
}

func (i instability) looping() bool { return i.crashes >= loopAfterCrashes }

// begin sets since, unless something has gone wrong already.
func (i *instability) begin(now int64) {
	if i.crashes+i.lostEvents == 0 {
		i.since = now
	}
}
