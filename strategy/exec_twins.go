package strategy

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// localEvent is a strategy.OrderEvent with the key in its journal form.
type localEvent struct {
	Kind       string
	Order      market.ClOrdID
	Decision   risk.Cause
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty
	Cum        market.Qty
	Leaves     market.Qty
	Price      market.Price
	Reason     string
	Count      int // events represented; refusals are merged to one per reason and instrument every 100 ms
	Replay     bool
	Paper      bool
}

// bracketView is a strategy.Bracket with the keys in their journal form.
type bracketView struct {
	Entry      risk.Cause
	Instrument market.Instrument
	Side       market.Side // of the entry
	StopLoss   market.Price
	TakeProfit market.Price
	Open       market.Qty   // filled by the entry, less fees in coins, and not yet by an exit
	Exit       risk.Cause   // the open exit order; zero if there is none
	Trail      market.Price // the distance at which StopLoss follows the market, or 0
}

// amendment holds the new terms of an order. A zero field stays unchanged.
type amendment struct {
	Qty       market.Qty // total quantity, including what has been filled
	Price     market.Price
	StopPrice market.Price
}

// targetProgress has the values of strategy.TargetState.
type targetProgress uint8

const (
	targetWaiting   targetProgress = iota + 1
	targetEnded                    // it was reached, or the strategy replaced or withdrew it
	targetUnreached                // it ended short for another reason
)

// targetStatus has the fields of strategy.TargetStatus.
type targetStatus struct {
	Instrument market.Instrument
	State      targetProgress
	Qty        market.Qty // the position that was asked for
	Remainder  market.Qty // Qty less the position
	Weight     float64    // not 0 only while the weight cannot be sized
	Reason     string     // why it waits or has ended
	Text       string     // the venue's own words, if Reason is "rejected"; may hold any characters
	Since      time.Time  // when the strategy set it
	Deadline   time.Time  // zero if it has none at present
	Exit       bool       // its next order reduces the position
	// Hedge marks a target that was set in OnFill, a leg of a Rebalance with long and short weights,
	// and a late purchase of a Rebalance whose sales go ahead. A weight counts as one of the first two
	// only while it lacks more than a tenth of its position.
	Hedge bool
	// Unbalanced marks such a late purchase in a run that commits its state, and a position whose
	// exit may have been lost with a timer. It is reported as TargetUnreached, again at each start,
	// and as TargetEnded once its position is reached. Another target also ends it for a purchase.
	Unbalanced bool
	// Unhedged names the instruments that are held without this entry, if one handler call has
	// requested both as a long and a short. Hedge is then set, and the entry may still be under way.
	Unhedged string
}
