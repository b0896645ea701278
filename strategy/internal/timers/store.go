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

// storedTimer is the next occurrence of a timer, in wall time.
type storedTimer struct {
	due       market.Timestamp
	period    time.Duration    // of Every, or the offset of a session timer
	fromStart bool             // OnStart set it
	at        market.Timestamp // the argument of an At in OnStart, which stays after the call

	session, atClose bool
	calendar         string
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

func (t *storedTimer) follows(r SessionRule) bool {
	return t.session && t.period == r.Offset && t.atClose == r.AtClose && t.calendar == r.calendar.String()
}

// timerStore holds the timers by key. Its maps are nil without Config.Commits.
type timerStore struct {
	inherited map[string]storedTimer // at the last commit of an earlier run
	current   map[string]storedTimer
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
		inherited: map[string]storedTimer{}, current: map[string]storedTimer{},
		changed: map[string]bool{}, late: map[string]bool{}, firedLate: map[string]bool{}, lost: map[string]bool{},
		restored: restored, held: held,
	}
	ts.loadLost()
	for _, e := range ts.run.Stored.Under(commit.Timers) {
		t, ok := coding.DecodeEntry(ts.run.Config.Commits, e, codeStoredTimer)
		switch key := e.Key[len(commit.Timers):]; {
		case !ok:
		case t.isEnded() && keepsTimers(ts.run) && ts.bars.Wanted():
			ts.ended = append(ts.ended, key)
			if t.fired != endedEarlier {
				ts.changes.note(key, t.fired)
			}
			ts.store.changed[key] = true // or else the first commit would delete it
		case !keepsTimers(ts.run) && !ts.run.SavesState && t.period > 0 && !t.session && !t.fromStart && ts.run.OrdersByTime():
			ts.store.lost[key] = true
		default:
			ts.store.inherited[key] = ts.orphans.load(key, t)
		}
	}
}

// note includes a timer in the next commit. The zero storedTimer deletes it.
func (ts *Set) note(key string, t storedTimer) {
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

// At implements Context.At. OnStart cannot repeat a call that the restored state reflects.
func (ts *Set) At(key string, at time.Time) {
	if !ts.admitsSet(key) {
		return
	}
	s, done := &ts.store, storedTimer{at: market.StampOf(at)}
	if old, ok := s.inherited[key]; ok && ts.run.Startup.InOnStart() && s.restored && old == done {
		ts.note(key, done)
		return
	}
	if ts.run.Source.Replayed() && s.current != nil {
		ts.setInPast(key, done.at)
		return
	}
	ts.After(key, at.Sub(ts.run.Now))
	if t, ok := s.current[key]; ok && ts.run.Startup.InOnStart() {
		t.at = done.at
		s.current[key] = t
	}
}

// setInPast sets a timer for a handler of past data. If an earlier run has handled that data, the timer is
// set only if it was still pending.
func (ts *Set) setInPast(key string, due market.Timestamp) {
	switch old := ts.store.inherited[key]; {
	case ts.run.Repeating() && (ts.store.firedLate[key] || ts.store.lost[key]):
	case ts.run.Repeating() && old.due != 0 && !old.session:
		ts.resumeTick(key, &old)
	case ts.run.Repeating() && ts.run.Stored.Get(run.VersionKey) != nil && due <= market.StampOf(ts.run.Now):
		ts.Stop(key)
	default:
		ts.resumeTick(key, &storedTimer{due: due, reduces: due <= market.StampOf(ts.run.Now)})
	}
}

func (ts *Set) noteSession(t *SessionTimer, fromStart bool, fired market.Timestamp) {
	if ts.store.current != nil {
		ts.note(t.Key, storedTimer{t.Due, t.Offset, fromStart, 0, true, t.AtClose, t.calendar.String(), fired, false})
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
		if ok && (ts.run.SavesState || t.session || t.period == 0 || !t.fromStart && ts.run.OrdersByTime()) {
			entry = coding.EncodeEntry(entry.Key, new(ts.orphans.stored(key, t)), codeStoredTimer)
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
			if s.restored && now.fromStart && !now.session && !old.session && now.period == old.period && old.due != 0 && (old.at == now.at || old.at == 0) {
				ts.resumeTick(key, &old)
			}
		case old.due == 0, old.fromStart && (old.session || old.period > 0):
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

// Pending returns the setting of a timer. Its due time is 0 if there is none.
func (ts *Set) Pending(key string) Setting { return Setting{key, ts.store.current[key].due} }

// Dropped reports whether the earlier run had t pending, and this one has not taken it over.
// Call it after resume.
func (ts *Set) Dropped(t Setting) bool {
	return ts.store.inherited[t.Key].due == t.Due && ts.Pending(t.Key) != t
}

func (ts *Set) resumeTick(key string, t *storedTimer) {
	ts.set(Tick{key, ts.run.InstantOf(t.due), t.period})
	ts.note(key, *t)
	if t.due <= market.StampOf(ts.run.Now) {
		ts.store.late[key] = true
	}
}

func (ts *Set) resumeSession(key string, t *storedTimer) {
	for _, i := range ts.run.Instruments {
		if r := (SessionRule{key, t.period, t.atClose, ts.run.Config.Calendars[i]}); t.follows(r) {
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
		return min(old.due, now+clockSkew)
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
	due, wait := s.current[t.Key].due, time.Duration(0)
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
		if ts.store.current[key].due < due {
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
		if old.atClose && orderkey.Root(e.Cause[:]) == orderkey.MomentRoot(0, orderkey.OfTimer, key, int64(old.fired)) {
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
