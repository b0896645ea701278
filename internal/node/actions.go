package node

import (
	"errors"
	"slices"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// ApplyAction applies a split or a dividend to the accounts and strategies of a backtest. The node
// must be idle. Each account's order manager calls applied before any strategy can react.
func (n *Node) ApplyAction(action market.CorporateAction, c market.Contract, applied func(market.Account, []orders.Entitlement, error)) (err error) {
	for _, a := range n.all {
		if a.venue.Venue != action.Instrument.Venue() {
			continue
		}
		err = errors.Join(err, a.Tell(orders.ApplyAction{Action: action, Contract: c, Reply: func(held []orders.Entitlement, err error) {
			if err == nil {
				a.restated(action, held)
			}
			applied(a.plan.Account, held, err)
		}}))
	}
	return err
}

// restated tells the account's strategies of an action, ahead of the order events that it causes.
func (a *Account) restated(action market.CorporateAction, held []orders.Entitlement) {
	for n := range a.n.plan.Strategies {
		s := &a.n.plan.Strategies[n]
		if !s.Trades(a.plan.Account) {
			continue
		}
		var own orders.Entitlement
		if at := slices.IndexFunc(held, func(e orders.Entitlement) bool { return e.Strategy == s.Name }); at >= 0 {
			own = held[at]
		}
		if err := a.n.streams[s.Name].sendAction(a, action, own); errors.Is(err, actors.ErrFull) {
			a.n.lostEvent(s.Name, err)
		}
	}
}

// actionLog holds the corporate actions of one strategy since the node started.
type actionLog struct {
	actions []market.CorporateAction
	handled int // how many of them the strategy's latest state reflects
}

// sendAction numbers an action and sends it to the running strategy.
func (s *eventStream) sendAction(from *Account, a market.CorporateAction, held orders.Entitlement) error {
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
