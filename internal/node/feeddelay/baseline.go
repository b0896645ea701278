package feeddelay

import (
	"slices"
	"time"
)

const (
	// The baseline is this percentile of the smallest differences in the last periods that had data.
	// The window is bounded because the clocks drift.
	percentile = 5
	period     = int64(time.Minute)
	periods    = 240

	// A recording that is played slowly falls behind just as a delayed feed does. A venue's clock
	// therefore counts only if it starts within nearOffset of ours, or within maxOffset and then keeps
	// pace with ours. ITCH has local times, so maxOffset covers every time zone.
	nearOffset = int64(time.Minute)
	maxOffset  = int64(14 * time.Hour)
	maxDrift   = int64(20 * time.Millisecond) // in a period
)

// clockState says whether the venue's times are those of a running clock.
type clockState uint8

const (
	clockUnseen clockState = iota
	clockRecorded
	clockOffset // it has yet to keep pace
	clockLive
)

// baseline estimates the difference between the monotonic receive time and the venue's time of a
// message that is not delayed. All values are nanoseconds. The zero value has had no message.
type baseline struct {
	clock clockState
	value int64

	began  int64 // the current period
	least  int64 // in that period
	minima [periods]int64
	closed int // number of periods
}

// start discards the history, and takes the first message. Offset is its difference by the wall clock.
func (b *baseline) start(mono, difference, offset int64) {
	switch offset = abs(offset); {
	case offset <= nearOffset:
		b.clock = clockLive
	case offset <= maxOffset:
		b.clock = clockOffset
	default:
		b.clock = clockRecorded
	}
	b.value = difference
	b.least = difference
	b.began = mono
	b.closed = 0
}

// add takes a later message.
func (b *baseline) add(mono, difference int64) {
	if mono-b.began < period {
		b.least = min(b.least, difference)
		return
	}
	if b.clock == clockOffset && b.closed > 0 && abs(b.least-b.minima[(b.closed-1)%periods]) <= maxDrift {
		b.clock = clockLive
	}
	b.minima[b.closed%periods] = b.least
	b.closed++
	sorted, n := b.minima, min(b.closed, periods)
	slices.Sort(sorted[:n])
	b.value = sorted[n*percentile/100]
	b.least = difference
	b.began = mono
}

// delay returns by how much a difference exceeds the baseline, or 0 if the venue's clock does not count.
func (b *baseline) delay(difference int64) int64 {
	if b.clock != clockLive {
		return 0
	}
	return difference - b.value
}

func abs(n int64) int64 { return max(n, -n) }
