package feeds

import "github.com/failshut/failshut/market"

// Show brings a subscriber that joined late up to date. It sends the feed's state and each
// instrument's trading status. It then sends all levels of each order book that is in sync, and
// only the state of the others. It must not be called during [Feed.Step].
func (d *BookSet) Show(to Sink) {
	to.State(StateChange{Pos: d.pos, State: d.state, Reset: true, Why: "shown", Recv: d.recv, Mono: d.mono})
	for _, s := range d.all {
		if s.published != market.StatusUnreported {
			SendStatus(to, d.statusChange(s)) // also if not Live: only changes are sent later
		}
		switch {
		case s.own != Live:
			to.State(StateChange{Pos: d.pos, Instrument: s.instrument, State: s.own, Why: "shown", Recv: d.recv, Mono: d.mono})
		case d.live(s):
			d.showBook(s, to)
		}
	}
}

// showBook sends the levels of s, worst first, and its quote. They carry the time at which the book
// was last known to be up to date.
func (d *BookSet) showBook(s *BookState, to Sink) {
	mono := max(s.proven, d.lastProgress)
	var levels []Depth
	for _, side := range [2]market.Side{market.Buy, market.Sell} {
		for i := s.ladder.Len(side) - 1; i >= 0; i-- {
			l := s.ladder.Level(side, i)
			levels = append(levels, Depth{
				Pos: d.pos, Instrument: s.instrument, State: Live, Side: side, Price: l.Price, Qty: l.Qty, Event: d.event, Recv: d.recv, Mono: mono,
			})
		}
	}
	for i := range levels {
		levels[i].Complete = i == len(levels)-1
		to.Depth(levels[i])
	}
	if s.shown {
		to.Quote(Quote{
			Pos: d.pos, Instrument: s.instrument, State: Live, Bid: s.bid, Ask: s.ask, Range: s.ladder.Range(),
			Status: s.published, Last: s.last, Event: d.event, Recv: d.recv, Mono: mono,
		})
	}
}
