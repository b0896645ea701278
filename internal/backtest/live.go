package backtest

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/feedrun"
	"github.com/failshut/failshut/internal/storage/runlog"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
)

// LiveConfig configures paper trading on live feeds. From, Until and Progress do not apply.
type LiveConfig struct {
	Settings
	Feeds feedrun.Sources
	// Children run beside the node, and start before its feeds and accounts.
	Children []supervision.Child
	// Record, if not empty, is the directory in which the strategies are recorded.
	Record string
	// Refused is called for the first order that is refused or rejected for each reason. It must
	// not block.
	Refused func(reason string)
	// Trading is called with "" when the strategies can trade, and with the reason when they no
	// longer can, or still cannot after a few seconds.
	Trading func(whyNot string)
}

// highestLivePrice stands in for the highest price of the data, which is not known in advance.
const highestLivePrice = market.Price(1e9 * market.Unit)

// LiveData describes live feeds of the given name that carry the given contracts, of which there
// must be at least one. src only says how to read warm-up files.
func LiveData(name string, contracts []market.Contract, src Source) *Data {
	d := &Data{
		Format: name, Kind: Books, Contracts: slices.Clone(contracts), highest: highestLivePrice,
		format: judge.Format{Name: name, Venue: contracts[0].Instrument.Venue()}, source: src,
	}
	sortContracts(d.Contracts)
	return d
}

// Live is a node in memory that trades with paper venues on the real clock. It differs from a
// backtest only in its clock, its dispatcher and its source of market data.
type Live struct {
	cfg     LiveConfig
	packets atomic.Int64

	mu             sync.Mutex // guards the runner's result, tally and follower
	r              runner
	reasons        map[string]bool // passed to Refused, or no news: the strategy itself cancelled
	stopping       bool
	open, unfilled uint64 // when the shutdown began
}

// StartLive starts trading. d must come from [LiveData]. The caller must wait for Ended, and then
// call Close.
func (d *Data) StartLive(ctx context.Context, cfg LiveConfig) (_ *Live, err error) {
	l := &Live{cfg: cfg, reasons: map[string]bool{string(orders.ReasonCancelled): true}}
	r := &l.r
	r.settings = cfg.Settings
	r.result.ReplaySummary = blank(ReplayConfig{Format: d.format, Strategy: cfg.Strategy}, judge.Report{})
	if err := d.planLive(ctx, r, cfg.Feeds); err != nil {
		return nil, err
	}
	r.settings.Seed = rand.Uint64() //nolint:gosec // retry jitter and the strategies' random numbers
	if r.sys, err = actors.New(node.SystemConfig("paper", actors.Real(), actors.Shared(0), r.settings.Seed, cfg.Log)); err != nil {
		return nil, err
	}
	r.result.Start, r.result.WithData = r.now(), instrumentsOf(d.Contracts)
	if err = r.build(cfg.Log, l.complete); err == nil {
		r.follower.start()
		err = r.node.Start(ctx)
	}
	if err != nil {
		return nil, r.abort(ctx, err)
	}
	return l, nil
}

func (d *Data) planLive(ctx context.Context, r *runner, sources feedrun.Sources) (err error) {
	if r.plan, err = d.planFor(&r.settings); err != nil {
		return err
	}
	for _, s := range r.plan.Strategies {
		if !slices.ContainsFunc(s.Contracts, func(c market.Contract) bool { return slices.Contains(instrumentsOf(d.Contracts), c.Instrument) }) {
			return fmt.Errorf("%w: %s trades %s; --symbols has %s", ErrNoSymbols, s.Name, r.names(instrumentsOf(s.Contracts)), r.names(instrumentsOf(d.Contracts)))
		}
	}
	if err := d.setBars(ctx, r); err != nil {
		return err
	}
	p := r.plan
	for _, s := range sources {
		p.SetListings(s.Listings)
	}
	p.Journal.Keep = config.DefaultNode().Journal.Keep // checkpoints bound the journal's memory
	p.Orders.AnswerAfter += r.settings.Latency
	for _, v := range p.Venues {
		if v.Calendar.Zone == nil {
			v.Calendar.Zone, v.Calendar.Civil = time.UTC, true // closed orders are retired when a day starts
		}
	}
	r.result.Deaf, err = d.deaf(p)
	return err
}

// complete adds the feeds to the node, and puts all that updates the result under the lock.
func (l *Live) complete(m *memNode) {
	m.configure = func(cfg *sim.Config) {
		l.r.configureVenue(cfg)
		if cash := l.r.follower.cash; cash != nil {
			cfg.BuyingPower = lockedPower{cash, l}
		}
	}
	m.wrapPort = func(p sim.Port) sim.Port { return reportReader{p, locked(l, l.r.tally.noteReport)} }
	m.env.Before, m.hooks = append(slices.Clone(l.cfg.Children), l.watcher()), l.hooks()
	m.env.Calls = calls.Options{Ended: locked(l, l.r.callEnded), Started: func(strategy, name string, delay *time.Duration) {
		defer l.lock()()
		l.r.callStarted(strategy, name, delay)
	}}
	if l.cfg.Record != "" {
		m.plan.Recording.Enabled = true
		m.env.Recordings = node.Recordings{Disk: journal.OS(), Dir: filepath.Join(l.cfg.Record, runlog.Dir)}
	}
	l.cfg.Feeds.Attach(m.plan, &m.env, l.wire)
}

// watcher returns the worker that calls Trading.
func (l *Live) watcher() supervision.Child {
	const startup, often, seldom = 5 * time.Second, 20 * time.Millisecond, time.Second
	return supervision.DefaultChild("watcher", func(_ context.Context, b *supervision.StartContext) error {
		b.Run(func(ctx context.Context, out actors.Outside) error {
			quietUntil, last := out.Now().Add(startup), "starting"
			for pause := often; ; {
				if err := out.Until(ctx, out.Now().Add(pause)); err != nil {
					return err
				}
				if l.r.node.Tree() == nil { // still starting
					continue
				}
				why := l.r.node.WhyNotUp()
				if why == "" || out.Now().After(quietUntil) {
					pause = seldom
				}
				if pause == seldom && why != last && !l.isStopping() {
					last = why
					l.cfg.Trading(why)
				}
			}
		})
		return nil
	})
}

func (l *Live) isStopping() bool {
	defer l.lock()()
	return l.stopping
}

// lock locks l.mu and returns the function that unlocks it. The paper venue calls in with its own
// lock held, so code that holds l.mu must not call the venue.
func (l *Live) lock() (unlock func()) {
	l.mu.Lock()
	return l.mu.Unlock
}

// wire sends a feed's events to its paper venue and the follower before the strategies get them.
func (l *Live) wire(s *feedrun.Source) feedrun.Wiring {
	return feedrun.Wiring{
		Subscribers: []feeds.Subscriber{
			l.r.venues[s.Env.Venue].Subscriber(),
			{Name: "marks/", Kinds: feeds.Quotes | feeds.Trades, Sink: liveMarks{marks{follower: l.r.follower}, l}},
		},
		Input: func(in feeds.Input) {
			if in.Kind == feeds.Packet {
				l.packets.Add(1)
			}
		},
	}
}

// liveMarks is marks under the lock.
type liveMarks struct {
	marks
	l *Live
}

// Quote marks an instrument at the middle of its quote.
func (m liveMarks) Quote(q feeds.Quote) {
	defer m.l.lock()()
	m.marks.Quote(q)
}

// Trade marks an instrument at the trade's price.
func (m liveMarks) Trade(t feeds.Trade) {
	defer m.l.lock()()
	m.marks.Trade(t)
}

// hooks returns the hooks of a backtest under the lock.
func (l *Live) hooks() node.Hooks {
	t := l.r.tally
	plain := t.hooks()
	h := node.Hooks{Ended: locked(l, t.ended), Tripped: locked(l, t.tripped), CheckFailed: locked(l, t.checkFailed)}
	h.Intent = locked(l, func(in risk.Intent) { t.intent(&in) })
	h.Tree.Escalated, h.Unsupported = locked2(l, t.escalated), locked(l, t.unsupported)
	h.Strategy.Held, h.Strategy.Lapsed = locked2(l, plain.Strategy.Held), locked(l, t.lapsed)
	h.Strategy.Remainder, h.Strategy.Target = locked(l, plain.Strategy.Remainder), locked2(l, t.target)
	h.Strategy.Ready = func(name, how string, took time.Duration) {
		defer l.lock()()
		plain.Strategy.Ready(name, how, took)
	}
	h.Strategy.Refused = func(name, reason string, n int) {
		defer l.lock()()
		t.refusedLocally(name, reason, n)
		l.reportRefusals()
	}
	h.Strategy.PlotDropped = locked2(l, l.r.plotDropped)
	h.Strategy.Plotted = func(name, plot string, value float64) {
		defer l.lock()()
		l.r.plotted(name, plot, value)
	}
	h.Order = locked(l, func(o node.OrderEvent) {
		t.order(o.Event)
		l.r.follower.order(o.Account, o.Event)
		if o.Event.Kind != orders.EventFill {
			l.reportRefusals()
		}
	})
	return h
}

func locked[A any](l *Live, f func(A)) func(A) {
	return func(a A) {
		defer l.lock()()
		f(a)
	}
}

func locked2[A, B any](l *Live, f func(A, B)) func(A, B) {
	return func(a A, b B) {
		defer l.lock()()
		f(a, b)
	}
}

// reportRefusals passes each new reason to Refused.
func (l *Live) reportRefusals() {
	for _, counts := range []map[string]uint64{l.r.result.Refused, l.r.result.RejectedBy} {
		for reason := range counts {
			if !l.reasons[reason] && !l.stopping {
				l.reasons[reason] = true
				l.cfg.Refused(reason)
			}
		}
	}
}

// Ended returns a channel that receives the result when the node stops for any reason.
func (l *Live) Ended() <-chan supervision.Result { return l.r.node.Tree().Done() }

// Shutdown cancels the open orders and then stops the node.
func (l *Live) Shutdown() {
	l.mu.Lock()
	l.stopping, l.open, l.unfilled = true, l.r.result.Open, l.r.result.Unfilled
	l.r.tally.stopping = true
	l.mu.Unlock()
	l.r.node.Shutdown()
}

// Skip abandons the remaining shutdown phases.
func (l *Live) Skip() { l.r.node.Tree().SkipPhases() }

// Trip trips the firm-wide kill switch.
func (l *Live) Trip() { l.r.node.TripFirm("signal", "SIGUSR1") }

// Close releases the stopped node and returns the result.
func (l *Live) Close(ctx context.Context) (Result, error) {
	r := &l.r
	positions := r.node.Positions()
	if err := r.sys.Stop(ctx); err != nil {
		return Result{}, fmt.Errorf("stop the node: %w", err)
	}
	defer l.lock()()
	maps.Copy(r.result.Positions, positions)
	if l.stopping { // without the cancels of the shutdown
		r.result.Open, r.result.Unfilled = l.open, l.unfilled
	}
	r.noteTrimmed()
	r.result.noteCalls()
	r.result.End, r.result.Rows = r.now(), l.packets.Load()
	r.result.noteSessions(r.plan)
	return r.result, nil
}
