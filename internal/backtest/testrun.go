package backtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/internal/node/papervenue"
	"github.com/failshut/failshut/internal/pause"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// TestRunner runs strategy tests on an in-memory node whose paper venue fills against scripted or
// recorded market data.
type TestRunner struct {
	Log   *slog.Logger
	Cache *RecordingCache // if nil, each test reads its recording again
}

// Try implements strategy.Trials.
func (w TestRunner) Try(ctx context.Context, in strategy.Trial) (strategy.Outcome, error) {
	t, err := newTestRun(ctx, in, w)
	if err != nil {
		return strategy.Outcome{}, err
	}
	err = t.run(ctx)
	if err := errors.Join(err, t.sys.Stop(context.WithoutCancel(ctx))); err != nil {
		return strategy.Outcome{}, err
	}
	err = t.verify()
	return t.outcome, err
}

// testRun is the state of one strategy test.
type testRun struct {
	cfg         strategy.Trial
	plan        *nodeplan.Plan
	script      *script
	recording   *Recording // used instead of the script if set
	player      *recorded  // plays recording
	log         *eventLog
	lines       bytes.Buffer
	logger      *slog.Logger
	outcome     strategy.Outcome
	venues      paperVenues // only one; it survives a simulated process kill
	funds       *follower
	faults      []sim.Fault
	venueLedger *sim.Ledger
	disk        *journal.MemFS
	trips       risk.MemTrips
	names       map[market.ClOrdID]risk.Cause
	sent        []sentRequest
	began       time.Time // the script
	stopPrices  map[market.ClOrdID]market.Price

	*testProcess
}

// testProcess is one simulated process run within a test.
type testProcess struct {
	sys     *actors.System
	node    *node.Node
	port    sim.Port
	unknown map[market.ClOrdID]bool
	up      bool
	died    bool // a kill has been requested
	dead    bool // killed: its events are ignored and nothing reaches the venue
	aborted bool // a call could not be simulated
	crashes hosting.CrashFilter

	ready     bool                // the strategy is; its orders can overtake the message that tells the supervisor
	committed map[risk.Cause]bool // orders of a ready strategy, which a later crash does not withdraw
}

// scriptStart is the virtual start time of every scripted test.
var scriptStart = time.Date(2026, time.January, 5, 14, 30, 0, 0, time.UTC)

func newTestRun(ctx context.Context, cfg strategy.Trial, w TestRunner) (*testRun, error) {
	t := &testRun{cfg: cfg, names: map[market.ClOrdID]risk.Cause{}, logger: w.Log, disk: journal.NewMemFS(cfg.Seed)}
	t.log = newEventLog(&t.lines)
	if cfg.Recording != nil {
		if err := t.record(ctx, w.Cache); err != nil {
			return nil, err
		}
	}
	plan, err := testPlan(t.cfg)
	if err != nil {
		return nil, err
	}
	t.plan = plan
	if t.faults, err = sim.ParseFaults(t.cfg.Faults...); err != nil {
		return nil, err
	}
	if err := t.limitCash(); err != nil {
		return nil, err
	}
	t.venues, t.venueLedger, t.script = paperVenues{}, sim.KeepLedger(), newScript(t.cfg.Script)
	t.connectPause()
	return t, t.newProcess(t.start())
}

func (t *testRun) configureVenue(cfg *sim.Config) {
	cfg.Dedupe, cfg.Faults = sim.DedupeNone, t.faults
	if t.funds.cash != nil {
		cfg.BuyingPower = t.funds.cash
	}
	if t.cfg.Dies != nil {
		for i := range cfg.Sessions {
			cfg.Sessions[i].COD = sim.CODOff // working orders must survive the kill
		}
	}
}

func (t *testRun) venue() *papervenue.Venue { return t.venues[t.plan.Venues[0].Venue] }

// newProcess creates a simulated process whose clock starts at the given time.
func (t *testRun) newProcess(at time.Time) error {
	sys, err := actors.New(node.SystemConfig("trial", actors.Virtual(at), actors.Deterministic(), t.cfg.Seed, t.logger))
	if err != nil {
		return err
	}
	t.testProcess = &testProcess{sys: sys, unknown: map[market.ClOrdID]bool{}, committed: map[risk.Cause]bool{}}
	t.outcome.Lives++
	if t.node, err = t.memNode().build(); err != nil {
		return errors.Join(err, t.sys.Stop(context.Background()))
	}
	t.connectSignals()
	t.script.send = t.send
	return nil
}

// testPlan returns the default replay plan with the test's contracts and parameters. The strategy
// restarts almost immediately, because the script continues while it is down.
func testPlan(cfg strategy.Trial) (*nodeplan.Plan, error) {
	var instruments []market.Instrument
	for _, c := range cfg.Contracts {
		instruments = append(instruments, c.Instrument)
	}
	if len(instruments) == 0 {
		return nil, errors.New("the test has no instruments; at least one is required")
	}
	defs, err := strategy.Collect(cfg.Def)
	if err != nil {
		return nil, err
	}
	use := cfg.Def.Name()
	p, err := nodeplan.Paper(instruments[0].Venue(), instruments, use, defs)
	if err != nil {
		return nil, err
	}
	p.Contracts = cfg.Contracts
	if rate := cfg.FeeInCoins; rate != 0 {
		p.Venues[0].Fees = market.Fees{Maker: rate, Taker: rate}
		p.Venues[0].FeesInCoins = true
	}
	s := &p.Strategies[0]
	s.Contracts = cfg.Contracts
	if err := s.SetParams(cfg.Params, strategy.FromFile, defs); err != nil {
		return nil, err
	}
	s.Bars.Interval, s.NoContinuity = cfg.Bars, cfg.NoContinuity
	if cfg.Calendar != nil {
		p.SetCalendar(cfg.Calendar)
	}
	p.NearLimit = config.DefaultNode().Risk.NearLimit // the first order after a restart can precede the risk capacity
	p.ShareCash(cfg.Cash)
	if longest := longestBar(cfg.Script); longest > 0 { // as in a backtest on bars
		p.Risk.Controls.MarketUnpriced = true
		s.Bars.Series = map[market.Instrument]strategy.BarSeries{}
		for _, i := range instruments {
			s.Bars.Series[i] = strategy.BarSeries{Length: longest}
		}
		p.Risk.Controls.MaxAge = neverStale
	}
	p.Journal.Segment, p.Journal.Floor = journal.SegmentMin, 64*journal.SegmentMin // segments are preallocated, and tests create thousands
	p.Journal.Keep = 0                                                             // no checkpoints
	p.Supervision.Groups.Strategy.Backoff = config.Backoff{Base: time.Millisecond, Cap: time.Millisecond, Reset: time.Minute}
	return p, nil
}

// memNode describes the node of the current process.
func (t *testRun) memNode() memNode {
	w := node.Env{
		System: t.sys, Seed: t.cfg.Seed, Log: t.logger, Feeds: t.feeds, Backtest: longestBar(t.cfg.Script) > 0,
		Disk: t.disk, Trips: &t.trips, Nonce: uint64(t.outcome.Lives), //nolint:gosec // 1 or 2
	}
	w.Calls = t.callOptions()
	if f := t.cfg.Strategy; f != nil {
		w.Strategy = func(_ string, a actors.Actor[strategy.Message]) actors.Actor[strategy.Message] { return f(a) }
	}
	w.Child = t.cfg.Child
	if f := t.cfg.Orders; f != nil {
		w.Orders = func(_ string, d strategy.OrderRouter) strategy.OrderRouter { return f(d) }
	}
	return memNode{
		plan: t.plan, env: w, hooks: t.hooks(t.testProcess),
		venues: t.venues, latency: sim.PaperLatency, ledger: t.venueLedger, configure: t.configureVenue,
		wrapPort: func(p sim.Port) sim.Port {
			t.port = &wire{Port: p, life: t.testProcess, sending: t.sending}
			return t.port
		},
	}
}

// feeds returns the only market data channel. The paper venue receives each update before the
// strategy can act on it.
func (t *testRun) feeds(n *node.Node, subscribers node.Subscribers) ([]supervision.Child, error) {
	strategies, err := subscribers(0)
	if err != nil {
		return nil, err
	}
	if t.script.venue == nil {
		t.connectVenue()
	}
	venue := feeds.Subscriber{Name: "paper", Kinds: feeds.Depths | feeds.Trades, Sink: withoutBars{t.script.venue}}
	prices := feeds.Subscriber{Name: "cash", Kinds: feeds.Quotes | feeds.Trades, Sink: marks{follower: t.funds}}
	readers, err := feeds.NewFanout(append([]feeds.Subscriber{prices, venue}, strategies...)...)
	if err != nil {
		return nil, err
	}
	return []supervision.Child{t.channel(n, readers)}, nil
}

// hooks returns the node hooks for one process. Its order and strategy events are ignored after it
// is killed.
func (t *testRun) hooks(l *testProcess) node.Hooks {
	return node.Hooks{
		Delivered: t.log,
		Order: func(o node.OrderEvent) {
			if l.dead {
				return
			}
			t.log.order(*o.Event)
			t.funds.order(o.Account, o.Event)
			t.cfg.Pause.Events = append(t.cfg.Pause.Events, pause.Event{At: l.sys.Now(), Order: *o.Event})
			t.doubt(*o.Event)
			t.sampleDoubts()
		},
		Intent: func(in risk.Intent) {
			if l.dead {
				return
			}
			t.funds.cash.requested(&in)
			l.committed[in.Cause] = l.ready && !t.cfg.NoContinuity
			t.note("intent %x %s %s %s %s", in.Cause[:], in.Instrument.Symbol(), in.Side, in.Qty, in.Price)
		},
		Check: func(in risk.Intent, err error) {
			if !l.dead {
				t.checked(in, err)
			}
		},
		Ended: func(e supervision.End) {
			if c, ok := l.crashes.Crash(e); ok && c.Child != "" && !l.dead {
				t.outcome.ChildCrashes = append(t.outcome.ChildCrashes, c.Child+": "+c.Cause)
			}
			if !l.dead && e.Path == string(node.StrategyActor(t.plan.Strategies[0].Name)) && e.Part == "" && !supervision.Reason(e.Reason).Orderly() {
				l.ready = false
				t.outcome.Ended = append(t.outcome.Ended, string(e.Reason))
				t.note("ended %s", e.Reason)
			}
		},
		Strategy: strategy.Events{
			Ready:   func(string, string, time.Duration) { l.ready = true },
			Refused: func(_, reason string, _ int) { l.note(t, "refused %s", reason) },
			Held:    func(_, reason string) { l.note(t, "held %s", reason) },
		},
	}
}

// note writes a line to the event log unless the process has been killed.
func (l *testProcess) note(t *testRun, format string, args ...any) {
	if !l.dead {
		t.note(format, args...)
	}
}

func (t *testRun) checked(in risk.Intent, err error) {
	if err != nil {
		return
	}
	t.outcome.Sent = append(t.outcome.Sent, strategy.Ordered{
		Instrument: in.Instrument, Side: in.Side, Qty: in.Qty, Price: in.Price, Doubts: t.doubts(in.Instrument),
	})
	allowed, requested := t.committed[in.Cause]
	// While the strategy is down, the order manager restores its stops, or exits if the market has passed one.
	if in.Type == market.Stop || in.ReduceOnly {
		allowed = allowed || !requested
		delete(t.committed, in.Cause)
	}
	at := string(node.StrategyActor(t.plan.Strategies[0].Name))
	if e, ok := t.node.TreeSnapshot().Find(at); (!ok || !e.Ready) && !allowed {
		t.find("the gate admitted an order for %s while the strategy was %s", in.Instrument, e.Status)
	}
	if cause, twice := t.names[in.ID]; twice {
		t.find("order ID %s was assigned to two order requests, %x and %x", in.ID, cause[:], in.Cause[:])
	}
	t.names[in.ID] = in.Cause
}

// doubt tracks UNKNOWN orders from events, which arrive before the account's status is published.
func (t *testRun) doubt(e orders.Event) {
	switch e.Kind {
	case orders.EventUnknown:
		t.unknown[e.Order] = true
	case orders.EventResolved, orders.EventClosed:
		delete(t.unknown, e.Order)
	default:
	}
}

// doubts returns the conditions that currently make trading i unsafe.
func (t *testRun) doubts(i market.Instrument) strategy.Doubts {
	a := t.node.ConfiguredAccounts()[0]
	mode, _ := t.node.Risk.Mode(a.ID(), t.node.Now())
	q, known := t.node.Board.Read(i)
	return strategy.Doubts{
		GateShut: mode != risk.Open && mode != risk.ReduceOnly, NotLive: !known || q.Tradable() != nil, Unknown: len(t.unknown) > 0,
	}
}

// sampleDoubts adds the current unsafe conditions to the outcome.
func (t *testRun) sampleDoubts() {
	if !t.up {
		return
	}
	for _, c := range t.plan.Contracts {
		d := t.doubts(c.Instrument)
		seen := &t.outcome.Seen
		seen.GateShut, seen.NotLive, seen.Unknown = seen.GateShut || d.GateShut, seen.NotLive || d.NotLive, seen.Unknown || d.Unknown
	}
}

// note adds a line to the event log. Users' tests compare these lines, so their text must not change.
func (t *testRun) note(format string, args ...any) {
	t.log.line = append(fmt.Appendf(t.log.line[:0], format, args...), '\n')
	t.log.sum.Write(t.log.line)
	t.log.copy(t.log.line)
}

func (t *testRun) find(format string, args ...any) {
	t.outcome.Findings = append(t.outcome.Findings, fmt.Sprintf(format, args...))
}

// run starts the node, plays the market data, waits for messages in flight and stops the node.
func (t *testRun) run(ctx context.Context) error {
	if err := t.begin(ctx); err != nil {
		return err
	}
	if err := t.sys.Drive(ctx, func() bool { return t.dies() || t.finished() }); err != nil {
		return err
	}
	if t.player != nil && t.player.failed != nil {
		return t.player.failed
	}
	if end := t.sys.Now().Add(tail); t.cfg.Dies != nil && t.outcome.Lives == 1 {
		if err := t.sys.Drive(ctx, func() bool { return t.dies() || !t.sys.Now().Before(end) }); err != nil {
			return err
		}
	} else if err := t.sys.Advance(ctx, tail); err != nil {
		return err
	}
	if t.died {
		return t.killAndRestart(ctx)
	}
	t.sampleDoubts()
	if err := t.compare(ctx); err != nil {
		return err
	}
	t.note("stopping")
	return takeDown(ctx, t.node)
}

// dies reports whether the process should be killed now. Only the first process is ever killed.
func (t *testRun) dies() bool {
	t.died = t.died || t.cfg.Dies != nil && t.outcome.Lives == 1 && t.cfg.Dies()
	return t.died
}

// begin starts the node and resumes the script. The gate may stay closed if the script left a trip
// or an unusable book before a restart.
func (t *testRun) begin(ctx context.Context) error {
	if err := t.node.Start(ctx); err != nil {
		return err
	}
	t.up = true
	began := t.script.outage.Began // a strategy that pauses in its start must not delay the script
	over := func() bool {
		return t.dies() || t.awaitsPrice() || t.cfg.Pause.DropMessages && !began.IsZero() && !t.sys.Now().Before(began)
	}
	if err := openUnless(ctx, t.node, over); err != nil && (!t.script.blocksOpening() || !errors.Is(err, ErrNotOpen)) {
		return err
	}
	if err := t.settleUnknown(ctx); err != nil {
		return err
	}
	if t.outcome.Lives > 1 {
		t.cfg.Pause.Outage.Continued = t.sys.Now()
	} else {
		t.began = t.sys.Now()
	}
	if err := actors.Follow[turn](t.sys, recordedName).Tell(turn{}); err != nil {
		return fmt.Errorf("start the test's scripted events: %w", err)
	}
	return nil
}

// verify checks the node against the venue's ledger, and checks that the mailbox counts balance.
func (t *testRun) verify() error {
	if _, err := t.log.close(); err != nil {
		return err
	}
	t.outcome.Journal = strings.Split(strings.TrimSuffix(t.lines.String(), "\n"), "\n")
	l, err := ledger.Kept(t.venueLedger.Kept())
	if err != nil {
		return err
	}
	a := t.node.ConfiguredAccounts()[0]
	held := map[market.Symbol]market.Qty{}
	for _, p := range a.Status().Positions {
		held[p.Instrument.Symbol()] += p.Qty
	}
	found := node.AppendFindings(nil, slices.Concat(ledger.CheckDuplicates(l), ledger.CheckPositions(l, a.ID(), held)))
	t.outcome.Findings = append(t.outcome.Findings, found...)
	t.once(l)
	t.sides(l)
	for _, f := range ledger.Of[*sim.FaultLine](l) {
		if !slices.Contains(t.outcome.Fired, f.ID) {
			t.outcome.Fired = append(t.outcome.Fired, f.ID)
		}
	}
	_, unbalanced := node.CountMailboxes(t.sys)
	t.outcome.Findings = append(t.outcome.Findings, unbalanced...)
	return nil
}

// once reports decisions that the venue accepted twice and orders that bypassed the gate. A stop keeps
// its decision when it is moved or placed again, so it may follow an order that has ended unfilled.
func (t *testRun) once(l *ledger.Ledger) {
	taken := map[risk.Cause]market.ClOrdID{}
	endedStops := map[market.ClOrdID]bool{}
	for _, line := range l.Lines {
		if o, ok := line.(*sim.OrderLine); ok {
			endedStops[o.Cl0] = o.Type == market.Stop && !o.Status.Open() && o.Cum < o.Qty
		}
		q, ok := line.(*sim.RecvLine)
		if !ok || q.Msg != "D" || (q.Fate != sim.FateApplied && q.Fate != sim.FateAppliedDuplicate) {
			continue
		}
		cause, known := t.names[q.Cl]
		if !known {
			t.find("the venue accepted order %s, which did not pass the risk checks", q.Cl)
			continue
		}
		if before, twice := taken[cause]; twice && !endedStops[before] {
			t.find("the venue accepted order request %x twice: as %s and as %s", cause[:], before, q.Cl)
		}
		taken[cause] = q.Cl
	}
}

// sides records the orders that the venue accepted, and the peak number open on one side of a
// symbol.
func (t *testRun) sides(l *ledger.Ledger) {
	type place struct {
		symbol market.Symbol
		side   market.Side
	}
	open := map[place]map[string]bool{}
	seen := map[string]bool{}
	for _, o := range ledger.Of[*sim.OrderLine](l) {
		if o.Account != t.node.ConfiguredAccounts()[0].ID() { // created by an injected fault
			continue
		}
		key := place{o.Sym, o.Side}
		if !seen[o.OID] {
			seen[o.OID] = true
			i, _ := market.Listed(t.plan.Venues[0].Venue, o.Sym)
			t.outcome.Applied = append(t.outcome.Applied, strategy.Ordered{Side: o.Side, Instrument: i, Qty: o.Qty, Price: o.Px})
		}
		if open[key] == nil {
			open[key] = map[string]bool{}
		}
		delete(open[key], o.OID)
		if o.Status.Open() {
			open[key][o.OID] = true
			t.outcome.Most = max(t.outcome.Most, len(open[key]))
		}
	}
}
