package hosting

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node/entries"
	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/internal/node/targets"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// noHandlers is the user's struct of a stand-in. Unlike a placeholder it receives no market data,
// so the runtime polls the quotes.
type noHandlers struct{}

// standInRun is one run of a stand-in. It has its own copy of the strategy's order events, and is
// the commit.Log of its runtime.
type standInRun struct {
	s         *hostedStrategy
	fence     func() error
	begunAt   int64  // monotonic
	after     uint64 // the epoch of the strategy's latest run, under which it reports targets
	underStop bool   // the node has stopped the strategy

	stream    eventStream
	backlog   eventBacklog
	recalls   atomic.Uint64
	voidUntil atomic.Int64 // the stored exits from before this wall time may have traded
	committed bool         // used only by the actor
}

// startStandIn begins a run of the strategy's stand-in.
func (s *hostedStrategy) startStandIn(b *supervision.StartContext) error {
	r := &standInRun{s: s, fence: b.Fence().Check, begunAt: s.Now().Mono}
	r.underStop, _ = s.stoppedBy()
	r.backlog = eventBacklog{name: s.name, log: s.Log, commits: s.commits != nil}
	r.stream = eventStream{backlog: &r.backlog, to: actors.Follow[strategy.Message](s.System, s.standIn.actor)}
	if p := s.port.Load(); p != nil {
		r.after = p.epoch
	}
	cfg := r.config()
	admitted := s.admitStandIn(r, func() {
		s.endRun(r.after, targets.Failed) // if the previous stand-in has crashed
		accountOf := func(i market.Instrument) market.Account { return s.Plan.AccountFor(s.spec, i) }
		cfg.Events.Target = s.Targets.Begin(s.id, s.name, r.after, s.spec.Accounts(), accountOf)
	})
	if !admitted {
		return nil // the roster stops it
	}
	shell := strategy.NewShell(cfg, &noHandlers{}, strategy.WhyFirst, func(evidence string) error {
		s.Log.Warn("the node runs the exits of a strategy that is not running", "event", "stand_in", "strategy", s.name)
		return b.Ready(supervision.Evidence(evidence))
	})
	options := strategy.Options(strategy.Box(len(cfg.Contracts), 1))
	_, err := supervision.Spawn[strategy.Message](b, shell, append(options, actors.WithPlace(actors.Pinned(actors.Park)))...)
	return err
}

func (r *standInRun) config() strategy.Config {
	s, p := r.s, r.s.spec
	var routes []strategy.Route
	for _, a := range s.accounts {
		routes = append(routes, r.route(a))
	}
	dropped := s.Plan.Retained.Dropped[s.id]
	cfg := strategy.Config{
		Name: s.name, Account: p.Account, Contracts: slices.Concat(p.Contracts, dropped), Removed: len(dropped),
		TTL: s.Plan.Orders.TTL, Desk: routes[0].Desk, Routing: s.routingOf(routes), World: standInView{marketView{s}, routes},
		MaxQuoteAge: s.Plan.Risk.Controls.MaxAge, Calendars: p.Calendars,
		BarInterval: p.Bars.Interval, NoContinuity: p.NoContinuity, Ear: &acker{&r.backlog, r.alive}, StandIn: true,
	}
	s.Host.DescribeAccounts(&cfg, p, &s.credits)
	cfg.Incarnation = ^cfg.Incarnation // the epochs of the two actors may be equal, but their keys must differ
	cfg.Intervention = r.onlyExits(cfg.Intervention)
	cfg.Events = strategy.Events{Refused: s.events().Refused} // for the other hooks, the strategy is down
	s.feedCharts(&cfg)
	if s.commits != nil {
		cfg.Commits = r
		cfg.Actions = r.stream.journalledSplits
	}
	return cfg
}

func (r *standInRun) route(a Account) strategy.Route {
	d := &standInRouter{r, a}
	route := a.Route(r.s.name, d, nil)
	route.Replace = route.Replace && !r.underStop // an exemption applies only to a new order
	set := route.SetExits
	route.SetExits = func(entry risk.Cause, to orders.Exits) error {
		err := r.send(func() error { return set(entry, to) })
		if errors.Is(err, actors.ErrFenced) {
			return nil // no order can follow
		}
		return err
	}
	return route
}

// onlyExits wraps a strategy.Config.Intervention, so that stored requests may only reduce a
// position. Those from before voidUntil are dropped.
func (r *standInRun) onlyExits(others func(market.Instrument, int64) (risk.Mode, string)) func(market.Instrument, int64) (risk.Mode, string) {
	began := r.s.Now()
	return func(i market.Instrument, since int64) (risk.Mode, string) {
		if began.Wall+since-began.Mono < r.voidUntil.Load() {
			return risk.Closed, snapshots.Unrecorded
		}
		if mode, reason := others(i, since); mode != risk.Open {
			return mode, reason
		}
		return risk.ReduceOnly, targets.Failed
	}
}

// alive returns actors.ErrFenced once the run has been retired, or its actor has ended.
func (r *standInRun) alive() error {
	if r.s.standIn.run.Load() != r || errors.Is(r.fence(), actors.ErrFenced) {
		return actors.ErrFenced
	}
	return nil
}

// send calls tell unless the run has ended. tell must not block.
func (r *standInRun) send(tell func() error) error {
	r.s.standIn.mu.Lock()
	defer r.s.standIn.mu.Unlock()
	if err := r.alive(); err != nil {
		return err
	}
	return tell()
}

// complete implements stateSource.
func (r *standInRun) complete(state *strategy.State, replies map[market.Account]recallReply) bool {
	if !errors.Is(r.fence(), actors.ErrNotReady) {
		return false // it has its state
	}
	stored, parts := r.s.storedIn(replies)
	gathered, lost := entries.Gather(parts)
	usable, voidUntil := snapshots.JudgeTargets(gathered, r.s.Host.StateFacts(r.s.spec, lost))
	r.voidUntil.Store(int64(voidUntil))
	r.backlog.reload(stored, handledIn(gathered))
	state.Untold = r.backlog.upTo(state.Seq)
	if usable { // the entries of bars say which splits the targets reflect
		state.Stored = withFlattened(slices.DeleteFunc(slices.Clone(gathered), needsHandlers), stored)
	}
	return true
}

// needsHandlers reports whether only the user's code can use e.
func needsHandlers(e commit.Entry) bool {
	return e.Key == commit.State || e.Key == commit.Behind || commit.IsTimer(e.Key)
}

// Commit implements commit.Log. It only drops the run's copies of the events that it has handled.
func (r *standInRun) Commit([]commit.Entry, func(error)) {
	r.backlog.commit(func() bool { return false }, func(market.Account, uint64) {}, func() bool { return true })
	if !r.committed {
		r.committed = true
		r.s.Targets.Resumed(r.s.id, r.after)
	}
}

// Send implements commit.Log, and does nothing: the run's orders are not held.
func (*standInRun) Send() {}

// HoldCancel implements commit.Log, and does nothing, like Send.
func (*standInRun) HoldCancel() {}

// Put implements commit.Log, and does nothing.
func (*standInRun) Put([]commit.Entry) {}

// Suspend implements commit.Log, and does nothing.
func (*standInRun) Suspend(string, bool) {}

// standInRouter is the strategy.OrderRouter of a stand-in for one account.
type standInRouter struct {
	r *standInRun
	a Account
}

// Place submits in as reduce-only, because no handler would cancel one exit when another has
// filled.
func (d *standInRouter) Place(in risk.Intent) error {
	s := d.r.s
	in.ReduceOnly = in.ReduceOnly || in.Amends == risk.Amends{}
	in.Marketable = in.Marketable || in.Type == market.Market // so that the resting exits make way
	in.Exemption = s.crashExemption(d.a)
	if f := s.hooks.Intent; f != nil {
		f(in)
	}
	return d.tell(orders.Place{Intent: in, Alive: d.r.alive, Submitted: s.System.Mono()})
}

// Cancel requests cancellation of the order identified by cause.
func (d *standInRouter) Cancel(name string, cause risk.Cause) error {
	return d.tell(orders.CancelOrder{Strategy: name, Cause: cause})
}

// CancelAll returns an error, because only a handler calls it.
func (*standInRouter) CancelAll(string) error { return errors.ErrUnsupported }

// Attach asks the order managers for the strategy's orders, positions and stored exits.
func (d *standInRouter) Attach(string, uint64) error {
	s := d.r.s
	r := s.newRecall(&d.r.stream, &d.r.recalls)
	if s.commits != nil {
		r.run = d.r
	}
	return d.r.send(func() error { return r.ask(r.accounts...) })
}

func (d *standInRouter) tell(m orders.Message) error {
	if !d.a.Granted() {
		return actors.ErrFenced
	}
	return d.r.send(func() error { return d.a.Tell(m) })
}

// standInView is the strategy.World of a stand-in.
type standInView struct {
	marketView
	routes []strategy.Route // by account
}

// Gate shows the node's own stop of the strategy as REDUCE_ONLY, if an exit would pass the gate and
// a protective stop that was cancelled for that exit could be placed again.
func (w standInView) Gate(i market.Instrument) strategy.Gate {
	s, g := w.s, w.marketView.Gate(i)
	if g.Mode != risk.Closed || !i.Valid() {
		return g
	}
	id, now := s.Plan.AccountFor(s.spec, i), s.Now()
	n := slices.IndexFunc(s.accounts, func(a Account) bool { return a.ID() == id })
	if n < 0 {
		return g
	}
	x := s.crashExemption(s.accounts[n])
	if x == nil || errors.Is(x.Obstacle(id, s.name, i, now), risk.ErrShut) {
		return g
	}
	if w.routes[n].StopPasses(i) {
		g.Mode = risk.ReduceOnly
		g.Why = ""
	}
	return g
}
