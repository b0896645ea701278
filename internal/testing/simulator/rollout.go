package simulator

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
)

// settleFor is how long the operator waits after a member's start, or after a drain that has failed.
const settleFor = 5 * time.Second

// step is the restart of a member with another release, or a kill.
type step struct {
	Member   string
	To       stage
	IfStrict bool // the operator skips it unless the strict checks pass
	Kill     Fault
}

// steps returns those of the scenario's redeploy.
func (s Scenario) steps() (all []step) {
	members, d := s.members(), s.Deploy
	first := int(s.Seed) % len(members)
	members = slices.Concat(members[first:], members[:first])
	switch d.Course {
	case Corrected: // the operator goes on with the others for as long as the checks allow
		all = append(all, step{Member: members[0], To: mistaken})
		for _, id := range members[1:] {
			all = append(all, step{Member: id, To: intended, IfStrict: true})
		}
	case RolledBack:
		members = members[:min(d.Turn, len(members))]
	case Straight:
	}
	for _, id := range members {
		all = append(all, step{Member: id, To: intended})
	}
	if d.Course == RolledBack {
		for _, id := range slices.Backward(members) {
			all = append(all, step{Member: id, To: reverted})
		}
	}
	if d.Kill.Kind != 0 {
		all = slices.Insert(all, min(d.KillAfter, len(all)), step{Kill: d.Kill})
	}
	return all
}

// planner is what the operator consults during a rollout.
type planner interface {
	holdsPosition() bool
	plan(s step) plannedStep
}

// rollout is the progress of a redeploy.
type rollout struct {
	Deploy
	planner planner

	pending []step
	taken   []plannedStep
	stages  map[string]stage // of each member's next start
	tried   time.Duration    // when the first drain since the last step began, or 0
	since   time.Duration    // of the last step, or of the last time that another fault excused a wait
	next    time.Duration    // the earliest time of the next step
}

// restarting reports whether the member of the last step has yet to start.
func (r *rollout) restarting() bool {
	return len(r.taken) > 0 && r.taken[len(r.taken)-1].Started == forever
}

// redeploy advances the redeploy with an index. Only its own kill interrupts it.
func (o *outages) redeploy(ctx context.Context, i int, all []trouble, now time.Duration) {
	t, r := all[i], &o.rollout
	if now < r.next {
		return
	}
	if t.Phase == due {
		if r.Early && now < t.At+aimFor && !r.planner.holdsPosition() {
			o.faults.update(i, func(t *trouble, now time.Duration) { t.Begin = now })
			return
		}
		r.since = now
		o.faults.update(i, func(t *trouble, _ time.Duration) { t.Phase = active })
	}
	o.faults.update(i, func(t *trouble, now time.Duration) { t.End = now })
	if slices.ContainsFunc(all, func(x trouble) bool { return x.Phase == active && !x.Kind.Has(redeploys) }) {
		r.since = now
	}
	switch ready := o.victimOf(Failovers) != ""; {
	case r.restarting():
		o.cluster.Start(o.down)
		o.down = ""
		r.taken[len(r.taken)-1].Started = now
		r.since = now
		r.next = now + settleFor + r.Dwell
	case !ready && now <= r.since+postponeFor:
		r.next = now + settleFor
	case r.pending[0].Kill.Kind != 0:
		kill := trouble{Fault: r.pending[0].Kill, Phase: due, Begin: now}
		o.kill(o.faults.add(kill), kill, now)
		r.pending = r.pending[1:]
		r.next = now + kill.Lasts + settleFor
	default:
		o.tryStep(ctx, i, t.Kind, ready, now)
	}
	if len(r.pending) == 0 && !r.restarting() {
		o.end(i)
	}
}

// tryStep takes the plans of the next step, drains its member if the redeploy has drains, and shuts
// it down. The operator accepts the warnings, because the other oracles must hold even then.
func (o *outages) tryStep(ctx context.Context, i int, kind Traits, ready bool, now time.Duration) {
	r := &o.rollout
	s := r.planner.plan(r.pending[0])
	if s.IfStrict && !s.passes() {
		r.pending = r.pending[1:]
		return
	}
	r.tried = cmp.Or(r.tried, s.At)
	if ready && kind.Has(Drains) {
		request := control.DrainRequest{Reason: "redeploy", By: "ann", KeepStandby: true}
		_, drained, err := o.cluster.Process(s.Member).Admin.Drain(ctx, request)
		ready = drained && err == nil
	}
	if !ready && now <= r.since+postponeFor {
		r.next = now + settleFor
		return
	}
	s.Failed = s.At - r.tried
	s.Forced = !ready
	r.tried = 0
	o.down = s.Member
	o.faults.update(i, func(t *trouble, at time.Duration) {
		t.hit(at)
		if !ready {
			t.Stalled = now
		}
	})
	o.cluster.Stop(s.Member)
	o.faults.update(i, func(t *trouble, now time.Duration) { r.next = now + t.Lasts })
	r.stages[s.Member] = s.To
	r.taken = append(r.taken, s)
	r.pending = slices.DeleteFunc(r.pending, func(x step) bool { return x.Member == s.Member && x.To == s.To })
}
