package node

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/mark"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Mark is the price at which the admin API values a position. PnL, equity and reports all use it.
type Mark struct {
	Price market.Price   // 0 if the position is flat or has no price
	State string         // of the market data, or closed, wide or one-sided
	Age   *time.Duration // of the quote; nil unless it is live
}

// Marks returns the Mark of each row of b.Positions.
func (a *Account) Marks(b *orders.Blotter) []Mark {
	marks := make([]Mark, len(b.Positions))
	for i := range b.Positions {
		marks[i] = a.markOf(&b.Positions[i])
	}
	return marks
}

// markOf takes the bid for a long position and the ask for a short one. Outside trading hours and in
// a wide market, it takes the mark of the loss limits instead.
func (a *Account) markOf(p *orders.PositionRow) Mark {
	quote, ok := a.n.Board.Read(p.Instrument)
	if !ok {
		return Mark{State: feeds.Unknown.String()}
	}
	m := Mark{State: quote.State.String()}
	if quote.State != feeds.Live {
		return m
	}
	m.Age = new(time.Duration(max(0, a.n.Now().Mono-quote.Mono)))
	qty, level := p.Inventory.Qty(), quote.Bid
	if qty < 0 {
		level = quote.Ask
	}
	ofLimits := func(state string) {
		m.State = state
		m.Price, _ = a.n.Risk.Gate(a.ID()).Mark(p.Strategy, p.Instrument)
	}
	switch {
	case qty == 0:
	case quote.Status == market.StatusClosed || quote.Status == market.StatusPreOpen:
		ofLimits("closed")
	case level.Qty == 0 || level.Price == 0:
		m.State = "one-sided" // no quote on the closing side
	case mark.Wide(quote.Bid.Price, quote.Ask.Price, quote.Last, qty > 0):
		ofLimits("wide")
	default:
		m.Price = level.Price
	}
	return m
}

// valueAt returns the value of a position at its mark.
func (n *Node) valueAt(m Mark, p orders.Position) (market.Notional, error) {
	c, listed := n.Catalogue().Contract(p.Instrument)
	if m.Price == 0 || !listed {
		return market.Notional{}, unpriced(p)
	}
	return c.Worth(m.Price, p.Qty, false)
}
