package backtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
)

// ErrWindow means that there is no data between From and Until.
var ErrWindow = errors.New("no data in the requested time range")

// channel is the actor that plays market data in a runner's node.
type channel interface {
	// connect returns the channel's supervisor. It is called once, while the node's tree is built.
	connect(r *runner, n *node.Node, strategies []feeds.Subscriber) (supervision.Child, error)
	started() bool // the strategies have begun to receive data
	done() bool
	err() error // why it ended early; valid once done
}

// runner takes one node with paper venues through a replay or a backtest. Live also uses it to
// build its node and to count its results.
type runner struct {
	settings    Settings
	plan        *nodeplan.Plan
	priceFiles  bool             // the data is history files, not a recording
	polled      bool             // the node's periodic timers run throughout
	ledger      io.Writer        // may be nil
	events      *eventLog        // may be nil
	changeHooks hooksChange      // may be nil
	origin      market.Timestamp // when the node must be ready
	toSend      messageSet       // outside messages, in order of time
	result      Result

	sys      *actors.System
	epoch    market.Timestamp // when the monotonic time of a virtual clock is 0; 0 with a real clock
	node     *node.Node
	venues   paperVenues
	channel  channel
	poller   *poller        // nil if polled or live
	messages *messagePlayer // nil without outside messages
	tally    *tally
	follower *follower
	unsaved  bool        // the journal discards its records
	muted    atomic.Bool // nothing more is logged
	failures int         // abnormal exits of actors
	broken   error       // an order manager failed, or a call could not be simulated
}

// dataNoun is what messages call the input.
func (r *runner) dataNoun() string {
	if r.priceFiles {
		return "data"
	}
	return "recording"
}

// setWindow sets the period of the run from that of the data.
func (r *runner) setWindow(first, last market.Timestamp) error {
	from, until := r.settings.From, r.settings.Until
	if from != 0 && from > last || until != 0 && until <= first {
		return fmt.Errorf("%w: the %s is from %s to %s", ErrWindow, r.dataNoun(), first, last)
	}
	if from != 0 {
		first = max(first, from)
	}
	if until != 0 {
		last = min(last, until)
	}
	r.origin, r.result.Start, r.result.End = first, first, last
	r.result.VirtualStart, r.result.VirtualEnd = nanos(first), nanos(last)
	return nil
}

func nanos(t market.Timestamp) *string {
	s := strconv.FormatInt(int64(t), 10)
	return &s
}

// start builds the node and runs it until its gates are open. recorded lists the instruments that
// have data, sorted.
func (r *runner) start(ctx context.Context, recorded []market.Instrument, c channel) error {
	clock := actors.Virtual(time.Unix(0, int64(r.origin)).Add(-lead))
	log := slog.New(slog.DiscardHandler)
	if r.settings.Log != nil {
		log = slog.New(marketTimeHandler{r.settings.Log.Handler(), clock.Now, &r.muted})
	}
	if err := r.checkSymbols(recorded, log); err != nil {
		return err
	}
	var err error
	if r.sys, err = actors.New(node.SystemConfig("replay", clock, actors.Deterministic(), r.settings.Seed, log)); err != nil {
		return err
	}
	r.epoch = market.StampOf(r.sys.TimeOf(0))
	r.channel, r.result.WithData = c, recorded
	if err = r.build(log, r.forData); err == nil {
		err = r.node.Start(ctx)
	}
	if err == nil {
		err = openGates(ctx, r.node)
	}
	if err != nil {
		return r.abort(ctx, err)
	}
	return nil
}

// abort stops the node at once because of err, without logging the exits that this causes.
func (r *runner) abort(ctx context.Context, err error) error {
	r.muted.Store(true)
	return errors.Join(err, r.sys.Stop(context.WithoutCancel(ctx)))
}

// build creates the node, with the costs and cash of the settings. complete adds its channels and
// hooks.
func (r *runner) build(log *slog.Logger, complete func(*memNode)) (err error) {
	for n := range r.plan.Strategies {
		p := &r.plan.Strategies[n]
		p.NoContinuity = p.NoContinuity || r.settings.NoContinuity
	}
	if err := r.settings.applyCosts(r.plan); err != nil {
		return err
	}
	r.plan.ShareCash(cmp.Or(r.settings.Cash, r.settings.Equity))
	r.result.Contracts, r.venues = r.plan.Contracts, paperVenues{}
	r.result.Fees = make([]market.Fees, len(r.plan.Contracts))
	for n, c := range r.plan.Contracts {
		if at := slices.IndexFunc(r.plan.Venues, func(v *nodeplan.VenuePlan) bool { return v.Venue == c.Instrument.Venue() }); at >= 0 {
			r.result.Fees[n] = r.plan.Venues[at].FeesOf(c.Instrument)
		}
	}
	r.tally = newTally(&r.result, r.plan.Strategies, r.now)
	if r.follower, err = newFollower(&r.settings, r.plan, r.now); err != nil {
		return err
	}
	if r.settings.Observer != nil {
		r.tally.fills, r.follower.kindOf = map[string]fillKind{}, r.tally.kindOf
	}
	m := memNode{
		plan: r.plan, env: node.Env{System: r.sys, Seed: r.settings.Seed, Log: log},
		venues: r.venues, latency: r.settings.Latency, configure: r.configureVenue,
	}
	complete(&m)
	if r.node, err = m.build(); err != nil || r.polled {
		return err
	}
	r.node.Risk.Machine().AllowLargeCommands()
	if r.poller != nil {
		r.poller.accounts, r.poller.contracts = r.node.ConfiguredAccounts(), len(r.plan.Contracts)
	}
	return nil
}

// forData completes a node that plays r.channel on a deterministic, single-threaded actor system.
func (r *runner) forData(m *memNode) {
	m.wrapPort = func(p sim.Port) sim.Port { return reportReader{p, r.tally.noteReport} }
	if r.ledger != nil {
		m.ledger = sim.NewLedger(r.ledger, false)
	}
	r.connectFeeds(&m.env)
	if !r.polled {
		r.usePoller(&m.env)
	}
	m.hooks, m.env.Calls = r.hooks(), r.callOptions()
}

func (r *runner) now() market.Timestamp {
	if r.epoch != 0 {
		return r.epoch + market.Timestamp(r.sys.Mono())
	}
	return market.StampOf(r.sys.Now())
}

// configureVenue applies the slippage and cash of the settings to a paper venue.
func (r *runner) configureVenue(cfg *sim.Config) {
	cfg.Slippage = r.settings.Slippage
	if r.poller != nil {
		cfg.Store = max(1024, 4*len(cfg.Listings)) // no session is lost, so no report is sent again
	}
	if r.follower.cash != nil {
		cfg.BuyingPower = r.follower.cash
	}
}

// usePoller replaces the node's periodic timers, once it has started, with a poller.
func (r *runner) usePoller(env *node.Env) {
	const slack = 366 * 24 * time.Hour // the last bar may end long after Until
	r.plan.WithoutPolling(time.Duration(r.result.End-r.origin)+slack, r.settings.Latency)
	r.poller = &poller{sys: r.sys, newDay: r.resetLossLimits}
	if r.settings.Config != nil {
		r.poller.begun = r.plan.Risk.Controls.Day
	}
	env.NoCommits = true
	env.Backtest, env.Before = true, append(env.Before, r.poller.child())
}

// connectFeeds adds the channel to the node, and lets a strategy get the current books after a
// restart or a gap, as on a live node.
func (r *runner) connectFeeds(env *node.Env) {
	if h, ok := r.channel.(*historyChannel); ok {
		env.Quote, env.Strategy = h.quote, h.wrapStrategy
	}
	var strategies []feeds.Subscriber
	env.Feeds = func(n *node.Node, subscribers node.Subscribers) (_ []supervision.Child, err error) {
		if strategies, err = subscribers(0); err != nil {
			return nil, err
		}
		child, err := r.channel.connect(r, n, strategies)
		return []supervision.Child{child}, err
	}
	env.Show = func(name string) error {
		at := slices.IndexFunc(strategies, func(s feeds.Subscriber) bool { return s.Name == name })
		if at < 0 || !r.channel.started() {
			return nil
		}
		reader, err := feeds.NewFanout(strategies[at])
		if err != nil {
			return err
		}
		return actors.Follow[turn](r.sys, recordedName).Tell(turn{show: reader})
	}
}

// hooks feed the result, the observer and the event log.
func (r *runner) hooks() node.Hooks {
	h := r.tally.hooks()
	h.Strategy.Plotted, h.Strategy.PlotDropped = r.plotted, r.plotDropped
	if r.events != nil {
		h.Delivered, h.Unsupported = r.events, nil // a replay has no Details, so it logs the rule
	}
	h.Intent = func(in risk.Intent) {
		r.tally.intent(&in)
		r.follower.cash.requested(&in)
	}
	h.Order = func(o node.OrderEvent) {
		if r.events != nil {
			r.events.order(*o.Event)
		}
		r.tally.order(o.Event)
		r.follower.order(o.Account, o.Event)
		r.poller.orderEvent()
	}
	if slices.ContainsFunc(r.plan.Venues, func(v *nodeplan.VenuePlan) bool { return v.Rate.Cancels > 0 }) {
		h.Throttled = func() { r.poller.runFor(throttling) }
	}
	h.Tripped = func(l risk.Latch) {
		r.tally.tripped(l)
		r.poller.runFor(reconciling)
	}
	h.Ended = func(e supervision.End) {
		r.tally.ended(e)
		r.limitFailureLogs(e)
		r.poller.runFor(recovery)
		if r.unsaved && e.Reason.Abnormal() && strings.HasPrefix(e.Path, node.VenuesPath+"/") && r.broken == nil {
			r.broken = errors.Join(fmt.Errorf("internal error: %s ended with reason %s at %s", e.Path, e.Reason, r.now()), e.Err)
		}
	}
	if r.changeHooks != nil {
		return r.changeHooks(r.sys, h)
	}
	return h
}

// maxLoggedFailures is the number of failures after which a backtest on price files stops logging.
// A strategy that fails on every daily bar stays within its restart limit.
const maxLoggedFailures = 5

func (r *runner) limitFailureLogs(e supervision.End) {
	if !r.priceFiles || !e.Reason.Abnormal() {
		return
	}
	if r.failures++; r.failures == maxLoggedFailures+1 && r.settings.Log != nil {
		r.settings.Log.Warn("too many failures; the rest of the run is not logged")
		r.muted.Store(true)
	}
}

// run plays the data and stops the node.
func (r *runner) run(ctx context.Context) (Result, error) {
	if err := r.play(ctx); err != nil {
		return Result{}, r.abort(ctx, err)
	}
	return r.end(ctx)
}

// play runs the data from its start to its end.
func (r *runner) play(ctx context.Context) error {
	if err := r.startMessages(r.toSend); err != nil {
		return err
	}
	r.poller.pause()
	if r.unsaved = !r.polled; r.unsaved {
		r.node.OpenedJournal().Discard()
	}
	r.follower.start()
	if err := actors.Follow[turn](r.sys, recordedName).Tell(turn{}); err != nil {
		return fmt.Errorf("start replaying the market data recording: %w", err)
	}
	if err := r.sys.Drive(ctx, r.stepped); err != nil {
		return err
	}
	if r.broken == nil && !r.channel.done() {
		return errors.New("internal error: the market data channel stopped before the end of the data")
	}
	return errors.Join(r.broken, r.channel.err())
}

// stepped counts one step of the actor system, and reports whether playing is over.
func (r *runner) stepped() bool {
	r.result.steps++
	return r.broken != nil || r.channel.done()
}

// end waits for messages in flight, stops the node and returns the result.
func (r *runner) end(ctx context.Context) (Result, error) {
	r.messages.endAt(r.now())
	r.poller.resume()
	err := r.sys.Advance(ctx, tail+r.settings.Latency)
	open, unfilled := r.result.Open, r.result.Unfilled
	r.result.Loose.OpenOrders, r.tally.stopping = r.tally.openOrders(), true
	r.result.Unpublished = r.node.Signals.Unpublished()
	if err == nil {
		maps.Copy(r.result.Positions, r.node.Positions())
		err = takeDown(ctx, r.node)
	}
	if err := errors.Join(err, r.broken, r.sys.Stop(context.WithoutCancel(ctx))); err != nil {
		return Result{}, err
	}
	r.result.Open, r.result.Unfilled = open, unfilled // without the cancels of the shutdown
	r.messages.warn()
	r.result.SignalLinks = r.node.Signals.Links()
	r.noteQueues()
	r.noteTrimmed()
	r.result.noteCalls()
	if r.events != nil {
		var hash string
		hash, err = r.events.close()
		r.result.EventHash, r.result.Events, r.result.StateChanges = &hash, r.events.events, r.events.states
	}
	return r.result, err
}
