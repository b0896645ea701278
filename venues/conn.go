package venues

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Conn is one connection to a venue. Its methods are called concurrently and must return when ctx
// is done. They never retry, queue or reconnect. Errors must not contain credentials.
//
// The Session calls Time, then Logon, then the other methods. It charges the rate limits for one
// request before each call; a method that sends more calls [Limiter.Wait] before each further one.
type Conn interface {
	// Time returns the venue's clock.
	Time(ctx context.Context) (market.Timestamp, error)
	// Logon authenticates and subscribes to the account's events. Every event that happens after
	// it returns goes to the Stream.
	Logon(ctx context.Context) error
	// Instruments returns the venue's terms for Env.Contracts. It omits unknown symbols.
	Instruments(ctx context.Context) ([]Listing, error)

	// Place sends a new order at once, in a single request. If the protocol has a request timestamp,
	// it must be stamp, the venue time at which the order's permit was spent.
	Place(ctx context.Context, order orders.New, stamp market.Timestamp) Outcome
	// Cancel cancels the order with the client order ID c.Orig or the venue's ID c.OrderID. One of
	// them may be empty. If the venue renames cancelled orders, pass c.ID as the new name.
	Cancel(ctx context.Context, c orders.Cancel) Outcome
	// CancelAll cancels the account's orders in one instrument, or in all for the zero Instrument.
	// It succeeds if there are none. It may return [errors.ErrUnsupported].
	CancelAll(ctx context.Context, instrument market.Instrument) error

	// Order returns the state of the order q.OrderID or, if that is empty, q.ID. q.Instrument is
	// set. The error is ErrNotFound if the venue says that it has no such order.
	Order(ctx context.Context, q orders.Question) (Order, error)
	// Working returns all open orders in Env.Contracts, including those placed by others, and those of a
	// node in any instrument. It returns an error instead of a partial list.
	//
	// A Conn may leave out all other orders, here and in the Stream, and must then not cancel them. Each
	// that it reports stops the account.
	Working(ctx context.Context) ([]Order, error)
	// Fills returns all fills in Env.Contracts at or after the venue time since, oldest first within
	// each order. It returns an error instead of a partial list.
	Fills(ctx context.Context, since market.Timestamp) ([]Fill, error)
	// Holdings returns the nonzero balances or positions. It may leave out those that Env.Contracts
	// neither trade nor pay with, except a position for which Env.Holds is true.
	Holdings(ctx context.Context) ([]Holding, error)

	// Close releases the connection and makes the functions passed to Stream.Go return.
	Close() error
}

// Stream receives the events of one connection. Its methods do not block and are safe for
// concurrent use. Events may repeat.
type Stream interface {
	// Update reports a change of an order other than a fill.
	Update(Order)
	// Fill reports a fill. No Update is needed if it completes the order.
	Fill(Fill)
	// Fail ends the connection. Call it for a lost socket, and for a frame that cannot be parsed
	// or has an unknown value. The Session reconnects and reconciles.
	Fail(error)
	// Go runs f in a goroutine. ctx is done when the connection ends. An error or a panic in f ends
	// the connection.
	Go(f func(ctx context.Context) error)
}

// Order is the state of an order at the venue.
type Order struct {
	ID         market.ClOrdID // client order ID; the original one if the venue gives it
	OrderID    string         // the venue's ID, unique across instruments; required
	Instrument market.Instrument
	Side       market.Side
	Status     orders.Status // one of StatusNew to StatusPendingReplace
	Qty        market.Qty    // quantity as placed
	Cum        market.Qty    // executed quantity, before fees
	Removed    market.Qty    // quantity that the venue took off the order, as self-trade prevention does
	Price      market.Price  // limit price; 0 if none
	StopPrice  market.Price  // 0 if none; a takeover without a current copy cancels a stop that lacks it
	Avg        market.Price  // average fill price; 0 if unknown
	Text       string        // the venue's reason for a rejection or expiry

	// UnknownStatus is the venue's name for a status that the adapter does not know. Status is then
	// StatusNew, which the Session accepts only while Conn.Working lists the order.
	UnknownStatus string

	// Created is the venue time at which the order was placed, or 0 if unknown. Conn.Order should
	// set it, so that an old order with the same client order ID is not taken for a new one.
	Created market.Timestamp

	// If the venue has replaced an order by one with new IDs, Replaces is the OrderID of the earlier
	// order and ReplacedBy that of the later one. Conn.Order must find both. The Session treats
	// them as one order, and cancels the successor. Leave Fill.ID empty in a successor's fills.
	Replaces, ReplacedBy string
}

// Fill is one execution.
type Fill struct {
	// ExecID identifies the fill within the account. It must be the same in a Stream and in
	// Conn.Fills. Required.
	ExecID     string
	OrderID    string         // as in Order; required
	ID         market.ClOrdID // if empty, the Session looks the order up
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty // before fees
	Price      market.Price
	Cum        market.Qty       // the order's executed quantity after this fill; 0 if unknown
	Time       market.Timestamp // venue time; 0 if unknown
	Fee        market.Qty       // amount of FeeAsset charged; negative for a rebate
	FeeAsset   string           // empty if the venue reports no fee with the fill
	Maker      bool
}

// Holding is a balance or a position.
type Holding struct {
	Asset string       // as in Listing.Base
	Qty   market.Qty   // including what open orders lock; negative for a short position
	Price market.Price // the venue's valuation per unit; 0 if unknown
}

// Listing holds the venue's terms for an instrument. Tick, Lot, MinQty, MaxQty and Currency are
// compared with the configured contract unless they are zero.
type Listing struct {
	market.Contract
	Base        string          // the asset that a buy adds to; empty means the symbol
	MinNotional market.Notional // smallest price × quantity of an order
	Halted      bool            // the venue accepts no new orders now
	Band        PriceBand       // the limit prices that the venue accepts; zero means all
	MaxStops    int             // stop orders that the account may have open; 0 means no limit
	MaxStopQty  market.Qty      // largest stop order without a limit price; 0 means MaxQty
	MaxNotional market.Notional // largest price × quantity of an order; 0 means no limit

	// The orders of any type that the account may have open, in this instrument and in all together.
	// 0 means no limit.
	MaxOrders, MaxAccountOrders int

	BandBindsStops bool // Band also bounds the stop price of an order without a limit

	// Forbidden says why the account may not trade the instrument at all, or is empty.
	Forbidden string
	// NoShort is true if the venue rejects a short sale, because of the instrument or of the account.
	NoShort bool
	// NoFractions is true if the account may trade only whole numbers, whatever Lot says.
	NoFractions bool
	// DayOnly is true if the venue rejects GTC orders. The Session then sends them as day orders.
	DayOnly bool
	// The kinds of order in Traits that the venue does not offer in this instrument.
	NoMarket, NoStopMarket, NoStopLimit, NoPostOnly bool
}

// Result says what became of a request. The zero value is Unknown.
type Result uint8

// Results of a request.
const (
	Unknown Result = iota // a timeout, a lost connection, a 5xx or any unrecognised answer
	Unsent                // no byte of the request was written
	Refused               // the venue answered with a code that is documented to have no effect
	Taken                 // the venue accepted the request
)

// String returns the name of r in lower case.
func (r Result) String() string {
	switch r {
	case Unsent:
		return "unsent"
	case Refused:
		return "refused"
	case Taken:
		return "taken"
	default:
		return "unknown"
	}
}

// Outcome is the result of Conn.Place or Conn.Cancel.
type Outcome struct {
	Result Result
	// Order is the order as the venue's answer shows it, if Result is Taken. Place needs only its
	// OrderID. Leave it zero for a cancel that the venue has accepted but not yet carried out.
	Order Order
	Err   error // the cause, unless Result is Taken
}

// Errors that a Conn wraps to make the Session act.
var (
	// ErrNotFound means that the venue does not know an order. See Traits.AbsentAfter.
	ErrNotFound = errors.New("the venue does not know the order")
	// ErrClock means that the venue rejected a request's timestamp. The Session sends no orders
	// until it has read the venue's clock again.
	ErrClock = errors.New("the venue rejected the request's timestamp")
)

// Errors that Conn.Place wraps in a refusal whose cause it recognises.
var (
	// ErrDayOnly means that the venue accepts no GTC order in the instrument, although its listing does
	// not say so. The Session then acts as if Listing.DayOnly were set, for 12 hours.
	ErrDayOnly = errors.New("the venue accepts only day orders in the instrument")
	// ErrNoShort is like ErrDayOnly for Listing.NoShort.
	ErrNoShort = errors.New("the venue accepts no short sale of the instrument")
	// ErrStopReached means that the market has passed the stop price. If the stop protects a position,
	// and a live quote has reached it too, the order manager closes that position.
	ErrStopReached = errors.New("the market has passed the stop price")
)

// ErrCredentials means that the venue rejected the API key, or that the key lacks a permission. Wrap it
// only for an answer that can mean nothing else. The Session then sends no orders or cancels until the
// key works again; see [TradingProber].
var ErrCredentials = errors.New("the venue rejected the credentials")

// RateLimitError means that the venue, or the Limiter, refused a request because of a rate limit
// or a ban. After one from the venue, the Session sends nothing for RetryAfter, even if the node
// restarts. An order that is Refused with it counts as unsent, so an exit is sent again.
type RateLimitError struct {
	RetryAfter time.Duration // 0 if the venue gives none, which pauses for a minute

	local bool
}

func (e *RateLimitError) Error() string {
	return fmt.Sprintf("rate limit reached; retry after %v", e.RetryAfter.Round(time.Millisecond))
}
