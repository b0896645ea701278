package strategy

import (
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/bars"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/timers"
)

// This file waits for the venue's past bars. Brackets are managed meanwhile, but no handler runs
// until the bars are overdue; see shell_overdue.go.

const (
	backfillPoll = 20 * time.Millisecond
	// maxHeld is the number of held messages at which the trades are dropped if the bars are overdue.
	// Otherwise the start stops waiting.
	maxHeld = 1 << 19
	// maxExtensions bounds the further loads for a silent feed, or else slow loads in a quiet market
	// would never end.
	maxExtensions = 2
	// maxBatchTime ends a batch of held data early, because order events and timers wait for its end.
	maxBatchTime = int64(100 * time.Millisecond)
)

// heldMessage is a message with the monotonic time from which it has been held.
type heldMessage struct {
	Message
	since int64
}

// heldInput is what has arrived during the wait.
type heldInput struct {
	data     []heldMessage // the zero Message where a later one has replaced it
	stale    []heldMessage // the data before bars.StaleUntil, once the wait is over
	latest   map[mailbox.Key]int
	replaced int
	wakeups  []heldMessage // announce what waits outside the mailbox
	dropping bool          // trades and bars, which a second load has to supply

	extensions int // further loads, because the feed was silent
	reloads    int // further loads, because it was down

	lost     map[uint8]market.Timestamp // since when each feed that is down has been
	returned market.Timestamp           // the end of the latest outage that was not brief
}

// trackFeed takes a change of a feed's state.
func (h *heldInput) trackFeed(m *Message, now market.Timestamp) {
	switch since, down := h.lost[m.feed]; {
	case !m.live && !down:
		h.lost[m.feed] = now
	case m.live && down:
		delete(h.lost, m.feed)
		if now-since > run.BriefGap {
			h.returned = now
		}
	}
}

// firstData returns when the first held trade was received or the first bar began, or else now.
func (h *heldInput) firstData(now market.Timestamp) market.Timestamp {
	for n := range h.data {
		switch m := &h.data[n]; {
		case m.kind == gotBar:
			return min(m.quote.Event, now)
		case makesBars(m.Message):
			return min(m.quote.Recv, now)
		}
	}
	return now
}

// add holds market data. As in the mailbox, only the latest quote or book of a stream is kept.
func (h *heldInput) add(m *Message, now int64) {
	if h.dropping && makesBars(*m) {
		return
	}
	if m.kind == gotQuote || m.kind == gotBook {
		if n, ok := h.latest[m.key()]; ok {
			h.data[n].Message = Message{}
			h.replaced++
		}
		h.latest[m.key()] = len(h.data)
	}
	h.data = append(h.data, heldMessage{*m, now})
	if h.replaced > len(h.data)/2 {
		h.compact()
	}
}

func makesBars(m Message) bool { return m.kind == gotTrade || m.kind == gotMid || m.kind == gotBar }

// compact removes the messages that were replaced or dropped.
func (h *heldInput) compact() {
	h.data = slices.DeleteFunc(h.data, func(m heldMessage) bool {
		return m.kind == 0 || h.dropping && makesBars(m.Message)
	})
	h.replaced = 0
	for n := range h.data {
		if m := &h.data[n]; m.kind == gotQuote || m.kind == gotBook {
			h.latest[m.key()] = n
		}
	}
}

// splitAt moves the data that was received before t to stale.
func (h *heldInput) splitAt(t market.Timestamp) {
	n := slices.IndexFunc(h.data, func(m heldMessage) bool {
		state, _ := m.payload.(feeds.StateChange)
		return max(m.quote.Recv, state.Recv) >= t
	})
	if n < 0 {
		n = len(h.data)
	}
	h.stale, h.data = h.data[:n], h.data[n:]
}

// oldest returns the time from which the oldest message has been held, or 0 if there is none.
func (h *heldInput) oldest() int64 {
	since := int64(math.MaxInt64)
	for _, queue := range [...][]heldMessage{h.stale, h.data, h.wakeups} {
		if len(queue) > 0 {
			since = min(since, queue[0].since)
		}
	}
	if since == math.MaxInt64 {
		return 0
	}
	return since
}

// HeldSince returns the monotonic time at which the oldest unhandled message left the mailbox, or
// 0. It is 0 while past bars are loading, because that wait has its own alert. It is safe for
// concurrent use.
func (s *shell) HeldSince() int64 { return s.warmup.heldSince.Load() }

// publishHeld updates HeldSince.
func (s *shell) publishHeld() { s.warmup.heldSince.Store(s.warmup.held.oldest()) }

// staleBarData yields what the stale messages contribute to bars; see bars.TakeStale.
func (s *shell) staleBarData(yield func(uint16, feeds.Event) bool) {
	for n := range s.warmup.held.stale {
		var e feeds.Event
		m := &s.warmup.held.stale[n].Message
		switch {
		case m.kind == gotMid, m.kind == gotTrade && !s.cfg.MidBars:
			e = m.trade()
		case m.kind == gotBar:
			var b feeds.Bar
			m.unpackBar(&b)
			e = b
		case m.kind == gotState:
			e = m.payload.(feeds.StateChange)
		case m.kind != gotGap || m.book:
			continue
		}
		if !yield(m.place, e) {
			return
		}
	}
}

// replayStale handles the next stale message like a missed bar.
func (s *shell) replayStale() error {
	h := &s.warmup.held
	s.publishHeld()
	m := &h.stale[0].Message
	h.stale = h.stale[1:]
	if s.bars.HasCursor() {
		if err := s.CatchUpTo(m.quote.Recv); err != nil {
			return err
		}
		defer s.run.EnterSource(s.run.EnterSource(run.SourceMissed))
	}
	return s.dispatch(m)
}

// gatherBars is the rest of beginWarmup for a run with Config.Commits.
func (s *shell) gatherBars() error {
	s.warmup.cut = market.StampOf(s.run.Now)
	requests, err := s.bars.Gather()
	switch {
	case err != nil:
		return err
	case len(requests) == 0:
		return s.replayMerged(nil)
	}
	s.cfg.Backfill.Load(requests)
	s.warmup.held.latest = map[mailbox.Key]int{}
	s.warmup.held.lost = map[uint8]market.Timestamp{}
	return s.pollBackfill()
}

func (s *shell) pollBackfill() error {
	if s.exec.DelaysReplay() {
		s.self.After(nextWarmupKey{}, backfillPoll, Message{kind: gotWarmup})
		return nil
	}
	answers, done := s.warmup.bars.Poll(s.cfg.Backfill, s.run.Instant)
	h := &s.warmup.held
	switch {
	case done && h.dropping:
		h.dropping = false
		s.loadUntil(market.StampOf(s.run.Now), answers)
	case done && s.feedBeganLate():
		h.extensions++
		s.loadUntil(h.firstData(market.StampOf(s.run.Now)), answers)
	case done && s.feedWasLost():
		h.reloads++
		s.loadUntil(h.returned, answers)
	case done && s.exec.ExitsGoFirst(&s.warmup.bars):
	case done:
		return s.endWait(answers)
	case s.barsOverdue():
		if len(h.data) >= maxHeld {
			h.dropping = true
			h.compact()
		}
		if err := s.onOverdue(); err != nil {
			return err
		}
	case len(h.data) >= maxHeld:
		return s.endWait(nil)
	}
	s.self.After(nextWarmupKey{}, backfillPoll, Message{kind: gotWarmup})
	return nil
}

// feedBeganLate reports whether the wait began with a whole bar of which the feed has supplied
// nothing. A ban, for example, delays both the past bars and the feed.
func (s *shell) feedBeganLate() bool {
	w := &s.warmup
	silence := time.Duration(w.held.firstData(market.StampOf(s.run.Now)) - w.cut)
	return s.run.ExitsDuringBackfill() && w.held.extensions < maxExtensions && s.bars.MayMissBarIn(silence)
}

// feedWasLost reports whether a feed has returned from an outage since the load began.
func (s *shell) feedWasLost() bool {
	return s.run.RefillsBars() && s.warmup.held.returned > s.warmup.cut
}

// loadUntil takes the answers, and asks for the bars from the present cut to a later one.
func (s *shell) loadUntil(cut market.Timestamp, answers []backfill.Series) {
	s.warmup.cut = cut
	s.warmup.bars.Clear()
	s.cfg.Backfill.Load(s.bars.ExtendBackfill(answers, cut))
}

func (s *shell) endWait(answers []backfill.Series) error {
	s.warmup.bars.Clear()
	if s.run.Startup.ReducesOnly() {
		if err := s.endReducing(); err != nil {
			return err
		}
	}
	return s.replayMerged(answers)
}

// replayMerged begins the replay of the merged bars, with the trades and quotes of Config.Warmup.
func (s *shell) replayMerged(answers []backfill.Series) error {
	w := &s.warmup
	late := s.run.Startup.BarsLate()
	s.run.Startup.BeginWarming()
	s.publishHeld()
	s.bars.TakeBackfill(answers)
	s.bars.ReportGaps()
	if late {
		s.bars.NoteOverdue()
	}
	if until := s.bars.StaleUntil(); until > w.cut || w.held.returned != 0 && s.run.RefillsBars() {
		w.cut = until
		w.held.splitAt(until)
	}
	if err := s.bars.TakeStale(s.staleBarData); err != nil {
		return err
	}
	s.run.Startup.ReplayAt(s.bars.Plan())
	if len(s.cfg.Warmup) > 0 && !s.run.Startup.HasState() {
		s.loadEvents()
		s.run.Startup.ReplayAt(min(s.run.Startup.ReplayTime(), bars.TimeOf(w.events[0])))
	}
	w.loaded = true
	s.timers.RewindSessions()
	s.planCatchUp()
	return s.continueWarmup()
}

// hold keeps m for the end of the wait, and reports whether it did. Order events are applied at once; see
// DeliverEvent.
func (s *shell) hold(m *Message) (held bool, err error) {
	w := &s.warmup
	if s.run.Startup.ReducesOnly() {
		switch m.kind {
		case gotTimer, gotBarTimer, gotRefusalsDue, gotAgain:
			return false, nil
		case gotOrder:
			if m.seq > s.seq {
				w.overdue.noteEvent(blotter.Unprocessed{N: m.seq, Event: *m.payload.(*orders.Event)}, market.StampOf(s.run.Now))
			}
		case gotBarClose:
			if err := s.timers.FireSessions(); err != nil {
				return true, err
			}
			return true, s.reviewOpening()
		default:
		}
	}
	switch m.kind {
	case gotTrade, gotMid, gotQuote, gotBar:
		w.held.add(m, s.run.Instant)
		err = s.retryGoals(m)
	case gotState:
		w.held.trackFeed(m, market.StampOf(s.run.Now))
		w.held.add(m, s.run.Instant)
	case gotStatus, gotBook, gotGap, gotBarrier:
		w.held.add(m, s.run.Instant)
	case gotSignals, gotArrivals, gotCallDue, gotRefusalsDue:
		w.held.wakeups = append(w.held.wakeups, heldMessage{*m, s.run.Instant})
	case gotTimer: // as a timer, so that it can still be replaced
		s.timers.Postpone(m.payload.(timers.Tick), backfillPoll)
	case gotAgain:
		w.untold = append(w.untold, blotter.Unprocessed(m.payload.(Untold)))
	case gotBarTimer, gotBarClose, gotWarmupOver: // the end of the replay sets the timers again
	default:
		return false, nil
	}
	return true, err
}

// releaseHeld handles a batch of the held data. Its message yields to order events, but not to later data.
func (s *shell) releaseHeld() error {
	h := &s.warmup.held
	for n := 0; len(h.data) > 0; n++ {
		s.publishHeld()
		slow := s.run.KeepsExits() && s.run.Elapsed >= maxBatchTime
		if (n == warmupBatch || n > 0 && slow || s.stopEndsBatch(n)) && s.self.tellSelf(Message{kind: gotWarmupOver}) == nil {
			return nil
		}
		m := &h.data[0].Message
		h.data = h.data[1:]
		if err := s.dispatch(m); err != nil {
			return err
		}
	}
	for _, m := range h.wakeups {
		if err := s.self.tellSelf(m.Message); err != nil {
			return err
		}
	}
	*h = heldInput{}
	s.publishHeld()
	return nil
}

// stopBars follows the last message of a run. The runtime's bars are intact after a handler's panic.
func (s *shell) stopBars() {
	s.bars.RecordWarmupCrash()
	s.bars.StoreOpen()
}

// OnPastAction delivers a corporate action among past bars. A new one has come after the last commit.
func (s *shell) OnPastAction(a market.CorporateAction, isNew bool) error {
	if isNew {
		s.exec.RestateStored(a)
		defer s.run.EnterOrigin(s.run.EnterOrigin(run.FromNewAction))
	} else if s.run.Startup.HasState() {
		return nil
	}
	return s.DeliverAction(a)
}

func (s *shell) Attempt(id string) bool { return s.commits.attempt(id) }

func (s *shell) ApplyMissed() { s.exec.ApplyMissed() }
