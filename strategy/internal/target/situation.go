package target

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/pair"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// Situation holds the inputs for one step of a Goal.
type Situation struct {
	Now        int64        // monotonic time
	TTL        int64        // how long a goal that does not stand may wait to send its order
	Position   market.Qty   // excludes working orders
	Order      WorkingOrder // the working order of this goal, if any
	HoldReason string       // why no order may be sent (unknown, gate, book or closing), or empty
	Bought     bool         // another goal has a working order to buy
	Sold       bool         // another goal has a working order to sell
	Touch      Touch
	CanExit    bool         // the book has a usable price on the side that closes the position
	Size       run.Sizing   // rounds a quantity to a valid order, and splits a large exit
	Doubt      run.Doubt    // what the instrument's UNKNOWN orders allow
	ExitSide   market.Side  // side of the exits of the instrument's brackets, or 0
	Exits      market.Qty   // open quantity of those exits
	MayLift    bool         // those exits may be cancelled, because an order could follow at once
	Staying    market.Qty   // quantity of the plain stops that must stay, as no order could follow
	Stops      *LiftedStops // nil unless the venue restricts stop orders
	Unpriced   bool         // in a backtest, an order fills at the next price of a history file
	Rechecks   bool         // Set checks whether a reported remainder has become tradable
	MayReverse bool         // one marketable order may reverse the position
	Queued     bool         // the next order has to wait for a turn in the queue
	Entering   bool         // a marketable plain order is about to enlarge the position

	Level [market.Sell + 1]Reach // of Call.Stop, by the side of an entry

	Conditions
}

// taken reports whether another goal has an order on that side.
func (s *Situation) taken(side market.Side) bool {
	if side == market.Buy {
		return s.Bought
	}
	return s.Sold
}

// Conditions are the inputs that only a standing target needs.
type Conditions struct {
	Wall     market.Timestamp
	Calendar *calendar.Calendar // nil if the market never closes
	History  bool               // a backtest on bars or history files

	Market    string // why it cannot trade: request.HeldClosed, HeldAuction, HeldHalted, HeldQuiet or ""
	Overnight bool   // the quote is from before the open; heartbeats can keep it current

	Allowed risk.Mode // what the kill switches and operators have allowed since the latest call
	Ban     string    // why Allowed is not risk.Open, or ""

	EntryBan string // why a refused entry is not retried, or ""; see run.Gate.EntryBan

	Selling      bool   // the queue has sales that have not ended
	SalesEnded   uint64 // changes when one of them ends
	SaleClosedAt int64  // when a sale was last seen to wait for a closed market

	RetriesRejections bool                              // no number of rejections ends a target
	Setbacks          [market.Sell + 1]*request.Setback // by side; nil if there is none

	ExitsOnly bool       // entries wait until the strategy has its past bars
	Pair      pair.Phase // of the pair that its entry belongs to
}

// WorkingOrder describes the open order of a Goal. The zero value means that there is none.
type WorkingOrder struct {
	Side    market.Side
	Qty     market.Qty
	Leaves  market.Qty
	Price   market.Price
	Kept    bool // it is known to rest, or an earlier run placed it
	Closing bool // it is being cancelled, or is not in the blotter yet
	Present bool

	Replacing bool // a replace is pending
}

// Touch is the top of the book. A failed request may be retried as soon as it changes.
type Touch struct {
	Bid, Ask market.Price
	Status   market.TradingStatus
}

// against returns the price that an order on side trades against.
func (t Touch) against(side market.Side) market.Price {
	if side == market.Buy {
		return t.Ask
	}
	return t.Bid
}

// halfSpread is 0 unless t has both sides.
func (t Touch) halfSpread() market.Price {
	if t.Bid == 0 || t.Ask == 0 {
		return 0
	}
	return max(0, t.Ask-t.Bid) / 2
}
