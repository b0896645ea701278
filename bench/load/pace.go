package load

import (
	"context"
	"time"
)

// sleepAbove is the longest wait that is spent entirely spinning. A sleep can end a millisecond
// late. Tests on a virtual clock set it to 0.
var sleepAbove = 3 * time.Millisecond

// clock measures nanoseconds since the start of a run.
type clock struct{ start time.Time }

func (c clock) now() int64 { return int64(time.Since(c.start)) }

// until waits until due. It spins for the last milliseconds, so that the sender's own wake-up delay
// is not counted as latency.
func (c clock) until(due int64) {
	for {
		left := due - c.now()
		if left <= 0 {
			return
		}
		if left > int64(sleepAbove) {
			pause(time.Duration(left) - sleepAbove/2)
		}
	}
}

// perSecond returns the rate of n events in the elapsed nanoseconds, or 0 if no time has passed.
func perSecond(n, elapsed int64) float64 {
	if elapsed <= 0 {
		return 0
	}
	return float64(n) / time.Duration(elapsed).Seconds()
}

// pause sleeps for d.
func pause(d time.Duration) { wait(context.Background(), d) }

// work keeps the processor busy for d.
func work(d time.Duration) {
	if d <= 0 {
		return
	}
	for start := time.Now(); time.Since(start) < d; {
		continue
	}
}
