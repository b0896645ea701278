package strategy

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/internal/replay"
	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// OrderRouter sends a strategy's requests to its account's order manager. Calls do not wait;
// results arrive as order events. An error, from package mailbox or actors, means that the request
// could not be enqueued.
type OrderRouter interface {
	Place(in risk.Intent) error
	Cancel(strategy string, cause risk.Cause) error
	CancelAll(strategy string) error
	// Attach requests the strategy's State, which arrives as a Restored message, and subscribes to
	// later order events.
	Attach(strategy string, epoch uint64) error
}

// World gives a strategy read access to the latest quotes and trading modes. Each method is a
// single atomic read and is safe for concurrent use.
type World interface {
	Quote(i market.Instrument) (feeds.Quote, bool)
	// Gate returns the strategy's trading mode for i, or its overall mode if i is the zero
	// Instrument.
	Gate(i market.Instrument) Gate
}

// Config configures the actor that runs one strategy.
type Config struct {
	Name        string
	Account     market.Account
	Contracts   []market.Contract // tradable contracts, in configuration order
	Incarnation uint32            // journal epoch, which increases with each process start
	TTL         time.Duration     // default and maximum lifetime of an order request; at most the account's
	Desk        OrderRouter
	World       World
	Events      Events
	Params      []Param    // effective parameter values
	Seed        uint64     // seed for Context.Rand
	Books       *Books     // shared with Inlet; nil disables books
	Interest    *Interest  // shared with Inlet; nil creates a private one
	Meters      *Meters    // process-wide registry; nil discards custom metrics
	Memory      Memory     // nil disables snapshots
	Ear         EventAcker // nil disables acknowledgement of order events
	Horizon     bool       // decisions are lost on a process restart, so Once is refused
	// Show asks the feeds to resend the current market state after the strategy's mailbox has
	// dropped data. It must not block. If it is nil, the gap lasts until the feed next reports
	// Live.
	Show func() error
	// MaxQuoteAge is the longest time since the feed last confirmed an order book before
	// Context.Quote reports the quote as stale. The limit exists because feeds without heartbeats
	// cannot detect silence themselves. Zero means no limit.
	MaxQuoteAge time.Duration
	// OrderSizeLimit returns the largest order quantity that the pre-trade checks allow in i.
	// [Context.Target] uses this limit to split orders that reduce a position. If OrderSizeLimit is
	// nil or reports false, the contract's maximum is used.
	OrderSizeLimit func(i market.Instrument) (market.Qty, bool)
	// MinOrderValue returns the smallest value of an order that the venue accepts in i.
	// [Context.Target] reports a smaller order as a remainder. It may be nil.
	MinOrderValue func(i market.Instrument) market.Notional
	// NoContinuity gives a target one attempt and the lifetime TTL, and lets session timers fire while
	// the gate is closed. It is the deprecated config key continuity, negated.
	NoContinuity bool
	// Intervention returns the strictest mode that a kill switch or an operator has imposed on the
	// targets in i at any moment after the monotonic time since, and the reason. If it is nil, only a
	// kill switch that World shows ends a target.
	Intervention func(i market.Instrument, since int64) (risk.Mode, string)
	// ExitTerms, if not nil, returns what restricts the exits in i. It must not block.
	ExitTerms func(i market.Instrument) ExitTerms
	// Routing describes what the account and its venue support.
	Routing Routing
	// Funds is the source of [Context.Equity] and [Context.Cash].
	Funds Funds
	// Pacing holds the limits for queued targets.
	Pacing Pacing
	// BarInterval is the length of the bars for OnBar. Shorter bars from the feed are merged. If
	// BarInterval is zero, the feed's bars are delivered unchanged, and bars built from trades have
	// the length DefaultBarInterval.
	BarInterval time.Duration
	// Calendars holds the trading calendar of each instrument that has one. It is not modified.
	Calendars map[market.Instrument]*calendar.Calendar
	// Series describes the data of a backtest on history files. It may be nil.
	Series map[market.Instrument]BarSeries
	// Children provides what [Spawn] needs. If it is nil, Spawn fails the strategy.
	Children *children.Host
	// MidBars builds bars from the mid prices of quotes instead of trades.
	MidBars bool
	// Warmup holds past bars, trades and quotes in time order. They are replayed to the strategy
	// after OnStart, unless its restored state reflects them. Events with a future time are
	// skipped. The slice is not modified.
	Warmup []feeds.Event
	// LongWarmup marks the start of Warmup that is only for [Context.SubscribeBars], earliest first.
	LongWarmup []LongBars
	// WarmupUntil, if not zero, is the time at which warm-up ends. Earlier data from the feed only
	// initialises the strategy; see [Context.WarmingUp].
	WarmupUntil market.Timestamp
	// Actions, if not nil, is consulted at each start. With Commits, it is asked for all actions, and must
	// also return those from before the node started.
	Actions ActionLog
	// Signals connects the strategy to the others. If it is nil, signals are neither sent nor
	// received.
	Signals SignalRouter
	// PublishWarmup sends a signal marked Warmup, with the given Time. It must not block. If it is
	// nil, such signals are dropped.
	PublishWarmup func(topic, data string, at time.Time)
	// Calls connects the background calls to the node. It may be nil.
	Calls *calls.Host
	// Outside admits the messages for [Accept] and [Answer] to this run. Its owner closes it when
	// the run ends. It may be nil.
	Outside *outside.Port
	// Recorder stores what the run receives, reads and decides. It may be nil.
	Recorder replay.Writer

	// Commits stores the strategy's state, targets, timers and bars with its orders, in place of Memory.
	// It may be nil.
	Commits commit.Log
	// Removed counts the last of Contracts, which the configuration no longer has. Their brackets and
	// waiting exits continue, but the handlers get none of their market data.
	Removed int
	// Backfill loads past bars from the venue. It may be nil.
	Backfill backfill.Source
	// StandIn marks a run that continues the exits of a strategy which is down. Its commits are discarded,
	// and its idempotency keys differ from the strategy's. It is runtime plumbing.
	StandIn bool
}

// Events holds optional hooks for metrics and logging. Each receives the strategy's name. Hooks may
// be called from different goroutines and must not block.
type Events struct {
	Started          func(name string, why Why)                         // the State has arrived and OnStart is about to run
	Ready            func(name, evidence string, took time.Duration)    // OnStart returned; took is the startup time
	Decided          func(name string, effects int, took time.Duration) // orders were submitted; took is the handling time
	Refused          func(name, reason string, n int)                   // a request was refused before reaching the order manager
	Held             func(name, reason string)                          // a Target or Rest is blocked
	Lapsed           func(name string)                                  // a blocked Target or Rest expired
	Remainder        func(name string)                                  // a target ended short by less than the smallest order
	Absorbed         func(name string)                                  // a repeated Target or Rest needed no action
	Repeated         func(name string)                                  // a duplicate Decision placed no new order
	Policy           func(name string, cancelled, kept int)             // Policy was applied to the open orders after an exit
	Snapshot         func(name string, bytes int, took time.Duration)   // a snapshot was taken
	SnapshotSetAside func(name, why string)                             // a snapshot was discarded or quarantined
	Goroutines       func(name string, n int)                           // the strategy exited and leaked n goroutines
	Ended            func(name, reason string)
	// Unreached is called at the strategy's exit for each target that is under way or has failed.
	Unreached func(name string, i market.Instrument, target, position market.Qty)
	// Target is called when a target begins to wait, when its status changes, and when it ends after
	// waiting or unreached.
	Target func(name string, t TargetStatus)
	// LacksBars is called when the bars that a strategy is waiting for change, with a text such as
	// "9 of 500 bars", and with an empty one once it has them.
	LacksBars func(name, text string)
	// ChildLost is called when n messages to or from a child will not be handled.
	ChildLost func(name, child string, n int)
	// OutOfTurn is called, on the offending goroutine, when a Context is used outside its handler.
	OutOfTurn func(name string)
	// Plotted receives each value of Context.Plot. PlotDropped receives the first name that it drops.
	Plotted     func(name, plot string, value float64)
	PlotDropped func(name, plot string)
	// RecordLapse receives each request that has ended without its trade. It is runtime plumbing.
	RecordLapse func(activity.Lapse)
	// RecordBar receives each bar after its handler, possibly twice. It is runtime plumbing.
	RecordBar func(feeds.Bar)
}

// Routing describes what a strategy's account and venue support.
type Routing struct {
	// Replace lets [Context.Rest] and a [Bracket] amend their orders instead of cancelling and
	// resending them.
	Replace bool
	// Unpriced is set in a backtest on history files, where each order fills at the next price in
	// the data. [Context.Target] then reverses a position with a single order.
	Unpriced bool
	// SetExits writes the stop-loss and take-profit levels of a [Bracket] to the order journal; see
	// [orders.SetExits]. It must not block. If SetExits is nil, brackets do not survive a restart.
	SetExits func(entry risk.Cause, to orders.Exits) error
	// TIFs lists the times in force that the venue accepts. Empty means all.
	TIFs []market.TIF
	// NoWashTrades and NoReversal are the venue's rules of those names; see [orders.VenueRules].
	NoWashTrades, NoReversal bool
	// StopPasses, if not nil, reports whether a [Bracket]'s stop-loss may be placed again although the
	// gate is closed, as under a kill switch that keeps stops. It must not block.
	StopPasses func(market.Instrument) bool
	// Others lists the strategy's accounts at other venues. Config.Desk must then attach to, and
	// cancel all orders of, every account.
	Others []Route
}

// Route is a further account of a strategy. Orders in the instruments of Venue go to it. The other
// fields mean the same as in [Config] and [Routing].
type Route struct {
	Venue    market.Venue
	Account  market.Account
	Desk     OrderRouter
	Replace  bool
	SetExits func(entry risk.Cause, to orders.Exits) error
	TIFs     []market.TIF

	NoWashTrades, NoReversal bool
	StopPasses               func(market.Instrument) bool
}

// Pacing tells a strategy's runtime how fast it may send the orders of queued targets, and what
// they cost. With the zero value there are no limits and no fees.
type Pacing struct {
	// Throttles is [risk.Engine.Throttles] for the strategy and its account at the venue of i.
	Throttles func(i market.Instrument, now int64) (risk.Throttles, bool)
	// RepeatWindow is that of [risk.Controls].
	RepeatWindow time.Duration
	// Fee returns the fee for taking qty at price, in the currency of the contract's multiplier.
	Fee func(c market.Contract, price market.Price, qty market.Qty) (market.Notional, error)
}

// ExitTerms is what restricts the orders in an instrument at present, apart from the gate and the
// contract. It is runtime plumbing. The zero value restricts nothing.
type ExitTerms struct {
	// Tick, Lot and MinQty are set if the venue has changed the contract.
	Tick        market.Price
	Lot, MinQty market.Qty

	Limited   bool       // the position differs from the venue's
	Closable  market.Qty // the most that exits may close, if Limited
	Blocked   bool       // no order could follow the cancel of a stop order
	SlowFills bool       // a marketable order can wait at the venue

	Ticks    *ordersize.Ticks // the order manager rounds prices to these
	LongLot  market.Qty       // the increment of a long position, if it is not the lot
	ShortLot market.Qty       // the same for a short position
	NoShort  bool             // the venue accepts no short sale
	MaxValue market.Notional  // of an order; 0 means no limit

	Lacks          ordersize.Lacking // kinds of order that the venue no longer offers
	Band           ordersize.Band
	BandBindsStops bool
	MaxStopQty     market.Qty // of a stop-market order; 0 means no limit
}

// ActionLog gives a starting strategy the corporate actions that its state may lack: those that no
// earlier run has handled or, with all set, every one since the node started. The strategy calls
// done once it has handled them.
type ActionLog func(all bool) (actions []market.CorporateAction, done func())

// BarSeries describes the history files of one instrument.
type BarSeries struct {
	Length time.Duration  // of its bars; 0 for trades or quotes
	Zone   *time.Location // in which days and weeks begin if it has no calendar; nil means UTC
}

// LongBars says that the bars of Config.Warmup that end by Until are longer than the strategy's own.
type LongBars struct {
	Length time.Duration
	Until  market.Timestamp
}
