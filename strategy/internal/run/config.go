package run

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/risk"
)

// Config holds the settings and the connections that several components need. The shell copies
// them from strategy.Config, which has the details.
type Config struct {
	Name         string
	Incarnation  uint32 // increases with each process start
	Contracts    []market.Contract
	Removed      int // how many of the last Contracts are no longer configured
	Calendars    map[market.Instrument]*calendar.Calendar
	StandIn      bool       // the run is a stand-in
	NoContinuity bool       // the setting continuity: false
	Unpriced     bool       // a backtest on history files: orders fill at the next price
	Backfills    bool       // past bars can be loaded from the venue
	Commits      commit.Log // nil if the run makes no commits

	// Market data and trading modes.
	Quotes      quoteSource
	MaxQuoteAge time.Duration                // a quote is stale if unconfirmed for longer; 0 means no limit
	Gate        func(market.Instrument) Gate // the current trading mode

	// Accounts, each with its order manager and what its venue supports.
	Route  Route   // the first account
	Others []Route // accounts at other venues

	// Restrictions on orders. The functions may be nil.

	// Intervention returns the strictest mode that a kill switch or an operator has imposed on i
	// after the instant since, and the reason.
	Intervention func(i market.Instrument, since int64) (risk.Mode, string)
	// ExitTerms returns what restricts orders at present, apart from the gate and the contract.
	ExitTerms func(market.Instrument) ExitTerms
	// OrderSizeLimit returns the largest quantity that the gate allows in one order, if it has one.
	OrderSizeLimit func(market.Instrument) (market.Qty, bool)
	// MinOrderValue returns the smallest value of an order that the venue accepts.
	MinOrderValue func(market.Instrument) market.Notional
	MinPurchase   map[market.Venue]market.Notional // the same, for venues that exempt sales
	CashOnly      map[market.Venue]bool            // the venues that lend no money

	Currencies risk.Currencies // converts PnL between currencies
}

// quoteSource has the latest quotes. If it also implements DelayedQuotes, the delay of the feed
// counts towards the age of an event.
type quoteSource interface {
	Quote(i market.Instrument) (feeds.Quote, bool)
}
