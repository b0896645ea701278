package bars

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// maxHistory is the largest number of bars that a strategy can ask for.
const maxHistory = 1_000_000

// barHistory holds the past bars of one length, by 1-based contract index.
type barHistory []barRing

// barRing holds the latest bars of one instrument.
type barRing struct {
	bars    []pastBar
	oldest  int
	dropped bool // there were earlier bars
	wanted  int  // by the last call of History that got fewer
}

// pastBar is a bar without the fields that a history does not need.
type pastBar struct {
	start, end             market.Timestamp
	open, high, low, close market.Price
	volume                 market.Qty
	partial                bool
}

func pastOf(b *feeds.Bar) pastBar {
	return pastBar{b.Start, b.End, b.Open, b.High, b.Low, b.Close, b.Volume, b.Partial}
}

func (b *pastBar) bar(i market.Instrument) feeds.Bar {
	return feeds.Bar{
		Instrument: i, Start: b.start, End: b.end, Open: b.open, High: b.high, Low: b.low, Close: b.close, Volume: b.volume, Partial: b.partial,
	}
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
func (bs *Set) remember(x *barBuilder, place uint16, b *feeds.Bar) {
	bs.counts.count(x, place)
	if bs.depth > 0 {
		x.ring(place).add(pastOf(b), bs.depth)
		return
	}
	bs.unkept++
	if bs.unkept == 1 {
		bs.first = Placed{place, *b}
	} else {
		x.history = nil // see DeliverPast
	}
}

// mayKeep reports whether the strategy can have a history of n bars, and fails it otherwise.
func (bs *Set) mayKeep(n int) bool {
	switch {
	case !bs.Wanted():
		bs.run.Fail("a history needs an OnBar or OnBars handler")
	case n < 0 || n > maxHistory:
		bs.run.Fail("asked for a history of %d bars, want 0 to %d", n, maxHistory)
	default:
		return true
	}
	return false
}

func (bs *Set) KeepHistory(n int) {
	switch {
	case !bs.run.Startup.InOnStart():
		bs.run.Fail("KeepHistory(%d) called outside OnStart", n)
	case bs.mayKeep(n):
		bs.depth = max(bs.depth, n, defaultHistory)
	}
}

func (bs *Set) OwnHistory(i market.Instrument, n int) []feeds.Bar { return bs.history(bs.own, i, n) }

func (bs *Set) HistoryOf(i market.Instrument, length time.Duration, n int) []feeds.Bar {
	x := bs.builderOf(length)
	if x == nil {
		bs.run.Fail("HistoryOf(%s, %v): the strategy has no bars of that length; call SubscribeBars in OnStart", i, length)
		return nil
	}
	return bs.history(x, i, n)
}

func (bs *Set) history(x *barBuilder, i market.Instrument, n int) []feeds.Bar {
	index, mine := bs.places[i]
	if !mine {
		bs.run.Fail("History(%s): the strategy is not configured for it", i)
	}
	if !mine || !bs.mayKeep(n) {
		return nil
	}
	starts := bs.depth == 0
	if starts && bs.unkept > 1 {
		bs.run.Fail("History(%s, %d): no bars were kept; call KeepHistory(%d) in OnStart", i, n, n)
		return nil
	}
	bs.depth = max(bs.depth, n, defaultHistory)
	if starts && bs.unkept == 1 {
		x.ring(bs.first.place).add(pastOf(&bs.first.Bar), bs.depth)
	}
	bs.adoptSavedBars()
	if bs.run.Startup.InOnStart() && bs.past != nil {
		if !bs.run.Startup.SkipsHandledBars() { // or else an indicator that OnStart fills would get the bars twice
			return []feeds.Bar{}
		}
		bs.recallHistory(x, uint16(index+1))
	}
	r := x.ring(uint16(index + 1))
	if n > len(r.bars) && r.dropped {
		bs.run.Fail("History(%s, %d): only %d bars were kept; call KeepHistory(%d) in OnStart", i, n, len(r.bars), n)
		return nil
	}
	if n > len(r.bars) {
		r.wanted = n
	}
	bars := make([]feeds.Bar, min(n, len(r.bars)))
	for k := range bars {
		bars[k] = r.at(len(r.bars) - len(bars) + k).bar(i)
	}
	return bars
}

// Restate converts the history of the action's instrument, and its bars under construction.
func (bs *Set) Restate(a market.CorporateAction) {
	place := bs.places[a.Instrument] + 1
	adjust := func(volume *market.Qty, prices ...*market.Price) {
		if *volume != feeds.SaturatedQty {
			*volume = a.Qty(*volume)
		}
		for _, p := range prices {
			*p = a.Price(*p)
		}
	}
	bs.adoptSavedBars()
	if b := &bs.first.Bar; b.Instrument == a.Instrument {
		adjust(&b.Volume, &b.Open, &b.High, &b.Low, &b.Close)
	}
	for _, x := range bs.builders {
		for n := range x.step {
			if b := &x.step[n].Bar; b.Instrument == a.Instrument {
				adjust(&b.Volume, &b.Open, &b.High, &b.Low, &b.Close)
			}
		}
		x.slots[place].tradedAt = 0 // the closing price is from before the action
		if b := &x.slots[place].bar; x.slots[place].isOpen {
			adjust(&b.Volume, &b.Open, &b.High, &b.Low, &b.Close)
		}
		if x.history == nil {
			continue
		}
		for n := range x.history[place].bars {
			x.history[place].bars[n].restate(a)
		}
	}
	if bs.store != nil && bs.past == nil {
		bs.storeAction(a)
	}
}

// historyMagic begins the snapshot in Config.Memory of a strategy that has a history. The depth, the
// number of series and the series follow, and then the strategy's own state. Other snapshots hold only that state.
const historyMagic = "\x00failshut history 1\x00"

// savedBars is the history of one instrument and length in a snapshot.
type savedBars struct {
	instrument string
	length     time.Duration
	bars       []pastBar
	dropped    bool // as in barRing
	cut        bool // the oldest bars did not fit into the snapshot
}

// WithHistory returns a snapshot of the strategy's state and as many of its latest bars as fit.
func (bs *Set) WithHistory(state []byte, limit int) []byte {
	if bs.depth == 0 && !bytes.HasPrefix(state, []byte(historyMagic)) {
		return append([]byte{}, state...)
	}
	const leastSize = 15 // of an encoded bar
	room := limit - len(state)
	for most := min(bs.depth, room/leastSize); ; {
		b := encodeHistory(bs.depth, bs.savedHistory(most))
		switch {
		case len(b) <= room:
			return append(b, state...)
		case most == 0:
			bs.run.Log.Warn("strategy snapshot has no room for the history", "event", "snapshot")
			return append([]byte{}, state...)
		}
		most = min(most-1, int(float64(most)*float64(room)/float64(len(b))))
	}
}

// savedHistory returns at most the given number of bars of each series.
func (bs *Set) savedHistory(most int) (all []savedBars) {
	for _, x := range bs.builders {
		for place := range x.history {
			r := &x.history[place]
			if len(r.bars) == 0 {
				continue
			}
			bars := slices.Concat(r.bars[r.oldest:], r.bars[:r.oldest])
			skip := max(0, len(bars)-most)
			all = append(all, savedBars{bs.instruments[place-1].String(), x.length, bars[skip:], r.dropped && skip == 0, skip > 0})
		}
	}
	return all
}

// RestoreHistory takes the history from a snapshot, and returns the strategy's own state.
func (bs *Set) RestoreHistory(snapshot []byte) (state []byte, err error) {
	depth, saved, state, err := decodeHistory(snapshot)
	if bs.store != nil {
		depth = max(depth, bs.store.cursor.depth)
		bs.imported = len(saved) > 0
	}
	if bs.Wanted() {
		bs.depth, bs.saved = max(bs.depth, depth), saved
	}
	return state, err
}

// Start is called after OnStart. It reports whether Config.Warmup has to be replayed.
func (bs *Set) Start() bool {
	bs.adoptSavedBars()
	bs.saved = nil
	if bs.run.Startup.HasState() && bs.depth == 0 {
		bs.unkept = 2 * min(len(bs.cfg.Warmup), 1) // the replay is skipped, so it is too late to start a history
	} else if len(bs.cfg.Warmup) > 0 {
		bs.warmedTo = make([]market.Timestamp, len(bs.instruments)+1)
	}
	return bs.warmedTo != nil
}

// adoptSavedBars moves the snapshot's bars to the lengths that the strategy has so far.
func (bs *Set) adoptSavedBars() {
	if len(bs.saved) == 0 {
		return
	}
	short := 0
	bs.saved = slices.DeleteFunc(bs.saved, func(saved savedBars) bool {
		i, _ := market.ParseInstrument(saved.instrument) // the zero Instrument is not configured
		index, mine := bs.places[i]
		x := bs.builderOf(saved.length)
		if !mine || x == nil {
			return false
		}
		if saved.cut {
			short++
		}
		*x.ring(uint16(index + 1)) = barRing{bars: saved.bars, dropped: saved.dropped}
		return true
	})
	if short > 0 {
		bs.run.Log.Warn("strategy snapshot had room only for the latest bars, so History returns fewer than before", "event", "snapshot", "series", short)
	}
}

func encodeHistory(depth int, all []savedBars) []byte {
	b := appendNumbers([]byte(historyMagic), int64(depth), int64(len(all)))
	for _, s := range all {
		b = append(appendNumbers(b, int64(len(s.instrument))), s.instrument...)
		b = appendNumbers(b, int64(s.length), bit(s.dropped)|bit(s.cut)<<1, int64(len(s.bars)))
		var last pastBar
		for _, p := range s.bars { // differences are short, and wrap around without loss
			b = appendNumbers(b, int64(p.start-last.end), int64(p.end-p.start), int64(p.open-last.close),
				int64(p.high-p.open), int64(p.low-p.open), int64(p.close-p.open), int64(p.volume))
			b, last = append(b, byte(bit(p.partial))), p
		}
	}
	return b
}

func bit(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

// appendNumbers writes each value as a count of trailing decimal zeros and a varint.
func appendNumbers(b []byte, values ...int64) []byte {
	for _, v := range values {
		var zeros byte
		for ; v != 0 && v%10 == 0; zeros++ {
			v /= 10
		}
		b = binary.AppendVarint(append(b, zeros), v)
	}
	return b
}

// decodeHistory splits a snapshot. One without a history is returned as state.
func decodeHistory(snapshot []byte) (depth int, all []savedBars, state []byte, err error) {
	rest, found := bytes.CutPrefix(snapshot, []byte(historyMagic))
	if !found {
		return 0, nil, snapshot, nil
	}
	r := historyReader{rest: rest}
	depth = r.count(maxHistory)
	for n := r.count(len(r.rest)); n > 0 && !r.bad; n-- {
		all = append(all, r.series())
	}
	if r.bad {
		return 0, nil, nil, errors.New("the history of bars is damaged")
	}
	return depth, all, r.rest, nil
}

// historyReader decodes a history. Once bad is set, its results have no meaning.
type historyReader struct {
	rest []byte
	bad  bool
}

func (r *historyReader) series() (s savedBars) {
	s.instrument, s.length = string(r.take(r.count(len(r.rest)))), time.Duration(r.number())
	flags := r.count(3)
	s.dropped, s.cut = flags&1 != 0, flags&2 != 0
	var p pastBar
	for n := r.count(len(r.rest)); n > 0 && !r.bad; n-- {
		p.start = p.end + market.Timestamp(r.number())
		p.end = p.start + market.Timestamp(r.number())
		p.open = p.close + market.Price(r.number())
		p.high, p.low, p.close = p.open+market.Price(r.number()), p.open+market.Price(r.number()), p.open+market.Price(r.number())
		p.volume, p.partial = market.Qty(r.number()), r.take(1)[0] != 0
		s.bars = append(s.bars, p)
	}
	return s
}

func (r *historyReader) take(n int) []byte {
	if n > len(r.rest) {
		r.bad = true
		return make([]byte, n)
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *historyReader) number() int64 {
	zeros := r.take(1)[0]
	v, size := binary.Varint(r.rest)
	if size <= 0 || zeros > 18 {
		r.bad = true
		return 0
	}
	r.rest = r.rest[size:]
	for range zeros {
		v *= 10
	}
	return v
}

// count reads a number from 0 to most.
func (r *historyReader) count(most int) int {
	n := r.number()
	if n < 0 || n > int64(most) {
		r.bad = true
		return 0
	}
	return int(n)
}
