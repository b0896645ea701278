package risk

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/market"
)

// Engine holds the risk state of one process: the pre-trade checks ([Gate]) of each account, the
// active kill switches and the node's time-limited right to trade. It also holds the node's copy of
// the cluster's replicated risk state. Create it once, before anything that trades; it outlives
// actor restarts. Its methods are safe for concurrent use.
type Engine = Desk

// Desk is the original name of [Engine].
//
// Deprecated: Use [Engine].
type Desk struct {
	cfg            Config
	nonce          uint64
	catalogue      *market.Catalogue // in the base currency
	valuation      uint64            // fingerprint of its multipliers
	prices         Prices
	clock          func() Reading
	files          tripFiles
	fileLimits     fileLimits
	onTrip         func(Latch)
	onLogged       func(Latch)
	events         Events
	suspended      func(market.Account) Code // may be nil
	reference      Reference
	maxAge         int64
	phases         phaseTypes
	venueRates     venueRates
	marketAtCollar bool
	restricted     map[market.Instrument]bool
	located        map[locateKey]market.Qty
	accounts       []market.Account             // sorted
	days           map[market.Account]storedDay // daily PnL files read at startup
	gates          map[market.Account]*Gate
	machine        *Machine

	latches    atomic.Pointer[[]Latch]
	replay     replayState
	permission atomic.Pointer[Permission]
	logTerm    atomic.Uint64 // term of the last applied entry; a new term invalidates the lease
	watched    atomic.Uint64 // the value of logTerm at the holder's last step
	termBegan  atomic.Int64  // monotonic time of the latest election that delays closing; see closesAt
	limits     atomic.Uint64 // version of the limits; a change invalidates all permits
	trips      atomic.Uint64
	narrowed   atomic.Uint64 // see ModeVersion
	dead       atomic.Bool   // the replica is frozen
	woken      atomic.Bool   // a Wake message is pending
	holderSeq  atomic.Uint64
	poster     atomic.Pointer[func(Message) error]
	leaving    atomic.Bool // see BeginShutdown
	stopping   atomic.Bool // graceful shutdown has begun; never cleared
	fallen     atomic.Pointer[Code]
	notices    notices
	quarantine quarantine
	successors atomic.Pointer[successors]
	status     atomic.Pointer[Status]
	confirmed  atomic.Pointer[map[string]bool]
	limitsCopy atomic.Pointer[limitTable] // see recentLimits
	history    statusHistory              // survives holder restarts; guarded by the machine's lock
	moving     map[market.Account]*Move   // moves that have not ended; guarded by the machine's lock
}

// Deps holds the dependencies of an Engine. OnTrip and Events are optional.
type Deps struct {
	// Nonce identifies this run of the process in the replicated log and in kill switch IDs. It
	// must be nonzero and different on every start.
	Nonce     uint64
	Catalogue *market.Catalogue
	Prices    Prices
	Trips     TripStore
	// LimitsRecord, if set, is the path of a file in which the engine keeps Config.Limits. A later
	// start then lowers each limit in force that has been lowered in Config.Limits since.
	LimitsRecord string
	// OnTrip is called once after each kill switch is activated, locally or by replication. It is
	// not called for kill switches that NewEngine loads from disk. OnTrip should cancel all orders
	// in the kill switch's scope and must not block.
	OnTrip func(Latch)
	// OnLogged, if set, is called at least once for each kill switch that the replicated log delivers, even
	// one that was reset before this process started. It must not block or call the Engine.
	OnLogged func(Latch)
	Events   Events
	// Now, if set, reads the clock. Set Now if Prices is updated concurrently with checks.
	// Otherwise, a price that arrives after the caller of Gate.Check read the clock is refused as
	// future-dated.
	// With Now, a kill switch that the log replays from before NewEngine takes effect only once the
	// node has registered, and so knows that it was not reset.
	Now func() Reading
	// Suspended, if set, returns CodeWrongAccount, CodeKeyRefused or CodeBanned while an account can
	// send no orders for that reason, and otherwise "". The account is then CANCEL_ONLY. It is
	// polled, and must not block or call the Engine.
	Suspended func(market.Account) Code
}

// Events holds optional hooks for observing the engine. Hooks run synchronously, sometimes under a
// lock, and must not block. The only Engine methods they may call are Trip, Tell, Mode and Gatez.
type Events struct {
	Checked  func(in Intent, err error)                   // called after each check; err is nil or a Refusal
	Ruled    func(no Refusal, of func() Case)             // called on each refusal; of is valid only until the hook returns
	Mode     func(k Scope, from, to Mode, why Code)       // an account's mode changed; scope Firm reports the strictest of all accounts
	Looked   func(now Reading)                            // modes were re-evaluated; strategy or instrument modes may have changed
	Duty     func(a market.Account, granted bool)         // this node gained or lost an account that can fail over
	Capacity func(a market.Account)                       // an account's capacity changed after a NO_CAPACITY refusal
	Tripped  func(l Latch)                                // a latch was set in this process
	Reset    func(id string)                              // a latch was cleared in this process
	Term     func(term uint64)                            // an entry of a newer term was applied
	Stuck    func(k Scope, why Code, since time.Duration) // a scope has been unable to open for Opening.StuckAfter
	Refused  func(command string, result string)          // the ledger rejected a command from this node
	Fatal    func(err error)                              // the replica is frozen; the process should trip and exit with status 70

	DaySaved func(a market.Account, file []byte) // the result of Engine.ReadDay has changed
	Params   func(strategy, text string)         // the strategy's replicated parameters may have changed; see SetParams
}

// NewEngine returns a risk engine that initially refuses new orders on all accounts. It restores
// the active kill switches saved in p.Trips; an unreadable file activates the firm-wide kill
// switch. Validation errors are joined and wrap ErrInvalid.
func NewEngine(cfg Config, p Deps) (*Engine, error) {
	errs := []error{cfg.Validate(), cfg.checkTogether()}
	if p.Catalogue == nil || p.Prices == nil || p.Trips == nil {
		errs = append(errs, fmt.Errorf("%w: the risk engine requires Deps.Catalogue, Deps.Prices and Deps.Trips", ErrInvalid))
	}
	if p.Nonce == 0 {
		errs = append(errs, fmt.Errorf("%w: the risk engine requires a nonzero Deps.Nonce", ErrInvalid))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	catalogue, err := cfg.Controls.Currencies.convertAll(p.Catalogue)
	if err != nil {
		return nil, err
	}
	e := &Engine{
		cfg: cfg, nonce: p.Nonce, catalogue: catalogue, prices: p.Prices, clock: p.Now, files: tripFiles{store: p.Trips},
		onTrip: p.OnTrip, onLogged: p.OnLogged, events: p.Events, suspended: p.Suspended,
		reference: cfg.Controls.Reference, maxAge: int64(cfg.Controls.MaxAge), marketAtCollar: cfg.Controls.MarketAtCollar,
		restricted: map[market.Instrument]bool{}, gates: map[market.Account]*Gate{}, located: cfg.Controls.located(),
		phases: phaseTypesOf(&cfg.Controls), venueRates: newVenueRates(&cfg.Controls), valuation: valuationOf(catalogue),
		moving: map[market.Account]*Move{},
	}
	if p.Now != nil {
		e.replay.began = p.Now().Wall
	}
	for _, i := range cfg.Controls.Restricted {
		e.restricted[i] = true
	}
	e.machine = &Machine{ledger: newLedger(), engine: e, nodeID: cfg.Node}
	e.restoreTrips()
	e.fileLimits = fileLimits{path: p.LimitsRecord, last: readLimitsRecord(p.LimitsRecord)}
	for _, ent := range cfg.Controls.Entitlements {
		if e.gates[ent.Account] == nil {
			e.gates[ent.Account] = e.newGate(ent.Account)
			e.accounts = append(e.accounts, ent.Account)
		}
	}
	slices.Sort(e.accounts)
	return e, nil
}

func (e *Engine) newGate(a market.Account) *Gate {
	g := &Gate{
		engine: e, account: a, scope: AccountScope(a), lines: map[market.Instrument]*instrumentState{}, traders: map[string]*trader{}, orders: newOrders(e.cfg.MaxOrders), parents: map[parentKey]parentOrder{},
		children: map[parentKey]*slot{},
	}
	window := e.cfg.Controls.OrderToTradeWindow
	g.activity = activity{messages: newWindowCounter(window), trades: newWindowCounter(window), duplicates: newDuplicateDetector(e.cfg.MaxOrders)}
	g.flags.Store(&[]*leafFlags{})
	g.sharing = newSharing(a, e.cfg.Controls.Entitlements)
	g.entitle(e.cfg.Controls.Entitlements)
	g.ownership.Store(&ownership{here: e.cfg.home(a), granted: e.cfg.shared(a) == nil})
	return g
}

// Gate returns the pre-trade risk checker of account a, or nil if the configuration permits no
// trading on that account (see [Entitlement]). Only the account's order manager may use it.
func (e *Engine) Gate(a market.Account) *Gate { return e.gates[a] }

// Accounts returns a new, sorted slice of the accounts whose orders this engine checks.
func (e *Engine) Accounts() []market.Account { return slices.Clone(e.accounts) }

// Machine returns this node's copy of the risk state machine that the cluster replicates through
// Raft.
func (e *Engine) Machine() *Machine { return e.machine }

func (e *Engine) suspension(a market.Account) Code {
	if e.suspended == nil {
		return ""
	}
	return e.suspended(a)
}

// fatal closes every gate until the process exits.
func (e *Engine) fatal(err error) {
	e.dead.Store(true)
	if e.events.Fatal != nil {
		e.events.Fatal(err)
	}
}

// Fallen notifies the risk engine that a component needed for trading, such as the order journal or
// the cluster, is down. The engine immediately refuses new orders on every account, with the given
// code as the reason. Call Fallen with an empty code when the component has recovered. It is meant
// for an observer of the supervision tree and is safe for concurrent use.
func (e *Engine) Fallen(why Code) {
	if why == "" {
		e.fallen.Store(nil)
		return
	}
	e.fallen.Store(&why)
}

func (e *Engine) registered(l *ledger) bool {
	self := l.nodes[e.cfg.Node]
	return self != nil && self.nonce == e.nonce
}
