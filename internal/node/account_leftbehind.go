package node

import (
	"slices"
	"time"

	"github.com/failshut/failshut/internal/node/redeploy"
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
		l.record = l.deployment.UsageRecord(l.a.ID(), f.left, usageView{n}.recordLimit())
		l.encoded = f
	}
	l.writer.write(n, time.Duration(n.sys.Mono()), redeploy.UsageKey(l.a.ID()), l.record)
}

// ofOthers implements redeploy.KeeperConfig.Others.
func (l *leftBehind) ofOthers() redeploy.Others {
	return usageView{l.a.n}.othersThan(l.deployment, l.a.ID())
}

// verifyAccounts compares again each account that has opened before the Raft log arrived. It
// does not block.
func (n *Node) verifyAccounts() {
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
		out = append(out, o.WaitText())
	}
	return out
}
