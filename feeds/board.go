package feeds

import (
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/market"
)

// Board is a table of the latest [Quote] of every instrument. Each market data feed writes to it
// through its own [Page].  Reads are safe from any goroutine, take no lock and do not allocate. The
// zero Board is ready to use.
type Board struct{ entries sync.Map } // market.Instrument → *boardEntry

// Page is one market data feed's write handle to a [Board], the table of latest quotes. It is a
// [Sink] and can forward events to another Sink. When an order book goes out of sync, the Page
// hides its prices before forwarding the change. A Page lasts until its feed restarts, and only one
// goroutine may write to it.
type Page struct {
	board  *Board
	feed   *feedPages
	number uint64 // increases with each restart of the feed
	over   func() bool
	next   Sink
	slots  map[market.Instrument]*slot
	recent *slot // the last one used
	newest *slot

	slotSlab  slab[slot]
	entrySlab slab[boardEntry]

	state  atomic.Uint32 // State of the channel
	hidden atomic.Uint64 // incremented to invalidate all quotes at once
	proven atomic.Int64  // monotonic time at which all quotes were last confirmed
}

// feedPages points to the current Page of one feed. Pages from before a restart are not read.
type feedPages struct{ page atomic.Pointer[Page] }

// boardEntry links an instrument to the feed that first reported it, and to its latest slot.
type boardEntry struct {
	feed *feedPages
	slot atomic.Pointer[slot]
	fill atomic.Pointer[ownFill] // the latest one
}

// slot holds one instrument's quote under a seqlock: version is odd during a write, and readers
// retry.
type slot struct {
	page       *Page
	instrument market.Instrument
	following  *slot // the next one created; used only by the writer

	version atomic.Uint64
	state   atomic.Uint32 // State of this book
	status  atomic.Uint32
	shown   atomic.Uint64 // value of page.hidden when the quote was written
	last    atomic.Int64
	later   atomic.Int64 // price of the last trade, if that is not older than the quote
	words   [quoteWords]atomic.Uint64
}

const quoteWords = 11

// Page registers a new feed and returns the [Sink] through which it stores quotes in b. The feed
// starts in state [Unknown]. The Page also forwards events to the sink next, which may be nil. An
// instrument belongs to the feed that first reports it, so configure each instrument on one feed
// only.
func (b *Board) Page(next Sink) *Page {
	p := &Page{board: b, feed: &feedPages{}, next: orDiscard(next), slots: map[market.Instrument]*slot{}}
	p.feed.page.Store(p)
	return p
}

// Turn returns a new, empty Page for a market data feed that has restarted. The feed starts in
// state [Down], and later writes to p no longer reach the [Board].
//
// The stopped callback, which may be nil, reports whether the feed has stopped again; its quotes
// are then no longer [Live]. Every [Board.Read] calls it, from any goroutine, so it must not block.
func (p *Page) Turn(stopped func() bool, next Sink) *Page {
	n := &Page{board: p.board, feed: p.feed, over: stopped, next: orDiscard(next), slots: map[market.Instrument]*slot{}}
	n.state.Store(uint32(Down))
	for {
		old := p.feed.page.Load()
		if stopped != nil && stopped() {
			return n // do not replace a newer Page
		}
		n.number = old.number + 1
		if p.feed.page.CompareAndSwap(old, n) {
			return n
		}
		n.number = 0
	}
}

func orDiscard(s Sink) Sink {
	if s == nil {
		return Discard{}
	}
	return s
}

// Read returns the latest quote of i, or false if no feed has reported i. If the order book is not
// in sync ([Live]), the quote has only its State and no prices.
func (b *Board) Read(i market.Instrument) (Quote, bool) {
	v, ok := b.entries.Load(i)
	if !ok {
		return Quote{}, false
	}
	return v.(*boardEntry).read(i), true
}

// read returns the quote from the feed's current Page. It checks the state after loading the
// prices, so any price it returns was Live during the call.
func (t *boardEntry) read(i market.Instrument) Quote {
	p, s := t.feed.page.Load(), t.slot.Load()
	if s.page != p { // not reported since the feed restarted
		return p.withState(Quote{Instrument: i}, Live, ^uint64(0))
	}
	for {
		before := s.version.Load()
		if before&1 != 0 {
			continue
		}
		q, shown := s.quote(i)
		if s.version.Load() == before {
			q.LaterTrade = laterTrade(&q, q.LaterTrade, t.fill.Load(), p.proven.Load())
			return p.withState(q, State(s.state.Load()), shown)
		}
	}
}

// withState sets the State of q, and clears its prices unless book and channel are Live and the
// quote has not been invalidated. Call it after reading the prices, to catch a concurrent change.
func (p *Page) withState(q Quote, book State, shown uint64) Quote {
	proven := p.proven.Load()
	st := State(p.state.Load()).Worse(book)
	if st == Live && shown != p.hidden.Load() {
		st = Syncing // the channel is Live again, but this book is not yet republished
	}
	if p.over != nil && p.over() {
		st = st.Worse(Down) // the feed has stopped
	}
	if st != Live {
		return Quote{Pos: q.Pos, Instrument: q.Instrument, State: st, Status: q.Status, Event: q.Event, Recv: q.Recv, Mono: q.Mono}
	}
	q.State, q.Mono = Live, max(q.Mono, proven)
	return q
}

func (s *slot) quote(i market.Instrument) (q Quote, shown uint64) {
	w := &s.words
	q = Quote{
		Pos: Pos{uint32(w[0].Load()), w[1].Load()}, Instrument: i,
		Bid:   Level{market.Price(w[2].Load()), market.Qty(w[3].Load())},
		Ask:   Level{market.Price(w[4].Load()), market.Qty(w[5].Load())},
		Range: PriceRange{market.Price(w[6].Load()), market.Price(w[7].Load())},
		Event: market.Timestamp(w[8].Load()), Recv: market.Timestamp(w[9].Load()), Mono: int64(w[10].Load()),
		Status: market.TradingStatus(s.status.Load()), Last: market.Price(s.last.Load()), LaterTrade: market.Price(s.later.Load()),
	}
	return q, s.shown.Load()
}

// Quote stores q in the [Board] and forwards it to the Page's downstream [Sink], if any. If
// q.Status or q.Last is zero, the previously stored value is kept.
func (p *Page) Quote(q Quote) {
	s := p.slot(q.Instrument)
	s.version.Add(1)
	w := &s.words
	update(&w[0], uint64(q.Epoch))
	update(&w[1], q.Seq)
	update(&w[2], uint64(q.Bid.Price))
	update(&w[3], uint64(q.Bid.Qty))
	update(&w[4], uint64(q.Ask.Price))
	update(&w[5], uint64(q.Ask.Qty))
	update(&w[6], uint64(q.Range.Low))
	update(&w[7], uint64(q.Range.High))
	update(&w[8], uint64(q.Event))
	update(&w[9], uint64(q.Recv))
	update(&w[10], uint64(q.Mono))
	if q.Status != market.StatusUnreported && uint32(q.Status) != s.status.Load() {
		s.status.Store(uint32(q.Status))
	}
	if q.Last != 0 && int64(q.Last) != s.last.Load() {
		s.last.Store(int64(q.Last))
	}
	if s.later.Load() != 0 {
		s.later.Store(0)
	}
	update(&s.shown, p.hidden.Load())
	if uint32(q.State) != s.state.Load() {
		s.state.Store(uint32(q.State))
	}
	s.version.Add(1)
	p.next.Quote(q)
}

// update stores v in w if it differs, because an atomic store costs far more than a load.
func update(w *atomic.Uint64, v uint64) {
	if w.Load() != v {
		w.Store(v)
	}
}

// Depth forwards the price level update d to the Page's downstream [Sink], if any. The [Board] does
// not store depth.
func (p *Page) Depth(d Depth) { p.next.Depth(d) }

// Trade stores the price of t in the [Board] as the instrument's last trade price, then forwards t
// to the Page's downstream [Sink], if any.
func (p *Page) Trade(t Trade) {
	if t.State == Live || p.slots[t.Instrument] != nil { // otherwise the first Quote sets it
		s := p.slot(t.Instrument)
		s.last.Store(int64(t.Price))
		if quoted := market.Timestamp(s.words[8].Load()); t.Event == 0 || t.Event >= quoted {
			s.later.Store(int64(t.Price))
		}
	}
	p.next.Trade(t)
}

// Status stores the instrument's new trading status in the [Board], then forwards c to the Page's
// downstream [Sink], if any.
func (p *Page) Status(c StatusChange) {
	p.slot(c.Instrument).status.Store(uint32(c.Status))
	SendStatus(p.next, c)
}

// State records the state change c in the [Board], then forwards it to the Page's downstream
// [Sink], if any. Readers of the Board see no prices for an order book that is no longer in sync
// ([Live]).
func (p *Page) State(c StateChange) {
	if c.Instrument.Valid() {
		s := p.slot(c.Instrument)
		s.version.Add(1)
		s.state.Store(uint32(c.State))
		if c.State != Live {
			s.shown.Store(^uint64(0))
		}
		s.version.Add(1)
	} else {
		if c.State != Live || c.Reset {
			p.hidden.Add(1)
		}
		p.state.Store(uint32(c.State))
		if c.Reset {
			for _, s := range p.slots {
				if s.last.Load() != 0 {
					s.last.Store(0)
				}
			}
		}
	}
	p.next.State(c)
}

// Proven records that every in-sync ([Live]) order book of the feed was up to date at monotonic
// time mono.
func (p *Page) Proven(mono int64) {
	if mono > p.proven.Load() {
		p.proven.Store(mono)
	}
	if n, ok := p.next.(Prover); ok {
		n.Proven(mono)
	}
}

// ProvenBook records that the order book of i was up to date at monotonic time mono. It applies
// only to a book that is in sync ([Live]).
func (p *Page) ProvenBook(i market.Instrument, mono int64) {
	if s := p.slots[i]; s != nil {
		s.words[quoteWords-1].Store(uint64(mono)) // a single word needs no seqlock
	}
	if n, ok := p.next.(Prover); ok {
		n.ProvenBook(i, mono)
	}
}

// slot returns the slot of i, creating one without a quote if needed. It needs no lookup for a run
// of updates to one instrument, or for a market-wide change, which visits all in their first order.
func (p *Page) slot(i market.Instrument) *slot {
	s := p.recent
	if s != nil && s.instrument != i {
		s = s.following
	}
	if s == nil || s.instrument != i {
		if s = p.slots[i]; s == nil {
			s = p.newSlot(i)
		}
	}
	p.recent = s
	return s
}

func (p *Page) newSlot(i market.Instrument) *slot {
	s := p.slotSlab.next()
	s.page, s.instrument = p, i
	s.state.Store(uint32(Live))
	s.shown.Store(^uint64(0))
	if p.newest != nil {
		p.newest.following = s
	}
	p.slots[i], p.newest = s, s
	fresh := p.entrySlab.next()
	fresh.feed = p.feed
	fresh.slot.Store(s)
	if v, taken := p.board.entries.LoadOrStore(i, fresh); taken {
		fresh.slot.Store(nil) // its slab may outlive this Page
		v.(*boardEntry).setSlot(s)
	}
	return s
}

// setSlot makes s the current slot, unless the instrument belongs to another feed or a newer Page
// has already set one.
func (t *boardEntry) setSlot(s *slot) {
	if t.feed != s.page.feed {
		return
	}
	for {
		old := t.slot.Load()
		if old.page.number >= s.page.number || t.slot.CompareAndSwap(old, s) {
			return
		}
	}
}
