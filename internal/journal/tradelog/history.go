// Package tradelog keeps the history of fills beyond the journal's retention. Each member derives it
// from its own journal, and a query merges the members' parts. DESIGN.md gives the rules.
package tradelog

import "github.com/failshut/failshut/market"

// Query selects the period [From, To) of some accounts.
type Query struct {
	From, To market.Timestamp // 0 for the start of the history, and for now
	Account  market.Account   // empty for all
	Strategy string           // empty for all

	// Current holds the prices at which the accounts' owners value their positions now, without
	// times. They are the last marks of a period that ends now.
	Current []Mark
	// StartsNow moves From to the end of a period that ends now, so both limits have the same prices.
	StartsNow bool
}

// History is the answer to a Query. Its lists are in order of time. Amounts are in the currency of
// their instrument, and quantities are negative for sales and short positions.
type History struct {
	From, To  market.Timestamp // the period, with its defaults filled in
	Contracts map[market.Instrument]Contract

	// Opening holds the open positions at From, without earlier PnL. Closing holds every position of
	// the period at To, with the realised PnL and the fees since From.
	Opening, Closing []Position

	Fills   []Fill // of one account: in the order of its books, which their times may not follow exactly
	Splits  []Split
	Marks   []Mark // of the traded and held instruments
	Days    []Day
	Lapses  []Lapse
	Outages []Outage // cut to the period
	Gaps    []Gap    // cut to the period

	// Unreachable gives the reason for each member that did not answer. It causes a Gap only where
	// the other members lack its part.
	Unreachable []string

	// Candles holds the market's prices of the period, as far as a member has them in memory. They are
	// no part of the stored history, and Firm.Query leaves them out.
	Candles []Candles

	// PriceTimes has an element for each instrument with an open position at From, and then at To.
	PriceTimes []PriceTime
}

// PriceTime gives the age of the price at which a limit of a period values an instrument's positions.
type PriceTime struct {
	Instrument market.Instrument
	Limit      market.Timestamp // History.From or History.To
	Priced     market.Timestamp // of the oldest such price; 0 if there is none, and the average cost counts
}

// Candles holds consecutive candles of an instrument.
type Candles struct {
	Instrument market.Instrument
	List       []Candle
}

// Candle is a bar, or the range of the quotes in a time.
type Candle struct {
	Start, End             market.Timestamp
	Open, High, Low, Close market.Price
}

// Contract holds the terms that convert an instrument's prices to money.
type Contract struct {
	Currency   string // also of the fees; empty if the instrument was never configured
	Multiplier market.Factor
	Lot        market.Qty
}

// Key identifies a position.
type Key struct {
	Account    market.Account
	Strategy   string // empty for trades that belong to no strategy
	Instrument market.Instrument
}

// Position is a strategy's position in one instrument.
type Position struct {
	Key
	Inventory market.Inventory // quantity, cost and realised PnL before fees
	Fees      market.Notional
	Price     market.Price // the latest mark or fill
}

// Origin says how a Fill came into the books.
type Origin uint8

// Values of Origin. They are stored.
const (
	Reported Origin = iota // by the venue
	CoinFee                // the part of a holding that the venue took as a fee
	Adjusted               // a manual trade or an opening holding
	Inferred               // from an order's status or an operator's resolution; price and time are estimates
	Bridged                // the net change of a position during a Gap; price and time are estimates
	Counted                // already part of a position, like a takeover's lot; a History has none
)

// Fill is an execution after its corrections. A busted one is left out.
type Fill struct {
	Key
	Time   market.Timestamp
	Order  market.ClOrdID
	Exec   string
	Qty    market.Qty
	Price  market.Price
	Fee    market.Notional
	Origin Origin
	// FeeEstimated is set unless the venue is known to have reported the whole fee.
	FeeEstimated bool

	Cause    string       // signal, stop, take_profit, operator or unknown
	Bid, Ask market.Price // the quote at the decision; 0 if unknown
	Level    market.Price // of an order that rested, whose slippage counts from it; otherwise 0

	AssetFee *AssetFee // nil unless Fee is the value or an estimate of one; an Execution has none
}

// Estimated reports whether the venue did not confirm the price.
func (f *Fill) Estimated() bool { return f.Origin == Inferred || f.Origin == Bridged }

// Split is a stock split of one position. It keeps the position's cost.
type Split struct {
	Key
	Time                 market.Timestamp
	NewShares, OldShares int64
	Qty                  market.Qty // the position afterwards
	Fills                int        // how many of History.Fills precede it
}

// Mark holds the prices at which positions in an instrument were valued.
type Mark struct {
	Time        market.Timestamp
	Instrument  market.Instrument
	Long, Short market.Price
}

// Day is the closing PnL of a strategy in one account and currency, for a trading day on which it had
// a fill or a position. The first and the last day cover only their part of the period.
type Day struct {
	Start    market.Timestamp
	Account  market.Account
	Strategy string
	Currency string

	Realised, Fees market.Notional // of the day
	Unrealised     market.Notional // of the open positions at its end
	PnL            market.Notional // Realised, less Fees, plus the day's change in Unrealised
	Estimated      bool            // it has an estimated fill, a Gap, or an open position without a Mark of that day
}

// Lapse is an entry that a strategy asked for and did not get.
type Lapse struct {
	Key
	Time   market.Timestamp
	Side   market.Side
	Qty    market.Qty // positive
	Reason string
	Count  uint64 // above 1 if it stands for several, of which it describes the last
}

// Outage is a time in which an account could not trade freely. It includes closed markets.
type Outage struct {
	Account      market.Account
	From, To     market.Timestamp
	Mode, Reason string
}

// Gap is a time for which an account's fills may be missing.
type Gap struct {
	Account  market.Account
	From, To market.Timestamp
	Reason   string
}
