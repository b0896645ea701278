package blotter

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/coding"
)

// Working is an open order. It is strategy.Working with the key in its journal form.
type Working struct {
	Order      market.ClOrdID // empty until the order manager has answered
	Key        risk.Cause
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty
	Leaves     market.Qty
	Price      market.Price
	Unknown    bool
	Closing    bool         // a cancel is under way
	StopPrice  market.Price // 0 unless it is a stop order
	Replacing  int          // number of replaces that have no outcome yet
}

// Position is a strategy's position in one instrument. It has the fields of strategy.Position,
// which documents them.
type Position struct {
	Instrument market.Instrument
	Qty        market.Qty
	Avg        market.Price
	Realised   market.Notional
	Fees       market.Notional
	Unknown    bool
	Opened     market.Timestamp
}

// Execution is one fill. It has the fields of strategy.Execution. Qty is negative for a sale.
type Execution struct {
	Order      market.ClOrdID
	Exec       string
	Instrument market.Instrument
	Qty        market.Qty
	Price      market.Price
	Fee        market.Notional
	Time       market.Timestamp
}

// CodeWorking codes an order in a recording or a stored entry.
func CodeWorking(c *coding.Coder, w *Working) {
	coding.Text(c, &w.Order)
	c.Cause(&w.Key)
	c.Instrument(&w.Instrument)
	coding.Number(c, &w.Side)
	coding.Number(c, &w.Qty)
	coding.Number(c, &w.Leaves)
	coding.Number(c, &w.Price)
	coding.Number(c, &w.StopPrice)
	c.Bool(&w.Unknown)
	c.Bool(&w.Closing)
	coding.Number(c, &w.Replacing)
}
