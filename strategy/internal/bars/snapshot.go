package bars

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// This file carries the history over a restart in a run without commits, as a prefix of the
// strategy's snapshot.
//
// WithHistory writes that prefix, and RestoreHistory reads it into Set.saved. OnStart has yet to
// choose the bar lengths then, so adoptSavedBars moves each series to its builder later.

// historyMagic begins the snapshot of a strategy that has a history. The depth, the number of
// series and the series follow, and then the strategy's own state. Other snapshots hold only that
// state.
const historyMagic = "\x00failshut history 1\x00"

// savedBars is the history of one instrument and length in a snapshot.
type savedBars struct {
	instrument string
	length     time.Duration
	bars       []compactBar
	dropped    bool // as in barRing
	truncated  bool // the oldest bars did not fit into the snapshot
}

// WithHistory returns a snapshot of the strategy's state and as many of its latest bars as fit.
func (bs *Set) WithHistory(state []byte, limit int) []byte {
	// A state that happens to begin with the magic gets an empty history, so that it decodes
	// correctly.
	if bs.depth == 0 && !bytes.HasPrefix(state, []byte(historyMagic)) {
		return append([]byte{}, state...)
	}
	const leastSize = 15 // of an encoded bar
	room := limit - len(state)
	// Encoded bars vary in size, so reduce their number by the excess until they fit.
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
			all = append(all, savedBars{
				instrument: bs.instruments[place-1].String(), length: x.length, bars: bars[skip:],
				dropped: r.dropped && skip == 0, truncated: skip > 0,
			})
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

// Start follows OnStart in a run without commits. It reports whether Config.Warmup has to be
// replayed.
func (bs *Set) Start() bool {
	bs.adoptSavedBars()
	bs.saved = nil
	// A restored strategy without a history has no use for the warm-up data. If there is any, a
	// count of 2 discarded bars makes a later call of History fail, instead of returning too few.
	if bs.run.Startup.HasState() && bs.depth == 0 {
		bs.discarded = 2 * min(len(bs.cfg.Warmup), 1) // the replay is skipped, so it is too late to start a history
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
		index, configured := bs.places[i]
		x := bs.builderOf(saved.length)
		if !configured || x == nil {
			return false
		}
		if saved.truncated {
			short++
		}
		*x.ring(uint16(index + 1)) = barRing{bars: saved.bars, dropped: saved.dropped}
		return true
	})
	if short > 0 {
		bs.run.Log.Warn("strategy snapshot had room only for the latest bars, so History returns fewer than before",
			"event", "snapshot", "series", short)
	}
}

func encodeHistory(depth int, all []savedBars) []byte {
	b := appendNumbers([]byte(historyMagic), int64(depth), int64(len(all)))
	for _, s := range all {
		b = append(appendNumbers(b, int64(len(s.instrument))), s.instrument...)
		b = appendNumbers(b, int64(s.length), bit(s.dropped)|bit(s.truncated)<<1, int64(len(s.bars)))
		var last compactBar
		for _, p := range s.bars { // differences are short, and wrap around without loss
			b = appendNumbers(b, int64(p.start-last.end), int64(p.end-p.start), int64(p.open-last.close),
				int64(p.high-p.open), int64(p.low-p.open), int64(p.close-p.open), int64(p.volume))
			b, last = append(b, byte(bit(p.partial))), p
		}
	}
	return b
}

// decodeHistory splits a snapshot. One without a history is returned as state.
func decodeHistory(snapshot []byte) (depth int, all []savedBars, state []byte, err error) {
	rest, found := bytes.CutPrefix(snapshot, []byte(historyMagic))
	if !found {
		return 0, nil, snapshot, nil
	}
	r := numberReader{rest: rest}
	depth = r.count(maxHistory)
	for n := r.count(len(r.rest)); n > 0 && !r.bad; n-- {
		all = append(all, r.series())
	}
	if r.bad {
		return 0, nil, nil, errors.New("the history of bars is damaged")
	}
	return depth, all, r.rest, nil
}

// series decodes one series, as encodeHistory has written it.
func (r *numberReader) series() (s savedBars) {
	s.instrument, s.length = string(r.take(r.count(len(r.rest)))), time.Duration(r.number())
	flags := r.count(3)
	s.dropped, s.truncated = flags&1 != 0, flags&2 != 0
	var p compactBar
	for n := r.count(len(r.rest)); n > 0 && !r.bad; n-- {
		p.start = p.end + market.Timestamp(r.number())
		p.end = p.start + market.Timestamp(r.number())
		p.open = p.close + market.Price(r.number())
		p.high = p.open + market.Price(r.number())
		p.low = p.open + market.Price(r.number())
		p.close = p.open + market.Price(r.number())
		p.volume, p.partial = market.Qty(r.number()), r.take(1)[0] != 0
		s.bars = append(s.bars, p)
	}
	return s
}
