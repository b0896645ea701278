package telemetry

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/telemetry/series"
	"github.com/failshut/failshut/market"
)

var (
	feedSeconds = counter("feed_seconds_total",
		"Service time, summed over instruments, in which the book was fresh (live and within max_age) or stale.",
		"venue", "state")
	feedGaps   = counter("feed_gaps_total", "Sequence gaps that interrupted a feed.", "venue")
	feedLost   = counter("feed_lost_messages_total", "Missing messages that a feed gave up waiting for.", "venue")
	silentGaps = counter("feed_silent_gap_total",
		"Messages that contradicted a book although no sequence number was missing. Must stay 0.", "venue")
	gapSeconds = histogram("feed_gap_seconds",
		"Time from a sequence gap until the feed is live again.", series.SlowBuckets, "venue")
)

// feedMonitor measures the freshness and gaps of a venue's feeds, and determines whether it is open.
type feedMonitor struct {
	*Monitor
	venue                            market.Venue
	instruments                      []market.Instrument
	scheduled                        bool // some instrument has a calendar
	closed, reported                 atomic.Bool
	fresh, stale, gaps, lost, silent prometheus.Counter
	recovery                         Timer
	openGaps                         atomic.Int64
	closedAt                         atomic.Int64 // monotonic time at which the venue was last seen closed

	mu    sync.Mutex // never taken by a feed
	at    int64      // monotonic time of the last sample
	books []bookHistory
}

// bookHistory holds what must be remembered about a book while its feed is down.
type bookHistory struct {
	current  atomic.Int64 // monotonic time at which it was last known to be up to date
	reported bool         // its trading status is known
	closed   bool
	started  bool // it has been fresh
}

func newFeedMonitor(mon *Monitor, of market.Venue) *feedMonitor {
	m, venue := mon.metrics, string(of)
	instruments := slices.DeleteFunc(slices.Clone(mon.node.Instruments), func(i market.Instrument) bool { return i.Venue() != of })
	f := &feedMonitor{
		Monitor: mon, venue: of, instruments: instruments, at: mon.started.Mono, books: make([]bookHistory, len(instruments)),
		fresh: m.counter(feedSeconds, venue, "fresh"), stale: m.counter(feedSeconds, venue, "stale"),
		gaps: m.counter(feedGaps, venue), lost: m.counter(feedLost, venue), silent: m.counter(silentGaps, venue),
		recovery: m.timer(gapSeconds, venue),
	}
	for i := range f.books {
		f.books[i].current.Store(f.at)
		f.scheduled = f.scheduled || mon.node.Calendars[instruments[i]] != nil
	}
	return f
}

// sample books the time since the last sample to the current state of each book.
func (f *feedMonitor) sample() {
	f.mu.Lock()
	defer f.mu.Unlock()
	reading := f.node.Now()
	now := reading.Mono
	var fresh, stale float64
	var anyOpen, anyClosed bool
	for i, instrument := range f.instruments {
		q, _ := f.node.Board.Read(instrument)
		b := &f.books[i]
		b.update(&q, now)
		if c := f.node.Calendars[instrument]; c != nil { // a feed that fails overnight never reports the open
			b.reported, b.closed = true, !trading(c, reading.Wall)
		}
		anyOpen = anyOpen || (b.reported || f.scheduled) && !b.closed
		switch {
		case b.closed:
			anyClosed = true
		case q.State == feeds.Live && now-q.Mono <= int64(f.node.MaxAge) && !f.sessions.silent(instrument):
			b.started = true
			fresh++
		case b.started || !f.starting(now):
			stale++
		}
	}
	closed := anyClosed && !anyOpen
	f.reported.Store(anyClosed || anyOpen)
	if f.closed.Store(closed); closed {
		f.closedAt.Store(now)
	}
	if f.inService() {
		f.fresh.Add(fresh * seconds(f.at, now))
		f.stale.Add(stale * seconds(f.at, now))
	}
	f.at = now
}

// inService reports whether the node is expected to trade at the venue now.
func (f *feedMonitor) inService() bool { return !f.closed.Load() && !f.node.Stopping() }

// maxSilentClose is how long a reported close is trusted without a live feed. Many feeds are off
// outside trading days, so it exceeds a long holiday weekend.
const maxSilentClose = 5 * 24 * time.Hour

func (b *bookHistory) update(q *feeds.Quote, now int64) {
	if q.State == feeds.Live {
		b.current.Store(max(b.current.Load(), q.Mono))
	}
	if q.State == feeds.Live || q.Status != market.StatusUnreported {
		b.reported, b.closed = true, q.Status == market.StatusClosed
	}
	if now-b.current.Load() > int64(maxSilentClose) {
		b.closed = false
	}
}

// FeedEvents returns the hooks for one market data channel of a venue. None of them runs per message.
func (m *Monitor) FeedEvents(venue market.Venue) feeds.Events {
	if m == nil {
		return feeds.Events{}
	}
	f := m.feeds[venue]
	gap := &gapTimer{feed: f}
	return feeds.Events{
		GapOpen: func(_, _ uint64) { gap.open() },
		GapLost: func(n uint64) { f.lost.Add(float64(n)) },
		BookState: func(i market.Instrument, _, to feeds.State, _ string) {
			if !i.Valid() && to == feeds.Live {
				gap.close()
			}
		},
		// Codecs check only books that are in sequence, so no reported gap explains a contradiction.
		Contradiction: func(market.Instrument, string) { f.silent.Inc() },
	}
}

// gapTimer times the gaps of one channel across its restarts. It ends a gap when the channel is
// live, because GapClosed is not called for the slowest recoveries.
type gapTimer struct {
	feed   *feedMonitor
	joined atomic.Bool  // the channel has been live; catching up at startup is not a gap
	since  atomic.Int64 // monotonic start of the open gap, or 0
}

func (g *gapTimer) open() {
	if g.joined.Load() && g.since.CompareAndSwap(0, max(1, g.feed.node.Now().Mono)) {
		g.feed.gaps.Inc()
		g.feed.openGaps.Add(1)
	}
}

func (g *gapTimer) close() {
	g.joined.Store(true)
	since, f := g.since.Swap(0), g.feed
	if since == 0 {
		return
	}
	f.openGaps.Add(-1)
	if f.inService() && f.closedAt.Load() < since {
		f.recovery.Observe(time.Duration(f.node.Now().Mono - since))
	}
}
