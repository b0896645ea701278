package resilience

import "time"

// LinkAllowance is the assumed transit time of a message between two nodes.
const LinkAllowance = time.Millisecond

// Deadline is the latest useful start time for a request, on the local monotonic clock. Zero and
// Never both mean no deadline. Cancels, kill switches, execution reports and risk updates never
// have one.
type Deadline Instant

func (d Deadline) instant() Instant {
	if d == 0 {
		return Never
	}
	return Instant(d)
}

// Past reports whether the deadline has passed.
func (d Deadline) Past(now Instant) bool { return now > d.instant() }

// Sooner returns the earlier of d and o. Use it to propagate a deadline without extending it.
func (d Deadline) Sooner(o Deadline) Deadline {
	if o.instant() < d.instant() {
		return o
	}
	return d
}

// Left converts the deadline to a duration for sending to a node with a different clock. It
// subtracts allowance for transit, and ok is false if no time remains. With no deadline it returns
// 0 and true.
func (d Deadline) Left(now Instant, allowance time.Duration) (left time.Duration, ok bool) {
	if d.instant() == Never {
		return 0, true
	}
	left = d.instant().Sub(now) - max(allowance, 0)
	return max(left, 0), left > 0
}

// Arrived converts a duration received from another node, which computed it with [Deadline.Left],
// to a local deadline. Zero means no deadline, and a negative duration has already expired.
func Arrived(now Instant, left time.Duration) Deadline {
	switch {
	case left == 0:
		return Deadline(Never)
	case left < 0:
		return Deadline(max(now-1, 1)) // 0 would mean no deadline
	}
	return Deadline(now.Add(left))
}
