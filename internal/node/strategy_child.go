package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node/signals"
	"github.com/failshut/failshut/internal/node/targets"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/internal/util/handlers"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

const strategyChild = "strategy"

// StrategyActor returns the actor path of the named strategy.
func StrategyActor(name string) actors.Name { return ActorPath(StrategiesPath, name, strategyChild) }

// children returns one supervisor per strategy, so that a failing strategy does not affect
// the others, and the strategies' stand-ins.
func (ss *strategies) children() []supervision.Child {
	sup := ss.shared.plan.Supervision
	g := sup.Groups.Strategy
	var out []supervision.Child
	for _, s := range ss.all {
		p := *s.spec
		if !s.isShell() {
			p = s.env.Overrides.Apply(p)
		}
		c := timed(supervision.DefaultChild(strategyChild, func(ctx context.Context, b *supervision.StartContext) error {
			return s.start(ctx, b, p)
		}), sup.Shutdown.Strategy, sup.Watchdogs.Strategy)
		c.Class, c.StartTimeout, c.Backoff = supervision.StrategyClass, supervision.Infinity, BackoffOf(g.Backoff)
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
	s.pausing.Store(false)
	if err := s.awaitHungRuns(ctx); err != nil {
		return err
	}
	user, err := p.Fresh()
	if isUnconstructed(user) {
		err = errUnconstructed
	}
	if err != nil {
		return fmt.Errorf("strategy %s: %w", s.name, err)
	}
	if !s.env.Backtest {
		p.Bars = s.warmup.ReadFiles(ctx)
	}
	for _, notice := range p.Bars.Notices {
		s.log.Warn("the warm-up data is imperfect", "event", "warmup", "strategy", s.name, "notice", notice)
	}
	s.leaving.Store(false)
	s.quarantineEvents()
	why := s.exit.begin(strategy.PolicyOf(user))
	s.exit.follow(b.Fence().Check, s.now().Mono)
	s.retireStandIn()
	var ready atomic.Bool
	alive := func() error {
		err := b.Fence().Check()
		if errors.Is(err, actors.ErrNotReady) && ready.Load() {
			return nil // the first order can overtake the message that tells the supervisor
		}
		return err
	}
	run := s.newRunLog(alive)
	routes := s.routes(alive, run)
	to := actors.Follow[strategy.Message](s.sys, s.actor)
	endpoint := s.signals.Connect(s.plan.Retained.SignalName(s.id), to.Tell, alive)
	if why == strategy.WhyCrash {
		endpoint.NoteCrash()
	}
	if handlers.Has[strategy.SignalHandler](user) {
		for i := range routes {
			routes[i].Desk = endpoint.TraceOrders(routes[i].Desk)
		}
	}
	cfg := strategy.Config{
		Name: s.name, Account: p.Account, Contracts: p.Contracts, TTL: s.plan.Orders.TTL,
		Desk: routes[0].Desk, Routing: s.routingOf(routes), World: s.liveView(), Events: s.events(),
		Params: paramsOf(&p, user), Seed: s.env.Seed, Interest: &s.interest, Books: s.books, Meters: s.meters, Show: s.bookRequester(),
		Horizon: s.plan.Orders.Mode == modeHorizon, MaxQuoteAge: s.plan.Risk.Controls.MaxAge, Signals: endpoint,

		BarInterval: p.Bars.Interval, MidBars: p.Bars.Mid, Warmup: p.Bars.Warmup, WarmupUntil: p.Bars.WarmupUntil,
		Series: p.Bars.Series, LongWarmup: p.Bars.LongWarmup, Backfill: s.startBackfill(b),
	}
	s.endRun(b.Epoch(), targets.Failed) // if the previous one has reported no exit
	accountOf := func(i market.Instrument) market.Account { return s.plan.AccountFor(&p, i) }
	cfg.Events.Target = s.targets.Begin(s.id, s.name, b.Epoch(), p.Accounts(), accountOf)
	cfg.Events.LacksBars(s.name, "") // a run that hung has not called Ended
	cfg.Calls = s.callHost(endpoint)
	cfg.Calendars = p.Calendars
	cfg.NoContinuity = p.NoContinuity
	s.host.describeAccounts(&cfg, &p, &s.credits)
	cfg.Children = &children.Host{Parent: b, Around: s.env.Child, Span: func(parent actors.Trace, name, child string) (actors.Trace, func(error)) {
		return s.hooks.Tracer.ChildSpan(parent, name, s.name, child)
	}}
	port := s.openPort(b.Epoch())
	cfg.Outside = &port.Port
	cfg.PublishWarmup = endpoint.PublishWarmup
	cfg.Actions = s.stream.pastActions
	cfg.Ear = &acker{&s.backlog, b.Fence().Check}
	empty, isShell := user.(*emptyStrategy)
	if isShell && run != nil {
		cfg.Commits = newShellLog(run, empty)
	} else {
		s.guardState(&cfg, run, &p, user, b.Epoch())
	}
	s.continueExits(&cfg)
	s.feedCharts(&cfg)
	if cfg.Commits != nil {
		cfg.Actions = s.stream.journalledSplits
	}
	if !isShell { // no binary could replay it
		s.recorder.begin(&cfg, &p, user, b.Epoch())
	}
	shell := strategy.NewShell(cfg, user, why, func(evidence string) error {
		if show := s.bookRequester(); show != nil {
			_ = show() // a channel that is down sends all books when it recovers
		}
		s.exit.up()
		s.standIn.ran.end(s.now().Mono)
		s.runs.started()
		ready.Store(true)
		return b.Ready(supervision.Evidence(evidence))
	})
	port.shell.Store(shell)
	if s.env.Strategy != nil {
		shell = s.env.Strategy(s.name, shell)
	}
	options := strategy.Options(strategy.Box(len(p.Contracts), max(1, s.feeds)))
	// A slow handler must not hold one of the workers that run the feeds, orders and risk.
	options = append(options, actors.WithPlace(actors.Pinned(actors.Park)))
	_, err = supervision.Spawn[strategy.Message](b, shell, options...)
	return err
}

// strategyNames returns the names of the strategies in the config file, on whichever node they run.
func strategyNames(p *nodeplan.Plan) (names []string) {
	for _, group := range [][]nodeplan.StrategyPlan{p.Strategies, p.Remote} {
		for i := range group {
			names = append(names, p.Retained.FileName(group[i].Name))
		}
	}
	return names
}

// maxLeakedGoroutines is the count above which a strategy's goroutine leak is logged as an error.
const maxLeakedGoroutines = 100

// events returns the strategy hooks, extended to log goroutine leaks and to count refusals for the
// strategy's first account.
func (s *hostedStrategy) events() strategy.Events {
	e := s.monitor.StrategyEvents(s.hooks.Strategy)
	lacksBars := e.LacksBars
	e.LacksBars = func(name, text string) {
		s.warmup.SetLack(text)
		if lacksBars != nil {
			lacksBars(name, text)
		}
	}
	ended := e.Ended
	e.Ended = func(name, why string) {
		s.noteEnding()
		e.LacksBars(name, "")
		if ended != nil {
			ended(name, why)
		}
	}
	refused := e.Refused
	e.Refused = func(name, code string, count int) {
		if count > 0 && code != strategy.ReasonWarmingUp { // every start causes those
			s.accounts[0].refused(name, code, uint64(count))
		}
		if refused != nil {
			refused(name, code, count)
		}
	}
	left := e.Goroutines
	if left == nil {
		return e // counting goroutines stops the world, so skip it without a hook
	}
	e.Goroutines = func(name string, count int) {
		left(name, count)
		switch {
		case count > maxLeakedGoroutines:
			s.log.Error("strategy leaked goroutines", "event", "goroutines", "strategy", name, "count", count)
		case count > 0:
			s.log.Warn("strategy leaked goroutines", "event", "goroutines", "strategy", name, "count", count)
		}
	}
	return e
}

// callHost connects the calls of a new run of a strategy to the node's metrics and traces.
func (s *hostedStrategy) callHost(endpoint *signals.Endpoint) *calls.Host {
	h := &calls.Host{Options: s.env.Calls, Running: &s.runningCalls}
	h.Ended = func(r calls.Report) {
		s.hooks.Metrics.CallEnded(r)
		s.health.callEnded(r)
		if f := s.env.Calls.Ended; f != nil {
			f(r)
		}
	}
	if tracer := s.hooks.Tracer; tracer != nil {
		h.Span = func(parent calls.Trace, call string) (calls.Trace, func(calls.Outcome)) {
			from := actors.Trace(parent)
			if !from.Sampled() {
				from = endpoint.CurrentTrace()
			}
			span, end := tracer.CallStarted(from, s.name, call)
			return calls.Trace(span), end
		}
		h.Ordered = func(t calls.Trace, cause [24]byte) { tracer.SignalOrdered(actors.Trace(t), s.name, cause) }
	}
	return h
}
