package itch

import (
	"strings"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// System event codes, and trading states of the Stock Trading Action message.
const (
	startOfSystemHours = 'S'
	endOfSystemHours   = 'E'
	statePaused        = 'P'
	stateQuotationOnly = 'Q'
)

// marketCodes are the markets that an Operational Halt can name: Nasdaq, BX and PSX.
const marketCodes = "QBX"

// systemEvent applies a System Event. Orders match throughout system hours, so the start and end of
// regular market hours change no status.
func (c *Codec) systemEvent(d *feeds.BookSet, code byte) {
	switch code {
	case startOfMessages:
		// Some venues never announce system hours, so a released symbol does not wait for them.
		c.preOpen = true
		d.SetMarketStatus(market.StatusUnreported)
	case startOfSystemHours:
		c.preOpen = false
		d.SetMarketStatus(market.StatusTrading)
		for _, s := range d.Seats() {
			if d.Status(s) == market.StatusPreOpen {
				d.SetStatus(s, market.StatusAuction)
			}
		}
	case endOfSystemHours:
		d.SetMarketStatus(market.StatusClosed)
	case endOfMessages:
		d.SetMarketStatus(market.StatusClosed)
		c.endDay(d)
	}
}

// tradingAction applies a Stock Trading Action. An unknown state counts as a halt.
func (c *Codec) tradingAction(d *feeds.BookSet, msg []byte) {
	p := c.listed(d, locateOf(msg), msg[11:])
	if p == nil || p.state == nil {
		return
	}
	status := market.StatusHalted
	switch msg[19] {
	case Trading:
		status, c.preOpen = market.StatusTrading, false
	case statePaused:
		status = market.StatusPaused
	case stateQuotationOnly:
		status = market.StatusAuction
		if c.preOpen {
			status = market.StatusPreOpen
		}
	}
	d.SetStatus(p.state, status)
}

// operationalHalt applies an Operational Halt. The three markets share this format and a feed does
// not say which one it belongs to, so the symbol is halted while any of them halts it.
func (c *Codec) operationalHalt(d *feeds.BookSet, msg []byte) {
	p := c.listed(d, locateOf(msg), msg[11:])
	if p == nil || p.state == nil {
		return
	}
	bit := uint8(1) << (strings.IndexByte(marketCodes, msg[19]) + 1) // bit 0 is any other market
	if msg[20] == Trading {
		p.haltedOn &^= bit
	} else {
		p.haltedOn |= bit
	}
	d.SetOperationalHalt(p.state, p.haltedOn != 0)
}

// circuitBreaker applies a breach of the market-wide circuit breaker. After level 1 or 2 each symbol
// reopens with its own trading action. Level 3 halts the market for the rest of the day.
func circuitBreaker(d *feeds.BookSet, level byte) {
	if level == '3' {
		d.SetMarketStatus(market.StatusHalted)
	}
	for _, s := range d.Seats() {
		d.SetStatus(s, market.StatusHalted)
	}
}
