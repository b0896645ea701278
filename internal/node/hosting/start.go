package hosting

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node/childspec"
	"github.com/failshut/failshut/internal/node/targets"
	"github.com/failshut/failshut/internal/util/handlers"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// Children returns the children of Path: the stand-ins, and one supervisor per strategy, so that a
// failing strategy does not affect the others.
func (m *Manager) Children() []supervision.Child {
	sup := &m.env.Plan.Supervision
	var out []supervision.Child
	for _, s := range m.all {
		p := *s.spec
		if !s.isPlaceholder() {
			p = s.Overrides.Apply(p)
		}
		g := sup.GroupOf(p.Supervision)
		c := childspec.WithTimeouts(supervision.DefaultChild(strategyChild, func(ctx context.Context, b *supervision.StartContext) error {
			return s.start(ctx, b, p)
		}), sup.Shutdown.Strategy, sup.WatchdogOf(p.Supervision))
		c.Class, c.StartTimeout, c.Backoff = supervision.StrategyClass, supervision.Infinity, childspec.Backoff(g.Backoff)
		c.Blameless = s.requests.blameless
		members := []supervision.Child{c}
		if s.snapshots.Persistent() {
			members = []supervision.Child{s.snapshotWriterChild(p), c}
		}
		out = append(out, supervision.SubTree(s.id, supervision.Spec{
			Strategy: supervision.OneForOne, Intensity: g.Intensity, Period: g.Period, Children: members,
		}))
		if s.standIn.name != "" {
			out = append(out, s.standInChild())
		}
	}
	return out
}

// start begins a run of the strategy. p is its plan with the operators' overrides.
func (s *hostedStrategy) start(ctx context.Context, b *supervision.StartContext, p nodeplan.StrategyPlan) error {
	// 1. Create the user's struct, load its warm-up data, and start its worker if it has one.
	s.pausing.Store(false)
	s.requests.begin()
	if stopped := s.quarantineEvents(); stopped {
		return s.awaitRemoval(ctx)
	}
	if err := s.awaitHungRuns(ctx); err != nil {
		return err
	}
	user, err := p.Fresh()
	if IsUnconstructed(user) {
		err = errUnconstructed
	}
	if err != nil {
		return fmt.Errorf("strategy %s: %w", s.name, err)
	}
	if !s.Backtest {
		p.Bars = s.warmup.ReadFiles(ctx)
	}
	for _, notice := range p.Bars.Notices {
		s.Log.Warn("the warm-up data is imperfect", "event", "warmup", "strategy", s.name, "notice", notice)
	}
	worker, err := s.startWorker(ctx, b, &p, user)
	if err != nil {
		return err
	}

	// 2. Take over from the previous run and the stand-in. The fence must be set before the
	// stand-in is retired; see admitStandIn.
	s.leaving.Store(false)
	why := s.exit.begin(strategy.PolicyOf(user))
	s.exit.setFence(b.Fence().Check, s.Now().Mono)
	s.retireStandIn()
	var ready atomic.Bool
	alive := func() error {
		err := b.Fence().Check()
		if errors.Is(err, actors.ErrNotReady) && ready.Load() {
			return nil // the first order can overtake the message that tells the supervisor
		}
		return err
	}

	// 3. Connect the run to its accounts, signals, metrics and external messages.
	run := s.newRunLog(alive)
	routes := s.routes(alive, run)
	to := actors.Follow[strategy.Message](s.System, s.actor)
	endpoint := s.Signals.Connect(s.Plan.Retained.SignalName(s.id), to.Tell, alive)
	if why == strategy.WhyCrash {
		endpoint.NoteCrash()
	}
	if handlers.Has[strategy.SignalHandler](user) {
		for i := range routes {
			routes[i].Desk = endpoint.TraceOrders(routes[i].Desk)
		}
	}
	cfg := strategy.Config{
		Name: s.name, Account: p.Account, Contracts: p.Contracts, TTL: s.Plan.Orders.TTL,
		Desk: routes[0].Desk, Routing: s.routingOf(routes), World: s.liveView(), Events: s.events(),
		Params: paramsOf(&p, user), Seed: s.Seed, Interest: &s.interest, Books: s.books, Meters: s.Meters, Show: s.bookRequester(),
		MaxQuoteAge: s.Plan.Risk.Controls.MaxAge, Signals: endpoint,

		BarInterval: p.Bars.Interval, MidBars: p.Bars.Mid, Warmup: p.Bars.Warmup, WarmupUntil: p.Bars.WarmupUntil,
		Series: p.Bars.Series, LongWarmup: p.Bars.LongWarmup, Backfill: s.startBackfill(b),
	}
	s.endRun(b.Epoch(), targets.Failed) // if the previous one has reported no exit
	accountOf := func(i market.Instrument) market.Account { return s.Plan.AccountFor(&p, i) }
	cfg.Events.Target = s.Targets.Begin(s.id, s.name, b.Epoch(), p.Accounts(), accountOf)
	cfg.Events.LacksBars(s.name, "") // a run that hung has not called Ended
	cfg.Calls = s.callHost(endpoint)
	cfg.Calendars = p.Calendars
	cfg.NoContinuity = p.NoContinuity
	s.Host.DescribeAccounts(&cfg, &p, &s.credits)
	cfg.Children = s.childHost(b)
	port := s.openPort(b.Epoch())
	cfg.Outside = &port.Port
	cfg.PublishWarmup = endpoint.PublishWarmup
	cfg.Actions = s.stream.pastActions
	cfg.Ear = &acker{&s.backlog, b.Fence().Check}

	// 4. Connect its saved state. The order of these calls matters: each may wrap or read what the
	// earlier ones have set in cfg.
	empty, isPlaceholder := user.(*placeholder)
	if isPlaceholder && run != nil {
		cfg.Commits = newPlaceholderLog(run, empty)
	} else {
		s.guardState(&cfg, run, &p, worker.ofCode().identify(s.snapshotIdentity(&p, user)), b.Epoch())
	}
	s.continueExits(&cfg)
	s.feedCharts(&cfg)
	if cfg.Commits != nil {
		cfg.Actions = s.stream.journalledSplits
	}
	if !isPlaceholder { // no binary could replay it
		s.recorder.begin(&cfg, &p, user, worker.ofCode(), b.Epoch())
	}

	// 5. Spawn the actor. It calls this function when it has its state and OnStart has returned.
	shell := strategy.NewShell(cfg, user, why, func(evidence string) error {
		if show := s.bookRequester(); show != nil {
			_ = show() // a channel that is down sends all books when it recovers
		}
		s.exit.up()
		s.keptExits.ready(s.Now().Mono)
		s.runs.started(s.System.Mono())
		ready.Store(true)
		return b.Ready(supervision.Evidence(evidence))
	})
	if worker != nil {
		shell = s.inWorker(shell, worker)
	}
	port.shell.Store(shell)
	if s.hooks.WrapActor != nil {
		shell = s.hooks.WrapActor(s.name, shell)
	}
	options := strategy.Options(s.mailboxOf(&p))
	// A slow handler must not hold one of the workers that run the feeds, orders and risk.
	options = append(options, actors.WithPlace(actors.Pinned(actors.Park)))
	_, err = supervision.Spawn[strategy.Message](b, shell, options...)
	return err
}

// mailboxOf returns the mailbox of a run. A backtest waits for its strategies, so a capacity of their own
// could only drop data that arrives at the same instant.
func (s *hostedStrategy) mailboxOf(p *nodeplan.StrategyPlan) mailbox.Config {
	box := strategy.Box(len(p.Contracts), max(1, s.feeds))
	if p.Capacity > 0 && !s.Backtest {
		box.Lanes[mailbox.Data-1].Cap = p.Capacity + box.MaxKeys // each stream keeps a slot for a gap notice
	}
	return box
}
