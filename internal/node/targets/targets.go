// Package targets tracks the strategies' targets that are waiting or have ended unreached, for the
// admin API and the metrics.
package targets

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// Values of Target.Kind.
const (
	Exit  = "exit"
	Hedge = "hedge"
	Entry = "entry"
)

// kinds is sorted by urgency.
var kinds = []string{Exit, Hedge, Entry}

// Reasons for the end of a strategy's run.
const (
	Stopped = "strategy_stopped"
	Failed  = "strategy_failed"
	Moved   = "account_moved"
)

const (
	alertsFor = 15 * time.Minute // after a target has ended unreached
	listedFor = 24 * time.Hour
	// clearAfter is how long a target must be unblocked for its wait to start again. Otherwise an exit
	// that is retried or replaced would never raise the alert.
	clearAfter = time.Minute
)

// Target is a target that is waiting or has ended unreached.
type Target struct {
	Strategy  string           `json:"strategy"`
	Symbol    market.Symbol    `json:"symbol"`
	Kind      string           `json:"kind"`
	Qty       market.Qty       `json:"target"`
	Remainder market.Qty       `json:"remainder"`
	Weight    float64          `json:"weight,omitzero"` // if it has no quantity yet
	Reason    string           `json:"reason"`
	Since     market.Timestamp `json:"since"`
	Deadline  market.Timestamp `json:"deadline,omitzero"`
	EndedAt   market.Timestamp `json:"ended_at,omitzero"`
	Alert     bool             `json:"alert"` // it raises an alert now
}

// List holds the targets of an account, the most urgent first.
type List struct {
	Waiting   []Target `json:"waiting"`
	Unreached []Target `json:"unreached"` // the latest of each strategy, instrument and kind
	Omitted   int      `json:"omitted"`
}

// First returns l with at most n targets in each list.
func (l List) First(n int) List {
	w, u := min(n, len(l.Waiting)), min(n, len(l.Unreached))
	return List{l.Waiting[:w], l.Unreached[:u], len(l.Waiting) - w + len(l.Unreached) - u}
}

// Tracker is safe for concurrent use. Its size is bounded by the strategies' instruments.
type Tracker struct {
	now  func() time.Time
	log  *slog.Logger
	next func(string, strategy.TargetStatus)

	awaitsFills atomic.Bool // a target has ended that fills can make up for

	mu        sync.Mutex
	runs      map[string]*run // by ID
	leaving   leavingRuns
	unreached map[groupKey]records
}

// run holds the targets of a running strategy.
type run struct {
	name      string
	epoch     uint64
	accountOf func(market.Instrument) market.Account
	targets   records
	began     time.Time // the first of the runs that have continued each other on this node
	resumed   bool      // it has reported the targets that it continues
	pausedBy  string    // why the run has ended, if the next one continues its targets

	// unbalanced holds the unreached targets that alert until the strategy reports their end.
	unbalanced records
}

// restarting is the reason of a waiting target whose strategy is down.
const restarting = "restarting"

// records holds the latest status of each subject.
type records map[subject]record

// subject is an instrument's target, or what is reported beside that: the exits of its brackets, or the
// plain exits that have failed at the venue.
type subject struct {
	instrument market.Instrument
	bracket    bool
	failedExit bool
}

func subjectOf(s strategy.TargetStatus) subject {
	return subject{s.Instrument, s.Bracket, s.Unbalanced && s.Exit && s.Reason != "timer_lost"}
}

// compareSubjects puts an instrument's target before its brackets.
func compareSubjects(a, b subject) int {
	if a.instrument != b.instrument || a.bracket == b.bracket {
		return a.instrument.Compare(b.instrument)
	}
	if a.bracket {
		return 1
	}
	return -1
}

type record struct {
	strategy.TargetStatus
	at      time.Time     // of the status
	blocked time.Duration // until then
	epoch   uint64        // of the run that reported it

	traded market.Qty // on the side of the remainder, since it ended unreached
	madeUp bool       // that covers the remainder
}

// alerts reports whether an unreached target raises an alert at the given time after its end.
func (x record) alerts(age time.Duration) bool { return x.Unbalanced || age < alertsFor && !x.madeUp }

type groupKey struct {
	strategy string
	account  market.Account
	kind     string
}

// NewTracker returns a Tracker that passes each status on to next, which may be nil.
func NewTracker(now func() time.Time, log *slog.Logger, next func(string, strategy.TargetStatus)) *Tracker {
	if next == nil {
		next = func(string, strategy.TargetStatus) {}
	}
	return &Tracker{now: now, log: log, next: next, runs: map[string]*run{}, leaving: leavingRuns{}, unreached: map[groupKey]records{}}
}

// Begin returns the hook strategy.Events.Target for a new run. Call End or Pause for the previous run first.
// The hook does nothing after those, because a hung strategy may resume. The other methods take id,
// and the results show name.
func (t *Tracker) Begin(
	id, name string, epoch uint64, accounts []market.Account, accountOf func(market.Instrument) market.Account,
) func(string, strategy.TargetStatus) {
	r := &run{name: name, epoch: epoch, began: t.now(), accountOf: accountOf, targets: records{}, unbalanced: records{}}
	t.mu.Lock()
	defer t.mu.Unlock()
	if paused := cmp.Or(t.runs[id], t.leaving.take(id)); paused != nil {
		r.targets = paused.targets
		r.began = paused.began
		r.unbalanced = paused.unbalanced
	}
	t.runs[id] = r
	for _, a := range accounts {
		for _, kind := range kinds {
			if key := (groupKey{name, a, kind}); t.unreached[key] == nil {
				t.unreached[key] = records{}
			}
		}
	}
	return func(_ string, s strategy.TargetStatus) {
		t.mu.Lock()
		current := t.runs[id] == r && r.pausedBy == ""
		if current {
			t.update(r, s)
		}
		t.mu.Unlock()
		if current {
			t.next(name, s)
		}
	}
}

// Pause is like End for a strategy whose next run continues its targets. They stay listed as blocked.
func (t *Tracker) Pause(id string, epoch uint64, reason string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pause(id, epoch, reason)
}

// Leave is like Pause for a strategy that has stopped for a move. Its targets stay listed while here
// reports that its accounts have not left, because a move can wait for long. here must not block.
func (t *Tracker) Leave(id string, epoch uint64, here func() bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.pause(id, epoch, Moved); r != nil {
		delete(t.runs, id)
		t.leaving[id] = leavingRun{r, here}
	}
}

// pause returns the run that it has paused, or nil.
func (t *Tracker) pause(id string, epoch uint64, reason string) *run {
	r := t.runs[id]
	if r == nil || r.epoch > epoch {
		return nil
	}
	r.pausedBy = cmp.Or(r.pausedBy, reason)
	for _, x := range r.targets {
		if x.State == strategy.TargetWaiting {
			x.Reason = restarting
			t.update(r, x.TargetStatus)
		}
	}
	return r
}

// Crashed reports whether a strategy is paused after a failure.
func (t *Tracker) Crashed(id string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.runs[id] != nil && t.runs[id].pausedBy == Failed
}

// Resumed ends the targets of earlier runs that this one has not reported again. One that it reports
// within clearAfter keeps the time that it has waited.
func (t *Tracker) Resumed(id string, epoch uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.runs[id]; r != nil && r.epoch == epoch && r.pausedBy == "" {
		for _, x := range r.targets {
			if x.State == strategy.TargetWaiting && x.Reason == restarting {
				x.State = strategy.TargetEnded
				t.update(r, x.TargetStatus)
			}
		}
		maps.DeleteFunc(r.unbalanced, func(_ subject, x record) bool { return x.epoch != epoch })
		r.resumed = true
	}
}

// HasResumed reports whether Resumed has been called for a strategy's latest run.
func (t *Tracker) HasResumed(id string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.runs[id] != nil && t.runs[id].resumed
}

// End ends a strategy's run, unless that is later than epoch. Its waiting targets become unreached
// with the given reason. The alert for an unbalanced one ends with a stop, and otherwise like any other.
func (t *Tracker) End(id string, epoch uint64, reason string) {
	var lost []strategy.TargetStatus
	var name string
	logged := reason != Failed // by the runtime, if it stops in order and does not store its targets
	t.mu.Lock()
	if r := t.runs[id]; r != nil && r.epoch <= epoch {
		name = r.name
		for _, of := range slices.SortedFunc(maps.Keys(r.targets), compareSubjects) {
			if s := r.targets[of].TargetStatus; s.State == strategy.TargetWaiting {
				s.State, s.Reason = strategy.TargetUnreached, reason
				t.update(r, s)
				lost = append(lost, s)
			}
		}
		for _, x := range r.unbalanced {
			if reason != Stopped {
				x.Unbalanced = false
				t.update(r, x.TargetStatus)
			}
		}
		logged = logged && r.pausedBy == ""
		delete(t.runs, id)
	}
	t.mu.Unlock()
	for _, s := range lost {
		if !logged {
			t.log.Warn("a waiting target ended with its strategy", "event", "target", "strategy", name,
				"instrument", s.Instrument.String(), "kind", kindOf(s), "remainder", s.Remainder.String(), "reason", reason)
		}
		t.next(name, s)
	}
}

func (t *Tracker) update(r *run, s strategy.TargetStatus) {
	of := subjectOf(s)
	old, x := r.targets[of], record{TargetStatus: s, at: t.now(), epoch: r.epoch}
	switch {
	case s.Unhedged != "": // it replaces the entry's ticket, and a target may wait beside it
		delete(t.unreached[groupKey{r.name, r.accountOf(s.Instrument), Entry}], of)
		t.addUnreached(r, x)
		return
	case s.Unbalanced && s.State == strategy.TargetEnded:
		delete(r.unbalanced, of)
		return
	case s.Unbalanced:
		delete(t.unreached[r.keyOf(s)], of)
		r.unbalanced[of] = x
		if s.Exit { // of a lost timer or a plain order, beside which a target may wait
			return
		}
	case s.State == strategy.TargetUnreached:
		t.addUnreached(r, x)
	case s.State == strategy.TargetWaiting && s.Exit && old.State == 0 && s.Since.Before(r.began):
		// It has waited through the start. That alone must not page, because the market may be closed.
		x.blocked = min(x.at.Sub(r.waitingFrom(s.Since)), overdueAfter-clearAfter)
	case s.Reason == "closed" && old.Reason != restarting, // a run shows a stored order as closed until its first review
		s.State == strategy.TargetEnded && s.Remainder == 0:
	case s.Exit == old.Exit:
		x.blocked = old.blockedFor(x.at)
	}
	r.targets[of] = x
}

// waitingFrom returns from when an exit counts as blocked that was requested before the run began. A
// recent one keeps its time, so that a series of failovers cannot postpone its page. An older one
// has either paged, or waited for a reason that does not count, such as a night.
func (r *run) waitingFrom(requested time.Time) time.Time {
	if r.began.Sub(requested) < 2*overdueAfter {
		return requested
	}
	return r.began
}

// blockedFor returns how long the target has been unable to trade. A resting order, the queue and a
// market that has not opened are no obstacles.
func (x record) blockedFor(now time.Time) time.Duration {
	switch age := now.Sub(x.at); {
	case x.State == strategy.TargetWaiting && !slices.Contains([]string{"working", "queued", "closed", "auction"}, x.Reason):
		return x.blocked + age
	case age < clearAfter:
		return x.blocked
	}
	return 0
}

func (r *run) keyOf(s strategy.TargetStatus) groupKey {
	return groupKey{r.name, r.accountOf(s.Instrument), kindOf(s)}
}

func kindOf(s strategy.TargetStatus) string {
	switch {
	case s.Exit:
		return Exit
	case s.Hedge:
		return Hedge
	}
	return Entry
}

// each visits the waiting targets with the time that they have been blocked, and the unreached ones
// with the time since their end. The caller holds the lock.
func (t *Tracker) each(waiting, unreached func(groupKey, record, time.Duration)) {
	now := t.now()
	for _, r := range slices.AppendSeq(t.leaving.stillHere(), maps.Values(t.runs)) {
		for _, x := range r.targets {
			if x.State == strategy.TargetWaiting {
				waiting(r.keyOf(x.TargetStatus), x, x.blockedFor(now))
			}
		}
		for _, x := range r.unbalanced {
			unreached(r.keyOf(x.TargetStatus), x, now.Sub(x.at))
		}
	}
	for key, g := range t.unreached {
		for _, x := range g {
			unreached(key, x, now.Sub(x.at))
		}
	}
}

// overdueAfter is the threshold of the alert FailshutExitWaiting.
const overdueAfter = 5 * time.Minute

// List returns the targets of an account.
func (t *Tracker) List(a market.Account) List {
	l := List{Waiting: []Target{}, Unreached: []Target{}}
	t.mu.Lock()
	t.each(func(key groupKey, x record, blocked time.Duration) {
		if key.account == a {
			l.Waiting = append(l.Waiting, x.view(key, x.Exit && blocked > overdueAfter))
		}
	}, func(key groupKey, x record, age time.Duration) {
		if key.account == a && (age < listedFor || x.alerts(age)) {
			l.Unreached = append(l.Unreached, x.view(key, x.alerts(age)))
		}
	})
	t.mu.Unlock()
	slices.SortFunc(l.Waiting, byUrgency)
	slices.SortFunc(l.Unreached, byUrgency)
	return l
}

func (x record) view(key groupKey, alert bool) Target {
	v := Target{
		Strategy: key.strategy, Symbol: x.Instrument.Symbol(), Kind: key.kind, Qty: x.Qty, Remainder: x.Remainder, Weight: x.Weight,
		Reason: x.Reason, Since: market.StampOf(x.Since), Alert: alert,
	}
	if x.State == strategy.TargetUnreached {
		v.EndedAt = market.StampOf(x.at)
	} else if !x.Deadline.IsZero() {
		v.Deadline = market.StampOf(x.Deadline)
	}
	return v
}

func byUrgency(a, b Target) int {
	rank := func(x Target) int {
		if x.Alert {
			return slices.Index(kinds, x.Kind)
		}
		return slices.Index(kinds, x.Kind) + len(kinds)
	}
	return cmp.Or(rank(a)-rank(b), cmp.Compare(b.EndedAt, a.EndedAt), cmp.Compare(a.Strategy, b.Strategy), cmp.Compare(a.Symbol, b.Symbol))
}

// Counts returns the values of the metrics. They include accounts that have moved to another node,
// which does not know what was lost here.
func (t *Tracker) Counts() []*telemetry.TargetCounts {
	t.mu.Lock()
	defer t.mu.Unlock()
	counts := map[groupKey]*telemetry.TargetCounts{}
	for key := range t.unreached {
		counts[key] = &telemetry.TargetCounts{Strategy: key.strategy, Account: key.account, Kind: key.kind}
	}
	t.each(func(key groupKey, _ record, blocked time.Duration) {
		c := counts[key]
		c.Waiting, c.Oldest = c.Waiting+1, max(c.Oldest, blocked)
	}, func(key groupKey, x record, age time.Duration) {
		if x.alerts(age) {
			counts[key].Recent++
		}
	})
	return slices.Collect(maps.Values(counts))
}
