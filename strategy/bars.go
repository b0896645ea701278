package strategy

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// BarHandler receives each bar once, in order, at its End. The bars come from a history file, or
// are built from trades at the configured interval. An interval without trades has no bar.
//
// If the data is a file of bars and the strategy implements OnTrade but not OnBar, each bar is
// delivered as one trade at the bar's Close price.
type BarHandler interface {
	OnBar(c *Context, b feeds.Bar) error
}

// DefaultBarInterval is the length of bars built from trades or quotes if none is configured.
const DefaultBarInterval = time.Minute

// Bar forwards a bar.
func (i *inlet) Bar(b feeds.Bar) {
	if at := i.slots[b.Instrument]; at.place != 0 && (i.needs.Bars || i.needs.Trades) && i.wants(feeds.Trades, b.Instrument) {
		i.out.packBar(at.place, &b)
		_ = i.sendOut() // a full mailbox records a gap
	}
}

// ReceiveBar handles b as if the strategy's Inlet had sent it. A backtest calls it instead of the
// Inlet while the strategy's mailbox is empty and no other actor has work.
func (s *shell) ReceiveBar(c *actors.Context[Message], b *feeds.Bar) error {
	n, mine := s.places[b.Instrument]
	if !mine || !s.cfg.Interest.Wants(feeds.Trades, b.Instrument) {
		return nil
	}
	var m Message
	m.packBar(uint16(n+1), b) //nolint:gosec // the number of contracts fits in 16 bits
	return s.ReceiveInPlace(c, &m)
}

// midOf returns the mid price of q as a trade without quantity, and false if q has none.
func midOf(q *feeds.Quote) (feeds.Trade, bool) {
	if q.State != feeds.Live || q.Bid.Qty <= 0 || q.Ask.Qty <= 0 || q.Bid.Price > q.Ask.Price {
		return feeds.Trade{}, false
	}
	mid := q.Bid.Price + market.Price((uint64(q.Ask.Price)-uint64(q.Bid.Price))/2)
	return feeds.Trade{Pos: q.Pos, Instrument: q.Instrument, State: q.State, Price: mid, Recv: q.Recv, Mono: q.Mono}, true
}

// onBar delivers a bar from the feed, or merges it into a longer one.
func (s *shell) onBar(m *Message) error {
	var b feeds.Bar
	m.unpackBar(&b)
	s.read, s.onBars = b.Mono, !s.warm.replaying
	s.recordPos(m, b.Pos)
	if !s.cfg.Interest.Wants(feeds.Trades, b.Instrument) || s.warm.covers(m.place, b.End) {
		return nil
	}
	if !s.bars.merges(&b) {
		return s.deliverBar(m.place, &b)
	}
	if err := s.closeBars(b.End - 1); err != nil {
		return err
	}
	if whole := s.bars.addBar(m.place, &b); whole != nil {
		return s.deliverBar(m.place, whole)
	}
	s.scheduleBars()
	return nil
}

// addToBar adds a trade or a mid price to its bar, after delivering the bars that ended before it.
func (s *shell) addToBar(m *Message) error {
	t := m.trade()
	if !s.cfg.Interest.Wants(feeds.Trades, t.Instrument) {
		return nil
	}
	at := cmp.Or(t.Recv, market.StampOf(s.now))
	if err := s.closeBars(at); err != nil {
		return err
	}
	s.bars.addTrade(m.place, &t, at)
	s.scheduleBars()
	return nil
}

// closeBars delivers the open bars if their interval has ended at the given time.
func (s *shell) closeBars(at market.Timestamp) error {
	for _, place := range s.bars.due(at) {
		if b := s.bars.take(place); b != nil {
			b.Mono = s.instant
			if err := s.deliverBar(place, b); err != nil {
				return err
			}
		}
	}
	return nil
}

// deliverBar calls OnBar or, failing that, OnTrade.
func (s *shell) deliverBar(place uint16, b *feeds.Bar) error {
	before := s.warm.active
	s.warm.active = before || s.cfg.WarmupUntil != 0 && b.End <= s.cfg.WarmupUntil
	defer func() { s.warm.active = before }()
	s.warm.record(place, b.End)
	s.root.setBar(s.cfg.Incarnation, place, b)
	err := s.handleRoot(func(c *Context) error {
		if s.barHandler != nil {
			return s.barHandler.OnBar(c, *b)
		}
		if h, ok := s.user.(TradeHandler); ok {
			return h.OnTrade(c, feeds.Trade{
				Pos: b.Pos, Instrument: b.Instrument, State: feeds.Live, Price: b.Close, Qty: b.Volume, Event: b.End, Recv: b.End, Mono: b.Mono,
			})
		}
		return nil
	})
	if err != nil {
		return err
	}
	return s.advanceGoals(b.Instrument)
}

type barsKey struct{}

// scheduleBars sets the timer for the end of the open interval, once per interval.
func (s *shell) scheduleBars() {
	if s.bars.scheduled == s.bars.end || s.warm.replaying {
		return
	}
	s.bars.scheduled = s.bars.end
	s.self.After(barsKey{}, s.bars.deadline().Time().Sub(s.now), Message{kind: gotBarTimer})
}

// onBarTimer queues the close behind the market data. Timers have a higher priority, so closing at
// once would leave out trades that are still in the mailbox.
func (s *shell) onBarTimer() {
	if s.self.Self().Tell(Message{kind: gotBarClose, book: true}) != nil {
		s.self.After(barsKey{}, resendDelay, Message{kind: gotBarTimer})
	}
}

// onBarClose delivers the open bars if no market data has done so yet.
func (s *shell) onBarClose() error {
	if len(s.bars.open) == 0 {
		return nil
	}
	if market.StampOf(s.now) < s.bars.deadline() { // a later interval has begun, or the clock was set back
		s.bars.scheduled = 0
		s.scheduleBars()
		return nil
	}
	return s.closeBars(s.bars.end)
}
