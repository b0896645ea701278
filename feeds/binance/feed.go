// Package binance builds order books from the WebSocket streams and REST depth snapshots of Binance
// Spot, USD-M futures and COIN-M futures. It decodes depth, bookTicker, trade and aggTrade frames,
// and counts the others.
//
// A book becomes Live when the update IDs show that a depth event continues a snapshot without a
// gap. After a gap it is rebuilt from a new snapshot. A [Feed] does no I/O: it requests snapshots
// with feeds.NeedSnapshot and receives them as feeds.Body inputs. [SpotAdapter], [USDMAdapter] and
// [COINMAdapter] connect it to the venue.
package binance

import (
	"fmt"
	"strings"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// Feed is the feeds.Feed for one WebSocket connection. Each symbol's book has its own state. Create
// one with NewSpot, NewUSDM or NewCOINM. It is not safe for concurrent use.
type Feed struct {
	segment segment
	books   feeds.BookSet
	cfg     feeds.Config
	now     int64
	due     int64 // time of the next retry of a quarantined book; 0 if none
	frame   frame
	symbols map[string]*symbol
	order   []*symbol
	types   map[string]*uint64
	backlog backlog
}

// NewSpot returns a Feed for the spot market. It returns an error if cfg.Limits is invalid.
func NewSpot(cfg feeds.Config) (*Feed, error) { return newFeed(spot, cfg) }

// NewUSDM is like [NewSpot] for USD-M futures. It refuses the symbols of COIN-M contracts.
func NewUSDM(cfg feeds.Config) (*Feed, error) { return newFeed(usdM, cfg) }

// NewCOINM is like [NewSpot] for COIN-M futures. These are inverse contracts: a quantity is a number
// of contracts, each worth a fixed amount of USD, so price times quantity is not a value.
func NewCOINM(cfg feeds.Config) (*Feed, error) { return newFeed(coinM, cfg) }

func newFeed(s segment, cfg feeds.Config) (*Feed, error) {
	if err := cfg.Limits.Validate(); err != nil {
		return nil, err
	}
	return &Feed{
		segment: s, books: feeds.NewBookSet(cfg, feeds.Down, true), cfg: cfg,
		symbols: map[string]*symbol{}, types: map[string]*uint64{},
	}, nil
}

// Desk returns the feed's [feeds.BookSet]: its order books, the state of each book, and its counters.
func (f *Feed) Desk() *feeds.BookSet { return &f.books }

// Detects returns the feed's method of detecting lost messages. It is [feeds.ByChain], because
// update IDs reveal a gap but not its size.
func (f *Feed) Detects() feeds.Detection { return feeds.ByChain }

// Deadline returns the next monotonic time at which the feed can retry an order book that was taken
// out of service after errors, or 0 if there is none. It does not cover a silent connection; the
// caller must detect that with WebSocket pings.
func (f *Feed) Deadline() int64 { return f.due }

// ByType returns the number of delivered messages for each stream name.
func (f *Feed) ByType() map[string]uint64 {
	by := make(map[string]uint64, len(f.types))
	for name, n := range f.types {
		if *n > 0 {
			by[name] = *n
		}
	}
	return by
}

// Step processes one Input at monotonic time now.
func (f *Feed) Step(now int64, in feeds.Input) []feeds.Output {
	f.now = now
	f.retryDue()
	switch in.Kind {
	case feeds.Packet, feeds.Body, feeds.Resent:
		f.handleJSON(in)
	case feeds.Garbled:
		f.malformed(in, "not a frame")
	case feeds.Control:
		f.books.Counts.Control++
	case feeds.LineDown:
		f.lineDown()
	case feeds.LineUp:
		f.books.Stamp(in.Recv, now) // or else the outage would seem to end at the last frame before it
		f.lineUp()
	case feeds.End:
		f.finish()
	case feeds.Retry:
		f.retry()
	case feeds.Tick, feeds.Snapshot:
	}
	return f.books.TakeOutputs()
}

// handleJSON processes one frame or REST response.
func (f *Feed) handleJSON(in feeds.Input) {
	m := &f.frame
	if !m.parse(in.Data) {
		f.malformed(in, fmt.Sprintf("not a Binance JSON message (at byte %d of the frame)", m.scan.i+1))
		return
	}
	k, name := m.classify(in.Kind == feeds.Body)
	if k == depth && f.segment != spot && m.has&hasPrevious == 0 {
		k, m.missing = broken, hasPrevious
	}
	if k == broken {
		f.malformed(in, m.defect())
		return
	}
	f.books.Seen(in.Recv, m.at())
	f.books.Stamp(in.Recv, f.now)
	if in.Kind == feeds.Packet {
		f.books.TurnAll(feeds.Live, "the line speaks")
	}
	if k == control {
		f.books.Counts.Control++
		f.askAgain(in)
		return
	}
	f.books.Counts.Packets++
	if h := f.cfg.Events.Packet; h != nil {
		h(in.Line, len(in.Data), 1)
	}
	if k == unknown {
		f.books.Counts.Messages++
		f.books.Counts.UnknownTypes++
		return
	}
	if k != other {
		f.books.Counts.Saturated += m.saturated
	}
	f.dispatch(in, k, name)
}

func (m *frame) at() market.Timestamp { return timestamp(m.time) }

// dispatch counts the message and routes it to its book.
func (f *Feed) dispatch(in feeds.Input, k kind, name []byte) {
	if k == snapshot {
		f.count(name)
		f.snapshot(in)
		return
	}
	if k == other {
		f.count(name)
		return
	}
	y := f.symbol(string(f.frame.symbol))
	if k == depth && y != nil && f.duplicate(in, y) {
		return
	}
	f.count(name)
	if y == nil {
		return
	}
	m := &f.frame
	if m.symbolType == coinMType && f.segment != coinM {
		m.refused = errInverse
	}
	if m.refused != nil {
		f.refuse(y, k)
		return
	}
	switch k {
	case depth:
		f.depthEvent(y, event{
			previous: m.previous, first: m.first, last: m.last, time: m.at(), recv: in.Recv,
			index: f.books.Counts.Messages - 1, sum: m.digest(), bids: m.bids, asks: m.asks,
		})
	case ticker:
		y.oracle.addTicker(newTopOfBook(m.last, m.bid, m.ask))
		f.crossCheck(y)
	case trade:
		f.trade(y)
	case other, snapshot, control, broken, unknown:
	}
}

func (f *Feed) trade(y *symbol) {
	m := &f.frame
	if f.segment != spot && m.offBook() {
		return
	}
	side := market.Buy
	if m.maker {
		side = market.Sell // the buyer was the maker, so the seller was the aggressor
	}
	if m.has&hasMaker == 0 {
		side = 0
	}
	f.books.At(feeds.Pos{Epoch: y.epoch, Seq: y.last}, f.books.Counts.Messages-1, timestamp(m.traded))
	// All trades between two depth events share a position. The venue's own IDs would not do:
	// trade and aggTrade count separately.
	f.books.TradeWithID(y.state, m.price, m.qty, side, f.books.Counts.Messages)
}

// count counts a message by stream name. Names beyond Limits.Types are counted as unknown.
func (f *Feed) count(name []byte) {
	f.books.Counts.Messages++
	n := f.types[string(name)]
	if n == nil {
		if len(f.types) >= f.cfg.Limits.Types {
			f.books.Counts.UnknownTypes++
			return
		}
		n = new(uint64)
		f.types[string(name)] = n
	}
	*n++
}

// duplicate reports whether the current depth event was already applied. It quarantines the book if
// the two copies differ.
func (f *Feed) duplicate(in feeds.Input, y *symbol) bool {
	if !y.live() || f.frame.last > y.last {
		return false
	}
	f.books.Counts.Duplicates++
	if h := f.cfg.Events.Duplicate; h != nil {
		h(in.Line)
	}
	if y.seen.differs(f.frame.first, f.frame.last, f.frame.digest()) {
		f.books.Counts.Conflicts++
		if h := f.cfg.Events.Conflict; h != nil {
			h(feeds.Pos{Epoch: y.epoch, Seq: f.frame.last})
		}
		f.quarantine(y, "conflict")
	}
	return true
}

// refuse quarantines a symbol because a well-formed number cannot be represented exactly.
func (f *Feed) refuse(y *symbol, k kind) {
	if k == depth {
		y.state.Book()
		f.books.Unapplied(y.state)
	}
	y.oracle.forget()
	f.unbuffer(y)
	f.books.Refuse(y.state, f.frame.refused.Error())
}

// snapshot routes a REST snapshot to its book.
func (f *Feed) snapshot(in feeds.Input) {
	m := &f.frame
	y := f.only()
	if in.Symbol != "" {
		y = f.symbol(strings.ToUpper(in.Symbol))
	}
	switch {
	case y == nil:
		f.reject(nil, "unknown symbol")
	case m.refused != nil:
		y.state.Book()
		f.refuse(y, snapshot)
	default:
		f.snapshotBody(y, event{
			last: m.book, time: m.at(), recv: in.Recv, index: f.books.Counts.Messages - 1, bids: m.bids, asks: m.asks,
		})
	}
}

// askAgain repeats the request for a snapshot if in is an unusable response to it.
func (f *Feed) askAgain(in feeds.Input) {
	if in.Kind == feeds.Body {
		f.askIfNeeded(f.symbols[strings.ToUpper(in.Symbol)])
	}
}

// only returns the one symbol that has depth events, or nil if there is not exactly one.
func (f *Feed) only() *symbol {
	var found *symbol
	for _, y := range f.order {
		if !y.depth {
			continue
		}
		if found != nil {
			return nil
		}
		found = y
	}
	return found
}

// symbol returns the book of name, creating it if needed. It returns nil if the symbol is rejected.
func (f *Feed) symbol(name string) *symbol {
	if y, ok := f.symbols[name]; ok {
		return y
	}
	if len(f.symbols) >= f.cfg.Limits.Symbols {
		f.books.RefuseSymbol(feeds.ErrTooMany)
		return nil
	}
	y := f.list(name)
	f.symbols[strings.Clone(name)] = y
	if y != nil {
		f.order = append(f.order, y)
	}
	return y
}

func (f *Feed) list(name string) *symbol {
	i, err := market.Listed(f.cfg.Venue, market.Symbol(strings.Clone(name)))
	if err == nil && f.segment != coinM && isCOINM(name) {
		err = fmt.Errorf("%s: %w", i.Symbol(), errInverse)
	}
	if err != nil {
		f.books.RefuseSymbol(err)
		return nil
	}
	y := &symbol{
		book:   feeds.NewBook(f.cfg.Limits.Levels),
		oracle: oracle{limit: f.cfg.Limits.Oracle},
		seen:   history{limit: f.cfg.Limits.SymbolSeen},
	}
	if y.state, err = f.books.Seat(i, y.book, feeds.Syncing); err != nil {
		f.books.RefuseSymbol(err)
		return nil
	}
	return y
}

// malformed counts an unreadable frame. It could have been for any symbol, so all books become
// Suspect.
func (f *Feed) malformed(in feeds.Input, why string) {
	if in.Torn { // a truncated last line does not affect the books
		f.books.Counts.Torn = true
		return
	}
	f.books.Counts.Packets++
	f.books.Counts.Malformed++
	if h := f.cfg.Events.Malformed; h != nil {
		h(in.Line, why)
	}
	if in.Kind == feeds.Body {
		f.askAgain(in)
		return // a bad REST response does not imply a lost update
	}
	for _, y := range f.order {
		f.invalidate(y, "malformed frame")
	}
}

func (f *Feed) lineDown() {
	f.books.TurnAll(feeds.Down, "line lost")
	for _, y := range f.order {
		y.oracle.forget()
		f.dropSnapshot(y)
		f.unbuffer(y)
		if y.state.Own() != feeds.Quarantined {
			f.books.Turn(y.state, feeds.Down, "line lost")
		}
	}
}

func (f *Feed) lineUp() {
	f.books.TurnAll(feeds.Live, "line up")
	for _, y := range f.order {
		if y.state.Own() == feeds.Down {
			f.books.Turn(y.state, feeds.Syncing, "line up")
		}
	}
}

func (f *Feed) retry() {
	for _, y := range f.order {
		f.lift(y)
	}
}

// finish counts and discards buffered data at the end of input.
func (f *Feed) finish() {
	for _, y := range f.order {
		f.unbuffer(y)
		f.books.Counts.OracleSkipped += uint64(y.oracle.forget())
		if y.wait != nil && !y.depth {
			f.dropSnapshot(y)
			f.reject(y, "unknown symbol")
		}
	}
}
