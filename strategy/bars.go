package strategy

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// DefaultBarInterval is the length of bars built from trades or quotes if none is configured.
const DefaultBarInterval = time.Minute

// SubscribeBars adds bars of another length, for all the strategy's instruments. They are built from
// the same data as the configured ones, and go to OnBar and OnBars, where [Context.BarLength] tells
// them apart. Of bars that end together, the shorter ones come first. Subscribing to a length that
// the strategy already has adds no bars.
//
// The strategy exits with an error if SubscribeBars is called outside OnStart, or if the data cannot
// give such bars.
func (c *Context) SubscribeBars(length time.Duration) {
	if c.valid() {
		c.shell().bars.Subscribe(length)
	}
}

// BarLength returns the nominal length of the bars that OnBar or OnBars is handling. End minus Start
// can differ from it, for example on a half day. In other handlers it returns the configured length.
func (c *Context) BarLength() time.Duration {
	if !c.valid() {
		return 0
	}
	return c.shell().bars.CurrentLength()
}

// DefaultHistory is the least number of bars that are kept for each instrument and length, if the
// strategy has a history. See [Context.History].
const DefaultHistory = 500

// History returns the last n bars of i that have the configured length, oldest first, or fewer if
// there have not been that many. They include the bar that OnBar is handling and the bars of
// warm-up, and survive a restart. The slice belongs to the strategy. Pos and
// Mono are not set.
//
// After a restart the history grows again with the warm-up, so it is empty in OnStart. Only a strategy
// with its own Restore, which gets no handled bars again, has the whole history there.
//
// A strategy has a history if it implements OnBars, calls [Context.SubscribeBars] or
// [Context.KeepHistory], or calls History for its first bar. [DefaultHistory] bars are kept, or as
// many as it has asked for. If it asks for bars that were not kept, it exits with an error.
func (c *Context) History(i market.Instrument, n int) []feeds.Bar {
	if !c.valid() {
		return nil
	}
	c.shell().warmup.overdue.noteHistory()
	return c.shell().bars.History(i, n)
}

// HistoryOf is like [Context.History] for a length that was passed to [Context.SubscribeBars]. While
// a shorter bar is handled, it does not include a longer one that ends at the same time.
func (c *Context) HistoryOf(i market.Instrument, length time.Duration, n int) []feeds.Bar {
	if !c.valid() {
		return nil
	}
	c.shell().warmup.overdue.noteHistory()
	return c.shell().bars.HistoryOf(i, length, n)
}

// KeepHistory makes [Context.History] keep at least n bars for each instrument and length. The
// strategy exits with an error if KeepHistory is called outside OnStart.
func (c *Context) KeepHistory(n int) {
	if c.valid() {
		c.shell().bars.KeepHistory(n)
	}
}
