package run

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/risk"
)

// Config holds the settings and the connections that several components need. strategy.Config
// documents the fields of the same names.
type Config struct {
	Name         string
	Incarnation  uint32 // increases with each process start
	Contracts    []market.Contract
	Removed      int // how many of the last Contracts are no longer configured
	Calendars    map[market.Instrument]*calendar.Calendar
	StandIn      bool
	NoContinuity bool
	Unpriced     bool       // a backtest on history files
	Backfills    bool       // past bars can be loaded from the venue
	Commits      commit.Log // nil if the run makes no commits

	// Market data and trading modes.
	Quotes      quoteSource
	MaxQuoteAge time.Duration
	Gate        func(market.Instrument) Gate

	// Accounts and venues. The functions may be nil.
	Route          Route   // the first account
	Others         []Route // accounts at other venues
	Intervention   func(i market.Instrument, since int64) (risk.Mode, string)
	ExitTerms      func(market.Instrument) ExitTerms
	OrderSizeLimit func(market.Instrument) (market.Qty, bool)
	MinOrderValue  func(market.Instrument) market.Notional
	MinPurchase    map[market.Venue]market.Notional
	CashOnly       map[market.Venue]bool
	Currencies     risk.Currencies
}

// quoteSource has the latest quotes. If it also implements DelayedQuotes, the delay of the feed
// counts towards the age of an event.
type quoteSource interface {
	Quote(i market.Instrument) (feeds.Quote, bool)
}
