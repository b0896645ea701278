package api

import "github.com/failshut/failshut/market"

// HistorySchema is the schema of History.
const HistorySchema = "failshut.history/1"

// History is what `failshut report` needs of a cluster.
type History struct {
	Schema string       `json:"schema"`
	Node   string       `json:"node"`
	Zone   string       `json:"zone"` // IANA name; that of the firm's trading day
	Days   []TradingDay `json:"days"` // those that overlap the period, in order

	Base  string                   `json:"base_currency"`
	Rates map[string]market.Factor `json:"rates"` // units of Base for one unit of the key

	// Equity is an estimate for the start of the period, in the currency of the report. It is null
	// if it was not asked for, or is unknown.
	Equity        *market.Notional `json:"equity"`
	EquityUnknown string           `json:"equity_unknown,omitempty"` // the cause

	// Packed is a tradelog.History. Its outages are cut to market hours, its price times are only
	// the old ones, and renamed strategies have the names of the node's file.
	Packed []byte `json:"packed"`
}

// TradingDay is one of the firm's days. It begins at the End of the previous one.
type TradingDay struct {
	Date string           `json:"date"` // YYYY-MM-DD
	End  market.Timestamp `json:"end"`  // the first instant of the next day
}
