package history

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// Reading one row from each of thousands of files in turn would miss the CPU's caches at every step.
// A Reader therefore reads, admits and tallies a run of bars from one file at once, and merges only
// the results. A run ends before anything whose order among the files matters: an error, the first
// note of a kind, a skipped row, an overlap, or a row that another file's rows could precede in its
// series. Those take effect in their turn, so that reading ahead changes no result.

// maxBarsAhead is the length of a run if the files are few.
const maxBarsAhead = 128

// lane is the part of a file's state that the merge needs for each row.
type lane struct {
	cursor *cursor // nil unless the file is open
	bars   []bar   // admitted ahead of their turn; they precede the cursor's row
	next   int     // index in bars
	symbol market.Symbol
	series int
}

type bar struct {
	start, end             market.Timestamp
	open, high, low, close market.Price
	volume                 market.Qty
}

// nextTime returns the time of the next row of an open file.
func (l *lane) nextTime() market.Timestamp {
	if l.next < len(l.bars) {
		return l.bars[l.next].end
	}
	return l.cursor.Time
}

// take moves the next of the bars to r, whose other fields stay as they are.
func (l *lane) take(r *Row) {
	b := &l.bars[l.next]
	l.next++
	r.Symbol, r.Series, r.Start, r.Time = l.symbol, l.series, b.start, b.end
	r.Open, r.High, r.Low, r.Close, r.Qty = b.open, b.high, b.low, b.close, b.volume
}

// suppliers describes the files that have rows of one listing.
type suppliers struct {
	open    int
	waiting []int64 // file.earliest of those that are not open yet, ascending
}

// soleUntil reports whether one file has all remaining rows up to and including t.
func (s *suppliers) soleUntil(t market.Timestamp) bool {
	return s != nil && s.open == 1 && (len(s.waiting) == 0 || int64(t) < s.waiting[0])
}

// listSuppliers sets r.suppliers, unless the symbols of a file are unknown.
func (r *Reader) listSuppliers() {
	if slices.ContainsFunc(r.files, func(f *file) bool { return f.multiSymbol && !f.surveyed && !f.empty }) {
		return
	}
	r.suppliers = map[listing]*suppliers{}
	for _, index := range r.waiting {
		f := r.files[index]
		for _, symbol := range f.symbols {
			key := listing{f.venue, symbol}
			if r.suppliers[key] == nil {
				r.suppliers[key] = &suppliers{}
			}
			r.suppliers[key].waiting = append(r.suppliers[key].waiting, f.earliest())
		}
	}
}

// countSupplier records that f was opened or closed.
func (r *Reader) countSupplier(f *file, opened bool) {
	for _, symbol := range f.symbols {
		switch s := r.suppliers[listing{f.venue, symbol}]; {
		case s == nil:
		case opened:
			s.open, s.waiting = s.open+1, s.waiting[1:]
		default:
			s.open--
		}
	}
}

// refill moves on in a file whose rows so far have all had their turn. It returns io.EOF at the end.
func (r *Reader) refill(l *lane) error {
	c := l.cursor
	if len(l.bars) == 0 {
		c.err = c.advance()
	} else if held := c.pass.held; held != nil {
		r.notes.addAll(held)
		c.pass.held = nil
	}
	if l.bars, l.next = l.bars[:0], 0; c.err != nil {
		return c.err
	}
	if c.file.interval != 0 && len(c.file.symbols) == 1 && len(c.series) == 1 && !c.file.options.general {
		r.readAhead(l, c.series[0])
	}
	return nil
}

// readAhead admits a run of bars of s, from the cursor's row on. It leaves the cursor at the row or
// error that follows them.
func (r *Reader) readAhead(l *lane, s *series) {
	c := l.cursor
	if s.file != c.file {
		return
	}
	if l.bars == nil {
		l.bars, l.symbol, l.series = make([]bar, 0, min(r.bufferSize/128, maxBarsAhead)), s.symbol, s.number
	}
	c.pass.early = true
	for len(l.bars) < cap(l.bars) && c.err == nil && c.pass.held == nil &&
		c.symbol == 0 && c.Start >= s.last.Time && s.suppliers.soleUntil(c.Time) {
		if r.tallying {
			t := &r.tallies[s.number]
			if _, fits := t.Volume.Plus(c.volume); !fits {
				break
			}
			t.add(c)
			r.rows[c.index]++
		}
		s.setLastBar(c, false)
		l.bars = l.bars[:len(l.bars)+1]
		b := &l.bars[len(l.bars)-1] // filled in place, which saves a copy
		b.start, b.end, b.open, b.high, b.low, b.close, b.volume = c.Start, c.Time, c.Open, c.High, c.Low, c.Close, c.Qty
		c.err = c.advance()
	}
	c.pass.early = false
}
