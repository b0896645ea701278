package warmup

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/util/safetext"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// maxGapBars bounds the memory for the gaps of one load.
const maxGapBars = 2_000_000

// Loader is the backfill.Source of one run of a strategy. It loads only while Run runs.
type Loader struct {
	feeds     Feeds
	calendars nodeplan.Calendars
	log       *slog.Logger
	now       func() time.Time
	wake      *actors.Pipe[struct{}]

	mu      sync.Mutex
	current *load // nil before Load and after Run
	// overdueAt is when an overdue load was last given up, by this run or an earlier one. Otherwise each
	// crash would hold back the strategy's stops and exits for another failingLimit.
	overdueAt time.Time
}

// load is the progress of one call of Load. Loader.mu guards all fields but the first two.
type load struct {
	requests []backfill.Request
	began    market.Timestamp
	series   []backfill.Series
	pending  int
	answered []bool // by request
	failures failures

	flawed    int    // series that failed or lack sessions
	flaw      string // of the first one
	warnUntil time.Time
}

// Load implements backfill.Source.
func (l *Loader) Load(requests []backfill.Request) {
	job := &load{requests: slices.Clone(requests), began: market.StampOf(l.now()), series: make([]backfill.Series, len(requests))}
	job.answered = make([]bool, len(requests))
	for n, r := range requests {
		if l.feeds[r.Instrument] == nil {
			job.series[n].Failure = "its feed has no past bars"
			job.answered[n] = true
		} else {
			job.pending++
		}
	}
	l.replace(job)
	_ = l.wake.Offer(struct{}{}) // if the pipe is full, Run will wake anyway
}

// Result implements backfill.Source.
func (l *Loader) Result() ([]backfill.Series, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.current == nil || l.current.pending > 0 {
		return nil, false
	}
	series := l.current.series
	l.current.series = nil // or else they would stay in memory for the whole run
	return series, true
}

// Overdue implements backfill.Monitor.
func (l *Loader) Overdue() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.current.overdue(l.now())
}

func (job *load) unfinished() bool { return job != nil && job.pending > 0 }

func (job *load) overdue(now time.Time) bool {
	return job.unfinished() && (job.failures.lasting(now) || now.Sub(job.began.Time()) >= loadingLimit)
}

// loading reports whether a load is unfinished.
func (l *Loader) loading() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.current.unfinished()
}

// loaded reports whether the load of this run has finished.
func (l *Loader) loaded() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.current != nil && !l.current.unfinished()
}

// outage describes the load if it is overdue, or a request is being retried.
func (l *Loader) outage() (o Outage, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	job := l.current
	overdue := job.overdue(l.now())
	if !overdue && (!job.unfinished() || len(job.failures.since) == 0) {
		return o, false
	}
	o = Outage{Since: job.began.Time(), Cause: job.failures.cause(), Overdue: overdue}
	for n, r := range job.requests {
		if !job.answered[n] {
			o.Instruments = append(o.Instruments, r.Instrument)
		}
	}
	slices.SortFunc(o.Instruments, market.Instrument.Compare)
	o.Instruments = slices.Compact(o.Instruments)
	return o, true
}

func (l *Loader) replace(job *load) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	l.overdueAt = l.lastOverdue(now)
	if job != nil {
		job.failures.resumed = now.Sub(l.overdueAt) < noteMemory
	}
	l.current = job
}

// lastOverdue returns the zero time if the bars have loaded since. The caller holds mu.
func (l *Loader) lastOverdue(now time.Time) time.Time {
	switch {
	case l.current.overdue(now):
		return now
	case l.current != nil && !l.current.unfinished():
		return time.Time{}
	}
	return l.overdueAt
}

// continueFrom takes over from the Loader of the previous run, which may be nil.
func (l *Loader) continueFrom(previous *Loader) {
	if previous != nil {
		previous.mu.Lock()
		defer previous.mu.Unlock()
		l.overdueAt = previous.lastOverdue(l.now())
	}
}

// Run is a worker function for the strategy's supervised child. Downloads have their own goroutines,
// because a slow venue must not trigger the strategy's watchdog.
func (l *Loader) Run(ctx context.Context, out actors.Outside) error {
	var running *load
	stop := func() {}
	for {
		if _, err := l.wake.Next(ctx, out); err != nil {
			l.replace(nil)
			stop()
			return err
		}
		l.mu.Lock()
		job := l.current
		l.mu.Unlock()
		if job != running {
			stop()
			running, stop = job, l.start(ctx, job)
		}
	}
}

// start begins the downloads of job. stop cancels them and waits for their goroutines.
func (l *Loader) start(ctx context.Context, job *load) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	queues := map[*Feed]chan int{}
	for n, r := range job.requests {
		if f := l.feeds[r.Instrument]; f != nil {
			if queues[f] == nil {
				queues[f] = make(chan int, len(job.requests))
			}
			queues[f] <- n
		}
	}
	var workers sync.WaitGroup
	for f, queue := range queues {
		close(queue)
		l.log.Info("loading past bars", "venue", f.env.Venue, "series", len(queue))
		for range queriesPerFeed {
			workers.Go(func() { l.work(ctx, job, queue) })
		}
	}
	return func() {
		cancel()
		workers.Wait()
	}
}

// work answers requests for one feed.
func (l *Loader) work(ctx context.Context, job *load, queue <-chan int) {
	for n := range queue {
		r := job.requests[n]
		var at market.Timestamp
		q := query{
			Request: r, feed: l.feeds[r.Instrument], grid: grid{market.Timestamp(r.Length), l.calendars[r.Instrument]},
			most: max(maxGapBars/len(job.requests), r.Count), now: job.began,
			caughtUp: func() { at = market.StampOf(l.now()) },
			report:   func(err error) { l.noteAttempt(job, n, err) },
		}
		s, err := q.run(ctx, l.now())
		s.At = at
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			l.finish(job, n, s, q.hole(s.Bars))
		default:
			s.Failure = err.Error()
			l.finish(job, n, s, s.Failure)
		}
	}
}

// noteAttempt records the outcome of an attempt at request n, and logs the first failure of the load.
func (l *Loader) noteAttempt(job *load, n int, err error) {
	l.mu.Lock()
	first := err != nil && job.failures.latest == nil
	job.failures.note(n, err, l.now())
	l.mu.Unlock()
	if first {
		l.log.Warn("a request for past bars failed; retrying",
			"instrument", job.requests[n].Instrument.String(), "err", safetext.Line(err.Error()))
	}
}

// finish stores the answer to request n, and logs the outcome after the last one.
func (l *Loader) finish(job *load, n int, s backfill.Series, flaw string) {
	l.mu.Lock()
	job.series[n] = s
	job.answered[n] = true
	job.pending--
	if r := job.requests[n]; flaw != "" {
		job.flawed++
		if job.flaw == "" {
			job.flaw = fmt.Sprintf("%s: %.300s", r.Instrument.Symbol(), safetext.Line(flaw))
		}
		// The warning ends once live bars can have replaced a default history.
		if until := l.now().Add(strategy.DefaultHistory * min(r.Length, time.Duration(day))); until.After(job.warnUntil) {
			job.warnUntil = until
		}
	}
	state := *job
	l.mu.Unlock()
	switch {
	case state.pending > 0:
	case state.flawed > 0:
		l.log.Warn("past bars are incomplete", "series", len(state.series), "incomplete", state.flawed, "err", state.flaw)
	default:
		fewest := slices.MinFunc(state.series, func(a, b backfill.Series) int { return len(a.Bars) - len(b.Bars) })
		l.log.Info("loaded past bars", "series", len(state.series), "fewest_bars", len(fewest.Bars))
	}
}

// warning describes a load that is unfinished or incomplete, or returns "".
func (l *Loader) warning() string {
	if o, _ := l.outage(); o.Overdue {
		return o.String()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch job := l.current; {
	case job == nil:
	case job.pending > 0:
		return fmt.Sprintf("waiting for past bars (%d of %d series loaded)", len(job.requests)-job.pending, len(job.requests))
	case l.now().Before(job.warnUntil):
		return fmt.Sprintf("%d of %d series of past bars are incomplete, so indicators may be wrong: %s", job.flawed, len(job.requests), job.flaw)
	}
	return ""
}
