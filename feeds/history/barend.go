package history

import "cmp"

// roundEnd turns the last instant of a bar, such as 12:00:59.999 or 12:00:59, into its end. A bar that is
// no longer than the difference really ends at t. Length is 0 if it is unknown.
func roundEnd(t, length int64) int64 {
	const minute = 60 * second
	rest := (minute - t%minute) % minute
	if rest != second {
		rest %= second
	}
	if rest != second && rest > 1e6 || length > 0 && length <= rest {
		return t
	}
	return t + rest
}

// endTimes rounds the times of a file that states only when its bars end.
type endTimes struct {
	last int64
	step int64 // the shortest time between two rows so far
}

func (e *endTimes) round(t int64) int64 {
	if step := max(t-e.last, e.last-t); step > 0 {
		e.last, e.step = t, min(cmp.Or(e.step, step), step)
	}
	return roundEnd(t, e.step)
}
