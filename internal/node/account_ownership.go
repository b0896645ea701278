package node

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// The replicated log decides which node trades an account that has standbys. The account's actors
// and strategies start only after the log has granted it to this node, because a logon would
// disconnect the current owner's session.

// granted reports whether the replicated log has assigned the account to this node. Otherwise its orders
// are the next owner's, and nothing here cancels them.
func (a *Account) granted() bool {
	_, granted := a.n.Risk.Granted(a.plan.Account)
	return granted
}

// mayRun reports whether the account's actors may run. It ends the stream from the previous owner,
// and so must not be called from a hook of the risk engine.
func (a *Account) mayRun() bool {
	return a != nil && a.granted() && (a.replica == nil || a.replica.claim())
}

// Running reports whether the supervision tree has the actors of the account or of one of its strategies.
func (a *Account) Running() bool {
	tree := a.n.TreeSnapshot()
	if tree == nil {
		return true // the node is starting
	}
	has := func(group, name string) bool {
		_, found := tree.Find(string(ActorPath(group, name)))
		return found
	}
	runs := func(id string) bool { return has(StrategiesPath, id) }
	return has(VenuesPath, string(a.plan.Account)) || slices.ContainsFunc(a.n.strategies.ChildNames(a.plan.Account), runs)
}

// OwnedAccounts returns the accounts that this node owns according to its local state.
func (n *Node) OwnedAccounts() []*Account {
	return slices.DeleteFunc(slices.Clone(n.all), func(a *Account) bool { return !n.Risk.Here(a.plan.Account) })
}

// working returns the owned accounts that have been granted and may therefore have orders.
func (n *Node) working() []*Account {
	return slices.DeleteFunc(n.OwnedAccounts(), func(a *Account) bool { return !a.granted() })
}

// ownershipChanged starts or stops an account's actors when this node gains or loses the account.
func (n *Node) ownershipChanged(a market.Account, granted bool) {
	message := "this node no longer owns the account"
	if granted {
		message = "this node now owns the account"
	}
	n.log.Warn(message, "event", "duty", "account", a, "granted", granted)
	if account := n.AccountOf(a); account != nil && !granted {
		account.unopened.Set()
	}
	n.refreshRosters()
}

// takeover returns the number of the latest restore, or failover without a current copy.
func (a *Account) takeover() uint64 {
	number, _ := a.n.Risk.Granted(a.plan.Account)
	return max(number, a.n.env.Restored[a.plan.Account])
}

// lastMove returns the number of the latest restore or change of owner, or 0.
func (a *Account) lastMove() uint64 {
	return max(a.n.Risk.Standbys(a.plan.Account, nil).Taken, a.takeover())
}

func (a *Account) mayLogOn() bool { return a.n.Risk.MayLogOn(a.plan.Account, a.n.Now()) }
