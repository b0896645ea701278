package request

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Event is an order event that the runtime generates. It has the fields of strategy.OrderEvent,
// which documents them, with the key in its journal form.
type Event struct {
	Kind       string
	Order      market.ClOrdID
	Key        risk.Cause
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty
	Cum        market.Qty
	Leaves     market.Qty
	Price      market.Price
	Reason     string
	Count      int // how many events it stands for; see Events.AddRefusal
	Replay     bool
	Paper      bool
}

// The kinds of an Event, as in strategy.OrderEvent.
const (
	KindHeld      = "held"
	KindLapsed    = "lapsed"
	KindRepeated  = "repeated"
	KindRefused   = "refused"
	KindRemainder = "remainder"
)
