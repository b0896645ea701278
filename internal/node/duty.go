package node

import (
	"slices"

	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/market"
)

// Accounts for which other nodes stand by are traded where the log says. The supervisors of such an account, and those of its strategies, live on that node alone, and only once the log has
// said so: a logon ends the session of whoever has it.

// granted reports whether the log has given this node an account, by the name of its supervisor.
func (n *Node) granted(account string) bool {
	_, granted := n.Desk.Granted(market.Account(account))
	return granted
}

// runs reports whether a strategy's account is granted.
func (n *Node) runs(strategy string) bool {
	i := slices.IndexFunc(n.plan.Strategies, func(s nodeplan.StrategyPlan) bool { return s.Name == strategy })
	return i >= 0 && n.granted(string(n.plan.Strategies[i].Account))
}

// OwnedAccounts are those that are this node's now, as far as it knows.
func (n *Node) OwnedAccounts() []*Account {
	return slices.DeleteFunc(slices.Clone(n.all), func(a *Account) bool { return !n.Desk.Here(a.plan.Account) })
}

// working are those of them that have an owner, and so may have orders.
func (n *Node) working() []*Account {
	return slices.DeleteFunc(n.OwnedAccounts(), func(a *Account) bool { return !n.granted(string(a.plan.Account)) })
}

// dutyChanged starts what an account needs that has come here, and ends it for one that was taken away.
func (n *Node) dutyChanged(a market.Account, granted bool) {
	n.log.Warn("an account has another node", "event", "duty", "account", a, "granted", granted)
	for _, r := range n.rosters {
		_ = r.Look() // one that is down looks when it comes up
	}
}

// takeover is the number of the one by which the account came here.
func (a *Account) takeover() uint64 {
	number, _ := a.n.Desk.Granted(a.plan.Account)
	return number
}

func (a *Account) mayLogOn() bool { return a.n.Desk.MayLogOn(a.plan.Account, a.n.Now()) }

// heir is the strategy that has what the account is found to hold in an instrument: the first that trades it.
func (a *Account) heir(i market.Instrument) string {
	for _, s := range a.n.plan.Strategies {
		if s.Account == a.plan.Account && slices.ContainsFunc(s.Contracts, func(c market.Contract) bool { return c.Instrument == i }) {
			return s.Name
		}
	}
	return ""
}
