package iex

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// Values of the second byte of status messages and quotes.
const (
	startOfMessages    = 'O' // System Event
	startOfSystemHours = 'S'
	startOfMarketHours = 'R'
	endOfSystemHours   = 'E'
	endOfMessages      = 'C'
	stateTrading       = 'T' // Trading Status
	statePaused        = 'P'
	stateAcceptance    = 'O'  // order acceptance period before an auction
	notHalted          = 'N'  // Operational Halt Status
	flagUnavailable    = 0x80 // Quote Update: halted, paused or otherwise not available
)

// halts is the halt state of one symbol beyond what the BookSet keeps.
type halts struct {
	operational bool
	flagged     bool // a TOPS quote showed a halt that no status message explains
	sinceGap    bool // a halt was reported after a TOPS gap and before the next quote
}

// applySystemEvent applies a System Event. Orders match throughout system hours, so the end of
// regular market hours changes no status.
func applySystemEvent(d *feeds.BookSet, code byte) {
	switch code {
	case startOfMessages:
		d.SetMarketStatus(market.StatusPreOpen)
	case startOfSystemHours, startOfMarketHours:
		d.SetMarketStatus(market.StatusTrading)
	case endOfSystemHours, endOfMessages:
		d.SetMarketStatus(market.StatusClosed)
	}
}

// status applies a Trading Status or an Operational Halt Status. An unknown state counts as a halt.
func (c *symbolTable) status(d *feeds.BookSet, msg []byte) {
	p := c.lookup(d, msg)
	if p.state == nil {
		return
	}
	var halted bool
	if msg[0] == operationalHalt {
		halted = msg[1] != notHalted
		p.operational = halted
	} else {
		halted = msg[1] != stateTrading
		d.SetStatus(p.state, statusOf(msg[1]))
	}
	if halted {
		p.flagged, p.sinceGap = false, p.state.Own() == feeds.Suspect
	}
	d.SetOperationalHalt(p.state, p.operational || p.flagged)
}

func statusOf(state byte) market.TradingStatus {
	switch state {
	case stateTrading:
		return market.StatusTrading
	case statePaused:
		return market.StatusPaused
	case stateAcceptance:
		return market.StatusAuction
	}
	return market.StatusHalted
}

// availability applies the flags of a TOPS quote. A quote makes its symbol Live after a late join
// or a gap, so it must also stand in for the status messages that were missed.
func (p *symbolBook) availability(d *feeds.BookSet, flags byte) {
	switch trading := d.Status(p.state).Continuous(); {
	case flags&flagUnavailable != 0:
		p.flagged = p.flagged || trading
	case !trading && p.state.Own() == feeds.Suspect && !p.sinceGap:
		p.halts = halts{}
		d.SetStatus(p.state, market.StatusTrading)
	default:
		p.flagged = false
	}
	p.sinceGap = false
	d.SetOperationalHalt(p.state, p.operational || p.flagged)
}
