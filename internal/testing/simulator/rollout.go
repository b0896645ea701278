package simulator

import (
	"context"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
)

// settleFor is how long the operator waits after a member's start, or after a drain that has failed.
const settleFor = 5 * time.Second

// rollout is the progress of a redeploy, which restarts each member in turn.
type rollout struct {
	pending  []string        // the members that have yet to stop
	deployed map[string]bool // those that have the new release
	since    time.Duration   // of the last step, or of the last time that another fault excused a wait
	next     time.Duration   // the earliest time of the next step
}

// redeploy takes the next step of the redeploy with an index. No kill interrupts it.
func (o *outages) redeploy(ctx context.Context, i int, all []trouble, now time.Duration) {
	t, r := all[i], &o.rollout
	if now < r.next {
		return
	}
	if t.Phase == due {
		r.since = now
		o.faults.update(i, func(t *trouble, _ time.Duration) { t.Phase = active })
	}
	o.faults.update(i, func(t *trouble, now time.Duration) { t.End = now })
	if slices.ContainsFunc(all, func(x trouble) bool { return x.Phase == active && !x.Kind.Has(redeploys) }) {
		r.since = now
	}
	switch {
	case o.down != "":
		o.cluster.Start(o.down)
		o.down = ""
		r.since = now
		r.next = now + settleFor
		if len(r.pending) == 0 {
			o.end(i)
		}
	case o.mayStop(ctx, r.pending[0], t.Kind):
		o.stopNext(i, 0)
	case now > r.since+postponeFor:
		o.stopNext(i, now)
	default:
		r.next = now + settleFor
	}
}

// mayStop reports whether the cluster is ready for a member's stop, after its drain if the redeploy
// has one.
func (o *outages) mayStop(ctx context.Context, member string, kind Traits) bool {
	if o.victimOf(Failovers) == "" {
		return false
	}
	if !kind.Has(Drains) {
		return true
	}
	request := control.DrainRequest{Reason: "redeploy", By: "ann", KeepStandby: true}
	_, drained, err := o.cluster.Process(member).Admin.Drain(ctx, request)
	return drained && err == nil
}

// stopNext shuts the next member down. stalled is the time at which the wait for that was given up,
// or 0.
func (o *outages) stopNext(i int, stalled time.Duration) {
	r := &o.rollout
	o.down = r.pending[0]
	r.pending = r.pending[1:]
	o.faults.update(i, func(t *trouble, now time.Duration) {
		t.hit(now)
		t.Stalled = max(t.Stalled, stalled)
	})
	o.cluster.Stop(o.down)
	r.deployed[o.down] = true
	o.faults.update(i, func(t *trouble, now time.Duration) { r.next = now + t.Lasts })
}
