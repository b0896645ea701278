package feeds

import "github.com/failshut/failshut/market"

// Turn sets the synchronization state of the order book s and notifies the feed's [Sink]. If the
// book becomes [Live], Turn also publishes all its levels.
func (d *BookSet) Turn(s *BookState, to State, why string) {
	from := s.own
	if from == to {
		return
	}
	s.own = to
	if to != Live {
		s.shown = false
	}
	d.publishState(s.instrument, from, to, why, false)
	if d.live(s) {
		d.publishBook(s)
	}
}

// TurnAll sets the synchronization state of the whole feed and notifies the Sink. If the feed
// becomes Live, TurnAll also publishes every Live book in full.
func (d *BookSet) TurnAll(to State, why string) {
	from := d.state
	if from == to {
		return
	}
	d.state = to
	if to != Live {
		d.hide()
	}
	d.publishState(market.Instrument{}, from, to, why, false)
	if to != Live {
		return
	}
	for _, s := range d.all {
		if s.own == Live {
			d.publishBook(s)
		}
	}
}

// suspectAll marks each Live book Suspect, without changing the channel's state.
func (d *BookSet) suspectAll(why string) {
	for _, s := range d.all {
		if s.own == Live {
			d.Turn(s, Suspect, why)
		}
	}
}

// Begin starts a new session or sequence numbering in the given state, for feeds that do not use a
// [Channel]. Pass true for exact if the feed is being read from the first message of that sequence.
// The books must be empty.
func (d *BookSet) Begin(state State, exact bool, why string) {
	d.exact = exact
	d.newEpoch(state, why)
}

// newEpoch resets the state of the channel and its books, which the codec must have emptied.
// Quarantined books stay quarantined.
func (d *BookSet) newEpoch(to State, why string) {
	from := d.state
	d.state = to
	d.hide()
	d.publishState(market.Instrument{}, from, to, why, true)
	own := Live // an empty book is correct at the start of an epoch
	if d.images {
		own = Syncing
	}
	d.venue = venueStatus{}
	for _, s := range d.all {
		s.status, s.last = symbolStatus{}, 0
		if s.own != own && s.own != Quarantined {
			d.publishState(s.instrument, s.own, own, why, false)
			s.own = own
		}
	}
}

// hide marks all quotes as unpublished. Subscribers discard theirs on the StateChange that follows.
func (d *BookSet) hide() {
	for _, s := range d.dirty {
		s.dirty = false
	}
	d.dirty = d.dirty[:0]
	for _, s := range d.all {
		s.shown = false
	}
}

func (d *BookSet) publishState(i market.Instrument, from, to State, why string, reset bool) {
	if f := d.cfg.Events.BookState; f != nil {
		f(i, from, to, why)
	}
	d.sink.State(StateChange{Pos: d.pos, Instrument: i, State: to, Reset: reset, Why: why, Recv: d.recv, Mono: d.mono})
}

// publishBook sends all levels of s, worst first, and then its quote.
func (d *BookSet) publishBook(s *BookState) {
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
