package strategy

import (
	"maps"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
)

// unbalancedKey holds the shortfalls. Like an entry under openingKeys, an earlier release logs and deletes it.
const unbalancedKey = commit.Targets + "unbalanced"

// endedTimerLost is the reason of a shortfall that a timer may have left; see timers_lost.go.
const endedTimerLost = "timer_lost"

// shortfall is an entry that a late Rebalance has left out, while its exits went ahead, or a
// position whose exit may have been lost with a timer.
type shortfall struct {
	qty       market.Qty // the position that was asked for
	remainder market.Qty // 0 if the weight was never sized
	since     market.Timestamp
	lostTimer bool
}

// reachedIn reports whether other orders have made up for s.
func (s shortfall) reachedIn(run *runState, i market.Instrument) bool {
	position := run.withoutDust(run.blotter.fullPosition(i)).Qty
	if !s.lostTimer {
		position = run.blotter.position(i)
	}
	return s.remainder > 0 && position >= s.qty || s.remainder < 0 && position <= s.qty
}

// unbalanced keeps and reports each shortfall until its position is reached; see also onTarget. It
// sends no orders.
type unbalanced struct {
	of      map[market.Instrument]shortfall
	changed bool // since the last commit
}

func (u *unbalanced) any() bool { return len(u.of) > 0 }

// awaitsExit reports whether the shortfall in i is that of a lost timer, which no other replaces.
func (u *unbalanced) awaitsExit(i market.Instrument) bool { return u.of[i].lostTimer }

// add takes a status with Unbalanced, which the caller publishes.
func (u *unbalanced) add(run *runState, t *TargetStatus) {
	if u.of == nil {
		u.of = map[market.Instrument]shortfall{}
	}
	u.of[t.Instrument] = shortfall{t.Qty, t.Remainder, market.StampOf(t.Since), t.Reason == endedTimerLost}
	u.changed = true
	run.uncommitted.need(commitAfterOrders)
}

// end removes the shortfall in i, if there is one.
func (u *unbalanced) end(run *runState, i market.Instrument) {
	if _, ok := u.of[i]; ok {
		u.publish(run, i, TargetEnded)
		delete(u.of, i)
		u.changed = true
		run.uncommitted.need(commitAfterOrders)
	}
}

// onTarget follows a target in i. That takes the place of a purchase, but may not close a position.
func (u *unbalanced) onTarget(run *runState, i market.Instrument) {
	if !u.awaitsExit(i) {
		u.end(run, i)
	}
}

// onPosition follows a possible change of the position in i.
func (u *unbalanced) onPosition(run *runState, i market.Instrument) {
	if s, ok := u.of[i]; ok && s.reachedIn(run, i) {
		u.end(run, i)
	}
}

func (u *unbalanced) publish(run *runState, i market.Instrument, state TargetState) {
	if f, s := run.cfg.Events.Target, u.of[i]; f != nil {
		reason := endedLate
		if s.lostTimer {
			reason = endedTimerLost
		}
		f(run.cfg.Name, TargetStatus{
			Instrument: i, State: state, Qty: s.qty, Remainder: s.qty - run.blotter.position(i), Reason: reason,
			Since: s.since.Time(), Exit: s.lostTimer, Hedge: !s.lostTimer, Unbalanced: true,
		})
	}
}

// load reports the stored shortfalls again. What would have ended a waiting target meanwhile ends them too.
func (u *unbalanced) load(run *runState) {
	entry := commit.Entry{Key: unbalancedKey, Value: run.stored.Get(unbalancedKey)}
	u.of, u.changed = decodeEntry(run, entry, (*coder).shortfalls)
	maps.DeleteFunc(u.of, func(i market.Instrument, s shortfall) bool {
		_, mine := run.places[i]
		return !mine || s.reachedIn(run, i) || run.endedByOperator(i, s.since)
	})
	for _, i := range run.instruments {
		if _, ok := u.of[i]; ok {
			u.publish(run, i, TargetUnreached)
		}
	}
}

// save appends the entry if it has changed.
func (u *unbalanced) save(changes []commit.Entry) []commit.Entry {
	if !u.changed {
		return changes
	}
	u.changed = false
	if !u.any() {
		return append(changes, commit.Entry{Key: unbalancedKey})
	}
	return append(changes, encodeEntry(unbalancedKey, &u.of, (*coder).shortfalls))
}

func (c *coder) shortfalls(all *map[market.Instrument]shortfall) {
	table(c, all, market.Instrument.Compare, (*coder).instrument, func(c *coder, s *shortfall) {
		number(c, &s.qty)
		number(c, &s.remainder)
		number(c, &s.since)
		c.Bool(&s.lostTimer)
	})
}
