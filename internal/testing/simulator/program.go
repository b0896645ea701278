package simulator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
)

// What all programs have in common.
const (
	entryQty    = 10 * market.Unit
	entryWeight = 0.1 // of an equity of about 10,000, at a price of about 100
	averageBars = 5
	heldBars    = 2
	cooldown    = 50 * time.Second
	moveDelay   = 5 * time.Second // between the two handlers of MoveStopsLater
)

// Program is a generated strategy. It trades long only, and no other program has its symbols, so the
// venue's position in them is its own.
type Program struct {
	Name    string
	Symbols []int // indexes of the venue's listings
	Rules   []Rule
	Saved   bool          // it embeds strategy.Saved
	Slow    time.Duration // that each handler of a bar, trade or timer takes
}

// Rule makes a request for a symbol when an event arrives and all its conditions hold.
type Rule struct {
	On     Trigger
	Period time.Duration // of a timer
	If     []Condition
	Do     Action

	// These are distances from the event's price, in basis points; 0 for none.
	StopLoss, TakeProfit, Trail int64
}

// Trigger is a kind of event.
type Trigger uint8

// The triggers.
const (
	OnBar Trigger = iota
	OnTrade
	OnInterval  // a repeating timer
	OnPurchase  // a fill
	OnHoldTimer // set by the fill of a purchase
)

// Condition is a test that a handler makes.
type Condition uint8

// The conditions.
const (
	PriceFell Condition = iota // during the bar, or since the trigger's last event
	PriceRose
	BelowAverage
	AboveAverage
	Flat // and without an open purchase
	Holding
	HeldForBars
	CooledDown   // since the last entry, whose time is saved
	MarketClosed // at the time of the event
)

// Action is a call of the strategy API.
type Action uint8

// The actions.
const (
	EnterTarget Action = iota
	EnterWeight
	EnterRebalance
	Buy
	ExitTarget
	SellPosition
	SellStop       // for the fill's quantity
	MoveStops      // cancels the stops, and places one for their quantity
	MoveStopsLater // the same, but a timer places it
)

var (
	triggerNames   = []string{"OnBar", "OnTrade", "OnTimer(Every %v)", "OnFill(purchase)", "OnTimer(%v after a purchase)"}
	conditionNames = []string{
		"the price fell", "the price rose", "below the average", "above the average", "Position.Qty <= 0 and no open purchase",
		"Position.Qty > 0", "held for two bars", "the saved cooldown is over", "the market is closed",
	}
	actionNames = []string{
		"Target(10)", "TargetWeight(0.1)", "Rebalance(0.1 in this symbol alone)", "Buy(10%s)", "Target(0)", "Sell(Position.Qty)",
		"Sell(Fill.Qty%s)", "Cancel(stops), Sell(their quantity%s)", "Cancel(stops), and in a timer Sell(the rest%s)",
	}

	triggerTraits   = []Traits{Bars, Ticks, Timers, 0, Timers}
	conditionTraits = []Traits{0, 0, Indicator, Indicator, PositionChecks, PositionChecks, BarsHeld, SavedState, 0}
	actionTraits    = []Traits{
		Targets, Weights, Weights, PlainOrders, Targets, PlainOrders, StopInOnFill, StopMoves, LaterStopMoves,
	}
)

func (a Action) enters() bool { return a <= Buy }

func (a Action) isAboutStops() bool { return a >= SellStop }

func (a Action) movesStops() bool { return a >= MoveStops }

// stands reports whether the action sets a target, which stays in force until it is reached or replaced.
func (a Action) stands() bool { return a < Buy || a == ExitTarget }

func (r Rule) isBracket() bool { return r.Do == Buy && r.StopLoss+r.TakeProfit+r.Trail > 0 }

func (r Rule) traits() Traits {
	t := actionTraits[r.Do]
	if r.isBracket() {
		t = Brackets
	}
	for _, c := range r.If {
		t |= conditionTraits[c]
	}
	return t | triggerTraits[r.On]
}

// call returns the rule's action as it reads in a handler.
func (r Rule) call() string {
	if r.Do != Buy && !r.Do.isAboutStops() {
		return actionNames[r.Do]
	}
	var options string
	add := func(format string, bps int64) {
		if bps > 0 {
			options += fmt.Sprintf(format, float64(bps)/100)
		}
	}
	if r.Do.isAboutStops() {
		add(", StopAt(-%v%%)", r.StopLoss)
	} else {
		add(", StopLoss(-%v%%)", r.StopLoss)
	}
	add(", TakeProfit(+%v%%)", r.TakeProfit)
	add(", Trail(%v%%)", r.Trail)
	return fmt.Sprintf(actionNames[r.Do], options)
}

// String describes the rule in one line.
func (r Rule) String() string {
	text := triggerNames[r.On]
	if r.Period > 0 {
		text = fmt.Sprintf(text, r.Period)
	}
	var conditions []string
	for _, c := range r.If {
		conditions = append(conditions, conditionNames[c])
	}
	if len(conditions) > 0 {
		text += ", if " + strings.Join(conditions, ", and ")
	}
	return text + ": " + r.call()
}

func (p Program) traits() (t Traits) {
	for _, r := range p.Rules {
		t |= r.traits()
	}
	if p.Saved {
		t |= SavedState
	}
	if p.Slow > 0 {
		t |= SlowHandlers
	}
	return t
}

// protects reports whether the program asks for a stop with each entry.
func (p Program) protects() bool {
	return slices.ContainsFunc(p.Rules, func(r Rule) bool { return r.StopLoss+r.Trail > 0 && !r.Do.movesStops() })
}
