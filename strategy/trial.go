package strategy

import (
	"context"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/pause"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

// Trials runs strategies in tests, using a real node's supervision tree, a virtual clock, a single
// thread and a simulated venue. failshut.World returns an implementation. It is safe for concurrent
// use, and concurrent runs may call the strategy's constructor concurrently.
type Trials interface {
	// Try performs one deterministic test run. An error means that the run could not be carried
	// out, for example because of invalid parameters. Failures of the strategy itself are reported
	// in the Outcome.
	Try(ctx context.Context, t Trial) (Outcome, error)
}

// Trial describes one test run of a strategy.
type Trial struct {
	Def       Def
	Params    string            // YAML, such as "{fast: 2}"; empty uses the defaults
	Contracts []market.Contract // all on one venue; may be empty only with a Recording, to use all of its instruments
	Script    []Step
	Recording *Recording         // alternative to Script
	Faults    []string           // venue faults in venues/sim syntax, such as "late_ack nth=3 delay=50ms"
	Bars      time.Duration      // length of the bars built from trades; 0 is DefaultBarInterval
	Cash      market.Notional    // starting cash; zero is 100,000
	Calendar  *calendar.Calendar // of all contracts; may be nil
	Seed      uint64             // seeds all randomness and actor scheduling; 0 schedules in arrival order

	NoContinuity bool // see Config.NoContinuity
	Borrow       bool // Cash does not limit orders
	IgnoreVolume bool // the volume of a bar does not limit its fills

	// FeeInCoins is the rate of the fee on every fill. A purchase pays it from the quantity bought.
	FeeInCoins market.Rate

	// Calls holds the scripted results of background calls; see strategytest.W.Calls.
	Calls calls.Script

	// Strategy and Orders, if set, wrap the strategy's actor and its OrderRouter on each start.
	// Tests use them to inject faults.
	Strategy func(a actors.Actor[Message]) actors.Actor[Message]
	Orders   func(d OrderRouter) OrderRouter

	// Child, if set, is called for each message of a child actor, and must call handle to have it
	// handled. Tests use it to inject faults.
	Child func(sys *actors.System, child actors.Name, handle func() error) error

	// Dies, if set, is polled between messages. The first time it returns true, the run simulates a
	// process crash: memory is lost, and unsynced journal writes are lost according to Loss. The
	// venue keeps its orders, a new process recovers, and the script continues.
	Dies func() bool
	Loss Loss

	// Pause lets strategytest repeat a crash as a pause. It may be nil, and serves one run.
	Pause *pause.Run
}

// Loss specifies which unsynced writes a simulated process crash discards. The zero value discards
// all of them.
type Loss uint8

// Values of Trial.Loss.
const (
	LoseAll     Loss = iota
	LoseTail         // a prefix survives, possibly ending in a torn write
	LoseNothing      // all writes survive, as when only the process dies
)

// Recording selects recorded market data for a test run.
type Recording struct {
	Format  string // a value of `failshut replay --format`
	Files   []string
	Symbols []string // symbols to trade; empty means all
}

// Step is one step in the script of a test run.
type Step struct {
	Wait   time.Duration // delay after the previous step
	Events []feeds.Event // delivered in order; sequence numbers and times are filled in, and a Bar keeps its length
	Trip   bool          // triggers the kill switch for all trading
	// Signals are published after Events, as if by another strategy. Set Topic, Data and Seq. A Seq
	// that skips numbers of its topic simulates lost signals.
	Signals []Signal
	// Messages are sent after Signals. Set Topic and Data.
	Messages []OutsideMessage
}

// Outcome is the result of a test run.
type Outcome struct {
	Journal  []string  // text log of the strategy's inputs, orders and their results
	Sent     []Ordered // orders that passed the risk gate, in order
	Applied  []Ordered // orders that the venue accepted, in order
	Seen     Doubts    // unsafe conditions that occurred at any time after startup
	Most     int       // peak number of open orders on one side of one instrument
	Ended    []string  // reason for each strategy exit during the run
	Lives    int       // number of simulated process starts
	Fired    []string  // distinct names of the venue faults that fired
	Findings []string  // invariant violations, such as a duplicate order or a position mismatch

	// Positions and Stops are what the venue holds at the end, before the node stops. Positions omits flat
	// instruments. A stop has its open quantity and its stop price.
	Positions map[market.Instrument]market.Qty
	Stops     []Ordered

	Published []Signal // signals that the strategy published, in order

	Messages []OutsideMessage // the script's outside messages with their outcomes, in order
	Calls    map[string]int   // number of background calls by name

	CallErrors   map[string][]error // the errors that calls ended with, by name, in order
	ChildCrashes []string           // the name and cause for each crash of a child, in order
}

// Ordered is an order sent in a test run, with any unsafe conditions, such as an unreliable order
// book, that held when it passed the pre-trade checks.
type Ordered struct {
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty
	Price      market.Price
	Doubts     Doubts
}

// Doubts records which unsafe conditions, such as an unreliable order book, held at a point in a
// test run. A strategy should not send orders under any of them.
type Doubts struct {
	GateShut bool // the account's mode is neither OPEN nor REDUCE_ONLY
	NotLive  bool // the book cannot be traded on
	Unknown  bool // the account has an order in an unknown state
}
