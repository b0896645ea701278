package backtest

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/pause"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// script is a market data channel that plays a test's steps instead of a recording. It is Live from
// the start.
type script struct {
	steps    []strategy.Step
	page     *feeds.Page
	readers  *feeds.Fanout
	venue    feeds.Sink // gets each bar ahead of the readers
	trip     func()
	signal   func(strategy.Signal)
	send     func(strategy.OutsideMessage)
	watch    func() // called after each step
	finished atomic.Bool

	beforeBars func([]feeds.Bar) // called with a bar and those that end with it, before the venue gets it

	sink  feeds.Sink
	out   struct{ *feeds.Fanout } // has no readers before the first turn
	next  int
	due   bool // the next step's wait is over
	seq   uint64
	books []*scriptBook // state resulting from the events so far
	bars  []feeds.Bar   // the venue has them, and the readers get them once their fills have arrived

	tripped bool
	paused  bool // the simulated process has been killed
	turns   int
	outage  pause.Outage // of another run, until this one has repeated it
}

func newScript(steps []strategy.Step) *script { return &script{steps: steps} }

func (s *script) child() supervision.Child {
	return channelSupervisor(s, 16)
}

// Starting connects the channel to the quote board. Readers are notified later, on the first
// message. After a process restart it publishes the books immediately, because the gate does not
// open until restored positions have a price.
func (s *script) Starting(c *actors.Context[turn]) (err error) {
	if s.out.Fanout, err = feeds.NewFanout(); err != nil {
		return err
	}
	fence := c.Fence()
	s.sink = s.page.Turn(func() bool { return errors.Is(fence.Check(), actors.ErrFenced) }, &s.out)
	if len(s.books) > 0 {
		s.show(c)
		s.seq = 0
	}
	return nil
}

// blocksOpening reports whether the script has left a trip or an unusable book, either of which
// can keep the gate of a restarted node from opening.
func (s *script) blocksOpening() bool {
	return s.tripped || slices.ContainsFunc(s.books, func(b *scriptBook) bool { return b.quote.Tradable() != nil })
}

// Receive executes the step that is due and schedules the next.
func (s *script) Receive(c *actors.Context[turn], m turn) error {
	if s.paused {
		return nil
	}
	held := s.atOutage()
	if held {
		if over, err := s.sitOut(c); !over {
			return err
		}
	}
	s.turns++
	if s.seq == 0 || held {
		s.out.Fanout = s.readers
		s.show(c)
	}
	if len(s.bars) > 0 {
		s.showBars(c)
	} else if s.due {
		step := s.steps[s.next]
		s.next++
		for _, e := range step.Events {
			s.apply(c, e)
		}
		for _, x := range step.Signals {
			s.signal(x)
		}
		for _, x := range step.Messages {
			s.send(x)
		}
		if step.Trip {
			s.trip()
			s.tripped = true
		}
		s.watch()
	}
	if s.atOutage() {
		_, err := s.sitOut(c)
		return err
	}
	if len(s.bars) > 0 {
		c.After(turn{}, 0, m) // fires once the node is idle
		return nil
	}
	s.due = s.next < len(s.steps)
	if !s.due {
		s.finished.Store(true)
		return nil
	}
	c.After(turn{}, s.steps[s.next].Wait, m)
	return nil
}

func (s *script) atOutage() bool { return !s.outage.Continued.IsZero() && s.turns == s.outage.Turns }

// sitOut holds the script as the process kill of another run did, and reports whether that is over.
func (s *script) sitOut(c *actors.Context[turn]) (over bool, err error) {
	switch now := c.Now(); {
	case now.Before(s.outage.Restarted):
		c.After(turn{}, s.outage.Restarted.Sub(now), turn{})
	case now.Before(s.outage.Continued):
		if s.out.Fanout, err = feeds.NewFanout(); err != nil {
			return false, err
		}
		s.show(c) // as in Starting
		c.After(turn{}, s.outage.Continued.Sub(now), turn{})
	default:
		s.outage, s.due = pause.Outage{}, false
		return true, nil
	}
	return false, nil
}

// apply updates the script's books with e and emits it.
func (s *script) apply(c *actors.Context[turn], e feeds.Event) {
	s.keep(e)
	s.emit(c, e)
}

// emit sends e with the current time and the next sequence number.
func (s *script) emit(c *actors.Context[turn], e feeds.Event) {
	s.seq++
	pos, recv, mono := feeds.Pos{Epoch: 1, Seq: s.seq}, market.StampOf(c.Now()), c.Instant()
	switch e := e.(type) {
	case feeds.Quote:
		e.Pos, e.Event, e.Recv, e.Mono = pos, recv, recv, mono
		e.Status = s.of(e.Instrument).status
		s.sink.Quote(e)
	case feeds.Depth:
		e.Pos, e.Event, e.Recv, e.Mono = pos, recv, recv, mono
		s.sink.Depth(e)
	case feeds.Trade:
		e.Pos, e.Event, e.Recv, e.Mono = pos, recv, recv, mono
		s.sink.Trade(e)
	case feeds.Bar:
		e.Pos, e.Start, e.End, e.Mono = pos, recv-(e.End-e.Start), recv, mono
		s.beforeBars(s.endingWith(e))
		feeds.SendBar(s.venue, e)
		s.bars = append(s.bars, e)
	case feeds.StatusChange:
		e.Pos, e.Event, e.Recv, e.Mono = pos, recv, recv, mono
		feeds.SendStatus(s.sink, e)
	case feeds.StateChange:
		e.Pos, e.Recv, e.Mono = pos, recv, mono
		s.sink.State(e)
	}
}

// endingWith returns b and the bars of the following steps that end with it.
func (s *script) endingWith(b feeds.Bar) []feeds.Bar {
	bars := []feeds.Bar{b}
	for _, step := range s.steps[s.next:] {
		if step.Wait != 0 {
			break
		}
		for _, e := range step.Events {
			if next, ok := e.(feeds.Bar); ok {
				next.Start, next.End = b.End-(next.End-next.Start), b.End
				bars = append(bars, next)
			}
		}
	}
	return bars
}

// showBars sends the readers each pending bar, after its close as a quote without a spread.
func (s *script) showBars(c *actors.Context[turn]) {
	for _, b := range s.bars {
		at := feeds.Level{Price: b.Close, Qty: feeds.SaturatedQty}
		s.apply(c, feeds.Quote{Instrument: b.Instrument, State: feeds.Live, Bid: at, Ask: at, Last: b.Close})
		b.Mono = c.Instant()
		s.out.Bar(b)
	}
	s.bars = nil
}

// longestBar returns the length of the longest bar in steps, or 0 if there is none.
func longestBar(steps []strategy.Step) (longest time.Duration) {
	for _, step := range steps {
		for _, e := range step.Events {
			if b, ok := e.(feeds.Bar); ok {
				longest = max(longest, time.Duration(b.End-b.Start))
			}
		}
	}
	return longest
}

// withoutBars is a Sink that does not implement feeds.BarSink.
type withoutBars struct{ feeds.Sink }

// Status forwards a change of trading status.
func (w withoutBars) Status(c feeds.StatusChange) { feeds.SendStatus(w.Sink, c) }

// interrupted prepares the script for a restarted process, which receives the current books and
// then the next step.
func (s *script) interrupted() {
	s.seq, s.due, s.paused = 0, false, false
}

// scriptBook is the current state of one scripted instrument.
type scriptBook struct {
	instrument market.Instrument
	state      feeds.State // zero if never set
	status     market.TradingStatus
	levels     []feeds.Depth
	quote      feeds.Quote
}

// of returns the book of an instrument, creating it if needed.
func (s *script) of(i market.Instrument) *scriptBook {
	for _, b := range s.books {
		if b.instrument == i {
			return b
		}
	}
	b := &scriptBook{instrument: i}
	s.books = append(s.books, b)
	return b
}

// keep updates the script's books with e.
func (s *script) keep(e feeds.Event) {
	switch e := e.(type) {
	case feeds.Quote:
		s.of(e.Instrument).quote = e
	case feeds.StatusChange:
		s.of(e.Instrument).status = e.Status
	case feeds.Depth:
		s.of(e.Instrument).set(e)
	case feeds.StateChange:
		if e.Instrument.Valid() {
			b := s.of(e.Instrument)
			b.state, b.levels, b.quote = e.State, nil, feeds.Quote{}
		}
	}
}

// set adds, updates or removes one price level.
func (b *scriptBook) set(d feeds.Depth) {
	for n := range b.levels {
		if l := &b.levels[n]; l.Side == d.Side && l.Price == d.Price {
			l.Qty = d.Qty
			if d.Qty == 0 {
				b.levels = append(b.levels[:n], b.levels[n+1:]...)
			}
			return
		}
	}
	if d.Qty != 0 {
		b.levels = append(b.levels, d)
	}
}

// show emits the full state of all books.
func (s *script) show(c *actors.Context[turn]) {
	s.emit(c, feeds.StateChange{State: feeds.Live, Reset: true})
	for _, b := range s.books {
		if b.status != market.StatusUnreported {
			s.emit(c, feeds.StatusChange{Instrument: b.instrument, Status: b.status})
		}
		if b.state != 0 && b.state != feeds.Live {
			s.emit(c, feeds.StateChange{Instrument: b.instrument, State: b.state, Why: "shown"})
			continue
		}
		for n, d := range b.levels {
			d.Complete = n == len(b.levels)-1
			s.emit(c, d)
		}
		if b.quote.Instrument.Valid() {
			s.emit(c, b.quote)
		}
	}
}
