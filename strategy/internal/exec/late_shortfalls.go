package exec

import (
	"maps"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file keeps reporting positions that differ from what the strategy meant to hold, where no
// order is under way to correct that. Such a shortfall is stored, and each start reports it again,
// so that its page outlasts the process.

// unbalancedKey holds the shortfalls. Like an entry under run.OpeningKeys, an earlier release logs
// and deletes it.
const unbalancedKey = commit.Targets + "unbalanced"

// endedTimerLost is the reason of a shortfall that a timer may have left; see ReportLostTimer.
const endedTimerLost = "timer_lost"

// shortfall is an entry that a late Rebalance has left out, while its exits went ahead, or a
// position whose exit may have been lost with a timer.
type shortfall struct {
	qty       market.Qty // the position that was asked for
	remainder market.Qty // only its sign counts; 0 if the weight was never sized
	since     market.Timestamp
	lostTimer bool
}

// reachedIn reports whether other orders have made up for s.
func (s shortfall) reachedIn(rs *run.State, i market.Instrument) bool {
	// After a lost timer, a remainder that is too small to trade counts as closed.
	position := rs.WithoutDust(rs.Blotter.FullPosition(i)).Qty
	if !s.lostTimer {
		position = rs.Blotter.Position(i)
	}
	return s.remainder > 0 && position >= s.qty || s.remainder < 0 && position <= s.qty
}

// shortfalls keeps and reports each shortfall until its position is reached; see also onTarget. It
// sends no orders.
type shortfalls struct {
	report  *request.Reporter
	of      map[market.Instrument]shortfall
	changed bool // since the last commit
}

func (u *shortfalls) any() bool { return len(u.of) > 0 }

// awaitsExit reports whether the shortfall in i is that of a lost timer, which no other replaces.
func (u *shortfalls) awaitsExit(i market.Instrument) bool { return u.of[i].lostTimer }

// add records the status t, which has Unbalanced set. The caller publishes it.
func (u *shortfalls) add(rs *run.State, t *request.Status) {
	if u.of == nil {
		u.of = map[market.Instrument]shortfall{}
	}
	u.of[t.Instrument] = shortfall{t.Qty, t.Remainder, market.StampOf(t.Since), t.Reason == endedTimerLost}
	u.changed = true
	rs.Uncommitted.Need(run.CommitAfterOrders)
}

// end removes the shortfall in i, if there is one.
func (u *shortfalls) end(rs *run.State, i market.Instrument) {
	if _, ok := u.of[i]; ok {
		u.publish(rs, i, request.Ended)
		delete(u.of, i)
		u.changed = true
		rs.Uncommitted.Need(run.CommitAfterOrders)
	}
}

// onTarget ends the shortfall in i, because a new target replaces it. That of a lost timer stays,
// since the target may not close the position.
func (u *shortfalls) onTarget(rs *run.State, i market.Instrument) {
	if !u.awaitsExit(i) {
		u.end(rs, i)
	}
}

// onPosition follows a possible change of the position in i.
func (u *shortfalls) onPosition(rs *run.State, i market.Instrument) {
	if s, ok := u.of[i]; ok && s.reachedIn(rs, i) {
		u.end(rs, i)
	}
}

func (u *shortfalls) publish(rs *run.State, i market.Instrument, state request.State) {
	s := u.of[i]
	reason := request.EndedLate
	if s.lostTimer {
		reason = endedTimerLost
	}
	u.report.Status(request.Status{
		Instrument: i, State: state, Qty: s.qty, Remainder: s.qty - rs.Blotter.Position(i), Reason: reason,
		Since: s.since.Time(), Exit: s.lostTimer, Hedge: !s.lostTimer, Unbalanced: true,
	})
}

// restate converts the shortfall in the instrument of a to the new units.
func (u *shortfalls) restate(rs *run.State, a market.CorporateAction) {
	s, ok := u.of[a.Instrument]
	if !ok {
		return
	}
	s.qty = a.Qty(s.qty)
	u.of[a.Instrument] = s
	u.changed = true
	rs.Uncommitted.Need(run.CommitAfterOrders)
	if !s.reachedIn(rs, a.Instrument) {
		u.publish(rs, a.Instrument, request.Unreached)
	}
}

// load reports the stored shortfalls again. An operator's command that would have ended a waiting
// target meanwhile ends them too. One that looks reached is kept until resume, because the catch-up
// may still restate it for a split.
func (u *shortfalls) load(rs *run.State) {
	entry := commit.Entry{Key: unbalancedKey, Value: rs.Stored.Get(unbalancedKey)}
	u.of, u.changed = coding.DecodeEntry(rs.Config.Commits, entry, codeShortfalls)
	maps.DeleteFunc(u.of, func(i market.Instrument, s shortfall) bool {
		_, configured := rs.Indexes[i]
		return !configured || rs.EndedByOperator(i, s.since)
	})
	for _, i := range rs.Instruments {
		if s, ok := u.of[i]; ok && !s.reachedIn(rs, i) {
			u.publish(rs, i, request.Unreached)
		}
	}
}

// resume ends the shortfalls that were made up for before the end of a catch-up.
func (u *shortfalls) resume(rs *run.State) {
	for _, i := range rs.Instruments {
		u.onPosition(rs, i)
	}
}

// save appends the entry if it has changed.
func (u *shortfalls) save(changes []commit.Entry) []commit.Entry {
	if !u.changed {
		return changes
	}
	u.changed = false
	if !u.any() {
		return append(changes, commit.Entry{Key: unbalancedKey})
	}
	return append(changes, coding.EncodeEntry(unbalancedKey, &u.of, codeShortfalls))
}

func codeShortfalls(c *coding.Coder, all *map[market.Instrument]shortfall) {
	coding.Table(c, all, market.Instrument.Compare, (*coding.Coder).Instrument, func(c *coding.Coder, s *shortfall) {
		coding.Number(c, &s.qty)
		coding.Number(c, &s.remainder)
		coding.Number(c, &s.since)
		c.Bool(&s.lostTimer)
	})
}
