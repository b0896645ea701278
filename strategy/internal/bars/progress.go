package bars

import "github.com/failshut/failshut/market"

// dataProgress is the time up to which a run has handled its market data. The clock cannot tell,
// because data may wait in the mailbox, and is dropped when the run ends.
type dataProgress struct {
	until  market.Timestamp
	marker market.Timestamp // when the oldest unhandled marker was queued, or 0
}

// advance notes that all data before t has been handled.
func (p *dataProgress) advance(t market.Timestamp) { p.until = max(p.until, t) }

// markerQueued notes that a marker, the message for Set.OnDeadline, has been queued behind the
// data. Once it is handled, so is all earlier data, which advances the time in a quiet market.
func (p *dataProgress) markerQueued(now market.Timestamp) {
	if p.marker == 0 {
		p.marker = now
	}
}

func (p *dataProgress) markerHandled() {
	p.advance(p.marker)
	p.marker = 0
}

// handledUntil returns the time up to which the data has been handled, or the present if the clock
// has gone back.
func (bs *Set) handledUntil() market.Timestamp {
	return min(bs.progress.until, market.StampOf(bs.run.Now))
}
