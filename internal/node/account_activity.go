package node

import (
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node/activitylog"
	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// observeActivity passes the state of each account to its Keeper. The lease holder calls it after
// it has published a status.
func (n *Node) observeActivity(now risk.Reading) {
	if n.env.NoCommits {
		return
	}
	status := n.Risk.Status()
	for _, a := range n.all {
		o := activitylog.Observation{
			At: market.Timestamp(now.Wall), Granted: a.granted(), Registered: status.Incarnation != 0,
			Mode: risk.Closed, Reason: risk.CodeNoAccount,
		}
		for i := range status.Accounts {
			if s := &status.Accounts[i]; s.Account == a.ID() {
				o.Mode = s.Mode
				o.LastLease = s.VacantSince
				if len(s.Why) > 0 {
					o.Reason = s.Why[0].Code
				}
			}
		}
		a.activity.Observe(o)
	}
}

// lapseRecorder returns the value of strategy.Events.RecordLapse.
func (n *Node) lapseRecorder(p *nodeplan.StrategyPlan) func(activity.Lapse) {
	if n.env.NoCommits {
		return nil
	}
	return func(l activity.Lapse) {
		if a := n.AccountOf(n.plan.AccountFor(p, l.Instrument)); a != nil {
			a.activity.Lapsed(l)
		}
	}
}
