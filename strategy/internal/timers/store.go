package timers

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file stores the timers, and resumes those of an earlier run.

// StoredTimer is the next occurrence of a timer, in wall time.
type StoredTimer struct {
	Due       market.Timestamp
	Period    time.Duration    // of Every, or the offset of a session timer
	FromStart bool             // OnStart set it
	At        market.Timestamp // the argument of an At in OnStart, which stays after the call

	Session, AtClose bool
	Calendar         string
	Fired            market.Timestamp // the previous occurrence, or 0; see also orphanMark and isEnded

	Reduces bool // it was overdue when a handler of past data set it
}

func CodeStoredTimer(c *coding.Coder, t *StoredTimer) {
	coding.Number(c, &t.Due)
	coding.Number(c, &t.Period)
	c.Bool(&t.FromStart)
	c.Bool(&t.Session)
	c.Bool(&t.AtClose)
	coding.Text(c, &t.Calendar)
	coding.Number(c, &t.Fired)
	coding.Number(c, &t.At)
	c.Bool(&t.Reduces)
}

func (t *StoredTimer) follows(r SessionRule) bool {
	return t.Session && t.Period == r.Offset && t.AtClose == r.AtClose && t.Calendar == r.calendar.String()
}

// timerStore holds the timers by key. Its maps are nil without Config.Commits.
type timerStore struct {
	inherited map[string]StoredTimer // at the last commit of an earlier run
	current   map[string]StoredTimer
	changed   map[string]bool // since the last commit, or else since the start
	late      map[string]bool // plain timers that were overdue at the start
	firedLate map[string]bool // timers that have had a late call
	lost      map[string]bool // dropped in the restart; see KeepsTimers
	restored  bool            // the strategy has the state that its timers expect
	held      bool            // see awaitsReset
}

// Load reads the stored timers, before OnStart.
func (ts *Set) Load(restored bool) {
	held := ts.run.Stored.Get(commit.Recovered) != nil
	ts.store = timerStore{
		inherited: map[string]StoredTimer{}, current: map[string]StoredTimer{},
		changed: map[string]bool{}, late: map[string]bool{}, firedLate: map[string]bool{}, lost: map[string]bool{},
		restored: restored, held: held,
	}
	ts.loadLost()
	for _, e := range ts.run.Stored.Under(commit.Timers) {
		t, ok := coding.DecodeEntry(ts.run.Config.Commits, e, CodeStoredTimer)
		switch key := e.Key[len(commit.Timers):]; {
		case !ok:
		case t.isEnded() && ts.run.KeepsTimers() && ts.bars.Wanted():
			ts.ended = append(ts.ended, key)
			if t.Fired != endedEarlier {
				ts.changes.note(key, t.Fired)
			}
			ts.store.changed[key] = true // or else the first commit would delete it
		case !ts.run.KeepsTimers() && !ts.run.SavesState && t.Period > 0 && !t.Session && !t.FromStart && ts.run.OrdersByTime():
			ts.store.lost[key] = true
		default:
			ts.store.inherited[key] = ts.orphans.load(key, t)
		}
	}
}

// note includes a timer in the next commit. The zero StoredTimer deletes it.
func (ts *Set) note(key string, t StoredTimer) {
	s := &ts.store
	if s.current == nil {
		return
	}
	if t == (StoredTimer{}) {
		delete(s.current, key)
	} else {
		s.current[key] = t
	}
	delete(s.late, key)
	delete(s.lost, key)
	s.changed[key] = true
	ts.run.Uncommitted.Need(run.CommitSoon)
}

// At implements Context.At. OnStart cannot repeat a call that the restored state reflects.
func (ts *Set) At(key string, at time.Time) {
	if !ts.admitsSet(key) {
		return
	}
	s, done := &ts.store, StoredTimer{At: market.StampOf(at)}
	if old, ok := s.inherited[key]; ok && ts.run.Startup.InOnStart() && s.restored && old == done {
		ts.note(key, done)
		return
	}
	if ts.run.Source.Replayed() && s.current != nil {
		ts.setInPast(key, done.At)
		return
	}
	ts.After(key, at.Sub(ts.run.Now))
	if t, ok := s.current[key]; ok && ts.run.Startup.InOnStart() {
		t.At = done.At
		s.current[key] = t
	}
}

// setInPast sets a timer for a handler of past data. If an earlier run has handled that data, the timer is
// set only if it was still pending.
func (ts *Set) setInPast(key string, due market.Timestamp) {
	switch old := ts.store.inherited[key]; {
	case ts.run.Repeating() && (ts.store.firedLate[key] || ts.store.lost[key]):
	case ts.run.Repeating() && old.Due != 0 && !old.Session:
		ts.resumeTick(key, &old)
	case ts.run.Repeating() && ts.run.Stored.Get(run.VersionKey) != nil && due <= market.StampOf(ts.run.Now):
		ts.Stop(key)
	default:
		ts.resumeTick(key, &StoredTimer{Due: due, Reduces: due <= market.StampOf(ts.run.Now)})
	}
}

func (ts *Set) noteSession(t *SessionTimer, fromStart bool, fired market.Timestamp) {
	if ts.store.current != nil {
		ts.note(t.Key, StoredTimer{t.Due, t.Offset, fromStart, 0, true, t.AtClose, t.calendar.String(), fired, false})
	}
}

// Save appends the timers that have changed since the last commit.
func (ts *Set) Save(changes []commit.Entry) []commit.Entry {
	if len(ts.store.changed) == 0 {
		return changes
	}
	for _, key := range slices.Sorted(maps.Keys(ts.store.changed)) {
		t, ok := ts.store.current[key]
		if at := ts.changes.at[key]; !ok && (at != 0 || ts.marksEnded()) {
			changes = ts.ended.add(key, at, changes)
			continue
		}
		ts.ended.remove(key)
		entry := commit.Entry{Key: commit.Timers + key}
		if ok && (ts.run.SavesState || t.Session || t.Period == 0 || !t.FromStart && ts.run.OrdersByTime()) {
			entry = coding.EncodeEntry(entry.Key, new(ts.orphans.stored(key, t)), CodeStoredTimer)
		}
		changes = append(changes, entry)
	}
	clear(ts.store.changed)
	return changes
}

// Resume sets the inherited timers. One that OnStart has set again keeps its stored time. A repeating
// timer that OnStart no longer sets is dropped, because new code may have renamed it.
func (ts *Set) Resume() {
	ts.ResumeOrphans()
	s := &ts.store
	for _, key := range slices.Sorted(maps.Keys(s.inherited)) {
		old, now := s.inherited[key], s.current[key]
		switch {
		case s.changed[key]:
			if s.restored && now.FromStart && !now.Session && !old.Session && now.Period == old.Period && old.Due != 0 && (old.At == now.At || old.At == 0) {
				ts.resumeTick(key, &old)
			}
		case old.Due == 0, old.FromStart && (old.Session || old.Period > 0):
		case old.Session:
			ts.resumeSession(key, &old)
		case s.restored, ts.continuesWithoutBars(key, &old):
			ts.resumeTick(key, &old)
		default:
			s.lost[key] = true
			ts.run.Log.Warn("a timer was dropped in the restart, because the strategy's state was not restored",
				"event", "timer", "key", key, "due", old.Due.String())
		}
	}
	ts.ScheduleSessions()
}

// continuesWithoutBars reports whether a timer of an older recording resumes without saved state,
// because the bars that would set it again are overdue.
func (ts *Set) continuesWithoutBars(key string, t *StoredTimer) bool {
	return ts.run.Startup.ReducesOnly() && !ts.run.SavesState && !ts.exec.MovesStop(Setting{key, t.Due})
}

// Pending returns the setting of a timer. Its due time is 0 if there is none.
func (ts *Set) Pending(key string) Setting { return Setting{key, ts.store.current[key].Due} }

// Dropped reports whether the earlier run had t pending, and this one has not taken it over.
// Call it after resume.
func (ts *Set) Dropped(t Setting) bool {
	return ts.store.inherited[t.Key].Due == t.Due && ts.Pending(t.Key) != t
}

func (ts *Set) resumeTick(key string, t *StoredTimer) {
	ts.set(Tick{key, ts.run.InstantOf(t.Due), t.Period})
	ts.note(key, *t)
	if t.Due <= market.StampOf(ts.run.Now) {
		ts.store.late[key] = true
	}
}

func (ts *Set) resumeSession(key string, t *StoredTimer) {
	for _, i := range ts.run.Instruments {
		if r := (SessionRule{key, t.Period, t.AtClose, ts.run.Config.Calendars[i]}); t.follows(r) {
			ts.addSession(r, ts.resumeFrom(r, market.StampOf(ts.run.Now)))
			return
		}
	}
}

// clockSkew is how far the clock of an earlier run may have been ahead.
const clockSkew = market.Timestamp(time.Minute)

// resumeFrom returns the time of the first occurrence of r that no run has handled, or else now.
func (ts *Set) resumeFrom(r SessionRule, now market.Timestamp) market.Timestamp {
	if old := ts.store.inherited[r.Key]; old.follows(r) && !ts.store.firedLate[r.Key] {
		return min(old.Due, now+clockSkew)
	}
	return now
}

// awaitsReset reports whether plain timers wait for the end of a suspension. Otherwise a recovered job
// would spend its steps on refused orders.
func (ts *Set) awaitsReset() bool {
	ts.store.held = ts.store.held && ts.run.Config.Gate(market.Instrument{}).Mode != risk.Open
	return ts.store.held
}

// onLateTick delivers a late timer once trading is allowed, after those that were due earlier. A repeating
// one waits for at most its period.
func (ts *Set) onLateTick(t Tick) error {
	s := &ts.store
	due, wait := s.current[t.Key].Due, time.Duration(0)
	if ts.gateAdmitsLate() {
		if ts.hasLateBefore(due) || ts.sessions.earliest(due, ts.awaitsGate) != nil {
			wait = time.Millisecond
		}
	} else if t.period == 0 || time.Duration(ts.run.Instant-ts.run.Startup.ReadySince()) < t.period {
		wait = run.PollEvery
	}
	if wait > 0 {
		ts.Postpone(t, wait)
		return nil
	}
	return ts.fireLate(t)
}

// sessionPassedSince reports whether a whole session lies between at and now.
func (ts *Set) sessionPassedSince(at time.Time) bool {
	if len(ts.run.Instruments) == 0 {
		return false
	}
	cal := ts.run.Config.Calendars[ts.run.Instruments[0]]
	session := cal.Next(at)
	if session.Open.Before(at) {
		session = cal.Next(session.Close)
	}
	return !ts.run.Now.Before(session.Close)
}

func (ts *Set) hasLateBefore(due market.Timestamp) bool {
	for key := range ts.store.late {
		if ts.store.current[key].Due < due {
			return true
		}
	}
	return false
}

// admitsLate logs a timer that was due before the start, and reports whether to deliver it.
func (ts *Set) admitsLate(t *Call, due market.Timestamp) bool {
	if ts.store.firedLate[t.Key] && ts.run.Startup.CatchingUp() && !ts.bars.AfterCrash() { // each missed bar may set it again
		return true
	}
	ts.store.firedLate[t.Key] = true
	log := ts.run.Log.With("event", "timer", "key", t.Key, "due", due.String(), "missed", t.Missed)
	switch {
	case !ts.attempt("timer " + t.Key + " " + strconv.FormatInt(int64(due), 10)):
		log.Error("a timer is skipped, because the strategy has crashed on it twice")
		return false
	case ts.run.Origin == run.FromExpired:
		log.Warn("a timer was due while the strategy was down, and is so late that it can only reduce positions")
	default:
		log.Info("a timer was due while the strategy was down")
	}
	return true
}

// LostAtClose reports whether e shows that the restart kept an order of an AtClose timer from the venue.
func (ts *Set) LostAtClose(e *orders.Event) bool {
	lost := e.Reason == orders.ReasonAbsent || e.Reason == orders.ReasonUnsent || e.Reason == orders.ReasonFenced
	lost = e.Kind == orders.EventUnsent || lost && (e.Kind == orders.EventRefused || e.Kind == orders.EventRejected)
	if !lost || blotter.AboutRequest(e) || e.Of != (risk.Cause{}) {
		return false
	}
	for key, old := range ts.store.inherited {
		if old.AtClose && orderkey.Root(e.Cause[:]) == orderkey.MomentRoot(0, orderkey.OfTimer, key, int64(old.Fired)) {
			return true
		}
	}
	return false
}

func CodeTick(c *coding.Coder, t *Tick) {
	coding.Text(c, &t.Key)
	coding.Number(c, &t.due)
	coding.Number(c, &t.period)
}
