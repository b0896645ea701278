package node

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/internal/util/holdings"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// leftoverPoll is how often an account with leftovers is compared again.
const leftoverPoll = time.Second

// leftover is a position, or open orders, of a strategy or in an instrument that the file no longer
// has.
type leftover struct {
	holdings.Position
	strategy string
	removed  bool // the strategy, as opposed to the instrument
	managed  bool // a shell runs its exits
}

func isLeftover(o *redeploy.Outcome, i market.Instrument) bool {
	return o.Change == redeploy.Removed || slices.Contains(o.Dropped, i)
}

// leftovers applies the comparisons of one account's redeploy.Keeper. It is safe for concurrent
// use.
type leftovers struct {
	a       *Account
	current atomic.Pointer[[]leftover]
	outlook outlook
}

// all returns the leftovers of the latest comparison, if the account is on this node.
func (l *leftovers) all() []leftover {
	if all := l.current.Load(); all != nil && len(*all) > 0 && l.a.mayRun() {
		return *all
	}
	return nil
}

// apply restricts the scopes that p concerns, and starts or stops the shells. The order manager
// calls it before its first logon, so no order precedes the restrictions.
func (l *leftovers) apply(p redeploy.Plan) {
	n, account := l.a.n, string(l.a.ID())
	exitsOnly := l.retainedScopes()
	for name := range l.a.unstated() {
		exitsOnly[risk.Scope{Account: account, Strategy: name, Instrument: risk.All}] = true
	}
	var all []leftover
	for _, o := range p.Strategies {
		for _, i := range o.Blocked {
			exitsOnly[risk.Scope{Account: account, Strategy: o.Strategy, Instrument: i.String()}] = true
		}
		for _, x := range o.Positions {
			if isLeftover(&o, x.Instrument) {
				exitsOnly[risk.Scope{Account: account, Strategy: o.Strategy, Instrument: x.Instrument.String()}] = true
				managed := n.strategies.RunsExits(o.Strategy, l.a.ID(), x.Instrument)
				all = append(all, leftover{x, o.Strategy, o.Change == redeploy.Removed, managed})
			}
		}
	}
	n.Risk.AllowOnlyExits(l.a.ID(), exitsOnly)
	l.outlook.update(n, l.a.ID(), p)
	if before := l.current.Swap(&all); before == nil && len(all) > 0 || before != nil && !slices.Equal(*before, all) {
		n.refreshRosters()
	}
}

// retainedScopes returns what the plan has beyond the file. It must not be entered even while it is
// flat.
func (l *leftovers) retainedScopes() map[risk.Scope]bool {
	r, account := &l.a.n.plan.Retained, string(l.a.ID())
	scopes := map[risk.Scope]bool{}
	for _, i := range r.Instruments {
		scopes[risk.Scope{Account: account, Strategy: risk.All, Instrument: i.String()}] = true
	}
	for _, s := range r.Strategies {
		if current, _ := l.a.n.plan.Strategy(s.Name); !current.Trades(l.a.ID()) {
			scopes[risk.Scope{Account: account, Strategy: s.Name, Instrument: risk.All}] = true
		}
	}
	for name, contracts := range r.Dropped {
		for _, c := range contracts {
			scopes[risk.Scope{Account: account, Strategy: name, Instrument: c.Instrument.String()}] = true
		}
	}
	return scopes
}

// review cancels the orders that would enlarge a leftover, and asks for a new comparison.
func (l *leftovers) review() {
	all := l.all()
	if len(all) == 0 && len(l.a.leftBehind.waiting()) == 0 {
		return
	}
	_ = l.a.Tell(redeploy.Refresh) // the next review repeats it
	b := l.a.Blotter()
	if b == nil || !slices.ContainsFunc(all, func(x leftover) bool { return x.Orders > 0 }) {
		return
	}
	var open []*orders.OrderRow
	for o := range b.Orders() {
		concerns := func(x leftover) bool { return x.strategy == o.Strategy && x.Instrument == o.Instrument }
		if o.Leaves > 0 && slices.ContainsFunc(all, concerns) {
			open = append(open, o)
		}
	}
	for _, o := range open {
		if !o.Closing && enters(o, open, b.Positions) {
			_ = l.a.Tell(orders.CancelOrder{Strategy: o.Strategy, Cause: o.Cause})
		}
	}
}

// enters reports whether an order would open, enlarge or reverse its strategy's position. The order
// manager itself keeps the exits of brackets and the protective stops within the position.
func enters(o *orders.OrderRow, open []*orders.OrderRow, positions []orders.PositionRow) bool {
	var closable market.Qty
	for _, p := range positions {
		if p.Strategy == o.Strategy && p.Instrument == o.Instrument {
			closable = p.Inventory.Qty() * market.Qty(-o.Side.Sign())
		}
	}
	if o.Parent != (risk.Cause{}) || o.Leaves <= closable {
		return false
	}
	return o.Trigger == 0 || closable <= 0 && !mayProtect(o, open)
}

// mayProtect reports whether a stop may be that of an entry whose fill has not been booked, as
// after a fill while the node was down. Two opposite stops must not keep each other once both are
// known to be open.
func mayProtect(stop *orders.OrderRow, open []*orders.OrderRow) bool {
	return slices.ContainsFunc(open, func(o *orders.OrderRow) bool {
		opposite := o.Strategy == stop.Strategy && o.Instrument == stop.Instrument && o.Side != stop.Side
		return opposite && (o.Trigger == 0 || len(o.Doubts) > 0)
	})
}

// describe returns the cause with the state, and the next step.
func (x leftover) describe(in *Account) (text, step string) {
	a, loadable := in.ID(), in.leftovers.outlook.get().loadable
	cause := fmt.Sprintf("the config file no longer gives %s to strategy %s", x.Instrument.Symbol(), x.strategy)
	lacks := ""
	if x.removed {
		cause = fmt.Sprintf("the config file no longer has strategy %s for account %s", x.strategy, a)
		lacks = advice.NoEntry
		if _, inFile := in.n.plan.Strategy(x.strategy); inFile {
			lacks = advice.NoAccount
		}
	}
	held := fmt.Sprintf("%s %s", x.Qty, x.Instrument.Symbol())
	if x.Qty == 0 {
		held = "open orders in " + string(x.Instrument.Symbol())
	}
	state := "its stops and exits keep working"
	if !x.managed {
		state = "only its orders at the venue protect it"
	}
	if !x.managed && slices.Contains(loadable, x.strategy) {
		state += " until this node restarts"
	}
	args := advice.Args{"account": string(a), "strategy": cmp.Or(x.strategy, orders.NoStrategy), "instrument": x.Instrument.String()}
	return fmt.Sprintf("%s, which holds %s; %s", cause, held, state), advice.For(advice.Removed, lacks, args)
}

func (l *leftovers) warnings() (out []string) {
	for _, x := range l.all() {
		out = append(out, advice.Attach(x.describe(l.a)))
	}
	return out
}

// reviewLeftovers reviews all accounts if that is due, and returns the time of the next review.
func (n *Node) reviewLeftovers(now, due time.Time) time.Time {
	if now.Before(due) {
		return due
	}
	n.verifyAccounts()
	usageView{n}.publishRemoved()
	for _, a := range n.all {
		if a.manifest != nil {
			a.leftovers.review()
			a.leftBehind.publish()
		}
	}
	return now.Add(leftoverPoll)
}

// HasLeftover reports whether the account holds something of a strategy because of a removal from
// the config file. The zero Instrument stands for any.
func (a *Account) HasLeftover(strategy string, i market.Instrument) bool {
	return slices.ContainsFunc(a.leftovers.all(), func(x leftover) bool {
		return x.strategy == strategy && (!i.Valid() || x.Instrument == i)
	})
}

// isRetired reports whether i has left the config file, and no account on this node holds it.
func (n *Node) isRetired(i market.Instrument) bool {
	holds := func(a *Account) bool {
		return slices.ContainsFunc(a.leftovers.all(), func(x leftover) bool { return x.Instrument == i })
	}
	return slices.Contains(n.plan.Retained.Instruments, i) && !slices.ContainsFunc(n.all, holds)
}
