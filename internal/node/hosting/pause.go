package hosting

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// MaxPauseWait bounds how long a move or a shutdown waits for its strategies.
const MaxPauseWait = time.Second

// Pause stops strategies before a move or a shutdown closes their gates. A strategy that ran on
// would commit decisions whose orders are refused. A Pause is not safe for concurrent use.
type Pause struct {
	running    func(*hostedStrategy) bool
	strategies []*hostedStrategy
	deadline   int64        // monotonic
	asked      bool         // the order managers have been asked
	replies    atomic.Int64 // outstanding
	unsettled  atomic.Bool  // according to a reply
}

// PauseForMove makes the roster stop those strategies of the accounts that commit their state.
// inTree reports whether the supervision tree has a path.
func (m *Manager) PauseForMove(accounts []market.Account, inTree func(path string) bool) *Pause {
	p := m.pause(accounts, MaxPauseWait, func(s *hostedStrategy) bool { return inTree(childPath(s.id)) })
	m.env.Host.RefreshRoster()
	return p
}

// PauseForShutdown is PauseForMove for a shutdown. It stops the actors directly, because the
// supervisors no longer stop or restart any.
func (m *Manager) PauseForShutdown(accounts []market.Account, wait time.Duration) *Pause {
	p := m.pause(accounts, wait, func(s *hostedStrategy) bool { return s.exit.alive() })
	for _, s := range p.strategies {
		_ = s.System.StopActor(s.actor, 0) // it may have just ended
	}
	return p
}

func (m *Manager) pause(accounts []market.Account, wait time.Duration, running func(*hostedStrategy) bool) *Pause {
	var strategies []*hostedStrategy
	for _, s := range m.all {
		if s.commits != nil && slices.ContainsFunc(accounts, s.spec.Trades) && (running(s) || s.standIn.listed.Load()) {
			strategies = append(strategies, s)
		}
	}
	return newPause(m.env, strategies, wait, running)
}

func newPause(env *environment, strategies []*hostedStrategy, wait time.Duration, running func(*hostedStrategy) bool) *Pause {
	for _, s := range strategies {
		s.pauses.Add(1)
		s.retireStandIn()
	}
	return &Pause{running: running, strategies: strategies, deadline: env.Now().Mono + int64(wait)}
}

// Settled reports whether the pause has timed out or is complete: the strategies have stopped,
// their commits are durable, their orders are sent, the immediate ones have ended and the stops are
// in place. Poll it.
func (p *Pause) Settled() bool {
	switch {
	case len(p.strategies) == 0 || p.strategies[0].Now().Mono >= p.deadline:
		return true
	case p.replies.Load() > 0 || slices.ContainsFunc(p.strategies, p.running):
		return false
	case p.asked && !p.unsettled.Swap(false):
		return true
	}
	// The strategies have stopped. Start another round of checks, whose result a later call reads.
	p.asked = true
	for _, s := range p.strategies {
		for i, a := range s.accounts {
			mode, _ := s.Risk.ModeOf(a.ID(), s.name, market.Instrument{}, s.Now())
			p.ask(a, s.commits.queues[i], mode == risk.Open || mode == risk.ReduceOnly)
		}
	}
	return false
}

// ask starts one check of an account. It waits for the commits of q and, if the gate admits orders
// (trades), sets unsettled for an order in flight or a missing stop.
func (p *Pause) ask(a Account, q *commit.Queue, trades bool) {
	p.replies.Add(2)
	q.Push(&commit.Batch{Local: true, Done: func(error) { p.replies.Add(-1) }}) // waiting for a slow standby could drop it from the in-sync set
	err := a.Tell(orders.Recall{Strategy: q.Strategy, Committed: true, Reply: func(r orders.Recalled) {
		unprotected := func(b orders.Bracket) bool { return lacksStopLoss(&b, r.Orders) }
		if trades && (r.Swapping || slices.ContainsFunc(r.Orders, inFlight) || slices.ContainsFunc(r.Brackets, unprotected)) {
			p.unsettled.Store(true)
		}
		p.replies.Add(-1)
	}})
	if err != nil {
		p.deadline = 0 // the order manager is down or overloaded
	}
}

// inFlight reports whether o is about to change without any further request.
func inFlight(o orders.OrderState) bool {
	return o.TIF == market.IOC || o.TIF == market.FOK || o.Type == market.Market || o.Status == orders.StatusCreated || o.Status == orders.StatusSent ||
		o.Type == market.Stop && o.Closing
}

// lacksStopLoss reports whether a bracket has an open quantity and a stop-loss level, but no
// working exit order.
func lacksStopLoss(b *orders.Bracket, open []orders.OrderState) bool {
	left := b.Filled
	for _, exit := range b.Children {
		left -= exit.Cum
	}
	return left > 0 && b.Exits.StopLoss != 0 && !slices.ContainsFunc(open, func(o orders.OrderState) bool { return o.Parent == b.Entry })
}

// Extend gives a Pause that has timed out more time, and reports whether it did.
func (p *Pause) Extend(wait time.Duration) bool {
	if len(p.strategies) == 0 || p.strategies[0].Now().Mono < p.deadline {
		return false
	}
	p.deadline += int64(wait)
	return true
}

// Resume lets the strategies start again, if their accounts are still on this node. p may be nil.
func (p *Pause) Resume() {
	if p == nil {
		return
	}
	for _, s := range p.strategies {
		s.pauses.Add(-1)
		s.Host.RefreshRoster()
	}
	p.strategies = nil
}

// markLeaving records whether the strategy is stopping for a move. It then does not cancel the
// orders that move with it, even if the move is refused meanwhile. Each stage of a stop calls it,
// because a starting run skips some. The trial of a new build ends in the same way.
func (s *hostedStrategy) markLeaving() {
	paused := s.pauses.Load() > 0 || (s.pausing.Load() || s.worker.onTrial()) && len(StopLatches(s.Risk, s.name)) == 0
	s.leaving.Store(paused && !s.Host.Stopping())
}
