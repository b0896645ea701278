package timers

import (
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/bars"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// Set owns the timers that a strategy has set. Those of sessions are ordered with its bars.
type Set struct {
	run       *run.State
	cfg       Config
	deliver   func(orderkey.Root, Call) error
	bars      *bars.Set
	sessions  sessionTimers
	store     timerStore
	early     earlyTimers
	attempt   func(id string) bool // see commits.attempt
	orphans   orphanTimers
	ended     endedTimers
	changes   timerChanges
	lostExits lostExits
	exec      Exits
}

// Config holds the settings of the timers.
type Config struct {
	Horizon     bool             // a restart of the process loses what the strategy has decided
	WarmupUntil market.Timestamp // earlier session timers belong to warm-up; may be 0

	HasOnTimer    bool
	HandlesOrders bool // the strategy has OnFill or OnOrder
}

// Call is the argument of OnTimer. It has the fields of strategy.Timer, which documents them.
type Call struct {
	Key     string
	Due     int64
	Missed  int
	Session calendar.Session
	Late    bool
}

// Exits is what timers needs of exec.
type Exits interface {
	MovesStop(t Setting) bool
	CallAddsRisk() bool
	WatchExits() func() []ExitChange
	ReportLostTimer(key string, i market.Instrument)
	UndoStopMoves(dropped func(Setting) bool) error
}

func New(rs *run.State, cfg Config, deliver func(orderkey.Root, Call) error, bars *bars.Set, attempt func(string) bool, exec Exits) Set {
	return Set{run: rs, cfg: cfg, deliver: deliver, bars: bars, attempt: attempt, exec: exec}
}

type ActorKey string

// Tick is a scheduled Timer. A positive period makes it repeat.
type Tick struct {
	Key    string
	due    int64
	period time.Duration
}

// Postpone sets the actor's timer of t again, because its message could not be handled yet.
func (ts *Set) Postpone(t Tick, d time.Duration) {
	ts.run.Scheduler.Wake(ActorKey(t.Key), d, run.WakeTimer, t)
}

// admitsSet precedes a handler's After, At or Every, and reports whether that has an effect.
func (ts *Set) admitsSet(key string) bool {
	if !ts.claim(key) {
		return false
	}
	ts.orphans.onSet(key)
	return !ts.revives(key)
}

func (ts *Set) After(key string, d time.Duration) {
	if !ts.admitsSet(key) {
		return
	}
	if ts.run.Source.Replayed() && ts.store.current != nil {
		ts.setInPast(key, ts.run.Startup.ReplayTime()+market.Timestamp(max(d, 0)))
		return
	}
	ts.set(Tick{Key: key, due: ts.timerClock(key) + int64(max(d, 0))})
}

func (ts *Set) Every(key string, d time.Duration) {
	if !ts.admitsSet(key) {
		return
	}
	if ts.keepsStored(key) {
		ts.setInPast(key, 0)
		return
	}
	ts.set(Tick{key, ts.timerClock(key) + int64(d), d})
}

func (ts *Set) Stop(key string) {
	changes := ts.Pending(key).Due != 0 // or else it must not keep a late bar from setting the timer
	if (!changes || ts.claim(key)) && !ts.keepsStored(key) && (!ts.run.Repeating() || !ts.store.lost[key]) {
		ts.remove(key)
	}
}

func (ts *Set) remove(key string) {
	ts.run.Scheduler.Cancel(ActorKey(key))
	ts.sessions.remove(key)
	if !ts.run.Repeating() { // a replayed Stop does not prevent the repeat of an early call
		delete(ts.orphans.keys, key)
	}
	ts.note(key, storedTimer{at: ts.store.current[key].at})
}

func (ts *Set) set(t Tick) {
	ts.sessions.remove(t.Key)
	if s := &ts.store; s.current != nil {
		old := s.current[t.Key]
		fromStart := ts.run.Startup.InOnStart() || old.fromStart && t.period > 0 && old.period == t.period
		ts.note(t.Key, storedTimer{due: ts.run.WallOf(t.due), period: t.period, fromStart: fromStart})
	}
	ts.run.Scheduler.Wake(ActorKey(t.Key), time.Duration(t.due-ts.run.Clock()), run.WakeTimer, t)
}

// advance schedules the tick after t before the handler runs, so that the handler can cancel it. It
// keeps to the original schedule, so that late ticks cause no drift.
func (ts *Set) advance(t Tick) Call {
	told := Call{Key: t.Key, Due: t.due}
	if t.period > 0 {
		told.Missed = int(max(0, ts.timerClock(t.Key)-t.due) / int64(t.period))
		ts.set(Tick{t.Key, t.due + int64(told.Missed+1)*int64(t.period), t.period})
	} else {
		ts.note(t.Key, storedTimer{at: ts.store.current[t.Key].at})
	}
	return told
}

// OnTick calls OnTimer.
func (ts *Set) OnTick(t Tick) error {
	if ts.store.lost[t.Key] {
		return nil
	}
	if ts.awaitsReset() {
		ts.store.late[t.Key] = true
		ts.Postpone(t, run.PollEvery)
		return nil
	}
	if ts.store.late[t.Key] {
		return ts.onLateTick(t)
	}
	setting := ts.Pending(t.Key)
	told := ts.advance(t)
	if !ts.cfg.HasOnTimer {
		return nil
	}
	return ts.deliverTick(ts.run.Moment(orderkey.OfTimer, t.Key, t.due), told, setting)
}

// timerClock reads the clock for the timer with the given key. Its result is recorded, unlike that
// of clock, which must not influence the strategy.
func (ts *Set) timerClock(key string) int64 {
	now := ts.run.Clock()
	if ts.run.Tape == nil {
		return now
	}
	if c := ts.run.Tape.Answer(run.AnswerClock, key); c != nil {
		coding.Relative(c, &now, ts.run.Instant)
		ts.run.Tape.End()
	}
	return now
}

// SessionRule is what AtOpen or AtClose asked for.
type SessionRule struct {
	Key      string
	Offset   time.Duration
	AtClose  bool
	calendar *calendar.Calendar
}

// SessionTimer is the next occurrence of a rule.
type SessionTimer struct {
	SessionRule
	session calendar.Session
	end     time.Time // of trading in the session
	Due     market.Timestamp
}

// occurrence returns the occurrence of r in the first session that closes after t.
func (ts *Set) occurrence(r SessionRule, t time.Time) SessionTimer {
	session := r.calendar.Next(t)
	end := session.End()
	if !timersUseSessionEnd(ts.run) {
		end = session.Close
	}
	due := end.Add(r.Offset)
	switch {
	case !r.AtClose:
		due = session.Open.Add(r.Offset)
	case r.Offset < 0 || !due.Before(session.Close):
	case !ts.bars.EndsAfter(end.Sub(session.Open)) || ts.store.inherited[r.Key].due == market.StampOf(session.Close):
		due = session.Close // the handler expects the session's last bar
	}
	return SessionTimer{r, session, end, market.StampOf(due)}
}

func (ts *Set) following(t *SessionTimer) SessionTimer {
	return ts.occurrence(t.SessionRule, t.session.Close)
}

// sessionTimers holds a strategy's session timers, in the order in which they were set.
type sessionTimers []SessionTimer

func (ts *sessionTimers) remove(key string) {
	if len(*ts) > 0 {
		*ts = slices.DeleteFunc(*ts, func(t SessionTimer) bool { return t.Key == key })
	}
}

// earliest returns the first timer that is due before the given time and is not skipped, or nil.
func (ts sessionTimers) earliest(before market.Timestamp, skip func(*SessionTimer) bool) (first *SessionTimer) {
	for n := range ts {
		if t := &ts[n]; t.Due < before && (skip == nil || !skip(t)) {
			first, before = t, t.Due
		}
	}
	return first
}

func (ts *Set) SetSession(r SessionRule, of []market.Instrument) {
	if r.Offset.Abs() >= 24*time.Hour {
		ts.run.Fail("session timer %q has an offset of %v, want less than a day", r.Key, r.Offset)
		return
	}
	if len(of) == 0 {
		of = ts.run.Configured()
	}
	for n, i := range of {
		switch _, mine := ts.run.Places[i]; {
		case !mine:
			ts.run.Fail("session timer %q: the strategy is not configured for %s", r.Key, i)
		case n == 0:
			r.calendar = ts.run.Config.Calendars[i]
		case ts.run.Config.Calendars[i].String() != r.calendar.String():
			ts.run.Fail("session timer %q: %s and %s have different calendars; pass one instrument to AtOpen or AtClose", r.Key, of[0], i)
		}
	}
	isSet := func(t SessionTimer) bool { return t.SessionRule == r }
	if ts.run.Fault != nil || !ts.claim(r.Key) || slices.ContainsFunc(ts.sessions, isSet) {
		return
	}
	if r.calendar == nil && ts.run.Startup.InOnStart() {
		ts.run.Log.Warn("session timer has no calendar, so sessions open and close at midnight UTC; set --calendar or instruments[].calendar", "key", r.Key)
	}
	from := market.StampOf(ts.run.Now)
	switch {
	case ts.run.Source.Replayed():
		from = ts.run.Startup.ReplayTime() + 1
	case !ts.run.Startup.InOnStart():
		from++ // or else a timer that sets itself would never stop firing
	}
	if !ts.run.Source.Replayed() && (ts.run.Startup.InOnStart() || ts.run.Startup.CatchingUp() && !ts.run.Startup.Refilling()) {
		from = ts.resumeFrom(r, from)
	}
	ts.addSession(r, from)
}

func (ts *Set) addSession(r SessionRule, from market.Timestamp) {
	ts.remove(r.Key)
	t := ts.firstOccurrence(r, from)
	ts.sessions = append(ts.sessions, t)
	ts.noteSession(&t, ts.run.Startup.InOnStart(), ts.store.inherited[r.Key].fired)
	ts.ScheduleSessions()
}

// firstOccurrence returns the first occurrence of r that is not before from, or that the start
// missed.
func (ts *Set) firstOccurrence(r SessionRule, from market.Timestamp) SessionTimer {
	t := ts.occurrence(r, (from - 1).Time().Add(-max(r.Offset, 0)))
	for t.Due < from && (!ts.run.Startup.InOnStart() || !ts.missedAtStart(&t)) {
		t = ts.following(&t)
	}
	return t
}

// missedAtStart reports whether t was due while the strategy was down. Without a stored timer, that is
// assumed if it started between t and the close that t precedes.
func (ts *Set) missedAtStart(t *SessionTimer) bool {
	started := ts.run.StartTime()
	if old, ok := ts.store.inherited[t.Key]; ok && old.follows(t.SessionRule) {
		return old.due <= t.Due && t.Due <= started
	}
	return t.AtClose && !ts.cfg.Horizon && t.Due <= started && started < market.StampOf(t.end)
}

// openingGrace is how long a restriction delays a late call if some instrument can trade. An
// account is REDUCE_ONLY for a moment while it opens, and several accounts open one after another.
const openingGrace = 2 * time.Second

// awaitsGate reports whether t is due but has to wait, because its orders would be refused. It waits
// only within its session, and for a kill switch only if it is a late call after a start.
func (ts *Set) awaitsGate(t *SessionTimer) bool {
	missed := ts.missedAtStart(t)
	due := timersAwaitGate(ts.run) && t.Due <= market.StampOf(ts.run.Now) && !ts.run.Now.Before(t.session.Open)
	if !missed && !due || ts.run.OnHistory() {
		return false
	}
	if !ts.run.Now.Before(t.end) { // after downtime, it can wait in the session of the start
		if s := t.calendar.Next(ts.run.StartTime().Time()); !missed || ts.run.Now.Before(s.Open) || !ts.run.Now.Before(s.End()) {
			return false
		}
	}
	g := ts.run.Config.Gate(market.Instrument{})
	return (missed || g.Why != risk.CodeTripped) && ts.blocks(&g)
}

// blocks reports whether the strategy's mode g would refuse the orders of a timer.
func (ts *Set) blocks(g *run.Gate) bool {
	trades := func(i market.Instrument) bool {
		mode := ts.run.Config.Gate(i).Mode
		return mode == risk.Open || mode == risk.ReduceOnly
	}
	return g.Mode != risk.Open && (ts.run.Now.Sub(g.Since) < openingGrace || !slices.ContainsFunc(ts.run.Configured(), trades))
}

type sessionsKey struct{}

// ScheduleSessions sets the timer for the earliest one. Like the close of a bar, it waits behind
// the market data.
func (ts *Set) ScheduleSessions() {
	if len(ts.sessions) == 0 || ts.run.Source.Replayed() {
		return
	}
	wait := time.Duration(math.MaxInt64)
	for n := range ts.sessions {
		if t := &ts.sessions[n]; ts.awaitsGate(t) {
			wait = min(wait, run.PollEvery)
		} else {
			wait = min(wait, ts.bars.AfterFeedBars(t.Due).Time().Sub(ts.run.Now))
		}
	}
	ts.run.Scheduler.Wake(sessionsKey{}, wait, run.WakeReview, nil)
}

// FireSessions delivers the timers that are due.
func (ts *Set) FireSessions() error {
	now := market.StampOf(ts.run.Now)
	for {
		t := ts.sessions.earliest(run.Never, ts.awaitsGate)
		if t == nil || ts.bars.AfterFeedBars(t.Due) > now {
			ts.ScheduleSessions()
			return nil
		}
		last, missed := ts.lastOccurrence(*t)
		*t = last
		if err := ts.fireSession(last, missed); err != nil {
			return err
		}
	}
}

// RewindSessions moves the timers of OnStart back to the start of the warm-up data.
func (ts *Set) RewindSessions() {
	for n, t := range ts.sessions {
		if past := ts.firstOccurrence(t.SessionRule, ts.run.Startup.ReplayTime()); past.Due < t.Due && !ts.run.Startup.HasState() {
			ts.sessions[n] = past
		}
	}
}

// ReplaySessions delivers the timers that are due before the given time as warm-up.
func (ts *Set) ReplaySessions(before market.Timestamp) error {
	for !ts.run.Startup.HasState() {
		t := ts.sessions.earliest(min(before, ts.replayLimit()), ts.missedAtStart)
		if t == nil {
			break
		}
		ts.run.Startup.ReplayAt(max(ts.run.Startup.ReplayTime(), t.Due))
		if err := ts.fireSession(*t, 0); err != nil {
			return err
		}
	}
	return nil
}

// fireSession delivers the bars that have ended, and then t unless their handlers have stopped
// it. The idempotency key depends only on the key and the time, so it is the same after any
// restart.
func (ts *Set) fireSession(t SessionTimer, missed int) error {
	if err := ts.bars.CloseDue(t.Due, true); err != nil {
		return err
	}
	n := slices.Index(ts.sessions, t)
	if n < 0 {
		return nil
	}
	if later := ts.occurrence(t.SessionRule, t.session.Open); later.Due > t.Due { // longer bars were added since
		ts.sessions[n] = later
		return nil
	}
	ts.sessions[n] = ts.following(&t)
	ts.noteSession(&ts.sessions[n], ts.store.current[t.Key].fromStart, t.Due)
	ts.run.Uncommitted.Need(run.CommitAfterOrders)
	if !ts.cfg.HasOnTimer {
		return nil
	}
	until := ts.cfg.WarmupUntil
	past := until != 0 && (t.Due < until || t.Due == until && t.AtClose)
	defer ts.run.EnterSource(ts.run.EnterSource(ts.run.Source.OrPast(past)))
	from := run.FromSessionTimer
	if t.Due < market.StampOf(t.end) && !ts.run.Now.Before(t.end) && !ts.run.OnHistory() {
		from = run.FromExpired
	}
	defer ts.run.EnterOrigin(ts.run.EnterOrigin(from))
	told := Call{Key: t.Key, Due: ts.run.Instant + int64(t.Due-market.StampOf(ts.run.Now)), Missed: missed, Session: t.session}
	if ts.store.current != nil && ts.run.Source == run.SourceLive && ts.missedAtStart(&t) {
		told.Late = true
		if !ts.admitsLate(&told, t.Due) {
			return nil
		}
	}
	return ts.deliverWatched(orderkey.MomentRoot(0, orderkey.OfTimer, t.Key, int64(t.Due)), told)
}

// SessionIsDue reports whether a session timer is due and has not run, as when it waits for the gate.
func (ts *Set) SessionIsDue() bool {
	return ts.sessions.earliest(market.StampOf(ts.run.Now)+1, nil) != nil
}

// Setting identifies one setting of a timer.
type Setting struct {
	Key string
	Due market.Timestamp
}
