package bars

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
)

// This file defines the stored entries other than the logs. Later releases read them, so the order
// of the fields in each code function is fixed. Each such function both encodes and decodes.
// coding.Relative stores a value as its difference from another, which takes fewer bytes.

const (
	barIndexKey  = commit.Bars + "index"
	barCursorKey = commit.BarCursor
	barNeedKey   = commit.Bars + "need"
	openBarsKey  = commit.Bars + "open"
	barLogsKey   = commit.Bars + "log/"
)

// barIndex is the part of the store that rarely changes.
type barIndex struct {
	instruments []market.Instrument // by id; zero for id 0 and for those that were removed
	actions     []storedAction
	suspects    []barID // at most one warm-up bar, whose handler has crashed once
	skipped     []barID // whose handlers crashed twice; id 0 stands for OnBars
	retries     []barID // failed requests to the venue; end is the time after which bars are needed
}

// barID identifies a bar by the stored id of its instrument, its length and its end.
type barID struct {
	id     int
	length time.Duration
	end    market.Timestamp
}

// barCursor records which bars and actions the committed state reflects.
type barCursor struct {
	liveFrom market.Timestamp // just after the first start; 0 before any commit
	depth    int              // bars in the history of each series
	actions  int              // how many of barIndex.actions the state reflects
	logs     map[time.Duration]logCursor
}

// openBars is the stored form of the bars under construction.
type openBars struct {
	at          market.Timestamp // the strategy had handled its data until then
	since       market.Timestamp // bars that start earlier may lack trades
	feedHasBars bool             // the feed delivers bars, not trades
	lengths     []time.Duration
	bars        []openBar
}

// openBar is one bar under construction, with the state that a builder needs to continue it.
type openBar struct {
	id, length int // indexes into barIndex.instruments and openBars.lengths
	compactBar
	slotState
}

func codeBarIndex(c *coding.Coder, x *barIndex) {
	coding.Sequence(c, &x.instruments, (*coding.Coder).Instrument)
	coding.Sequence(c, &x.actions, func(c *coding.Coder, a *storedAction) {
		c.Action(&a.CorporateAction)
		coding.Number(c, &a.at)
		c.Bool(&a.inferred)
	})
	for _, list := range [...]*[]barID{&x.suspects, &x.skipped, &x.retries} {
		coding.Sequence(c, list, func(c *coding.Coder, b *barID) {
			coding.Number(c, &b.id)
			coding.Number(c, &b.length)
			coding.Number(c, &b.end)
		})
	}
}

func codeBarCursor(c *coding.Coder, x *barCursor) {
	coding.Number(c, &x.liveFrom)
	coding.Number(c, &x.depth)
	coding.Number(c, &x.actions)
	coding.Table(c, &x.logs, cmp.Compare[time.Duration], coding.Number[time.Duration], func(c *coding.Coder, l *logCursor) {
		coding.Number(c, &l.handled)
		coding.Relative(c, &l.batched, l.handled)
	})
}

func codeOpenBars(c *coding.Coder, x *openBars) {
	coding.Number(c, &x.at)
	coding.Number(c, &x.since)
	c.Bool(&x.feedHasBars)
	coding.Sequence(c, &x.lengths, coding.Number[time.Duration])
	var last compactBar
	coding.Sequence(c, &x.bars, func(c *coding.Coder, b *openBar) {
		coding.Number(c, &b.id)
		if coding.Number(c, &b.length); b.id < 0 || b.length < 0 || b.length >= len(x.lengths) {
			c.Failf("open bar of instrument %d and length %d", b.id, b.length)
		}
		coding.Relative(c, &b.start, last.start)
		coding.Relative(c, &b.end, last.end)
		coding.Number(c, &b.open)
		for _, p := range [...]*market.Price{&b.high, &b.low, &b.close} {
			coding.Relative(c, p, b.open)
		}
		coding.Number(c, &b.volume)
		c.Bool(&b.partial)
		coding.Relative(c, &b.interval.start, b.start)
		coding.Relative(c, &b.interval.end, b.end)
		c.Bool(&b.interval.atClose)
		coding.Relative(c, &b.due, b.end)
		coding.Relative(c, &b.tradedAt, x.at)
		c.Bool(&b.ofBars)
		last = b.compactBar
	})
}
