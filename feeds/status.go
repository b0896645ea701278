package feeds

import "github.com/failshut/failshut/market"

// StatusChange reports the trading status of one instrument, such as a halt. The status holds until
// that instrument's next StatusChange, even if the feed loses sync in between. A change that
// happens during a sequence gap is sent once the order book has recovered, before its levels and
// quote. The same status may be sent again after a feed restart or in response to [Show].
type StatusChange struct {
	Pos
	Instrument  market.Instrument
	Status      market.TradingStatus
	Event, Recv market.Timestamp
	Mono        int64
}

func (StatusChange) feedEvent() {}

// StatusSink is implemented by a [Sink] that also receives trading status changes, such as halts.
// They arrive in order with its other events, whichever kinds of event it subscribed to.
type StatusSink interface {
	Status(StatusChange)
}

// SendStatus passes c to the given sink if that sink implements [StatusSink]. A Sink that wraps
// another Sink must call SendStatus to forward status changes.
func SendStatus(to Sink, c StatusChange) {
	if s, ok := to.(StatusSink); ok {
		s.Status(c)
	}
}

// symbolStatus is what the venue has reported about one instrument in the current epoch.
type symbolStatus struct {
	regulatory      market.TradingStatus
	operationalHalt bool
}

// venueStatus is what the venue has reported about the whole market in the current epoch.
type venueStatus struct {
	status   market.TradingStatus
	releases bool // at least one instrument was released for trading
}

// Status returns the trading status of s. A market-wide close or halt takes precedence over an
// operational halt. An operational halt takes precedence over the instrument's regulatory status.
func (d *BookSet) Status(s *BookState) market.TradingStatus {
	switch {
	case !d.venue.status.Continuous():
		return d.venue.status
	case s.status.operationalHalt:
		return market.StatusHalted
	case d.images:
		// Such a feed may be joined after the releases. Its quotes flag the symbols that are halted.
	case s.status.regulatory == market.StatusUnreported && d.venue.releases && d.venue.status == market.StatusTrading:
		// Nasdaq and IEX release every eligible symbol before they open; the others are halted.
		return market.StatusHalted
	}
	return s.status.regulatory
}

// SetStatus records the regulatory status of s. It does not end an operational halt.
func (d *BookSet) SetStatus(s *BookState, status market.TradingStatus) {
	s.status.regulatory = status
	d.publishStatus(s)
	if status == market.StatusTrading && !d.venue.releases {
		d.venue.releases = true
		d.publishStatuses()
	}
}

// SetOperationalHalt starts or ends an operational halt of s. It does not end a regulatory halt.
func (d *BookSet) SetOperationalHalt(s *BookState, halted bool) {
	s.status.operationalHalt = halted
	d.publishStatus(s)
}

// SetMarketStatus records the status of the whole market. StatusTrading means that the venue is
// open, and each instrument has its own status.
func (d *BookSet) SetMarketStatus(status market.TradingStatus) {
	d.venue.status = status
	d.publishStatuses()
}

// publishStatuses skips instruments that subscribers have not seen yet; Publish covers those.
func (d *BookSet) publishStatuses() {
	for _, s := range d.all {
		if s.booked || s.published != market.StatusUnreported {
			d.publishStatus(s)
		}
	}
}

func (d *BookSet) publishStatus(s *BookState) {
	if status := d.Status(s); status != s.published && d.live(s) {
		s.published = status
		SendStatus(d.sink, d.statusChange(s))
	}
}

func (d *BookSet) statusChange(s *BookState) StatusChange {
	return StatusChange{
		Pos: d.pos, Instrument: s.instrument, Status: s.published, Event: d.event, Recv: d.recv, Mono: d.mono,
	}
}
