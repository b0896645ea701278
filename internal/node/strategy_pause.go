package node

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// maxPauseWait bounds how long a move or a shutdown waits for its strategies.
const maxPauseWait = time.Second

// Pause stops strategies before a move or a shutdown closes their gates. A strategy that ran on would
// commit decisions whose orders are refused. A Pause is not safe for concurrent use.
type Pause struct {
	running    func(*hostedStrategy) bool
	strategies []*hostedStrategy
	deadline   int64        // monotonic
	asked      bool         // the order managers have been asked
	replies    atomic.Int64 // outstanding
	unsettled  atomic.Bool  // according to a reply
}

// PauseStrategies stops the running strategies of the accounts that commit their state.
func (n *Node) PauseStrategies(accounts []market.Account) *Pause {
	p := n.strategies.pause(accounts, maxPauseWait, func(s *hostedStrategy) (found bool) {
		if tree := n.TreeSnapshot(); tree != nil {
			_, found = tree.Find(string(ActorPath(StrategiesPath, s.id)))
		}
		return found
	})
	n.refreshRosters()
	return p
}

// pauseForShutdown stops the actors directly, because the supervisors no longer stop or restart any.
func (ss *strategies) pauseForShutdown(accounts []market.Account, wait time.Duration) *Pause {
	p := ss.pause(accounts, wait, func(s *hostedStrategy) bool { return s.exit.alive() })
	for _, s := range p.strategies {
		_ = s.sys.StopActor(s.actor, 0) // it may have just ended
	}
	return p
}

func (ss *strategies) pause(accounts []market.Account, wait time.Duration, running func(*hostedStrategy) bool) *Pause {
	p := &Pause{running: running, deadline: ss.shared.now().Mono + int64(wait)}
	for _, s := range ss.all {
		if s.commits != nil && slices.ContainsFunc(accounts, s.spec.Trades) && (running(s) || s.standIn.listed.Load()) {
			p.strategies = append(p.strategies, s)
			s.pauses.Add(1)
			s.retireStandIn()
		}
	}
	return p
}

// Settled reports whether the strategies have stopped, their commits are durable, their orders are
// sent, the immediate ones have ended and the stops are in place, or else whether the wait is over.
// Poll it.
func (p *Pause) Settled() bool {
	switch {
	case len(p.strategies) == 0 || p.strategies[0].now().Mono >= p.deadline:
		return true
	case p.replies.Load() > 0 || slices.ContainsFunc(p.strategies, p.running):
		return false
	case p.asked && !p.unsettled.Swap(false):
		return true
	}
	p.asked = true
	for _, s := range p.strategies {
		for i, a := range s.accounts {
			mode, _ := s.risk.ModeOf(a.ID(), s.name, market.Instrument{}, s.now())
			p.ask(a, s.commits.queues[i], mode == risk.Open || mode == risk.ReduceOnly)
		}
	}
	return false
}

// ask waits for the commits of q, and for its orders if the gate lets them through.
func (p *Pause) ask(a strategyAccount, q *commit.Queue, trades bool) {
	p.replies.Add(2)
	q.Push(&commit.Batch{Local: true, Done: func(error) { p.replies.Add(-1) }}) // must not unlist a standby
	err := a.Tell(orders.Recall{Strategy: q.Strategy, Committed: true, Reply: func(r orders.Recalled) {
		bare := func(b orders.Bracket) bool { return lacksStop(&b, r.Orders) }
		if trades && (slices.ContainsFunc(r.Orders, inFlight) || slices.ContainsFunc(r.Brackets, bare)) {
			p.unsettled.Store(true)
		}
		p.replies.Add(-1)
	}})
	if err != nil {
		p.deadline = 0 // the order manager is down or overloaded
	}
}

func inFlight(o orders.OrderState) bool {
	return o.TIF == market.IOC || o.TIF == market.FOK || o.Type == market.Market || o.Status == orders.StatusCreated || o.Status == orders.StatusSent ||
		o.Type == market.Stop && o.Closing
}

func lacksStop(b *orders.Bracket, open []orders.OrderState) bool {
	left := b.Filled
	for _, exit := range b.Children {
		left -= exit.Cum
	}
	return left > 0 && b.Exits.StopLoss != 0 && !slices.ContainsFunc(open, func(o orders.OrderState) bool { return o.Parent == b.Entry })
}

// extend gives a Pause whose wait is over more time, and reports whether it did.
func (p *Pause) extend(wait time.Duration) bool {
	if len(p.strategies) == 0 || p.strategies[0].now().Mono < p.deadline {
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
		s.host.refreshRosters()
	}
	p.strategies = nil
}

// noteEnding keeps a strategy that stops for a move from cancelling the orders that move with it, even
// if the move is refused meanwhile. Each stage of a stop calls it, because a starting run skips some.
func (s *hostedStrategy) noteEnding() {
	paused := s.pauses.Load() > 0 || s.pausing.Load() && len(stopsOf(s.risk, s.name)) == 0
	s.leaving.Store(paused && !s.stopping())
}
