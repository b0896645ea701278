package faultproxy

import "time"

func duplicate(a *activeFault, _ framing, p *queuedMessage) []Detail {
	p.copies, p.apart = p.copies+a.With.Copies, max(p.apart, a.With.Delay)
	return []Detail{{"copies", int64(a.With.Copies)}}
}

func reorder(a *activeFault, _ framing, p *queuedMessage) []Detail {
	p.behind, p.due = a.With.Depth, p.due.Add(a.With.Delay)
	return []Detail{{"depth", int64(a.With.Depth)}}
}

func delay(a *activeFault, _ framing, p *queuedMessage) []Detail {
	d := a.With.Delay
	if a.With.Jitter > 0 {
		d += time.Duration(a.rng.Int64N(int64(a.With.Jitter)))
	}
	p.due = p.due.Add(d)
	return []Detail{{"delay_ns", int64(d)}}
}

// throttle delays p as if it were queued on a link of limited bandwidth.
func throttle(a *activeFault, _ framing, p *queuedMessage) []Detail {
	came := p.due
	if a.free.Before(came) {
		a.free = came
	}
	a.free = a.free.Add(time.Duration(int64(len(p.bytes)) * int64(time.Second) / int64(a.With.Rate)))
	p.due = a.free
	return []Detail{{"delay_ns", int64(p.due.Sub(came))}}
}

func trickle(a *activeFault, _ framing, p *queuedMessage) []Detail {
	p.piece, p.gap = a.With.Keep, a.With.Delay
	return []Detail{{"pieces", int64((len(p.bytes) + p.piece - 1) / p.piece)}}
}
