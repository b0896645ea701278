package sim

import "github.com/failshut/failshut/market"

// MarketKind is the type of a MarketEvent. The zero value is invalid.
type MarketKind uint8

// Market event kinds, each with its ITCH 5.0 message type and the fields that it sets.
const (
	DayOpened    MarketKind = iota + 1 // S 'O'
	Listed                             // R: Symbol, Locate
	Trading                            // H 'T': Symbol enters continuous trading
	Added                              // A: Ref, Side, Qty, Price
	Executed                           // E: Ref, Qty, Match, and the resting order's Price and Side
	Reduced                            // X: Ref, cancelled Qty
	Deleted                            // D: Ref
	Halted                             // H 'H': Symbol no longer trades
	DayClosed                          // S 'C'
	ExecutedAt                         // C: like Executed, but Price differs from the order's
	Printed                            // P: a trade between two undisplayed orders
	Broken                             // B: the trade Match was busted
	Quoting                            // H 'Q': Symbol takes orders for an auction and does not trade
	PreOpenEnded                       // S 'S': the first symbol enters an auction or continuous trading
)

var marketWords = []string{
	DayOpened: "day_opened", Listed: "listed", Trading: "trading", Added: "added", Executed: "executed", Reduced: "reduced",
	Deleted: "deleted", Halted: "halted", DayClosed: "day_closed",
	ExecutedAt: "executed_at", Printed: "printed", Broken: "broken", Quoting: "quoting",
	PreOpenEnded: "pre_open_ended",
}

// String returns the lower-case name of the kind.
func (k MarketKind) String() string { return wordOf(marketWords, k, "MarketKind") }

// MarketEvent is one event of the simulated exchange's market data feed. Applying the Added,
// Executed, ExecutedAt, Reduced and Deleted events in order reproduces the exchange's order book.
// Orders entered outside continuous trading are published only when it resumes. Every order event
// sets Symbol and Locate. Fields that a kind does not use are zero.
type MarketEvent struct {
	Kind   MarketKind
	Time   market.Timestamp // venue clock
	Locate uint16           // index of the listing, from 1; 0 for system events
	Symbol market.Symbol
	Ref    uint64 // unique order reference number
	Match  uint64 // unique trade number
	Side   market.Side
	Qty    market.Qty
	Price  market.Price
}

func (MarketEvent) simOutput() {}
