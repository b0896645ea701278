package node

import (
	"fmt"
	"slices"

	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/internal/util/stoplevels"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues"
)

// A failure cancels every order but the protective stops. Only an operator can cancel those too: by
// a kill switch or a shutdown without keep_stops. See keepsExits for the resting exits.

// closed returns the scopes in which all orders must be cancelled.
func (a *Account) closed(risk.Reading) []risk.Scope {
	n := a.n
	if !a.granted() {
		return nil
	}
	if n.Stopper.stopping() && !n.Stopper.pausing() && !n.shutdownKeepsStops() {
		return []risk.Scope{risk.AccountScope(a.plan.Account)}
	}
	return n.latchedClosed(false)
}

// closedExceptStops returns the scopes in which only protective stops may stay: the whole account if
// it is CLOSED, and otherwise the scopes latched CLOSED.
func (a *Account) closedExceptStops(now risk.Reading) []risk.Scope {
	if !a.granted() {
		return nil
	}
	mode, why := a.n.Risk.Mode(a.plan.Account, now)
	if mode == risk.Closed && !slices.ContainsFunc(why, func(r risk.Reason) bool { return a.fitness.keepsOrders(r.Code) }) {
		return []risk.Scope{risk.AccountScope(a.plan.Account)}
	}
	return a.n.latchedClosed(true)
}

// withdrawn returns the scopes of the stopped strategies that keep no orders.
func (a *Account) withdrawn(now risk.Reading) []risk.Scope {
	if !a.granted() {
		return nil
	}
	return a.n.strategies.ScopesToCancel(a.plan.Account, now)
}

func (a *Account) cancelsEntries() bool {
	return a.granted() && a.n.Risk.CancelsEntries(a.plan.Account)
}

// latchedClosed returns the scopes of the CLOSED latches that keep stops, or of those that do not.
func (n *Node) latchedClosed(keepStops bool) (out []risk.Scope) {
	for _, l := range n.Risk.Latches() {
		if l.Mode == risk.Closed && n.KeepsStops(l) == keepStops {
			out = append(out, l.Scope)
		}
	}
	return out
}

// KeepsStops reports whether a kill switch leaves this node's protective stops at the venue.
func (n *Node) KeepsStops(l risk.Latch) bool { return l.KeepsStops(n.plan.Orders.KeepStops) }

// shutdownKeepsStops reports whether the shutdown in progress leaves protective stops at the venue.
// A paper venue ends with the node.
func (n *Node) shutdownKeepsStops() bool {
	return !n.env.Backtest && (n.plan.Orders.KeepStops || n.Stopper.unrequested())
}

func (a *Account) modeOf(strategy string, i market.Instrument, now risk.Reading) risk.Mode {
	mode, _ := a.n.Risk.ModeOf(a.plan.Account, strategy, i, now)
	return mode
}

// tripped reports whether a kill switch forbids the exits of a position.
func (a *Account) tripped(strategy string, i market.Instrument) bool {
	position := risk.Scope{Account: string(a.plan.Account), Strategy: strategy, Instrument: i.String()}
	return slices.ContainsFunc(a.n.Risk.Latches(), func(l risk.Latch) bool {
		return l.Mode != risk.ReduceOnly && l.Scope.Covers(position)
	})
}

func (a *Account) exemptStop(strategy string, i market.Instrument, liftedAt market.Timestamp, now risk.Reading) (*risk.Exemption, error) {
	return a.n.Risk.ExemptStop(a.plan.Account, strategy, i, a.n.plan.Orders.KeepStops, liftedAt, now)
}

func (a *Account) tradable(strategy string, i market.Instrument, now risk.Reading) bool {
	return a.n.Risk.Exempt().Obstacle(a.plan.Account, strategy, i, now) == nil && a.mayLiftStop(strategy, i)
}

func (a *Account) inSession(i market.Instrument, now risk.Reading) bool {
	_, open := a.n.plan.Calendars[i].Trading(market.Timestamp(now.Wall).Time())
	return open
}

// stopLevels returns nil for an account without standbys. The levels are outdated after an owner of an
// older release, and in a backup.
func (a *Account) stopLevels() *stoplevels.Store {
	if len(a.otherNodes()) == 0 {
		return nil
	}
	return &stoplevels.Store{
		Account: a.plan.Account, Records: a.n.Risk.Records(),
		Trusted: func() bool { return a.n.Risk.Upgraded(a.otherNodes()) && !a.restoring() },
		Needed: func() bool {
			s := a.n.Risk.Standbys(a.plan.Account, nil)
			return s.Provisional || slices.ContainsFunc(a.otherNodes(), func(id string) bool { return !slices.Contains(s.InSync, id) })
		},
		Propose: func(r records.Record, done func(error)) {
			if a.granted() {
				a.n.Risk.ProposeRecord(r, done)
			}
		},
		Wake: func() { a.Durable(0) },
		Full: func() {
			a.n.log.Warn("too many stops and open orders for the Raft log; a takeover without a current copy might not place every stop again",
				"event", "stop", "account", a.plan.Account)
		},
	}
}

// bracketStopPlaced makes a strategy that is starting load its orders again.
func (a *Account) bracketStopPlaced(strategy string) {
	a.n.log.Warn("placed the stop of a bracket whose strategy is not running", "event", "stop", "account", a.plan.Account, "strategy", strategy)
	a.n.strategies.Invalidate(a.ID(), strategy, "after the node placed the stop of a bracket")
}

// A venue that allows several sessions keeps a deposed owner logged on, and its successor adopts the open
// orders. A node therefore holds its cancels from the time at which it could have a successor until it has
// a lease again.

// automaticTrips are the values of Latch.By that name no operator.
var automaticTrips = []string{"risk", "restore", "quarantine", "supervision", "journal repair", ByCrash}

// sharesSession reports whether another node could trade the account while this one is logged on.
func (a *Account) sharesSession() bool {
	return a.venue.Rules.Fence != venues.FenceSession && len(a.n.Risk.FailoverOrder(a.plan.Account)) > 1
}

func (a *Account) holdsCancels() bool {
	return a.sharesSession() && a.n.Risk.MayHaveSuccessor(a.plan.Account, a.n.Now())
}

// MayCancel reports whether the node may now cancel an order or, if id is empty, all orders at once. An
// operator's kill switch ends the hold on the orders that it covers, because it binds a successor too.
func (a *Account) MayCancel(id market.ClOrdID) bool {
	if !a.holdsCancels() {
		return true
	}
	if id == "" {
		return false
	}
	b := a.Blotter()
	o, found := b.Order(string(id))
	if !found {
		return false
	}
	protects := o.Type == market.Stop && slices.ContainsFunc(b.Positions, func(p orders.PositionRow) bool {
		return p.Strategy == o.Strategy && p.Instrument == o.Instrument && p.Inventory.Qty()*market.Qty(o.Side.Sign()) < 0
	})
	scope := risk.Scope{Account: string(a.plan.Account), Strategy: o.Strategy, Instrument: o.Instrument.String()}
	return slices.ContainsFunc(a.n.Risk.Latches(), func(l risk.Latch) bool {
		return l.Mode == risk.Closed && !slices.Contains(automaticTrips, l.By) && l.Scope.Covers(scope) && (!protects || !a.n.KeepsStops(l))
	})
}

// HeldCancels explains why MayCancel is false.
var HeldCancels = advice.Warning(advice.HeldCancels,
	"cancels are held, because this node has no trading lease and another may have adopted its orders", nil)

// takeoverWarnings describes what a possible or a completed takeover keeps the owned accounts from doing.
func (n *Node) takeoverWarnings() (out []string) {
	for _, a := range n.working() {
		s := a.Status()
		if s.Live > 0 && a.holdsCancels() {
			out = append(out, fmt.Sprintf("account %s: %s", a.plan.Account, HeldCancels))
		}
		if s.Unverified {
			out = append(out, fmt.Sprintf("account %s: orders are refused until the reset, because the venue has not confirmed the positions "+
				"after a takeover; see %s", a.plan.Account, TakeoverRunbook))
		}
		for _, id := range s.UnassignedStops {
			text := fmt.Sprintf("account %s: a takeover could not tell whose stop order %s is, see %s", a.plan.Account, id, TakeoverRunbook)
			out = append(out, advice.Warning(advice.UnassignedStop, text, advice.Args{"account": string(a.plan.Account), "order": string(id)}))
		}
	}
	return out
}
