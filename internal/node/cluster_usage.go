package node

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/market"
)

// usageView says what deploys have left behind in each account that has ever run in the cluster. It
// does not block, and is safe for concurrent use.
type usageView struct{ n *Node }

func (v usageView) hasPeers() bool { return len(v.n.plan.Others) > 0 && !v.n.plan.Alone }

// recordLimit returns the most bytes of one usage record.
func (v usageView) recordLimit() int {
	return min(records.MaxArea/max(1, len(v.n.plan.Placement))-records.MaxKey, records.MaxValue)
}

// removed returns the accounts that have run, and that the file no longer has.
func (v usageView) removed() []market.Account {
	all := slices.Collect(maps.Keys(v.n.plan.Retained.Accounts))
	if v.hasPeers() {
		for _, id := range v.n.MemberIDs() {
			for _, a := range v.n.Risk.Owned(id) {
				all = append(all, market.Account(a))
			}
		}
	}
	return slices.DeleteFunc(all, func(a market.Account) bool { return len(v.n.plan.Placement[a]) > 0 })
}

// record returns an account's usage record. It is silent if an older release owns the account, whose
// record is then outdated, or keeps the cluster from storing records.
func (v usageView) record(a market.Account) (record string, hasRun, silent bool) {
	risk := v.n.Risk
	owner, _ := risk.Owner(a)
	record = risk.Records().Get(redeploy.UsageKey(a)).Value
	if owner != "" && (!risk.ReadProtections([]string{owner}) || record == "" && v.hasOldMember()) {
		return "", true, true
	}
	return record, owner != "", false
}

// hasOldMember reports whether a member has registered with a release that has no records.
func (v usageView) hasOldMember() bool {
	return slices.ContainsFunc(v.n.MemberIDs(), func(id string) bool {
		return v.n.Risk.Machine().Registration(id).Epoch != 0 && !v.n.Risk.Upgraded([]string{id})
	})
}

// addRecord adds an account of another node to all.
func (v usageView) addRecord(all *redeploy.Others, d redeploy.Deployment, a market.Account) {
	current := v.n.Risk.Records().Current() // first, because the replica may be catching up
	record, hasRun, silent := v.record(a)
	all.Stale = all.Stale || !current || hasRun && record == ""
	all.Silent = all.Silent || current && silent
	all.AddUsage(d, a, record)
}

// othersThan describes all accounts but the compared ones. d is this node's deployment.
func (v usageView) othersThan(d redeploy.Deployment, compared ...market.Account) redeploy.Others {
	n := v.n
	// Only the Raft log names the accounts that the file has removed from other nodes.
	all := redeploy.Others{Stale: v.hasPeers() && !n.Risk.Records().Current(), Removed: map[market.Account]redeploy.Others{}}
	for name := range n.plan.Placement {
		switch other := n.AccountOf(name); {
		case slices.Contains(compared, name):
		case other != nil && other.manifest != nil:
			other.leftBehind.addTo(&all)
		case v.hasPeers():
			v.addRecord(&all, d, name)
		}
	}
	for _, name := range v.removed() {
		var removed redeploy.Others
		if held, ok := v.lastOwned(name); ok {
			removed.LeftBehind = held
		} else {
			v.addRecord(&removed, d, name)
		}
		all.Removed[name] = removed
	}
	return all
}

// lastOwned returns what a removed account holds, or false if another node knows better.
func (v usageView) lastOwned(a market.Account) ([]market.Instrument, bool) {
	held, found := v.n.plan.Retained.Accounts[a]
	owner, _ := v.n.Risk.Owner(a)
	return held, found && (!v.hasPeers() || owner == "" || owner == v.n.plan.Node)
}

// publishRemoved writes the last usage record of each removed account that this node has owned.
func (v usageView) publishRemoved() {
	if !v.hasPeers() || !v.n.Risk.Records().Current() {
		return
	}
	for a := range v.n.plan.Retained.Accounts {
		held, ok := v.lastOwned(a)
		r := v.n.Risk.Records().Get(redeploy.UsageKey(a))
		if last := redeploy.LastUsageRecord(a, held, v.recordLimit()); ok && r.Value != last {
			v.n.Risk.ProposeRecord(records.Record{Key: redeploy.UsageKey(a), Value: last, Revision: r.Revision}, nil)
		}
	}
}

// records returns the value of redeploy.Holdings.Usage.
func (v usageView) records() map[market.Account]string {
	if len(v.n.plan.Others) == 0 || !v.n.Risk.Records().Current() {
		return nil
	}
	all := map[market.Account]string{}
	for _, name := range slices.AppendSeq(v.removed(), maps.Keys(v.n.plan.Placement)) {
		all[name], _, _ = v.record(name)
	}
	return all
}
