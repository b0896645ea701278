package strategy

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// A Message is copied about a dozen times on its way to the strategy, so trades and bars are packed
// into its quote instead of fields of their own. Pos, Instrument, Event, Recv and Mono keep their
// meaning; for a bar, Event and Recv are its start and end.

// tradeMessage returns the message of kind gotTrade or gotMid for t.
func tradeMessage(kind messageKind, place uint16, t *feeds.Trade) Message {
	return Message{kind: kind, place: place, quote: feeds.Quote{
		Pos: t.Pos, Instrument: t.Instrument, State: t.State, Event: t.Event, Recv: t.Recv, Mono: t.Mono,
		Bid: feeds.Level{Price: t.Price, Qty: t.Qty},
		Ask: feeds.Level{Price: market.Price(t.Aggressor), Qty: market.Qty(t.ID)}, //nolint:gosec // only the bit pattern is kept
	}}
}

// trade is the inverse of tradeMessage.
func (m *Message) trade() feeds.Trade {
	q := &m.quote
	return feeds.Trade{
		Pos: q.Pos, Instrument: q.Instrument, State: q.State, Event: q.Event, Recv: q.Recv, Mono: q.Mono,
		Price: q.Bid.Price, Qty: q.Bid.Qty, Aggressor: market.Side(q.Ask.Price), ID: m.tradeID(), //nolint:gosec // it was a Side
	}
}

func (m *Message) tradeID() uint64 { return uint64(m.quote.Ask.Qty) } //nolint:gosec // it was a uint64

// barMessage returns the message for b.
func barMessage(place uint16, b *feeds.Bar) Message {
	return Message{kind: gotBar, place: place, live: !b.Partial, quote: feeds.Quote{
		Pos: b.Pos, Instrument: b.Instrument, Event: b.Start, Recv: b.End, Mono: b.Mono,
		Bid: feeds.Level{Price: b.Close, Qty: b.Volume}, Last: b.Open, Range: feeds.PriceRange{Low: b.Low, High: b.High},
	}}
}

// bar is the inverse of barMessage.
func (m *Message) bar() feeds.Bar {
	q := &m.quote
	return feeds.Bar{
		Pos: q.Pos, Instrument: q.Instrument, Start: q.Event, End: q.Recv, Mono: q.Mono, Partial: !m.live,
		Open: q.Last, High: q.Range.High, Low: q.Range.Low, Close: q.Bid.Price, Volume: q.Bid.Qty,
	}
}
