package fix

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// ticketSummary describes the latest complete reply to a position request.
type ticketSummary struct {
	replies uint64
	opposed []market.Instrument
}

// endReply publishes the instruments in which a complete reply has both long and short trades.
func (d *decoder) endReply(opposed map[market.Instrument]bool) {
	next := &ticketSummary{replies: 1, opposed: slices.SortedFunc(maps.Keys(opposed), market.Instrument.Compare)}
	if last := d.summary.Load(); last != nil {
		next.replies += last.replies
	}
	d.summary.Store(next)
}

// OppositeTickets returns the instruments in which the broker last reported both long and short
// trades, and how many position requests it has answered. A hedging account keeps such trades open,
// although their sum, the position, may be zero. It is runtime plumbing.
func (e *Engine) OppositeTickets() (instruments []market.Instrument, replies uint64) {
	if s := e.decoder.summary.Load(); s != nil {
		return slices.Clone(s.opposed), s.replies
	}
	return nil, 0
}
