package timers

import (
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file stores the timers, and resumes those of an earlier run.
//
// markChanged records each change, and Save adds the changed timers to a commit. At a start, Load
// reads them into timerStore.inherited, and Resume sets those that still apply.

// storedTimer is the next occurrence of a timer, in wall time.
type storedTimer struct {
	due       market.Timestamp // 0 once the timer has ended
	period    time.Duration    // of Every, or the offset of a session timer
	fromStart bool             // OnStart set it
	at        market.Timestamp // the argument of an At in OnStart, which stays after the call

	session, atClose bool             // it is a session timer; it is one of AtClose
	calendar         string           // the name of a session timer's calendar
	fired            market.Timestamp // the previous occurrence, or 0; see also orphanMark and isEnded

	reduces bool // it was overdue when a handler of past data set it
}

func codeStoredTimer(c *coding.Coder, t *storedTimer) {
	coding.Number(c, &t.due)
	coding.Number(c, &t.period)
	c.Bool(&t.fromStart)
	c.Bool(&t.session)
	c.Bool(&t.atClose)
	coding.Text(c, &t.calendar)
	coding.Number(c, &t.fired)
	coding.Number(c, &t.at)
	c.Bool(&t.reduces)
}

// matches reports whether t is an occurrence of r.
func (t *storedTimer) matches(r SessionRule) bool {
	return t.session && t.period == r.Offset && t.atClose == r.AtClose && t.calendar == r.calendar.String()
}

// timerStore holds the timers by key. Its maps are nil unless the run commits its state.
type timerStore struct {
	inherited map[string]storedTimer // at the last commit of an earlier run
	current   map[string]storedTimer // of this run
	changed   map[string]bool        // since the last commit, or else since the start
	late      map[string]bool        // plain timers that were overdue at the start
	firedLate map[string]bool        // timers that have had a late call
	lost      map[string]bool        // dropped in the restart; see keepsTimers
	restored  bool                   // the strategy has the state that its timers expect
	held      bool                   // plain timers wait for an operator's reset; see awaitsReset
}

// Load reads the stored timers, before OnStart. restored is set if the strategy has its saved state
// back.
func (ts *Set) Load(restored bool) {
	held := ts.run.Stored.Get(commit.Recovered) != nil
	ts.store = timerStore{
		inherited: map[string]storedTimer{}, current: map[string]storedTimer{},
		changed: map[string]bool{}, late: map[string]bool{}, firedLate: map[string]bool{}, lost: map[string]bool{},
		restored: restored, held: held,
	}
	ts.loadLost()
	for _, e := range ts.run.Stored.Under(commit.Timers) {
		t, ok := coding.DecodeEntry(ts.run.Config.Commits, e, codeStoredTimer)
		switch key := e.Key[len(commit.Timers):]; {
		case !ok:
		// A tombstone (ended.go) matters only if bars are replayed. Its time keeps a late bar from
		// setting the timer again.
		case t.isEnded() && keepsTimers(ts.run) && ts.bars.Wanted():
			ts.ended = append(ts.ended, key)
			if t.fired != endedEarlier {
				ts.changes.note(key, t.fired)
			}
			ts.store.changed[key] = true // or else the first commit would delete it
		// Under the rules of an older recording, a strategy without saved state loses the repeating
		// timers that it has set after OnStart.
		case !keepsTimers(ts.run) && !ts.run.SavesState && t.period > 0 && !t.session &&
			!t.fromStart && ts.run.OrdersByTime():
			ts.store.lost[key] = true
		default:
			ts.store.inherited[key] = ts.orphans.load(key, t)
		}
	}
}

// markChanged includes a timer in the next commit. The zero storedTimer deletes it.
func (ts *Set) markChanged(key string, t storedTimer) {
	s := &ts.store
	if s.current == nil {
		return
	}
	if t == (storedTimer{}) {
		delete(s.current, key)
	} else {
		s.current[key] = t
	}
	delete(s.late, key)
	delete(s.lost, key)
	s.changed[key] = true
	ts.run.Uncommitted.Need(run.CommitSoon)
}

// noteSession includes t in the next commit. fired is the previous occurrence.
func (ts *Set) noteSession(t *SessionTimer, fromStart bool, fired market.Timestamp) {
	if ts.store.current != nil {
		ts.markChanged(t.Key, storedTimer{
			due: t.Due, period: t.Offset, fromStart: fromStart,
			session: true, atClose: t.AtClose, calendar: t.calendar.String(), fired: fired,
		})
	}
}

// Save appends the timers that have changed since the last commit.
func (ts *Set) Save(changes []commit.Entry) []commit.Entry {
	if len(ts.store.changed) == 0 {
		return changes
	}
	for _, key := range slices.Sorted(maps.Keys(ts.store.changed)) {
		t, ok := ts.store.current[key]
		// An ended timer leaves a tombstone if a late or replayed bar could set it again.
		if at := ts.changes.at[key]; !ok && (at != 0 || ts.marksEnded()) {
			changes = ts.ended.add(key, at, changes)
			continue
		}
		ts.ended.remove(key)
		entry := commit.Entry{Key: commit.Timers + key}
		// Without saved state, a repeating timer of OnStart is not stored, because each start sets
		// it again. An entry without a value is a deletion.
		if ok && (ts.run.SavesState || t.session || t.period == 0 || !t.fromStart && ts.run.OrdersByTime()) {
			entry = coding.EncodeEntry(entry.Key, new(ts.orphans.stored(key, t)), codeStoredTimer)
		}
		changes = append(changes, entry)
	}
	clear(ts.store.changed)
	return changes
}

// Resume sets the timers of the earlier run. One that OnStart has set again keeps its stored time.
// A repeating timer that OnStart no longer sets is dropped, because new code may have renamed it.
func (ts *Set) Resume() {
	ts.ResumeOrphans()
	s := &ts.store
	for _, key := range slices.Sorted(maps.Keys(s.inherited)) {
		old, now := s.inherited[key], s.current[key]
		switch {
		case s.changed[key]: // this run has set or stopped it
			// Keep the stored time if the state is back and OnStart has set the same plain timer as
			// is pending: one with the same period, and the same argument if both are of At.
			if s.restored && now.fromStart && !now.session && !old.session &&
				now.period == old.period && old.due != 0 && (old.at == now.at || old.at == 0) {
				ts.resumeTick(key, &old)
			}
		case old.due == 0, old.fromStart && (old.session || old.period > 0): // it is over, or OnStart no longer sets it
		case old.session:
			ts.resumeSession(key, &old)
		case s.restored, ts.continuesWithoutBars(key, &old):
			ts.resumeTick(key, &old)
		default:
			s.lost[key] = true
			ts.run.Log.Warn("a timer was dropped in the restart, because the strategy's state was not restored",
				"event", "timer", "key", key, "due", old.due.String())
		}
	}
	ts.ScheduleSessions()
}

// continuesWithoutBars reports whether a timer of an older recording resumes without saved state,
// because the bars that would set it again are overdue.
func (ts *Set) continuesWithoutBars(key string, t *storedTimer) bool {
	return ts.run.Startup.ReducesOnly() && !ts.run.SavesState && !ts.exec.MovesStop(Setting{key, t.due})
}

// Dropped reports whether the earlier run had t pending, and this one has not resumed it. Call it
// after Resume.
func (ts *Set) Dropped(t Setting) bool {
	return ts.store.inherited[t.Key].due == t.Due && ts.Pending(t.Key) != t
}

// resumeTick sets a plain timer from its stored form, and marks it as late if its time has passed.
func (ts *Set) resumeTick(key string, t *storedTimer) {
	ts.set(Tick{key, ts.run.InstantOf(t.due), t.period})
	ts.markChanged(key, *t)
	if t.due <= market.StampOf(ts.run.Now) {
		ts.store.late[key] = true
	}
}

// resumeSession sets a stored session timer again, if an instrument still has its calendar.
func (ts *Set) resumeSession(key string, t *storedTimer) {
	for _, i := range ts.run.Instruments {
		if r := (SessionRule{key, t.period, t.atClose, ts.run.Config.Calendars[i]}); t.matches(r) {
			ts.addSession(r, ts.resumeFrom(r, market.StampOf(ts.run.Now)))
			return
		}
	}
}

// clockSkew is how far the clock of an earlier run may have been ahead.
const clockSkew = market.Timestamp(time.Minute)

// resumeFrom returns the time of the first occurrence of r that no run has handled, or else now.
func (ts *Set) resumeFrom(r SessionRule, now market.Timestamp) market.Timestamp {
	if old := ts.store.inherited[r.Key]; old.matches(r) && !ts.store.firedLate[r.Key] {
		return min(old.due, now+clockSkew)
	}
	return now
}
