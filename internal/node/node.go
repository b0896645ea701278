// Package node builds a node's supervision tree from a plan. Live trading, the demo, backtests and
// simulations all use this wiring. It connects the core packages and sets their start and stop
// order; the trading rules live in those packages. Package hosting runs the node's strategies.
package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/config/overrides"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node/configcheck"
	"github.com/failshut/failshut/internal/node/feeddelay"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/internal/node/interventions"
	"github.com/failshut/failshut/internal/node/overload"
	"github.com/failshut/failshut/internal/node/risklog"
	"github.com/failshut/failshut/internal/node/signals"
	"github.com/failshut/failshut/internal/node/targets"
	"github.com/failshut/failshut/internal/node/warmup"
	"github.com/failshut/failshut/internal/node/workers"
	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/internal/telemetry/tracing"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/internal/util/logqueue"
	"github.com/failshut/failshut/internal/wire/certs"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
)

// Env holds a node's external dependencies, so that the same wiring can run on a real disk and
// clock or in memory on a virtual clock.
type Env struct {
	System *actors.System
	Disk   journal.FS // holds the journal and strategy snapshots
	Dir    string     // journal directory on Disk
	Trips  risk.TripStore
	Boot   func() int64 // clock that includes suspended time; may be nil
	Nonce  uint64       // identifies this process run
	Seed   uint64       // seeds the strategies' random numbers
	// Snapshots is the directory on Disk for strategy snapshots. If it is empty, they are kept only
	// in memory. Its parent is the data directory.
	Snapshots string
	Log       *slog.Logger
	// History is the directory on Disk for the trade history. If it is empty, the node keeps none.
	History string
	// LimitsRecord is the path for risk.Deps.LimitsRecord. It may be empty.
	LimitsRecord string
	// FirstEpoch is the result of journal.SeedEpoch for Dir, or 0.
	FirstEpoch uint32
	// Overrides holds the strategy parameters that operators set. Nil keeps them in memory.
	Overrides *overrides.Store

	// Restored holds the takeover number of each account that was restored from a backup.
	Restored map[market.Account]uint64
	// Decisions configures the log of supervisor decisions. The zero value disables it.
	Decisions supervision.Journal
	// RiskLog configures the risk decision log. The zero value disables it.
	RiskLog risklog.Options
	// Recordings is where the strategies are recorded.
	Recordings Recordings
	// Cluster returns the child that replicates the risk state. The child must call
	// n.SetReplicatedLog once its log accepts proposals.
	Cluster func(n *Node) supervision.Child
	// Network replaces the link of RaftCluster. It may be nil.
	Network Network
	// Dial opens the connections of venue adapters and probes. Nil means the system's dialer.
	Dial DialFunc
	// Ports holds the order entry of each venue that runs in this process. The other venues use their
	// adapter or FIX.
	Ports map[market.Venue]sim.Port
	// VenueState is the directory in which adapter sessions keep their state. If it is empty, they
	// keep it in memory.
	VenueState string
	// Feeds returns the market data channels. Each must call subscribers with its own zero-based
	// index in the plan, because channels share neither sinks nor sequence numbers.
	Feeds func(n *Node, subscribers Subscribers) ([]supervision.Child, error)
	// Show asks the feeds to send the current books to a strategy that has started or missed data.
	// It may be nil.
	Show func(strategy string) error
	// PastBars holds the feeds that can load past bars. It is nil in backtests.
	PastBars warmup.Feeds
	// FeedConditions has an entry for each live feed.
	FeedConditions FeedConditions
	// FeedDelays has one too.
	FeedDelays FeedDelays
	// RetryFeed asks the live feeds to end their quarantine. It is nil in backtests.
	RetryFeed func() error
	// Reload, if set, lets the node shut down by itself to get a new plan. It is called as that
	// shutdown begins, and must not block. The caller then starts another node on the same data.
	Reload func()
	// Names, if set, keeps the stored names of renamed strategies for the next start.
	Names NameStore
	// Program starts the workers of strategies with `process: true`. If it is nil, they run in this process.
	Program *workers.Program
	// Strategy and Orders, if set, wrap each strategy's actor and order router. Tests use them to
	// inject faults.
	Strategy func(name string, a actors.Actor[strategy.Message]) actors.Actor[strategy.Message]
	// AwaitDisk, if set, runs before each journal write. Tests use it to stall the disk in virtual time.
	AwaitDisk func(actors.Outside)
	// Child, if set, wraps each message of a strategy's child.
	Child  children.Around
	Orders func(name string, d strategy.OrderRouter) strategy.OrderRouter
	// Backtest says that Disk is in memory, so its free space is not polled, and that a quote whose
	// bid equals its ask is the price of a bar or trade, which the gates accept as a reference. A gate
	// that stays closed is not logged, because no operator can open it.
	Backtest bool
	// NoCommits keeps the state of all strategies out of the journal.
	NoCommits bool
	// Quote, if set, is called before a strategy or a gate reads the Board, and replaces that read
	// unless it returns nil. A single-threaded feed can then skip writing to the Board.
	Quote func(market.Instrument) *feeds.Quote
	// Calls holds the settings and hooks of a backtest or test for the strategies' background
	// calls.
	Calls calls.Options
	// Control and Before are optional children that start, in that order, ahead of the journal.
	Before  []supervision.Child
	Control []supervision.Child
}

// Subscribers returns the strategies' subscriptions to the feed with the given index.
type Subscribers func(feed uint8) ([]feeds.Subscriber, error)

// FeedDelays holds the meter of each live feed by the feed's name in the plan.
type FeedDelays map[string]*feeddelay.Meter

// Recordings is where a node records its strategies.
type Recordings = hosting.Recordings

// DialFunc opens a connection, like net.Dialer.DialContext.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// Hooks are callbacks for observing a node. Any may be nil, and none may block.
type Hooks struct {
	Mode  func(scope risk.Scope, from, to risk.Mode, why risk.Code)
	Order func(e OrderEvent)
	Check func(in risk.Intent, err error)
	// CheckFailed is like Check for the refusals alone, which spares each accepted order a copy.
	CheckFailed func(error)
	// Tripped is called as soon as a latch is set, on the goroutine that set it.
	Tripped     func(l risk.Latch)
	GateRefused func(no risk.Refusal) // a gate refused an order
	Line        func(line string)     // receives each supervisor decision as text
	Ended       func(supervision.End)
	Tree        supervision.Events // receives all supervision events
	Fatal       func(error)
	Lost        func(strategy string, err error) // an event did not reach its strategy
	// HandshakeFailed is called for each failed TLS handshake on the admin API.
	HandshakeFailed func()
	// Delivered receives a copy of each market event for each strategy it is sent to. The feed's
	// actor calls it.
	Delivered feeds.Sink
	Intent    func(in risk.Intent) // a strategy requested an order
	// The order manager calls Sent and Cancelling for each order and each cancel that it passes to
	// the venue session.
	Sent       func(account market.Account, n orders.New)
	Cancelling func(account market.Account, id market.ClOrdID)
	Strategy   strategy.Events // for all strategies; its refusals never reach an order manager
	// Unsupported is called, in place of a log line, for each order that breaks its venue's rules.
	Unsupported func(error)
	// Throttled is orders.Events.Throttled.
	Throttled func()
	// Sending is called just before the order manager passes a new order to a FIX session.
	Sending func()
	// Metrics receives the trading metrics. It can serve only one node.
	Metrics *telemetry.Metrics
	// Tracer records traces and observes order latency.
	Tracer *tracing.Tracer
	// LogQueue is the queue in front of Env.Log, whose losses the node reports.
	LogQueue *logqueue.Queue
}

// Node is a trading node. It holds the state that survives restarts of its actors.
type Node struct {
	Interventions  interventions.History
	FeedConditions FeedConditions // read-only
	feedDelays     FeedDelays     // read-only

	plan       *nodeplan.Plan
	env        Env
	hooks      Hooks
	sys        *actors.System
	readClocks func() risk.Reading
	log        *slog.Logger
	Board      *feeds.Board
	Risk       *risk.Engine
	Monitor    *telemetry.Monitor // nil without Hooks.Metrics
	Targets    *targets.Tracker
	Signals    *signals.Bus
	Queues     overload.Monitor
	Succession succession
	Stopper    *stopper
	riskLog    *risklog.Log // nil if disabled
	catalogue  *market.Catalogue

	strategies *hosting.Manager
	deaths     *deathWatch
	history    *tradeHistory // nil if disabled

	tree         atomic.Pointer[supervision.Tree]
	journal      atomic.Pointer[committer]
	replica      atomic.Pointer[replicated]
	peers        atomic.Pointer[Peers] // nil if the replicated log is in memory
	all          []*Account            // owned and standby accounts
	replicas     []*replica            // of the accounts that have standbys
	replicaWork  atomic.Pointer[replicaWork]
	configCheck  atomic.Pointer[configcheck.Result]
	slowDisks    slowDisks
	diskTasks    atomic.Pointer[actors.Pipe[func()]] // see runTasks
	rosters      []*supervision.Roster
	numbers      seqNums
	boot         atomic.Pointer[bootFailure]
	changes      changeNotifier
	unconfirmed  sync.Map // risk.Reading by trip ID: when this process learned of the trip
	moreWarnings []func() []string
	leaseLost    atomic.Bool // since the observer last looked
	pathLabels   atomic.Pointer[telemetry.PathLabels]
	crashes      crashRecords
	failures     accountFailures
	decisions    decisionRing
	adminTLS     *certs.Bundle // nil without TLS; read-only after Start
	meters       strategy.Meters
	flattens     sync.Map                       // *FlattenKeys by prefix
	services     sync.Map                       // CallHandler by service
	grouped      map[string][]supervision.Child // dynamic children by group, for labels and validation
}

// replicated is the current replicated log and this node's role in it.
type replicated struct {
	log   risk.Log
	leads bool // this node is the leader
}

// bootFailure holds the cause of a failed start, which determines the exit status.
type bootFailure struct{ err error }

// New returns a node with closed gates. Nothing runs until Start is called.
func New(p *nodeplan.Plan, w Env, h Hooks) (*Node, error) {
	catalogue, err := market.NewCatalogue(p.Contracts)
	if err != nil {
		return nil, fmt.Errorf("load the configured instruments: %w", err)
	}
	n := &Node{
		plan: p, env: w, hooks: h, sys: w.System, log: w.Log, Board: &feeds.Board{}, catalogue: catalogue,
		grouped: map[string][]supervision.Child{}, readClocks: clockReader(w.System),
	}
	if w.Overrides == nil {
		n.env.Overrides = &overrides.Store{}
	}
	if w.Dial == nil {
		n.env.Dial = new(net.Dialer).DialContext
	}
	if n.log == nil {
		n.log = slog.New(slog.DiscardHandler)
	}
	n.FeedConditions = w.FeedConditions
	n.feedDelays = w.FeedDelays
	n.Stopper = newStopper(n.log, n.Tree)
	n.riskLog, err = risklog.New(w.System, n.riskLogOptions())
	if err != nil {
		return nil, err
	}
	n.Targets = targets.NewTracker(n.sys.Now, n.log, h.Strategy.Target)
	n.Monitor = n.newMonitor(h.Metrics)
	n.Signals = signals.New(signals.Config{
		Node: p.Node, Run: w.Nonce, Queue: p.SignalQueue, Now: w.System.Now, Log: n.log, Metrics: h.Metrics, Tracer: h.Tracer,
		Strategies: strategyNames(p),
	})
	connectors := venueConditions{}
	n.Risk, err = risk.NewEngine(p.Risk, risk.Deps{
		Nonce: w.Nonce, Catalogue: catalogue, Prices: prices{n}, Trips: w.Trips, OnTrip: n.onTrip, OnLogged: n.tripLogged,
		Events: n.traceFailovers(n.Monitor.RiskEvents(n.riskEvents())), Now: n.Now, Suspended: connectors.gateCode,
		LimitsRecord: w.LimitsRecord,
	})
	if err != nil {
		return nil, fmt.Errorf("create the risk engine: %w", err)
	}
	n.Succession = newSuccession(n.Risk, n)
	for _, l := range n.Risk.Latches() {
		n.unconfirmed.Store(l.ID, risk.Reading{}) // restored, so any reconciliation by this process is later
	}
	for _, a := range p.Accounts {
		acc, err := newAccount(n, a)
		if err != nil {
			return nil, err
		}
		n.all = append(n.all, acc)
		connectors[a.Account] = acc
	}
	n.deaths = newDeathWatch(n)
	n.history = n.newTradeHistory()
	n.strategies, err = n.newStrategyManager()
	if err != nil {
		return nil, err
	}
	return n, nil
}

// Start starts the supervision tree and waits until it is up. Call it only once.
func (n *Node) Start(ctx context.Context) error {
	spec, err := n.spec()
	if err != nil {
		return err
	}
	n.pathLabels.Store(telemetry.NewPathLabels(&spec, n.grouped))
	n.containCrashLoop()
	tree, err := supervision.Start(ctx, n.sys, spec, supervision.Options{
		Phases: n.phases(), Events: combineEvents(combineEvents(n.treeEvents(), n.watchLogs()), n.hooks.Tree), Journal: n.env.Decisions,
	})
	if err != nil {
		if f := n.boot.Load(); f != nil && !errors.Is(err, f.err) {
			return fmt.Errorf("%w: %w", err, f.err)
		}
		return err
	}
	n.tree.Store(tree)
	return nil
}

// Shutdown begins a graceful stop and returns immediately. The node stops its strategies, closes its
// gates, cancels all orders, waits for confirmation, and stops its actors in reverse start order.
func (n *Node) Shutdown() {
	n.Risk.BeginShutdown()
	n.Stopper.request(!n.env.NoCommits)
	n.Tree().Shutdown()
}

// TripFirm trips the firm-wide kill switch immediately. It works even if the node's actors are
// down.
func (n *Node) TripFirm(by, reason string) {
	n.trip(risk.TripRequest{Scope: risk.Firm, By: by, Reason: reason})
}

// tripOwn trips the accounts that no standby can continue, after a failure. The others fail over. A node
// without peers trips the firm.
func (n *Node) tripOwn(by, reason string) {
	r := risk.TripRequest{Scope: risk.Firm, By: by, Reason: reason, Stops: risk.StopsKeptAfterFailure}
	if len(n.plan.Elsewhere) == 0 && len(n.plan.Others) == 0 && len(n.MemberIDs()) <= 1 {
		n.trip(r)
		return
	}
	for _, a := range n.OwnedAccounts() {
		if len(a.otherNodes()) == 0 || !a.fitness.expectsSuccessor() && a.mayLogOn() {
			r.Scope = risk.AccountScope(a.plan.Account)
			n.trip(r)
		}
	}
}

func (n *Node) trip(r risk.TripRequest) {
	if _, err := n.Risk.Trip(r, n.Now()); err != nil {
		n.log.Error("failed to save the kill switch to disk; it may not survive a restart", "event", "trip", "scope", r.Scope.String(), "err", err)
	}
}

// Now reads the wall clock and the monotonic clock.
func (n *Node) Now() risk.Reading { return n.readClocks() }

// failed records err, if it is not nil, as the cause of a failed start, and returns it.
func (n *Node) failed(err error) error {
	if err != nil {
		n.boot.Store(&bootFailure{err})
	}
	return err
}

// notifyChange wakes the goroutines that wait for a change of the node's state.
func (n *Node) notifyChange() { n.changes.notify() }

// changeNotifier broadcasts a wake-up to any number of waiters.
type changeNotifier struct {
	mu      sync.Mutex
	changed chan struct{}
}

// next returns a channel that the next notify closes.
func (b *changeNotifier) next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.changed == nil {
		b.changed = make(chan struct{})
	}
	return b.changed
}

func (b *changeNotifier) notify() {
	b.mu.Lock()
	if b.changed != nil {
		close(b.changed)
		b.changed = nil
	}
	b.mu.Unlock()
}
