package strategy

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

// Needs lists the kinds of market data that a strategy has handlers for.
type Needs struct {
	Quotes, Depths, Trades, States bool
	Statuses                       bool      // changes of trading status
	Bars                           bool      // bars, and the trades to build them from
	MidBars                        bool      // the same value as Config.MidBars
	Interest                       *Interest // subscription filter; nil passes everything
	Books                          *Books    // the same value as Config.Books; nil disables books
}

func (n Needs) kinds() feeds.Kinds {
	var k feeds.Kinds
	if n.Quotes {
		k |= feeds.Quotes
	}
	if n.Depths {
		k |= feeds.Depths
	}
	if n.Trades || n.Bars {
		k |= feeds.Trades
	}
	return k
}

// Inlet returns the feeds.Sink that delivers one feed's data to a strategy, ignoring instruments
// that are not in contracts. The strategy must be spawned with the results of [Box] and [Options],
// and contracts must match its Config. Only the feed's actor may call the sink.
//
// A new quote replaces a queued quote for the same instrument, but never overtakes an earlier trade
// or state change that concerns it. Trades and state changes are delivered in order. If the mailbox
// is full, the strategy receives a gap notification in place of the dropped data; other strategies
// are unaffected.
//
// If the feed carries only some of the strategy's contracts, replace the others with the zero
// Contract. A state change of the whole feed is then delivered once for each of its instruments.
func Inlet(to actors.Address[Message], feed uint8, contracts []market.Contract, needs Needs) feeds.Sink {
	if !needs.Depths {
		needs.Books = nil
	}
	i := &inlet{to: to, feed: feed, needs: needs, slots: make(map[market.Instrument]instrumentSlot, len(contracts)), used: make([]bool, len(contracts)+1)}
	for n, c := range contracts {
		if !c.Instrument.Valid() {
			continue
		}
		i.slots[c.Instrument] = instrumentSlot{place: uint16(n + 1), book: needs.Books.shared(c.Instrument)}
	}
	if slices.Contains(contracts, market.Contract{}) {
		i.part = newFeedPart(contracts)
	}
	return i
}

// inlet implements feeds.Sink. It leaves gap tracking to the mailbox, so that gaps do not carry
// over a restart.
type inlet struct {
	to    actors.Address[Message]
	feed  uint8
	needs Needs
	slots map[market.Instrument]instrumentSlot
	used  []bool // by place: a message was sent
	seq   uint64
	out   Message   // the message being sent
	down  bool      // the feed as a whole is not live
	part  *feedPart // nil if the feed carries all contracts
}

// instrumentSlot holds an instrument's 1-based index among the contracts, and its book, if any.
type instrumentSlot struct {
	place   uint16
	outages uint16 // how often the book has stopped being live
	book    *sharedBook
}

// wants reports whether the strategy is subscribed to this data.
func (i *inlet) wants(kind feeds.Kinds, of market.Instrument) bool {
	return i.needs.Interest.Wants(kind, of)
}

// Quote forwards the best bid and offer.
func (i *inlet) Quote(q feeds.Quote) {
	at := i.slots[q.Instrument]
	if at.book != nil && at.book.quote(q) {
		i.sendLatest(Message{kind: gotBook, place: at.place, book: true})
	}
	if at.place != 0 && i.needs.Quotes && i.wants(feeds.Quotes, q.Instrument) {
		i.sendLatest(Message{kind: gotQuote, place: at.place, outages: at.outages, quote: q})
	}
	if at.place != 0 && i.needs.Bars && i.needs.MidBars && i.wants(feeds.Trades, q.Instrument) {
		if mid, ok := run.MidOf(&q); ok { // not conflated, which would lose highs and lows
			_ = i.send(tradeMessage(gotMid, at.place, &mid))
		}
	}
}

// Depth updates the book and notifies the strategy when a batch is complete.
func (i *inlet) Depth(d feeds.Depth) {
	at := i.slots[d.Instrument]
	switch {
	case at.book == nil:
	case !i.wants(feeds.Depths, d.Instrument):
		at.book.skip()
	case at.book.depth(d):
		i.sendLatest(Message{kind: gotBook, place: at.place, book: true})
	}
}

// Trade forwards a trade.
func (i *inlet) Trade(t feeds.Trade) {
	needed := i.needs.Trades || i.needs.Bars && !i.needs.MidBars
	if at := i.slots[t.Instrument]; at.place != 0 && needed && i.wants(feeds.Trades, t.Instrument) {
		_ = i.send(tradeMessage(gotTrade, at.place, &t))
	}
}

// State forwards a feed state change.
func (i *inlet) State(c feeds.StateChange) {
	if !c.Instrument.Valid() {
		i.down = c.State != feeds.Live
	}
	if i.part != nil {
		i.part.split(c, i.state)
	} else {
		i.state(c)
	}
}

// state invalidates the affected books and forwards a feed state change.
//
// A barrier goes first, so that the mailbox accepts the change even after a gap. A channel-wide
// change is also followed by a barrier for each instrument that has had a message, so that later
// gaps are normally reported after it. Only a barrier ends a gap, and the mailbox rejects it until
// the gap itself is queued.
func (i *inlet) state(c feeds.StateChange) {
	at := i.slots[c.Instrument]
	if c.Instrument.Valid() && at.place == 0 {
		return
	}
	if at.place != 0 {
		i.invalidate(c.Instrument, at, c.State)
	} else {
		for of, x := range i.slots {
			i.invalidate(of, x, c.State)
		}
	}
	live := c.State == feeds.Live
	i.barrier(at.place, live)
	_ = i.send(Message{kind: gotState, place: at.place, live: !i.down, payload: c})
	if at.place != 0 {
		return
	}
	for n := range len(i.slots) {
		switch {
		case i.used[n+1]:
			i.barrier(uint16(n+1), live)
		case i.needs.Books == nil: // no data to separate; keep the numbering, which is part of event IDs
			i.seq++
		default:
			i.seq += 2
		}
	}
}

// invalidate applies a feed state change to one instrument.
func (i *inlet) invalidate(of market.Instrument, x instrumentSlot, state feeds.State) {
	if state != feeds.Live {
		x.outages++
		i.slots[of] = x
	}
	if x.book != nil {
		x.book.reset(state)
	}
}

// barrier separates old data from new in an instrument's streams. It discards any queued quote, so
// that a newer one cannot take its place ahead of the barrier. A full mailbox is harmless: no quote
// is queued in that case, and the resend after the gap repeats a Live barrier.
func (i *inlet) barrier(place uint16, live bool) {
	_ = i.send(Message{kind: gotBarrier, place: place, live: live})
	if i.needs.Books != nil && place != 0 {
		_ = i.send(Message{kind: gotBarrier, place: place, live: live, book: true})
	}
}

// sendLatest sends a message that supersedes earlier ones. The mailbox records no gap when it
// rejects such a message, so sendLatest reports the gap explicitly.
func (i *inlet) sendLatest(m Message) {
	if errors.Is(i.send(m), mailbox.ErrFull) {
		_ = i.send(Message{kind: gotGap, place: m.place, book: m.book})
	}
}

// send numbers m and enqueues it. It fails if the mailbox is full or the strategy is down; a
// restarted strategy receives the full market state.
func (i *inlet) send(m Message) error {
	i.out = m
	return i.sendOut()
}

// sendOut is send for the message in i.out.
func (i *inlet) sendOut() error {
	i.seq++
	i.out.feed, i.out.seq, i.used[i.out.place] = i.feed, i.seq, true
	return i.to.TellData(&i.out, i.out.describe())
}

// Bar forwards a bar.
func (i *inlet) Bar(b feeds.Bar) {
	if at := i.slots[b.Instrument]; at.place != 0 && (i.needs.Bars || i.needs.Trades) && i.wants(feeds.Trades, b.Instrument) {
		i.out.packBar(at.place, &b)
		_ = i.sendOut() // a full mailbox records a gap
	}
}

// Status forwards a change of trading status.
func (i *inlet) Status(e feeds.StatusChange) {
	if at := i.slots[e.Instrument]; at.place != 0 && i.needs.Statuses {
		_ = i.send(Message{kind: gotStatus, place: at.place, payload: e}) // a full mailbox records a gap
	}
}

// NeedsOf returns the kinds of market data for which the given strategy instance has handlers.
func NeedsOf(user any) Needs {
	on := handlersOf(user)
	return on.needs()
}

// feedPart turns the state changes of a feed into changes of single instruments, so that an outage
// of one feed does not affect the books and bars of a strategy's other feeds.
type feedPart struct {
	instruments []market.Instrument
	feed        feeds.State
	notLive     map[market.Instrument]feeds.State // books whose own state is not Live
}

func newFeedPart(contracts []market.Contract) *feedPart {
	p := &feedPart{feed: feeds.Live, notLive: map[market.Instrument]feeds.State{}}
	for _, c := range contracts {
		if c.Instrument.Valid() {
			p.instruments = append(p.instruments, c.Instrument)
		}
	}
	return p
}

// split calls send with the effective state of each instrument that c affects.
func (p *feedPart) split(c feeds.StateChange, send func(feeds.StateChange)) {
	affected := []market.Instrument{c.Instrument}
	switch {
	case !c.Instrument.Valid():
		p.feed, affected = c.State, p.instruments
		if c.Reset {
			clear(p.notLive) // the feed repeats the states of books that are still not live
		}
	case c.State == feeds.Live:
		delete(p.notLive, c.Instrument)
	default:
		p.notLive[c.Instrument] = c.State
	}
	for _, i := range affected {
		c.Instrument, c.State = i, p.feed
		if own, ok := p.notLive[i]; ok && p.feed == feeds.Live {
			c.State = own
		}
		send(c)
	}
}

// Interest holds a strategy's market data subscriptions. The strategy sets them on each start, and
// the feed checks them for each message. A nil or zero Interest subscribes to everything.
type Interest struct{ current atomic.Pointer[interest] }

type interest struct {
	epoch uint64
	of    map[market.Instrument]feeds.Kinds // nil means everything
}

// Wants reports whether the strategy is subscribed to the given kind of data for an instrument.
// Feed state changes are always delivered. It is safe for concurrent use.
func (i *Interest) Wants(kind feeds.Kinds, of market.Instrument) bool {
	if i == nil {
		return true
	}
	said := i.current.Load()
	return said == nil || said.of == nil || said.of[of]&kind != 0
}

// set replaces the subscriptions, unless a newer incarnation has already set its own.
func (i *Interest) set(epoch uint64, of map[market.Instrument]feeds.Kinds) {
	next := &interest{epoch, of}
	for {
		before := i.current.Load()
		if before != nil && before.epoch > epoch || i.current.CompareAndSwap(before, next) {
			return
		}
	}
}
