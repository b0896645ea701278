package telemetry

import (
	"cmp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/internal/util/reasons"
	"github.com/failshut/failshut/internal/util/safetext"
	"github.com/failshut/failshut/market"
)

// ProblemKind is the label kind of the metric problem_age_seconds.
type ProblemKind string

// The problems of a position.
const (
	Unprotected    ProblemKind = "unprotected"
	StopPassed     ProblemKind = "stop_passed"
	EditUndone     ProblemKind = "edit_undone"
	UnknownOrder   ProblemKind = "unknown_order"
	Mismatch       ProblemKind = "mismatch"
	ExitRejected   ProblemKind = "exit_rejected"
	EntryRejected  ProblemKind = "entry_rejected"
	ExitWaiting    ProblemKind = "exit_waiting"
	ExitUnreached  ProblemKind = "exit_unreached"
	HedgeUnreached ProblemKind = "hedge_unreached"
	EntryUnreached ProblemKind = "entry_unreached"
	Removed        ProblemKind = "removed"
)

// The problems of an account, a feed or a strategy.
const (
	WrongAccount    ProblemKind = "wrong_account"
	KeyRefused      ProblemKind = "key_refused"
	Banned          ProblemKind = "banned"
	ConnectionLimit ProblemKind = "connection_limit"
	OrdersPaused    ProblemKind = "orders_paused"
	EntriesPaused   ProblemKind = "entries_paused"
	SessionLost     ProblemKind = "session_lost"
	FeedLost        ProblemKind = "feed_lost"
	FeedDelayed     ProblemKind = "feed_delayed"
	GateClosed      ProblemKind = "gate_closed"
	OrdersRefused   ProblemKind = "orders_refused"
	Warmup          ProblemKind = "warmup"
	Overloaded      ProblemKind = "overloaded"
	StrategyDown    ProblemKind = "strategy_down"
	GaveUp          ProblemKind = "gave_up"
	CrashLoop       ProblemKind = "crash_loop"
	Restarting      ProblemKind = "restarting"
	EventsLost      ProblemKind = "events_lost"
	Quarantined     ProblemKind = "quarantined"
	Zombie          ProblemKind = "zombie"
)

// The problems of a node. They name the component for an alert that counts events.
const (
	ComponentRestarted ProblemKind = "component_restarted"
	RestartLimit       ProblemKind = "restart_limit"
)

// QueueOverflow is the problem of a node whose queues drop messages, other than a strategy's events.
const QueueOverflow ProblemKind = "queue_overflow"

// LimitsDiffer is the problem of a node whose config file has an edited limit that is not in force.
const LimitsDiffer ProblemKind = "limits_differ"

// Topic identifies a problem. Fields that do not apply to its kind are zero. All values must come
// from the node's configuration, which bounds the number of series.
type Topic struct {
	Kind       ProblemKind
	Account    market.Account
	Strategy   string
	Instrument market.Instrument
	Feed       string
	Venue      market.Venue
}

// Problem is something that is wrong at present, with the words for its alert.
type Problem struct {
	Topic
	Age    time.Duration  // what an alert compares with its threshold; 0 if it has none
	Cause  string         // may be empty
	Reason reasons.Reason // may be zero
	Text   string         // the venue's own words, unquoted; may be empty
	Step   string         // what to do; if empty, package advice has it for the kind and the reason
}

// Args returns the names that the step of a problem needs.
func (t Topic) Args() advice.Args {
	args := advice.Args{"account": string(t.Account), "strategy": t.Strategy}
	if t.Instrument.Valid() {
		args["instrument"] = t.Instrument.String()
	}
	return args
}

func (p *Problem) step() string {
	return cmp.Or(p.Step, advice.For(advice.Kind(p.Kind), p.Reason.Code, p.Args()))
}

var (
	problemAge = desc("problem_age_seconds",
		"One series for each present problem of a position, account, feed or strategy; see Problems below.",
		"kind", "account", "strategy", "instrument", "feed", "venue", "detail", "runbook")
	observedSince = desc("observed_timestamp_seconds",
		"Unix time since which the node has known its own problems, or those of an account or strategy; 0 until it does.",
		"account", "strategy")
)

// Limits of the parts of a detail, in characters.
const (
	maxCause     = 500
	maxVenueText = 300
)

// detail returns the cause, the venue's text and the step on one line. It is empty without the first two.
func (p *Problem) detail() string {
	var parts []string
	if cause := cmp.Or(p.Cause, p.Reason.Meaning); cause != "" {
		parts = append(parts, clip(cause, maxCause))
	}
	if p.Text != "" {
		parts = append(parts, "the venue says "+strconv.Quote(clip(p.Text, maxVenueText)))
	}
	if len(parts) == 0 {
		return ""
	}
	return advice.Attach(strings.Join(parts, "; "), p.step())
}

// runbook returns the reason's page in docs/operations, or "" if it has none there.
func (p *Problem) runbook() string {
	if page, found := strings.CutPrefix(p.Reason.Runbook, "docs/operations/"); found {
		return page
	}
	return ""
}

func clip(s string, limit int) string {
	s = safetext.Line(s)
	if runes := []rune(s); len(runes) > limit {
		return string(runes[:limit]) + "…"
	}
	return s
}

// rewordEvery limits how often the labels of a problem change after its first such period. Each
// change starts a series, and a venue's text may contain a time or a request ID.
const rewordEvery = int64(time.Minute)

// wording holds the labels that describe a problem.
type wording struct {
	detail, runbook string
	first, changed  int64 // monotonic
}

// update takes the words of p, unless they have changed too recently.
func (w *wording) update(p *Problem, now int64) {
	if now-w.first >= rewordEvery && now-w.changed < rewordEvery {
		return
	}
	if detail := p.detail(); detail != w.detail {
		w.detail = detail
		w.runbook = p.runbook()
		w.changed = now
	}
}

// problemCollector exports the problems, and since when their absence can be trusted.
type problemCollector struct {
	mon *Monitor

	mu       sync.Mutex
	words    map[Topic]wording
	observed observations
}

// Describe implements prometheus.Collector.
func (*problemCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- problemAge
	ch <- observedSince
}

// Collect implements prometheus.Collector.
func (c *problemCollector) Collect(ch chan<- prometheus.Metric) {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := gauges(ch)
	c.observed.update(c.mon) // first, so that it never vouches for problems that were read too early
	for of, since := range c.observed.since {
		out.set(observedSince, float64(since/int64(time.Second)), string(of.account), of.strategy)
	}
	now, before := c.mon.node.Now().Mono, c.words
	c.words = map[Topic]wording{}
	ofTree := c.mon.metrics.tree.problems(time.Unix(0, c.mon.node.Now().Wall))
	for _, p := range oldestOfEach(append(c.mon.problems(), ofTree...)) {
		w, known := before[p.Topic]
		if !known {
			w.first = now
		}
		w.update(&p, now)
		c.words[p.Topic] = w
		instrument := ""
		if p.Instrument.Valid() {
			instrument = p.Instrument.String()
		}
		out.set(problemAge, p.Age.Seconds(),
			string(p.Kind), string(p.Account), p.Strategy, instrument, p.Feed, string(p.Venue), w.detail, w.runbook)
	}
}

// oldestOfEach keeps one problem of each topic, because a repeated series would fail the whole scrape.
func oldestOfEach(all []Problem) map[Topic]Problem {
	out := map[Topic]Problem{}
	for _, p := range all {
		if other, found := out[p.Topic]; !found || p.Age > other.Age {
			out[p.Topic] = p
		}
	}
	return out
}
