package simulator

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

const (
	account market.Account = "A1"

	// fenceAfter is how long the runbook tells operators to wait before they fence a node.
	fenceAfter = time.Minute
	// postponeFor bounds the wait of a kill for a cluster that can survive it, and of a panic for a handler.
	postponeFor = 3 * time.Minute
	// cancelWithin is how long a severe panic waits for a handler that cancels a stop.
	cancelWithin = time.Minute
)

// outages causes the faults of processes. Only one member is down at a time, and an owner fails only while
// its standbys are in sync, because anything else needs an operator by design.
type outages struct {
	cluster *nodetest.Cluster
	faults  *injector
	log     *strategyLog
	fences  bool // the venue needs an operator fence

	down    string // the member, or ""
	fenced  bool
	rollout rollout
}

// step starts and ends the outages that are due.
func (o *outages) step(ctx context.Context, now time.Duration) error {
	all := o.faults.current()
	rolling := slices.IndexFunc(all, func(t trouble) bool {
		return t.Kind.Has(redeploys) && (t.Phase == active || t.Phase == due && o.down == "")
	})
	for i, t := range all {
		switch {
		case t.Phase == due && t.Kind == Panics:
			o.armPanic(i, all)
		case t.Phase == active && t.Kind == Panics && now > t.Begin+postponeFor: // no handler runs
			o.log.armPanic(nil)
			o.end(i)
		case i == rolling:
			o.redeploy(ctx, i, all, now)
		case t.Phase == due && rolling < 0 && t.Kind.Has(Kills|Failovers):
			o.kill(i, t, now)
		case t.Phase == active && t.Kind.Has(Kills|Failovers):
			if err := o.recover(i, t, now); err != nil {
				return err
			}
		}
	}
	return nil
}

func (o *outages) armPanic(i int, all []trouble) {
	if slices.ContainsFunc(all, func(t trouble) bool { return t.Kind == Panics && t.Phase == active }) {
		return
	}
	all[i].Phase = active
	o.faults.update(i, func(t *trouble, _ time.Duration) { t.Phase = active })
	p := &armedPanic{notify: func() {
		o.faults.update(i, func(t *trouble, now time.Duration) {
			t.Phase = over
			t.Begin = now
			t.End = now
			t.hit(now)
		})
	}}
	if all[i].Severe {
		p.cancelUntil = all[i].Begin + cancelWithin
	}
	o.log.armPanic(p)
}

func (o *outages) kill(i int, t trouble, now time.Duration) {
	victim := o.victimOf(t.Kind)
	if victim == "" {
		if now > t.Begin+postponeFor {
			o.end(i)
		}
		return
	}
	o.faults.update(i, func(t *trouble, now time.Duration) {
		t.Phase = active
		t.End = now + t.Lasts
		t.hit(now)
	})
	o.down = victim
	o.fenced = false
	o.cluster.Kill(victim)
}

// victimOf returns the member to kill, or "" if the kill must wait.
func (o *outages) victimOf(kind Traits) string {
	members := o.cluster.Members
	if o.down != "" {
		return ""
	}
	if len(members) == 1 {
		return members[0]
	}
	owner := o.cluster.Owner(account)
	switch {
	case owner == nil || len(owner.Risk.Standbys(account, nil).InSync) < len(members)-1:
		return ""
	case kind == Failovers:
		return owner.ID
	}
	return members[(slices.Index(members, owner.ID)+1)%len(members)]
}

// recover fences the member that is down, and starts it again when its time has come. After a severe
// failover it stays down, once another has its account.
func (o *outages) recover(i int, t trouble, now time.Duration) error {
	forGood := t.Kind == Failovers && t.Severe
	if t.Kind == Failovers && o.fences && !o.fenced && now >= t.FirstHit+fenceAfter {
		err := o.cluster.Fence(account, o.down)
		// Without a Raft leader the command is refused, and the next step repeats it.
		if err != nil && !strings.Contains(err.Error(), risk.ErrNotAppended.Error()) {
			return err
		}
		o.fenced = err == nil
	}
	switch {
	case forGood && (o.fenced || !o.fences):
		o.end(i)
	case !forGood && now >= t.End:
		o.cluster.Start(o.down)
		o.down = ""
		o.end(i)
	}
	return nil
}

func (o *outages) end(i int) {
	o.faults.update(i, func(t *trouble, now time.Duration) {
		t.Phase = over
		t.End = now
	})
}
