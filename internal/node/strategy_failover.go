package node

import (
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/util/fitness"
)

// failovers tells the first run of a strategy after a failover from its later runs, which an operator's
// change may have caused. It is safe for concurrent use.
type failovers struct {
	since   time.Time     // the start of this process, which may have another build than the one before
	settled atomic.Uint64 // the Index of the latest change after which a run has committed
	planned atomic.Value  // the redeploy.State of the latest plan that an operator could see; nil before the first
}

// planAtStart takes each periodic comparison of a standby. Only the first counts, because that is what
// `config check` has shown for this start.
func (f *failovers) planAtStart(s redeploy.State) { f.planned.CompareAndSwap(nil, s) }

// planShown takes the plan of a drain.
func (f *failovers) planShown(s redeploy.State) { f.planned.Store(s) }

// notePlan passes to note what p says of each strategy's state.
func (ss *strategies) notePlan(p redeploy.Plan, note func(*failovers, redeploy.State)) {
	for i := range p.Strategies {
		o := &p.Strategies[i]
		if s := ss.in(o.Account, o.Strategy); s != nil {
			note(&s.failovers, o.State)
		}
	}
}

// isIntended reports whether an operator has accepted a loss of the state in c. Nobody asks for a yield
// to the settings in force, so a plan must have named the loss. Before any plan, the yield is part of
// this process's start.
func (f *failovers) isIntended(c *fitness.Change) bool {
	planned := f.planned.Load()
	return c.ByOperator() || c.ForConfig() && (planned == nil || planned == redeploy.Discarded)
}

// follows reports whether no run has committed since the change of owner c, which may be nil, and no
// operator has intended that change.
func (f *failovers) follows(c *fitness.Change) bool {
	if c == nil || f.isIntended(c) || c.Index == f.settled.Load() {
		return false
	}
	at, err := time.Parse(time.RFC3339Nano, c.At)
	return err != nil || !at.Before(f.since)
}

// settle takes the first commit of a run after c, which may be nil.
func (f *failovers) settle(c *fitness.Change) {
	f.planned.Store(redeploy.Kept) // the earlier plans were about another state
	if c != nil {
		f.settled.Store(c.Index)
	}
}
