package simulator

import (
	"iter"
	"math/bits"
	"strings"
)

// Traits is a set of venues, features of strategies and faults.
type Traits uint64

// The venues.
const (
	Alpaca Traits = 1 << iota
	Binance

	// The features of strategies.

	Targets
	Weights
	PlainOrders
	Brackets
	StopInOnFill
	Bars
	Ticks
	Timers
	Indicator // outside the saved state
	SavedState
	PositionChecks
	BarsHeld // an exit after some bars with a position
	SlowHandlers

	// The faults.

	Rejections
	LostOrders   // status 500 without an order
	HiddenOrders // status 500 with an order
	LateOrders
	RefusedKey
	Ban
	MissingBars
	PartialFills
	CoinFees
	Nights
	Bursts // of trades
	Panics
	Kills // of a single node, or of a standby
	Failovers
	Downtime   // a fault may stop the strategies for more than three seconds
	LongFaults // faults may last for more than half a minute

	NoShorting // Alpaca refuses short sales, so a lost sale must be replaced
	ShortSales // the risk preset allows them, so the gate does not refuse an exit that is too large
	ShortPositions

	// The ways in which a program moves its stops at night.

	StopMoves      // one handler cancels them and places another
	LaterStopMoves // a later handler places the other

	// What a redeploy changes, and how.

	NewSetting
	NewParameter // which keeps the state
	NewStateField
	Rename // with renamed_from
	UnannouncedRename
	RemovedStrategy
	RemovedSymbol
	Rolling // through three members
	Drains  // before each stop

	// More ways to exit, and what stands in their way.

	RestingEntries
	RestingExits
	CancelAllExits // CancelAll, and then a market order
	PartialExits
	DayStopMoves // one handler cancels the stops and places another, at any time of day
	StopReplaces
	PassedStops // a move puts a stop beyond the market
	TightOrderLimit
	SharedSymbol
	ProtectedTargets

	// The venues' rules, and the programs that meet them. A RestrictionKind is one form of a rule.

	HardToBorrow
	ForbiddenShorts
	NoFractions
	DollarStocks
	FractionalShorts // the config file gives a short listing a lot of 0.1
	LongShort
	StopRules
	SymbolRules
	DailyLimit

	allTraits Traits = 1<<iota - 1
)

// Groups of traits.
const (
	venues      = Alpaca | Binance
	orderStyles = Targets | Weights | PlainOrders | Brackets
	triggers    = Bars | Ticks | Timers
	faults      = Downtime - Rejections
	redeploys   = Rolling - NewSetting
	removals    = UnannouncedRename | RemovedStrategy | RemovedSymbol
	shorts      = ShortSales | ShortPositions
	nightMoves  = StopMoves | LaterStopMoves
	obstacles   = HardToBorrow - RestingEntries
	venueRules  = allTraits &^ (HardToBorrow - 1)
	drawnApart  = shorts | nightMoves | redeploys | Rolling | Drains | obstacles | venueRules // from random streams of their own
	restarts    = Panics | Kills | Failovers
)

var traitNames = map[Traits]string{
	Alpaca: "Alpaca", Binance: "Binance",

	Targets: "targets", Weights: "weights", PlainOrders: "plain orders", Brackets: "brackets", StopInOnFill: "stop in OnFill",
	Bars: "bars", Ticks: "ticks", Timers: "timers", Indicator: "indicator", SavedState: "saved state",
	PositionChecks: "position checks", BarsHeld: "bars held", SlowHandlers: "slow handlers",

	Rejections: "rejections", LostOrders: "status 500 without an order", HiddenOrders: "status 500 with an order",
	LateOrders: "late arrivals", RefusedKey: "refused key", Ban: "ban", MissingBars: "missing past bars",
	PartialFills: "partial fills", CoinFees: "fees in coins", Nights: "nights", Bursts: "burst of trades",
	Panics: "panic", Kills: "kill", Failovers: "failover", Downtime: "downtime", LongFaults: "long faults",

	NoShorting: "no_shorting", ShortSales: "short_sales", ShortPositions: "short positions",

	StopMoves: "stop moved at night", LaterStopMoves: "stop moved by two handlers",

	NewSetting: "new setting", NewParameter: "new parameter", NewStateField: "new state field", Rename: "rename",
	UnannouncedRename: "unannounced rename", RemovedStrategy: "removed strategy", RemovedSymbol: "removed symbol",
	Rolling: "rolling change", Drains: "drains",

	RestingEntries: "resting entries", RestingExits: "resting exits", CancelAllExits: "exit after CancelAll",
	PartialExits: "partial exits", DayStopMoves: "stop moved by Cancel", StopReplaces: "stop moved by Replace",
	PassedStops: "passed stops", TightOrderLimit: "tight order limit", SharedSymbol: "shared symbol",
	ProtectedTargets: "Protect",

	HardToBorrow: "hard to borrow", ForbiddenShorts: "forbidden shorts", NoFractions: "no fractions", DollarStocks: "one dollar",
	FractionalShorts: "fractional shorts", LongShort: "long-short", StopRules: "rules for stops", SymbolRules: "rules for symbols",
	DailyLimit: "daily limit",
}

// Has reports whether t contains any of other.
func (t Traits) Has(other Traits) bool { return t&other != 0 }

// All yields each single trait of t.
func (t Traits) All() iter.Seq[Traits] {
	return func(yield func(Traits) bool) {
		for rest := t; rest != 0; rest &= rest - 1 {
			if !yield(1 << bits.TrailingZeros64(uint64(rest))) {
				return
			}
		}
	}
}

// String lists the traits.
func (t Traits) String() string {
	var names []string
	for one := range t.All() {
		names = append(names, traitNames[one])
	}
	return strings.Join(names, ", ")
}
