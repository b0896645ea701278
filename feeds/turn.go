package feeds

import "github.com/failshut/failshut/market"

// Turn sets the state of the book s and notifies the Sink. If the book becomes Live, Turn also
// publishes all its levels.
func (d *Desk) Turn(s *Seat, to State, why string) {
	from := s.own
	if from == to {
		return
	}
	s.own = to
	if to != Live {
		s.shown = false
	}
	d.told(s.instrument, from, to, why, false)
	if d.live(s) {
		d.image(s)
	}
}

// TurnAll sets the state of the channel and notifies the Sink. If the channel becomes Live, TurnAll
// also publishes every Live book in full.
func (d *Desk) TurnAll(to State, why string) {
	from := d.state
	if from == to {
		return
	}
	d.state = to
	if to != Live {
		d.hide()
	}
	d.told(market.Instrument{}, from, to, why, false)
	if to != Live {
		return
	}
	for _, s := range d.seats {
		if s.own == Live {
			d.image(s)
		}
	}
}

// suspectAll marks each Live book Suspect, without changing the channel's state.
func (d *Desk) doubtEach(why string) {
	for _, s := range d.seats {
		if s.own == Live {
			d.Turn(s, Suspect, why)
		}
	}
}

// Begin starts an epoch in the given state, for feeds that do not use a Channel. Set exact if the
// feed is being read from the epoch's first message. The books must be empty.
func (d *Desk) Begin(state State, exact bool, why string) {
	d.exact = exact
	d.newEpoch(state, why)
}

// newEpoch resets the state of the channel and its books, which the codec must have emptied.
// Quarantined books stay quarantined.
func (d *Desk) newEpoch(to State, why string) {
	from := d.state
	d.state = to
	d.hide()
	d.told(market.Instrument{}, from, to, why, true)
	own := Live // an empty book is correct at the start of an epoch
	if d.images {
		own = Syncing
	}
	d.venue = venueStatus{}
	for _, s := range d.seats {
		s.status, s.last = symbolStatus{}, 0
		if s.own != own && s.own != Quarantined {
			d.told(s.instrument, s.own, own, why, false)
			s.own = own
		}
	}
}

// hide marks all quotes as unpublished. Subscribers discard theirs on the StateChange that follows.
func (d *Desk) hide() {
	for _, s := range d.dirty {
		s.dirty = false
	}
	d.dirty = d.dirty[:0]
	for _, s := range d.seats {
		s.shown = false
	}
}

func (d *Desk) told(i market.Instrument, from, to State, why string, reset bool) {
	if f := d.cfg.Events.BookState; f != nil {
		f(i, from, to, why)
	}
	d.sink.State(StateChange{Pos: d.pos, Instrument: i, State: to, Reset: reset, Why: why, Recv: d.recv, Mono: d.mono})
}

// publishBook sends all levels of s, worst first, and then its quote.
func (d *Desk) image(s *Seat) {
	d.publishStatus(s)
	bids, asks := s.ladder.Len(market.Buy), s.ladder.Len(market.Sell)
	for i := bids - 1; i >= 0; i-- {
		l := s.ladder.Level(market.Buy, i)
		d.Level(s, market.Buy, l.Price, l.Qty, i == 0 && asks == 0)
	}
	for i := asks - 1; i >= 0; i-- {
		l := s.ladder.Level(market.Sell, i)
		d.Level(s, market.Sell, l.Price, l.Qty, i == 0)
	}
	if bids+asks > 0 {
		d.Publish(s)
	}
}
