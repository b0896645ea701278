package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/market"
)

// leftBehind tells the other accounts in which instruments a deploy has left positions behind in one
// account, or will do so. Those on this node read its latest comparison, and all others its usage record.
type leftBehind struct {
	a          *Account
	deployment redeploy.Deployment
	// assumed stands for the first comparison, which may follow those of the other accounts.
	assumed []market.Instrument

	// Only publish uses these.
	writer  recordWriter
	record  string
	encoded *deployFindings // behind record
}

func (l *leftBehind) addTo(all *redeploy.Others) {
	f := l.a.leftovers.outlook.latest.Load()
	if f == nil {
		all.Losing = append(all.Losing, l.assumed...)
		return
	}
	all.LeftBehind = append(all.LeftBehind, f.left...)
	if !l.a.granted() { // an owner with the old file can still open a position
		all.Losing = append(all.Losing, f.losing...)
	}
}

// publish keeps the record up to date while this node owns the account.
func (l *leftBehind) publish() {
	n, f := l.a.n, l.a.leftovers.outlook.latest.Load()
	if _, compared := l.a.manifest.Held(); !compared || f == nil || len(n.plan.Others) == 0 || n.plan.Alone || !l.a.granted() {
		return
	}
	if f != l.encoded {
		share := records.MaxArea/max(1, len(n.plan.Placement)) - records.MaxKey
		l.record = l.deployment.UsageRecord(l.a.ID(), f.left, min(share, records.MaxValue))
		l.encoded = f
	}
	l.writer.write(n, time.Duration(n.sys.Mono()), redeploy.UsageKey(l.a.ID()), l.record)
}

// ofOthers implements redeploy.KeeperConfig.Others.
func (l *leftBehind) ofOthers() redeploy.Others { return l.a.n.othersThan(l.deployment, l.a.ID()) }

// othersThan describes all accounts but the compared ones. d is this node's deployment.
func (n *Node) othersThan(d redeploy.Deployment, compared ...market.Account) (all redeploy.Others) {
	for name := range n.plan.Placement {
		switch other := n.AccountOf(name); {
		case slices.Contains(compared, name):
		case other != nil && other.manifest != nil:
			other.leftBehind.addTo(&all)
		case !n.plan.Alone:
			all.Stale = all.Stale || !n.Risk.Records().Current() // first, because the replica may be catching up
			all.AddUsage(d, name, n.Risk.Records().Get(redeploy.UsageKey(name)).Value)
		}
	}
	return all
}

// usageRecords returns the value of redeploy.Holdings.Usage.
func (n *Node) usageRecords() map[market.Account]string {
	if len(n.plan.Others) == 0 || !n.Risk.Records().Current() {
		return nil
	}
	all := map[market.Account]string{}
	for name := range n.plan.Placement {
		all[name] = n.Risk.Records().Get(redeploy.UsageKey(name)).Value
	}
	return all
}

// verifyNewAccounts compares again each new account that has opened before the Raft log arrived. It
// does not block.
func (n *Node) verifyNewAccounts() {
	for _, a := range n.all {
		if a.manifest.Unverified() {
			_ = a.Tell(redeploy.Refresh) // the next review repeats it
		}
	}
}

// waiting returns the strategies of the account that wait for such a position, if it is on this node.
func (l *leftBehind) waiting() []redeploy.Outcome {
	all := slices.DeleteFunc(slices.Clone(l.a.manifest.Plan().Strategies), func(o redeploy.Outcome) bool { return len(o.Blocked) == 0 })
	if len(all) == 0 || !l.a.mayRun() {
		return nil
	}
	return all
}

func (l *leftBehind) warnings() (out []string) {
	for _, o := range l.waiting() {
		out = append(out, fmt.Sprintf("strategy %s may not enter %s in account %s until every strategy that loses it in "+
			"a deploy is flat, and its account runs with the new config file", o.Strategy, o.BlockedText(), o.Account))
	}
	return out
}
