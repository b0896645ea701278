package daemon

import (
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/internal/util/fitness"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// takeoverShownFor is how long a takeover stays in the metrics.
const takeoverShownFor = 5 * time.Minute

// futileAfter is how long a new owner may fail to trade before the yield to it counts as futile.
// All nodes may then have the same problem, which has an alert of its own.
const futileAfter = 2 * fitness.SettleFor

// recentTakeovers keeps a node's takeovers after their accounts have moved on, so that a short one still
// raises the alert. The zero value is ready, and safe for concurrent use.
type recentTakeovers struct {
	byAccount sync.Map // of *fitness.Change
	futile    sync.Map // the Index of an account's latest futile yield
}

// counts reports whether an account's latest change, which may be nil, can be a takeover. A yield
// is one only once it has helped. own is this node's report.
func (r *recentTakeovers) counts(account market.Account, c *fitness.Change, own fitness.Report, now time.Time) bool {
	if c == nil || c.Kind != fitness.Yielded {
		return true
	}
	at, err := time.Parse(time.RFC3339Nano, c.At)
	if err == nil && now.Sub(at) >= futileAfter && (own.Offline() || len(own.Strategies) > 0) {
		r.futile.Store(account, c.Index)
	}
	futile, _ := r.futile.Load(account)
	return futile != c.Index && !own.Offline() && !own.Pending
}

// observe takes an account's latest change, which may be nil. It returns the recent takeover by self, or nil.
func (r *recentTakeovers) observe(self string, account market.Account, c *fitness.Change, now time.Time) *fitness.Change {
	if c != nil && c.Kind != fitness.Moved && c.To == self && c.From != self {
		r.byAccount.Store(account, c)
	}
	stored, _ := r.byAccount.Load(account)
	if last, ok := stored.(*fitness.Change); ok {
		if at, err := time.Parse(time.RFC3339Nano, last.At); err == nil && now.Sub(at) < takeoverShownFor {
			return last
		}
	}
	return nil
}

// WatchOwnership adds the owners of accounts and the recent takeovers to the metrics of n.
func WatchOwnership(n *node.Node) {
	var recent recentTakeovers
	n.Metrics().WatchOwnership(func() []telemetry.Ownership { return ownershipOf(n, &recent) })
}

func ownershipOf(n *node.Node, recent *recentTakeovers) (out []telemetry.Ownership) {
	owned := n.OwnedAccounts()
	for _, covered := range n.Coverage() {
		o := telemetry.Ownership{Account: covered.Account}
		owns := slices.ContainsFunc(owned, func(a *node.Account) bool { return a.ID() == o.Account })
		// With automatic reopening, only an account that has never been open needs an operator.
		_, blocked := n.Risk.Owner(o.Account)
		o.Unopened = owns && blocked == risk.CodeNeedsOperator && n.Plan().Risk.Reopen == risk.PolicyAuto
		self, latest := n.Plan().Node, n.Risk.OwnerChange(o.Account)
		if !recent.counts(o.Account, latest, n.Succession.StandingOf(self, o.Account).Report, n.System().Now()) {
			latest = nil
		}
		if c := recent.observe(self, o.Account, latest, n.System().Now()); c != nil {
			o.From, o.Cause = c.From, c.Why
		}
		if owns || o.From != "" {
			out = append(out, o)
		}
	}
	return out
}
