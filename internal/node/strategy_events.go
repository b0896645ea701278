package node

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node/charts"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// orderEvent forwards an account's order event to the strategy that placed the order.
func (ss *strategies) orderEvent(from market.Account, e *orders.Event) {
	if s := ss.in(from, e.Strategy); s != nil && !e.Retained && !e.Takeover {
		if e.Order != "" && e.Kind != orders.EventUnknown && e.Kind != orders.EventResolved {
			s.orderEvents.Add(1)
		}
		if s.tellStandIn(from, e) {
			return
		}
		if err := s.stream.send(from, e); err != nil && errors.Is(err, actors.ErrFull) {
			s.lostEvent(err)
		}
	}
}

// lostEvent restarts a strategy that missed an order event, so that it reloads its state from the
// journal.
func (s *hostedStrategy) lostEvent(err error) {
	s.log.Error("strategy missed an order event; restarting it", "event", "lost", "strategy", s.name, "err", err)
	if f := s.hooks.Lost; f != nil {
		f(s.name, err)
	}
	s.restart()
}

// outdate tells a strategy that its orders or positions have changed without its knowledge.
func (ss *strategies) outdate(from market.Account, name string) {
	s := ss.in(from, name)
	if s == nil {
		return
	}
	s.retireStandIn()
	if errors.Is(s.stream.missed(from), actors.ErrFull) {
		s.restart()
	}
}

// outdateAll makes all strategies of an account reload their state from the journal.
func (ss *strategies) outdateAll(from market.Account) {
	for _, s := range ss.all {
		if s.spec.Trades(from) {
			ss.outdate(from, s.name)
		}
	}
}

// strategyAddress is a strategy's actors.Address; see actors/DESIGN.md on build time.
type strategyAddress interface {
	Tell(m strategy.Message) error
}

// eventStream merges the order events of a strategy's accounts into one numbered sequence. Each
// account's order manager calls it on its own goroutine.
type eventStream struct {
	backlog *eventBacklog
	to      strategyAddress

	mu     sync.Mutex // held while a message is enqueued, so that numbers arrive in order
	count  uint64
	sender market.Account                       // of the latest event
	latest cyclemap.Map[market.Account, uint64] // number of each other account's latest event
	actionLog
}

func (s *eventStream) next(from market.Account) uint64 {
	s.count++
	if from != s.sender {
		*s.latest.Of(s.sender), s.sender = s.count-1, from
	}
	return s.count
}

// send numbers e, keeps it for redelivery and sends it to the strategy.
func (s *eventStream) send(from market.Account, e *orders.Event) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	number := s.next(from)
	s.backlog.add(number, from, e)
	return s.to.Tell(strategy.ToldShared(e, number))
}

// missed tells the strategy that an account may have had events that were not delivered.
func (s *eventStream) missed(from market.Account) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.to.Tell(strategy.Missed(s.next(from)))
}

// maxRecallRounds bounds how often a recall asks again. The strategy then starts another.
const maxRecallRounds = 16

// recall collects a strategy's orders and positions from its accounts. The managers reply at
// different times, so an account that had an event after its reply is asked again. The result
// therefore includes exactly the events up to one number.
type recall struct {
	*eventStream
	run      stateSource // nil if the strategy does not commit
	accounts []strategyAccount
	charts   *charts.Store
	replies  map[market.Account]recallReply // guarded by mu, like rounds
	rounds   int
	causes   bool // the replies are to list the idempotency keys

	completed *atomic.Uint64 // recalls of the strategy's incarnation
	before    uint64         // its value when this one began
}

// stateSource adds what a strategy has stored to the State of a run.
type stateSource interface {
	// complete adds the entries and the unhandled events to state, and reports whether to send it.
	complete(state *strategy.State, replies map[market.Account]recallReply) bool
}

// newRecall returns a recall for the run that reads stream. completed counts that run's recalls.
func (s *hostedStrategy) newRecall(stream *eventStream, completed *atomic.Uint64) *recall {
	return &recall{
		eventStream: stream, accounts: s.accounts, charts: s.charts, replies: map[market.Account]recallReply{},
		causes: len(s.accounts) > 1, completed: completed, before: completed.Load(),
	}
}

// answered reports whether another recall has completed since r began. A strategy repeats its request
// while it waits, and its first orders would queue behind the replies.
func (r *recall) answered() bool { return r.completed.Load() != r.before }

type recallReply struct {
	orders.Recalled
	count uint64 // events before the reply
}

func (r *recall) ask(accounts ...strategyAccount) (err error) {
	for _, a := range accounts {
		err = errors.Join(err, a.Tell(orders.Recall{
			Strategy: r.backlog.name, Causes: r.causes, Committed: r.run != nil, Answered: r.answered,
			Reply: func(reply orders.Recalled) {
				_ = r.ask(r.collect(a.ID(), reply)...) // the strategy attaches again if this fails
			},
		}))
	}
	return err
}

// collect adds a reply and returns the accounts to ask again. It sends the strategy its state once
// all replies are current.
func (r *recall) collect(from market.Account, reply orders.Recalled) (outdated []strategyAccount) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.causes && mayExitOnMissedBars(&reply) {
		r.causes = true
		return r.accounts
	}
	r.replies[from] = recallReply{reply, r.count}
	if len(r.replies) < len(r.accounts) {
		return nil
	}
	*r.latest.Of(r.sender) = r.count
	for _, a := range r.accounts {
		if *r.latest.Of(a.ID()) > r.replies[a.ID()].count {
			delete(r.replies, a.ID())
			outdated = append(outdated, a)
		}
	}
	if len(outdated) == 0 {
		r.completed.Add(1)
		if state := r.state(); r.run == nil || r.run.complete(&state, r.replies) {
			r.charts.Restore(state.Brackets)
			_ = r.to.Tell(strategy.Restored(state)) // the strategy asks again if this is lost
		}
	}
	if r.rounds++; r.rounds == maxRecallRounds {
		return nil
	}
	return outdated
}

// mayExitOnMissedBars reports whether the strategy has a position and stored bars. It then needs
// its spent keys, because the order manager never sees the key of such an exit. They are not
// requested otherwise, since that reads every retained order.
func mayExitOnMissedBars(reply *orders.Recalled) bool {
	holds := slices.ContainsFunc(reply.Positions, func(p orders.Position) bool { return p.Qty != 0 })
	return holds && len(reply.Committed.Entries.Under(commit.Bars)) > 0
}

func (r *recall) state() strategy.State {
	out := strategy.State{Seq: r.count, Untold: r.backlog.upTo(r.count), Placed: map[strategy.Decision]market.Account{}}
	r.splits = nil
	for _, a := range r.accounts {
		reply := r.replies[a.ID()]
		r.splits = append(r.splits, reply.Splits...)
		out.Brackets, out.Stocks = append(out.Brackets, reply.Brackets...), append(out.Stocks, reply.Stocks...)
		for _, e := range reply.Executions {
			out.Executions = append(out.Executions, strategy.Execution(e))
		}
		for n := range reply.Orders {
			out.Working = append(out.Working, workingOf(&reply.Orders[n]))
		}
		for _, cause := range reply.Causes {
			out.Placed[strategy.DecisionOf(cause)] = a.ID()
		}
	}
	return out
}

// ApplyAction applies a split or a dividend to the accounts and strategies of a backtest. The node
// must be idle. Each account's order manager calls applied before any strategy can react.
func (n *Node) ApplyAction(action market.CorporateAction, c market.Contract, applied func(market.Account, []orders.Entitlement, error)) (err error) {
	for _, a := range n.all {
		if a.venue.Venue != action.Instrument.Venue() {
			continue
		}
		err = errors.Join(err, a.Tell(orders.ApplyAction{Action: action, Contract: c, Reply: func(held []orders.Entitlement, err error) {
			if err == nil {
				n.strategies.restated(a.ID(), action, held)
			}
			applied(a.plan.Account, held, err)
		}}))
	}
	return err
}

// restated tells an account's strategies of an action, ahead of the order events that it causes.
func (ss *strategies) restated(a market.Account, action market.CorporateAction, held []orders.Entitlement) {
	for _, s := range ss.all {
		if !s.spec.Trades(a) {
			continue
		}
		var own orders.Entitlement
		if at := slices.IndexFunc(held, func(e orders.Entitlement) bool { return e.Strategy == s.name }); at >= 0 {
			own = held[at]
		}
		if err := s.stream.sendAction(a, action, own); errors.Is(err, actors.ErrFull) {
			s.lostEvent(err)
		}
	}
}

// split restarts the strategies that a split affects: their positions and prices are in old units.
func (ss *strategies) split(a market.Account, v orders.Adjustment, tree *supervision.Tree) {
	for _, s := range ss.all {
		if !s.spec.Trades(a) || len(s.spec.Contracts) > 0 && !ss.hasLoaded(s.name, a, v.Instrument) {
			continue
		}
		s.stream.keepAction(market.CorporateAction{Instrument: v.Instrument, NewShares: v.NewShares, OldShares: v.OldShares})
		s.retireStandIn()
		// A requested restart is not a failure and does not count towards the restart intensity.
		sup := string(ActorPath(StrategiesPath, s.id))
		tree.TerminateChild(sup, strategyChild, func(answer supervision.Answer) {
			if answer.Word == "busy" { // it must not keep running on the old position
				s.restart()
				return
			}
			tree.RestartChild(sup, strategyChild, nil)
		})
	}
}

// actionLog holds the corporate actions of one strategy since the node started.
type actionLog struct {
	actions []market.CorporateAction
	handled int // how many of them the strategy's latest state reflects

	splits []market.CorporateAction // in the journal, as of the last recall
}

// sendAction numbers an action and sends it to the running strategy.
func (s *eventStream) sendAction(from market.Account, a market.CorporateAction, held orders.Entitlement) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.to.Tell(strategy.Restated(a, held, s.next(from)))
	if err == nil && s.handled == len(s.actions) {
		s.handled++
	}
	s.actions = append(s.actions, a)
	return err
}

// keepAction keeps an action for the strategy's next start.
func (s *eventStream) keepAction(a market.CorporateAction) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.actions = append(s.actions, a)
}

// pastActions implements strategy.ActionLog.
func (s *eventStream) pastActions(all bool) ([]market.CorporateAction, func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	from, count := s.handled, len(s.actions)
	if all {
		from = 0
	}
	return s.actions[from:count:count], func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.handled = max(s.handled, count)
	}
}

// journalledSplits implements strategy.ActionLog for a run with commits, which record what it has handled.
func (s *eventStream) journalledSplits(bool) ([]market.CorporateAction, func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.splits, func() {}
}
