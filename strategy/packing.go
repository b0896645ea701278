package strategy

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// A Message is copied several times on its way to the strategy, so trades and bars are packed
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

// packBar makes m the message for b. It assigns fields, because a composite literal would be
// copied.
func (m *Message) packBar(place uint16, b *feeds.Bar) {
	*m = Message{}
	m.kind, m.place, m.live = gotBar, place, !b.Partial
	q := &m.quote
	q.Pos, q.Instrument, q.Event, q.Recv, q.Mono = b.Pos, b.Instrument, b.Start, b.End, b.Mono
	q.Last, q.Range.High, q.Range.Low, q.Bid.Price, q.Bid.Qty = b.Open, b.High, b.Low, b.Close, b.Volume
}

// unpackBar is the inverse of packBar.
func (m *Message) unpackBar(b *feeds.Bar) {
	q := &m.quote
	b.Pos, b.Instrument, b.Start, b.End, b.Mono, b.Partial = q.Pos, q.Instrument, q.Event, q.Recv, q.Mono, !m.live
	b.Open, b.High, b.Low, b.Close, b.Volume = q.Last, q.Range.High, q.Range.Low, q.Bid.Price, q.Bid.Qty
}
