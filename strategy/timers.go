package strategy

import (
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// timers owns the timers that a strategy has set. Those of sessions are ordered with its bars.
type timers struct {
	run       *run.State
	cfg       timersConfig
	deliver   func(orderkey.Root, timerCall) error
	bars      *bars
	sessions  sessionTimers
	store     timerStore
	early     earlyTimers
	attempt   func(id string) bool // see commits.attempt
	orphans   orphanTimers
	ended     endedTimers
	changes   timerChanges
	lostExits lostExits
	exec      timersExec
}

// timersConfig holds the settings of the timers.
type timersConfig struct {
	Horizon     bool             // a restart of the process loses what the strategy has decided
	WarmupUntil market.Timestamp // earlier session timers belong to warm-up; may be 0

	HasOnTimer    bool
	HandlesOrders bool // the strategy has OnFill or OnOrder
}

// timerCall is the argument of OnTimer. It has the fields of strategy.Timer, which documents them.
type timerCall struct {
	Key     string
	Due     int64
	Missed  int
	Session calendar.Session
	Late    bool
}

// timersExec is what timers needs of exec.
type timersExec interface {
	movesStop(t dueTimer) bool
	callAddsRisk() bool
	exitPlans() []exitPlan
	hasNewExit(was exitPlan) bool
	reportLostTimer(key string, i market.Instrument)
	undoStopMoves(dropped func(dueTimer) bool) error
}

func newTimers(rs *run.State, cfg timersConfig, deliver func(orderkey.Root, timerCall) error, bars *bars, attempt func(string) bool, exec timersExec) timers {
	return timers{run: rs, cfg: cfg, deliver: deliver, bars: bars, attempt: attempt, exec: exec}
}

type timerKey string

// tick is a scheduled Timer. A positive period makes it repeat.
type tick struct {
	key    string
	due    int64
	period time.Duration
}

// admitsSet precedes a handler's After, At or Every, and reports whether that has an effect.
func (ts *timers) admitsSet(key string) bool {
	if !ts.claim(key) {
		return false
	}
	ts.orphans.onSet(key)
	return !ts.revives(key)
}

func (ts *timers) after(key string, d time.Duration) {
	if !ts.admitsSet(key) {
		return
	}
	if ts.run.Source.Replayed() && ts.store.current != nil {
		ts.setInPast(key, ts.run.Startup.ReplayTime()+market.Timestamp(max(d, 0)))
		return
	}
	ts.set(tick{key: key, due: ts.timerClock(key) + int64(max(d, 0))})
}

func (ts *timers) every(key string, d time.Duration) {
	if !ts.admitsSet(key) {
		return
	}
	if ts.keepsStored(key) {
		ts.setInPast(key, 0)
		return
	}
	ts.set(tick{key, ts.timerClock(key) + int64(d), d})
}

func (ts *timers) stop(key string) {
	changes := ts.pending(key).due != 0 // or else it must not keep a late bar from setting the timer
	if (!changes || ts.claim(key)) && !ts.keepsStored(key) && (!ts.run.Repeating() || !ts.store.lost[key]) {
		ts.remove(key)
	}
}

func (ts *timers) remove(key string) {
	ts.run.Scheduler.Cancel(timerKey(key))
	ts.sessions.remove(key)
	if !ts.run.Repeating() { // a replayed Stop does not prevent the repeat of an early call
		delete(ts.orphans.keys, key)
	}
	ts.note(key, storedTimer{at: ts.store.current[key].at})
}

func (ts *timers) set(t tick) {
	ts.sessions.remove(t.key)
	if s := &ts.store; s.current != nil {
		old := s.current[t.key]
		fromStart := ts.run.Startup.InOnStart() || old.fromStart && t.period > 0 && old.period == t.period
		ts.note(t.key, storedTimer{due: ts.run.WallOf(t.due), period: t.period, fromStart: fromStart})
	}
	ts.run.Scheduler.Wake(timerKey(t.key), time.Duration(t.due-ts.run.Clock()), run.WakeTimer, t)
}

// advance schedules the tick after t before the handler runs, so that the handler can cancel it. It
// keeps to the original schedule, so that late ticks cause no drift.
func (ts *timers) advance(t tick) timerCall {
	told := timerCall{Key: t.key, Due: t.due}
	if t.period > 0 {
		told.Missed = int(max(0, ts.timerClock(t.key)-t.due) / int64(t.period))
		ts.set(tick{t.key, t.due + int64(told.Missed+1)*int64(t.period), t.period})
	} else {
		ts.note(t.key, storedTimer{at: ts.store.current[t.key].at})
	}
	return told
}

// onTick calls OnTimer.
func (ts *timers) onTick(t tick) error {
	if ts.store.lost[t.key] {
		return nil
	}
	if ts.awaitsReset() {
		ts.store.late[t.key] = true
		ts.run.Scheduler.Wake(timerKey(t.key), run.PollEvery, run.WakeTimer, t)
		return nil
	}
	if ts.store.late[t.key] {
		return ts.onLateTick(t)
	}
	setting := ts.pending(t.key)
	told := ts.advance(t)
	if !ts.cfg.HasOnTimer {
		return nil
	}
	return ts.deliverTick(ts.run.Moment(orderkey.OfTimer, t.key, t.due), told, setting)
}

// timerClock reads the clock for the timer with the given key. Its result is recorded, unlike that
// of clock, which must not influence the strategy.
func (ts *timers) timerClock(key string) int64 {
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

// sessionRule is what AtOpen or AtClose asked for.
type sessionRule struct {
	key      string
	offset   time.Duration
	atClose  bool
	calendar *calendar.Calendar
}

// sessionTimer is the next occurrence of a rule.
type sessionTimer struct {
	sessionRule
	session calendar.Session
	end     time.Time // of trading in the session
	due     market.Timestamp
}

// occurrence returns the occurrence of r in the first session that closes after t.
func (ts *timers) occurrence(r sessionRule, t time.Time) sessionTimer {
	session := r.calendar.Next(t)
	end := session.End()
	if !ts.run.TimersUseSessionEnd() {
		end = session.Close
	}
	due := end.Add(r.offset)
	switch {
	case !r.atClose:
		due = session.Open.Add(r.offset)
	case r.offset < 0 || !due.Before(session.Close):
	case !ts.bars.endsAfter(end.Sub(session.Open)) || ts.store.inherited[r.key].due == market.StampOf(session.Close):
		due = session.Close // the handler expects the session's last bar
	}
	return sessionTimer{r, session, end, market.StampOf(due)}
}

func (ts *timers) following(t *sessionTimer) sessionTimer {
	return ts.occurrence(t.sessionRule, t.session.Close)
}

// sessionTimers holds a strategy's session timers, in the order in which they were set.
type sessionTimers []sessionTimer

func (ts *sessionTimers) remove(key string) {
	if len(*ts) > 0 {
		*ts = slices.DeleteFunc(*ts, func(t sessionTimer) bool { return t.key == key })
	}
}

// earliest returns the first timer that is due before the given time and is not skipped, or nil.
func (ts sessionTimers) earliest(before market.Timestamp, skip func(*sessionTimer) bool) (first *sessionTimer) {
	for n := range ts {
		if t := &ts[n]; t.due < before && (skip == nil || !skip(t)) {
			first, before = t, t.due
		}
	}
	return first
}

func (ts *timers) setSession(r sessionRule, of []market.Instrument) {
	if r.offset.Abs() >= time.Duration(day) {
		ts.run.Fail("session timer %q has an offset of %v, want less than a day", r.key, r.offset)
		return
	}
	if len(of) == 0 {
		of = ts.run.Configured()
	}
	for n, i := range of {
		switch _, mine := ts.run.Places[i]; {
		case !mine:
			ts.run.Fail("session timer %q: the strategy is not configured for %s", r.key, i)
		case n == 0:
			r.calendar = ts.run.Config.Calendars[i]
		case ts.run.Config.Calendars[i].String() != r.calendar.String():
			ts.run.Fail("session timer %q: %s and %s have different calendars; pass one instrument to AtOpen or AtClose", r.key, of[0], i)
		}
	}
	isSet := func(t sessionTimer) bool { return t.sessionRule == r }
	if ts.run.Fault != nil || !ts.claim(r.key) || slices.ContainsFunc(ts.sessions, isSet) {
		return
	}
	if r.calendar == nil && ts.run.Startup.InOnStart() {
		ts.run.Log.Warn("session timer has no calendar, so sessions open and close at midnight UTC; set --calendar or instruments[].calendar", "key", r.key)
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

func (ts *timers) addSession(r sessionRule, from market.Timestamp) {
	ts.remove(r.key)
	t := ts.firstOccurrence(r, from)
	ts.sessions = append(ts.sessions, t)
	ts.noteSession(&t, ts.run.Startup.InOnStart(), ts.store.inherited[r.key].fired)
	ts.scheduleSessions()
}

// firstOccurrence returns the first occurrence of r that is not before from, or that the start
// missed.
func (ts *timers) firstOccurrence(r sessionRule, from market.Timestamp) sessionTimer {
	t := ts.occurrence(r, (from - 1).Time().Add(-max(r.offset, 0)))
	for t.due < from && (!ts.run.Startup.InOnStart() || !ts.missedAtStart(&t)) {
		t = ts.following(&t)
	}
	return t
}

// missedAtStart reports whether t was due while the strategy was down. Without a stored timer, that is
// assumed if it started between t and the close that t precedes.
func (ts *timers) missedAtStart(t *sessionTimer) bool {
	started := ts.run.StartTime()
	if old, ok := ts.store.inherited[t.key]; ok && old.follows(t.sessionRule) {
		return old.due <= t.due && t.due <= started
	}
	return t.atClose && !ts.cfg.Horizon && t.due <= started && started < market.StampOf(t.end)
}

// openingGrace is how long a restriction delays a late call if some instrument can trade. An
// account is REDUCE_ONLY for a moment while it opens, and several accounts open one after another.
const openingGrace = 2 * time.Second

// awaitsGate reports whether t is due but has to wait, because its orders would be refused. It waits
// only within its session, and for a kill switch only if it is a late call after a start.
func (ts *timers) awaitsGate(t *sessionTimer) bool {
	missed := ts.missedAtStart(t)
	due := ts.run.TimersAwaitGate() && t.due <= market.StampOf(ts.run.Now) && !ts.run.Now.Before(t.session.Open)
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
func (ts *timers) blocks(g *run.Gate) bool {
	trades := func(i market.Instrument) bool {
		mode := ts.run.Config.Gate(i).Mode
		return mode == risk.Open || mode == risk.ReduceOnly
	}
	return g.Mode != risk.Open && (ts.run.Now.Sub(g.Since) < openingGrace || !slices.ContainsFunc(ts.run.Configured(), trades))
}

type sessionsKey struct{}

// scheduleSessions sets the timer for the earliest one. Like the close of a bar, it waits behind
// the market data.
func (ts *timers) scheduleSessions() {
	if len(ts.sessions) == 0 || ts.run.Source.Replayed() {
		return
	}
	wait := time.Duration(math.MaxInt64)
	for n := range ts.sessions {
		if t := &ts.sessions[n]; ts.awaitsGate(t) {
			wait = min(wait, run.PollEvery)
		} else {
			wait = min(wait, ts.bars.afterFeedBars(t.due).Time().Sub(ts.run.Now))
		}
	}
	ts.run.Scheduler.Wake(sessionsKey{}, wait, run.WakeReview, nil)
}

// fireSessions delivers the timers that are due.
func (ts *timers) fireSessions() error {
	now := market.StampOf(ts.run.Now)
	for {
		t := ts.sessions.earliest(run.Never, ts.awaitsGate)
		if t == nil || ts.bars.afterFeedBars(t.due) > now {
			ts.scheduleSessions()
			return nil
		}
		last, missed := ts.lastOccurrence(*t)
		*t = last
		if err := ts.fireSession(last, missed); err != nil {
			return err
		}
	}
}

// rewindSessions moves the timers of OnStart back to the start of the warm-up data.
func (ts *timers) rewindSessions() {
	for n, t := range ts.sessions {
		if past := ts.firstOccurrence(t.sessionRule, ts.run.Startup.ReplayTime()); past.due < t.due && !ts.run.Startup.HasState() {
			ts.sessions[n] = past
		}
	}
}

// replaySessions delivers the timers that are due before the given time as warm-up.
func (ts *timers) replaySessions(before market.Timestamp) error {
	for !ts.run.Startup.HasState() {
		t := ts.sessions.earliest(min(before, ts.replayLimit()), ts.missedAtStart)
		if t == nil {
			break
		}
		ts.run.Startup.ReplayAt(max(ts.run.Startup.ReplayTime(), t.due))
		if err := ts.fireSession(*t, 0); err != nil {
			return err
		}
	}
	return nil
}

// fireSession delivers the bars that have ended, and then t unless their handlers have stopped
// it. The idempotency key depends only on the key and the time, so it is the same after any
// restart.
func (ts *timers) fireSession(t sessionTimer, missed int) error {
	if err := ts.bars.closeDue(t.due, true); err != nil {
		return err
	}
	n := slices.Index(ts.sessions, t)
	if n < 0 {
		return nil
	}
	if later := ts.occurrence(t.sessionRule, t.session.Open); later.due > t.due { // longer bars were added since
		ts.sessions[n] = later
		return nil
	}
	ts.sessions[n] = ts.following(&t)
	ts.noteSession(&ts.sessions[n], ts.store.current[t.key].fromStart, t.due)
	ts.run.Uncommitted.Need(run.CommitAfterOrders)
	if !ts.cfg.HasOnTimer {
		return nil
	}
	until := ts.cfg.WarmupUntil
	past := until != 0 && (t.due < until || t.due == until && t.atClose)
	defer ts.run.EnterSource(ts.run.EnterSource(ts.run.Source.OrPast(past)))
	from := run.FromSessionTimer
	if t.due < market.StampOf(t.end) && !ts.run.Now.Before(t.end) && !ts.run.OnHistory() {
		from = run.FromExpired
	}
	defer ts.run.EnterOrigin(ts.run.EnterOrigin(from))
	told := timerCall{Key: t.key, Due: ts.run.Instant + int64(t.due-market.StampOf(ts.run.Now)), Missed: missed, Session: t.session}
	if ts.store.current != nil && ts.run.Source == run.SourceLive && ts.missedAtStart(&t) {
		told.Late = true
		if !ts.admitsLate(&told, t.due) {
			return nil
		}
	}
	return ts.deliverWatched(orderkey.MomentRoot(0, orderkey.OfTimer, t.key, int64(t.due)), told)
}

// sessionIsDue reports whether a session timer is due and has not run, as when it waits for the gate.
func (ts *timers) sessionIsDue() bool {
	return ts.sessions.earliest(market.StampOf(ts.run.Now)+1, nil) != nil
}
