package feedtest

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// comparedLevels is how many levels of each side are compared between runs. Deeper levels depend on
// when a snapshot of limited depth was taken.
const comparedLevels = 10

// mirror is one order book as a subscriber sees it.
type mirror struct {
	state feeds.State
	book  *feeds.Book
	top   Top
	shown bool // a quote has arrived since the last change of state
}

// observer is a feeds.Sink that checks the rules of publishing, and keeps the states of the books.
type observer struct {
	symbols []market.Symbol

	mu        sync.Mutex
	changed   chan struct{} // closed and replaced by each event
	feed      feeds.State
	books     map[market.Symbol]*mirror
	published []string // every quote and complete book, as text
	outages   int      // times that a live book stopped being live
	violation error
	inputs    []feeds.Input
	lastFrame []byte
	ending    bool
	final     map[market.Symbol]finalBook // the books just before the last disconnect
	dropped   bool                        // a book stopped being live after that, although it may have recovered since
}

type finalBook struct {
	live   bool
	top    Top
	levels string
}

func newObserver(symbols []market.Symbol) *observer {
	o := &observer{symbols: symbols, changed: make(chan struct{}), books: map[market.Symbol]*mirror{}}
	for _, s := range symbols {
		o.mirrorOf(s)
	}
	return o
}

func (o *observer) mirrorOf(s market.Symbol) *mirror {
	if o.books[s] == nil {
		// A book that has reported no state of its own follows the feed.
		o.books[s] = &mirror{state: feeds.Live, book: feeds.NewBook(feeds.DefaultLimits().Levels)}
	}
	return o.books[s]
}

// update runs f under the lock and wakes await.
func (o *observer) update(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
	o.dropped = o.dropped || o.final != nil && !o.live()
	close(o.changed)
	o.changed = make(chan struct{})
}

// await reports whether condition, which runs under the lock, became true within limit.
func (o *observer) await(ctx context.Context, limit time.Duration, condition func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		o.mu.Lock()
		met, changed := condition(), o.changed
		o.mu.Unlock()
		if met {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

func (o *observer) live() bool {
	return !slices.ContainsFunc(o.symbols, func(s market.Symbol) bool { return !o.books[s].shown })
}

// liveMirror returns the book to which a price belongs, which must be live.
func (o *observer) liveMirror(i market.Instrument, what string) *mirror {
	m := o.mirrorOf(i.Symbol())
	if state := o.feed.Worse(m.state); state != feeds.Live && o.violation == nil {
		o.violation = fmt.Errorf("%s of %s was published in state %s", what, i, state)
	}
	return m
}

// Quote records a best bid and ask.
func (o *observer) Quote(q feeds.Quote) {
	o.update(func() {
		m := o.liveMirror(q.Instrument, "a quote")
		m.top, m.shown = Top{q.Bid, q.Ask}, true
		o.published = append(o.published, fmt.Sprintf("%s quote %v", q.Instrument.Symbol(), m.top))
	})
}

// Depth applies a level, and records the book at the end of a batch.
func (o *observer) Depth(d feeds.Depth) {
	o.update(func() {
		m := o.liveMirror(d.Instrument, "a level")
		if m.book.Set(d.Side, d.Price, d.Qty); d.Complete {
			o.published = append(o.published, fmt.Sprintf("%s book %s", d.Instrument.Symbol(), m.levels()))
		}
	})
}

// Trade does nothing: trades may be published in any state.
func (o *observer) Trade(feeds.Trade) {}

// State discards the books that it affects, as every subscriber must.
func (o *observer) State(c feeds.StateChange) {
	o.update(func() {
		affected := o.books
		if c.Instrument.Valid() {
			m := o.mirrorOf(c.Instrument.Symbol())
			m.state, affected = c.State, map[market.Symbol]*mirror{c.Instrument.Symbol(): m}
		} else {
			o.feed = c.State
		}
		for _, m := range affected {
			if m.shown && c.State != feeds.Live && o.final == nil {
				o.outages++
			}
			m.book.Clear()
			m.top, m.shown = Top{}, false
		}
	})
}

// input records what the feed is about to process.
func (o *observer) input(in feeds.Input) {
	o.update(func() {
		if o.final != nil {
			return
		}
		if in.Kind == feeds.LineDown && o.ending {
			o.final = o.finalBooks()
			return
		}
		in.Data = bytes.Clone(in.Data)
		if o.inputs = append(o.inputs, in); in.Kind == feeds.Packet {
			o.lastFrame = in.Data
		}
	})
}

func (o *observer) finalBooks() map[market.Symbol]finalBook {
	out := map[market.Symbol]finalBook{}
	for _, s := range o.symbols {
		m := o.books[s]
		out[s] = finalBook{m.shown, m.top, m.levels()}
	}
	return out
}

func (m *mirror) levels() string {
	var b strings.Builder
	for _, side := range []market.Side{market.Buy, market.Sell} {
		for i := range min(comparedLevels, m.book.Len(side)) {
			l := m.book.Level(side, i)
			fmt.Fprintf(&b, "%s %s@%s; ", side, l.Qty, l.Price)
		}
	}
	return b.String()
}
