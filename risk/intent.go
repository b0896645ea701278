package risk

import (
	"encoding/binary"
	"time"

	"github.com/failshut/failshut/internal/util/attribution"
	"github.com/failshut/failshut/internal/util/entrybound"
	"github.com/failshut/failshut/market"
)

// Cause identifies the strategy decision that produced an order. It is zero for manual orders.
type Cause [24]byte

// Intent is a request to place or replace an order. A strategy fills it in, the order manager
// assigns the ID, and the account's [Gate] runs the pre-trade checks on it. It must not be changed
// after submission.
type Intent struct {
	ID          market.ClOrdID // required and unique per request
	Cause       Cause          // the originating decision; zero for manual orders
	Account     market.Account // must match the gate's account
	Strategy    string         // the strategy whose limits apply, or the trader for a manual order
	Instrument  market.Instrument
	Side        market.Side
	Type        market.OrderType // market orders are converted to limit orders at the collar, or refused
	TIF         market.TIF       // time in force
	Qty         market.Qty       // must be positive
	Price       market.Price     // limit price; 0 for a market or stop-market order
	StopPrice   market.Price     // 0 except for stop orders
	PostOnly    bool             // must not take liquidity
	ReduceOnly  bool             // refuse the order unless it can only reduce the position
	Short       bool             // short sale; the gate sets it on new sells that could leave the account short
	Confirm     bool             // allows exceeding soft_order_qty, and a priced exit across a wide spread
	TTL         time.Duration    // maximum age of the decision when the order is sent; 0 uses the account's default
	Parent      Cause            // the parent of a child order; zero if none
	Whole       market.Qty       // maximum total quantity of all children of Parent; required with Parent
	Decided     int64            // monotonic time of the decision, in nanoseconds
	Read        int64            // monotonic time at which the triggering data was read
	DecidedWall market.Timestamp // wall time of the decision; informational
	Amends      Amends           // the order to replace; zero for a new order

	// Marketable marks a limit order that is meant to fill immediately. Its limit price only
	// protects against an adverse price move. See Controls.MarketUnpriced and [Permit.AllowsMarket].
	Marketable bool
	// TakeProfit is a bracket's take-profit price, which the strategy runtime sets on the bracket's
	// stop order. Only the paper trading venue uses the price, to simulate exits within a bar,
	// where a strategy cannot react.
	TakeProfit market.Price
	// Protect is the price of the stop that follows the position which this order enters. A request with
	// it and no Qty is not an order: it moves that stop, whose side is Side. The strategy runtime sets it,
	// and the gate ignores it.
	Protect market.Price
	// LiftStops lets the order manager cancel the strategy's protective stop orders that are in the
	// way of this order. They are placed again afterwards. The strategy runtime sets it. The gate lets
	// such an order use the reserves for exits.
	LiftStops bool
	// Trim lets the paper trading venue fill only the part of the order that the cash can pay for,
	// instead of rejecting it. The strategy runtime sets it on orders that are sized by weight, and
	// the gate ignores it.
	Trim bool
	// Repeat marks a request whose Cause belongs to an order that the strategy still counts as open. It
	// never becomes an order of its own, because the strategy would take the end of the first for its
	// end. The strategy runtime sets it, and the gate ignores it.
	Repeat bool
	// Paced marks an exit that the node times, so that it cannot repeat quickly: a target's
	// reduction, or an exit that has waited for the open. Its rejections do not count towards
	// max_repeat_rejects, whose kill switch would need an operator. On a protective stop or its
	// replace, it makes the order manager close the quantity if the market has passed the stop price.
	// The strategy runtime sets it, and the gate ignores it.
	Paced bool
	// Exemption is set on an operator's order that closes a position. It has an effect only on a new
	// order with ReduceOnly set.
	Exemption *Exemption
	// Attribution is journalled with a new order, for reports. The runtime sets it, and the gate
	// ignores it.
	Attribution attribution.Order
	// Bounds limits the resends of an entry whose request is lost. The runtime sets it, and the gate
	// ignores it.
	Bounds entrybound.Bounds
}

// Amends identifies the live order that a cancel/replace request ([Intent]) modifies. The request's
// Qty is the new total quantity, including what has already filled (Amends.Done). A strategy sets
// either the Order field or the Of field, and the order manager fills in the rest.
type Amends struct {
	Order market.ClOrdID // the ID used in Held.Order; empty for a new order
	Done  market.Qty     // quantity already executed; must be below the intent's Qty
	Least market.Qty     // smallest total quantity among the current terms and pending replaces
	Price market.Price   // least aggressive price among the current terms and pending replaces
	Of    Cause          // the order's idempotency key, for an order whose ID is not known yet
}

// Reading is a simultaneous reading of the wall and monotonic clocks. Deadlines use both, because
// the monotonic clock stops during suspend and the wall clock can be set back.
type Reading struct {
	Wall int64 // nanoseconds since 1970 UTC
	Mono int64 // nanoseconds of the system's monotonic clock
}

// Position is one strategy's position in an instrument, as recovered from the journal.
type Position struct {
	Strategy   string
	Instrument market.Instrument
	Qty        market.Qty   // negative when short
	Price      market.Price // average price; if 0, the gate uses the highest quoted price

	// Cash is sale proceeds minus purchase costs since the journal began, before the contract
	// multiplier. It can be nonzero for a flat position.
	Cash market.Notional
	// Fees is the sum of the fees since the journal began, in the contract's currency.
	Fees market.Notional
}

// Held describes the open quantity of an order, for which [Gate.Hold] reserves exposure. Its values
// are totals, not changes.
type Held struct {
	Order      market.ClOrdID
	Strategy   string
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty   // open quantity; 0 only if the order is certain not to execute further
	Price      market.Price // worst limit price that may be in force; for a stop order, at least its stop price
	Unknown    bool         // the order's state is UNKNOWN and counts toward max_unknown_orders
	Stop       bool         // stop order, exempt from the self-trade check
	Absent     bool         // UNKNOWN, but not in the venue's book, so exempt from the self-trade check
	Short      bool         // the order was sent as a short sale
	Parent     Cause        // the parent of a child order; zero if none
	Done       market.Qty   // executed quantity; Restore counts it toward Parent

	// Superseded marks an absent exit that another order has replaced. It counts toward the exposure limits,
	// but not in the checks for reduce-only orders and of its Parent.
	Superseded bool
}

// Execution is a fill, bust or correction reported by the venue.
type Execution struct {
	Exec       string
	Order      market.ClOrdID
	Strategy   string
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty // signed change of the executed quantity; a bust is negative
	Price      market.Price

	Parent Cause // the parent of a child order; zero if none

	// Was and WasPrice are the previous quantity and price of a corrected execution, which becomes
	// Was + Qty at Price. They are 0 otherwise.
	Was      market.Qty
	WasPrice market.Price

	Fee market.Notional // change in fees, in the contract's currency; negative for a rebate or refund
}

// isZero is like a comparison with the zero Cause, which would be a call.
func (c *Cause) isZero() bool {
	return binary.NativeEndian.Uint64(c[:])|binary.NativeEndian.Uint64(c[8:])|binary.NativeEndian.Uint64(c[16:]) == 0
}
