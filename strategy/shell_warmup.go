package strategy

import (
	"cmp"
	"math"
	"sync/atomic"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/bars"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/exec"
	"github.com/failshut/failshut/strategy/internal/run"
)

// ReasonWarmingUp is the OrderEvent.Reason of an order that was placed during warm-up.
const ReasonWarmingUp = "WARMING_UP"

// warmupBatch is the number of events replayed per message, so that a long file does not look like
// a hung handler.
const warmupBatch = 64

// unbatched is the limit of a replay that must finish within the current message.
const unbatched = math.MaxInt

// warmup is the progress of an incarnation through its warm-up data.
type warmup struct {
	events []feeds.Event                // not replayed yet
	places map[market.Instrument]uint16 // nil once the feed has supplied a price
	loaded bool                         // the run has events to replay, or has had them
	untold []blotter.Unprocessed        // order events to redeliver after the first OnGate
	began  int64                        // monotonic time of the replay's first batch

	cut     market.Timestamp // the start, with Config.Commits
	held    heldInput
	bars    exec.LoadedBars
	overdue overdueWait
	missed  missedEvents

	heldSince atomic.Int64 // see HeldSince

	executions []blotter.Execution // of the State, until the catch-up has been planned
}

type (
	warmupKey     struct{}
	nextWarmupKey struct{}
)

// beginWarmup prepares the replay. A restored snapshot already reflects the past data, so the
// strategy does not receive it again, and the replay only completes the history.
func (s *shell) beginWarmup(untold []blotter.Unprocessed) error {
	w := &s.warmup
	w.untold = untold
	if s.run.Startup.Early() {
		s.self.After(warmupKey{}, s.cfg.WarmupUntil.Time().Sub(s.run.Now), Message{kind: gotWarmupOver})
	}
	if s.run.CommitsState() {
		return s.gatherBars()
	}
	s.run.Startup.BeginWarming()
	w.loaded = s.bars.Start()
	if w.loaded {
		s.loadEvents()
		s.run.Startup.ReplayAt(bars.TimeOf(w.events[0]))
		s.bars.DataBegins(s.run.Startup.ReplayTime())
		s.timers.RewindSessions()
	}
	return s.continueWarmup()
}

func (s *shell) loadEvents() {
	w := &s.warmup
	w.events, w.places = s.cfg.Warmup, make(map[market.Instrument]uint16, len(s.run.Instruments))
	for n, i := range s.run.Instruments {
		w.places[i] = uint16(n + 1)
	}
}

// continueWarmup replays a batch of the events that are not in the future. Its message has the
// highest priority, so timers, order events and market data wait until the replay has finished.
func (s *shell) continueWarmup() error {
	now := cmp.Or(s.warmup.cut, market.StampOf(s.run.Now))
	if s.run.Startup.AwaitsBars() {
		return s.pollBackfill()
	}
	if !s.run.Startup.BeforeCatchUp() { // finishWarmup has replayed the events that are due
		s.scheduleWarmup()
		return nil
	}
	s.warmup.began = cmp.Or(s.warmup.began, s.run.Instant)
	for {
		more, err := s.replayBatch(now)
		if err != nil {
			return err
		}
		if !more {
			break
		}
		if s.self.tellSelf(Message{kind: gotWarmup}) == nil {
			return nil
		}
	}
	if err := s.endPast(now); err != nil {
		return err
	}
	if err := s.catchUp(); err != nil {
		return err
	}
	if err := s.signals.takeRetained(); err != nil {
		return err
	}
	return s.releaseHeld()
}

// endPast follows the replay of the data before the start.
func (s *shell) endPast(start market.Timestamp) error {
	w := &s.warmup
	if !s.run.CommitsState() {
		if len(w.events) == 0 {
			s.bars.DataBegins(start)
		}
		return s.replayActions()
	}
	s.bars.EndAttempts()
	if !s.run.Startup.Early() && (s.bars.HasCursor() || s.cfg.Backfill != nil) { // the open bars are live ones
		w.events, w.places = nil, nil
	}
	return nil
}

// scheduleWarmup sets a timer for the next event, if it is due before Config.WarmupUntil.
// Strategies that start before their warm-up data therefore replay it in step.
func (s *shell) scheduleWarmup() {
	w := &s.warmup
	if !s.run.Startup.Early() || len(w.events) == 0 || !bars.Precedes(w.events[0], s.cfg.WarmupUntil) {
		return
	}
	due := bars.KnownAt(w.events[0])
	if !bars.Precedes(w.events[0], due) {
		due++
	}
	s.self.After(nextWarmupKey{}, due.Time().Sub(s.run.Now), Message{kind: gotWarmup})
}

// finishWarmup replays the events between the strategy's start and m, and discards the rest if m
// has a price. A backtest starts its node some time before the data begins.
func (s *shell) finishWarmup(m *Message) error {
	if s.run.Source.Replayed() { // see replayStale
		return nil
	}
	until, now := m.quote.Recv, market.StampOf(s.run.Now)
	switch m.kind {
	case gotBar:
		var b feeds.Bar
		m.unpackBar(&b)
		until = b.Start
	case gotTrade, gotMid:
	case gotQuote:
		until = m.quote.Recv - 1 // it may carry the close of a bar that follows
	case gotState, gotBarClose: // these close bars, which so far hold only warm-up data
		_, err := s.replay(now, unbatched)
		return err
	case gotWarmup, gotWarmupOver, gotSignals: // a signal follows the data of its instant
		if w := &s.warmup; s.run.Startup.BeforeCatchUp() || !s.run.Startup.Early() || len(w.events) == 0 || !bars.Precedes(w.events[0], now) {
			return nil
		}
		_, err := s.replay(now, unbatched)
		return err
	default:
		return nil
	}
	_, err := s.replay(min(until, now), unbatched)
	s.warmup.events, s.warmup.places = nil, nil
	return err
}

// replay delivers at most limit events that precede until, and reports whether there are more.
// After the last one, it delivers the bars that have ended by then.
func (s *shell) replay(until market.Timestamp, limit int) (more bool, err error) {
	w := &s.warmup
	if !w.loaded {
		return false, nil
	}
	defer s.run.EnterSource(s.run.EnterSource(run.SourceWarmup))
	for n := 0; ; n++ {
		bar, event := s.bars.NextPast(), run.Never
		ofFile := len(w.events) > 0 && bars.Precedes(w.events[0], until)
		if ofFile {
			event = bars.KnownAt(w.events[0])
		} else if len(w.held.stale) > 0 {
			event = w.held.stale[0].quote.Recv
		}
		if min(bar, event) == run.Never {
			break
		}
		batched := limit != unbatched && !s.run.Startup.CatchingUp() // nothing may interrupt a catch-up
		if batched && (n >= limit || s.stopEndsBatch(n)) {
			return true, nil
		}
		if batched && s.run.Instant-w.began >= maxBatchTime {
			s.exec.RestoreStops()
		}
		if err := s.timers.ReplaySessions(min(bar, event)); err != nil {
			return false, err
		}
		switch {
		case bar <= event:
			err = s.bars.DeliverPast()
		case !ofFile:
			err = s.replayStale()
		default:
			e := w.events[0]
			w.events = w.events[1:]
			s.run.Startup.ReplayAt(event)
			err = s.replayEvent(e)
		}
		if err != nil {
			return false, err
		}
	}
	err = s.endReplay(until)
	s.run.EnterSource(run.SourcePast) // which lets the timers be set
	s.bars.Schedule()
	s.timers.ScheduleSessions()
	return false, err
}

// endReplay delivers the bars that have ended by until, and the session timers that were due before
// the strategy started.
func (s *shell) endReplay(until market.Timestamp) error {
	started := min(until, s.run.StartTime())
	if err := s.timers.ReplaySessions(started); err != nil {
		return err
	}
	if err := s.bars.CloseDue(until, true); err != nil {
		return err
	}
	return s.timers.ReplaySessions(started) // those that the last bars have set
}

// replayEvent handles e as if the feed had sent it.
func (s *shell) replayEvent(e feeds.Event) error {
	switch e := e.(type) {
	case feeds.Bar:
		place := s.warmup.places[e.Instrument]
		if place == 0 {
			return nil
		}
		var m Message
		m.packBar(place, &e)
		if err := s.onBar(&m); err != nil || s.bars.Wanted() {
			return err
		}
		at := feeds.Level{Price: e.Close, Qty: max(e.Volume, 1)}
		return s.replayEvent(feeds.Quote{Instrument: e.Instrument, State: feeds.Live, Bid: at, Ask: at, Last: e.Close, Event: e.End, Recv: e.End})
	case feeds.Trade:
		switch place := s.warmup.places[e.Instrument]; {
		case place == 0:
		case !s.run.Startup.HasState():
			return s.onTrade(new(tradeMessage(gotTrade, place, &e)))
		case !s.cfg.MidBars:
			return s.bars.AddTrade(place, &e)
		}
	case feeds.Quote:
		place := s.warmup.places[e.Instrument]
		if place == 0 {
			return nil
		}
		if mid, ok := run.MidOf(&e); ok && s.bars.Wanted() && s.cfg.MidBars {
			if err := s.bars.AddTrade(place, &mid); err != nil {
				return err
			}
		}
		if !s.run.Startup.HasState() {
			return s.onQuote(&Message{kind: gotQuote, place: place, quote: e})
		}
	}
	return nil
}

// checkWarmupUntil ends the period before Config.WarmupUntil once the clock has reached it.
func (s *shell) checkWarmupUntil() error {
	if !s.run.Startup.PassWarmupUntil(market.StampOf(s.run.Now)) {
		return nil
	}
	return s.onGate(s.cfg.World.Gate(market.Instrument{}))
}
