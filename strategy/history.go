package strategy

import (
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// DefaultHistory is the least number of bars that are kept for each instrument and length, if the
// strategy has a history. See [Context.History].
const DefaultHistory = 500

// maxHistory is the largest number of bars that a strategy can ask for.
const maxHistory = 1_000_000

// History returns the last n bars of i that have the configured length, oldest first, or fewer if
// there have not been that many. They include the bar that OnBar is handling and the bars of
// warm-up, and are saved with the strategy's snapshot. The slice belongs to the strategy. Pos and
// Mono are not set.
//
// A strategy has a history if it implements OnBars, calls [Context.SubscribeBars] or
// [Context.KeepHistory], or calls History for its first bar. [DefaultHistory] bars are kept, or as
// many as it has asked for. If it asks for bars that were not kept, it exits with an error.
func (c *Context) History(i market.Instrument, n int) []feeds.Bar {
	if !c.valid() {
		return nil
	}
	return c.s.history(c.s.bars.own, i, n)
}

// HistoryOf is like [Context.History] for a length that was passed to [Context.SubscribeBars]. While
// a shorter bar is handled, it does not include a longer one that ends at the same time.
func (c *Context) HistoryOf(i market.Instrument, length time.Duration, n int) []feeds.Bar {
	if !c.valid() {
		return nil
	}
	x := c.s.bars.builderOf(length)
	if x == nil {
		c.s.fail("HistoryOf(%s, %v): the strategy has no bars of that length; call SubscribeBars in OnStart", i, length)
		return nil
	}
	return c.s.history(x, i, n)
}

// KeepHistory makes [Context.History] keep at least n bars for each instrument and length. The
// strategy exits with an error if KeepHistory is called outside OnStart.
func (c *Context) KeepHistory(n int) {
	switch {
	case !c.valid():
	case !c.s.starting:
		c.s.fail("KeepHistory(%d) called outside OnStart", n)
	case c.s.mayKeep(n):
		c.s.bars.depth = max(c.s.bars.depth, n, DefaultHistory)
	}
}

// historyState is the part of the history that all lengths share.
type historyState struct {
	depth int // bars to keep for each instrument and length; 0 without a history
	// Without a history only the first bar is kept, so that the handler for that bar can start one.
	unkept int
	first  placedBar
	saved  []savedBars // from the snapshot, until OnStart has chosen the lengths
}

// barHistory holds the past bars of one length, by 1-based contract index.
type barHistory []barRing

// barRing holds the latest bars of one instrument.
type barRing struct {
	bars    []pastBar
	oldest  int
	dropped bool // there were earlier bars
}

// pastBar is a bar without the fields that a history does not need.
type pastBar struct {
	start, end             market.Timestamp
	open, high, low, close market.Price
	volume                 market.Qty
	partial                bool
}

// at returns the n-th oldest bar.
func (r *barRing) at(n int) *pastBar { return &r.bars[(r.oldest+n)%len(r.bars)] }

// add appends b, unless the ring already reaches its end, as after a snapshot.
func (r *barRing) add(b pastBar, depth int) {
	switch n := len(r.bars); {
	case n > 0 && b.end <= r.at(n-1).end:
	case n < depth:
		if r.oldest != 0 { // the depth has grown
			r.bars, r.oldest = slices.Concat(r.bars[r.oldest:], r.bars[:r.oldest]), 0
		}
		r.bars = append(r.bars, b)
	default:
		r.bars[r.oldest], r.oldest, r.dropped = b, (r.oldest+1)%n, true
	}
}

// ring returns the past bars of one instrument.
func (x *barBuilder) ring(place uint16) *barRing {
	if x.history == nil {
		x.history = make(barHistory, len(x.slots))
	}
	return &x.history[place]
}

// remember adds b to the history, if the strategy has one.
func (s *shell) remember(x *barBuilder, place uint16, b *feeds.Bar) {
	h := &s.bars.historyState
	if h.depth > 0 {
		x.ring(place).add(pastBar{b.Start, b.End, b.Open, b.High, b.Low, b.Close, b.Volume, b.Partial}, h.depth)
	} else if h.unkept++; h.unkept == 1 {
		h.first = placedBar{place, *b}
	}
}

// mayKeep reports whether the strategy can have a history of n bars, and fails it otherwise.
func (s *shell) mayKeep(n int) bool {
	switch {
	case !s.bars.wanted:
		s.fail("a history needs an OnBar or OnBars handler")
	case n < 0 || n > maxHistory:
		s.fail("asked for a history of %d bars, want 0 to %d", n, maxHistory)
	default:
		return true
	}
	return false
}

func (s *shell) history(x *barBuilder, i market.Instrument, n int) []feeds.Bar {
	index, mine := s.places[i]
	if !mine {
		s.fail("History(%s): the strategy is not configured for it", i)
	}
	if !mine || !s.mayKeep(n) {
		return nil
	}
	h := &s.bars.historyState
	starts := h.depth == 0
	if starts && h.unkept > 1 {
		s.fail("History(%s, %d): no bars were kept; call KeepHistory(%d) in OnStart", i, n, n)
		return nil
	}
	if h.depth = max(h.depth, n, DefaultHistory); starts && h.unkept == 1 {
		s.remember(x, h.first.place, &h.first.bar)
	}
	s.adoptSavedBars()
	r := x.ring(uint16(index + 1)) //nolint:gosec // the number of contracts fits in 16 bits
	if n > len(r.bars) && r.dropped {
		s.fail("History(%s, %d): only %d bars were kept; call KeepHistory(%d) in OnStart", i, n, len(r.bars), n)
		return nil
	}
	bars := make([]feeds.Bar, min(n, len(r.bars)))
	for k := range bars {
		b := r.at(len(r.bars) - len(bars) + k)
		bars[k] = feeds.Bar{
			Instrument: i, Start: b.start, End: b.end, Open: b.open, High: b.high, Low: b.low, Close: b.close, Volume: b.volume, Partial: b.partial,
		}
	}
	return bars
}
