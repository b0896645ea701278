package history

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// Reading one row from each of thousands of files in turn would miss the CPU's caches every time.
// A Reader therefore reads, admits and tallies a run of bars from one file at once, and merges only
// the results. A run ends before anything whose order among the files matters: an error, the first
// note of a kind, a skipped row, an overlap, or a row that another file's rows could precede in its
// series. Those take effect in their turn, so that reading ahead changes no result.

// The runs of all files share aheadBudget bars, within these limits for each.
const (
	minBarsAhead = 8
	maxBarsAhead = 128
	aheadBudget  = 128 << 10
)

// fileHead is the part of a file's state that the merge needs for each row.
type fileHead struct {
	cursor *cursor // nil unless the file is open
	// The bars that were admitted ahead of their turn, and precede the cursor's row, are in
	// Reader.ahead from next up to end, one in every len(Reader.heads).
	next, end int
}

type bar struct {
	start, end             market.Timestamp
	open, high, low, close market.Price
	volume                 market.Qty
	series                 int
}

// nextTime returns the time of the next row of an open file.
func (r *Reader) nextTime(l *fileHead) market.Timestamp {
	if l.next < l.end {
		return r.ahead[l.next].end
	}
	return l.cursor.Time
}

// gather sets r.ready to the bars that were read ahead and come next, starting in the current file.
func (r *Reader) gather() {
	l := r.current
	if len(r.heads) == 1 {
		r.ready, l.next = r.ahead[l.next:l.end], l.end
		return
	}
	for n := range r.merged {
		r.merged[n] = r.ahead[l.next]
		r.ready = r.merged[:n+1]
		if l.next += len(r.heads); l.next == l.end || n == len(r.merged)-1 {
			break
		}
		r.turns.push(turn{r.ahead[l.next].end, r.index})
		first := r.turns.first()
		if l = &r.heads[first.file]; l.next == l.end || int64(first.time) >= r.nextStart {
			l = nil
			break
		}
		r.index = r.turns.pop().file
	}
	r.current = l
}

// takeReady returns the first of r.ready as a row.
func (r *Reader) takeReady() *Row {
	b, row := &r.ready[0], &r.bar
	r.ready = r.ready[1:]
	row.Symbol, row.Series, row.Start, row.Time = r.symbols[b.series], b.series, b.start, b.end
	row.Open, row.High, row.Low, row.Close, row.Qty = b.open, b.high, b.low, b.close, b.volume
	return row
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

// refill moves on in a file whose rows so far have had their turn. It returns io.EOF at the end.
func (r *Reader) refill(l *fileHead) error {
	c := l.cursor
	if l.end == 0 {
		c.err = c.advance()
	} else if held := c.pass.held; held != nil {
		r.notes.addAll(held)
		c.pass.held = nil
	}
	if l.next, l.end = 0, 0; c.err != nil {
		return c.err
	}
	if c.file.interval != 0 && len(c.file.symbols) == 1 && len(c.series) == 1 && !c.file.options.general {
		r.readAhead(l, c.series[0])
	}
	return nil
}

// readAhead admits a run of bars of s, from the cursor's row on. It leaves the cursor at the row or
// error that follows them.
func (r *Reader) readAhead(l *fileHead, s *series) {
	c := l.cursor
	if s.file != c.file {
		return
	}
	files := len(r.heads)
	if r.ahead == nil {
		r.ahead = make([]bar, files*min(max(aheadBudget/files, minBarsAhead), maxBarsAhead))
	}
	c.pass.early = true
	for at := c.index; at < len(r.ahead) && c.err == nil && c.pass.held == nil &&
		c.symbol == 0 && c.Start >= s.last.Time && s.suppliers.soleUntil(c.Time); at += files {
		if r.tallying {
			t := &r.tallies[s.number]
			if _, fits := t.Volume.Plus(c.volume); !fits {
				break
			}
			t.add(c)
			r.rows[c.index]++
		}
		s.setLastBar(c, false)
		l.next, l.end = c.index, at+files
		b := &r.ahead[at] // filled in place, which saves a copy
		b.start, b.end, b.series = c.Start, c.Time, s.number
		b.open, b.high, b.low, b.close, b.volume = c.Open, c.High, c.Low, c.Close, c.Qty
		c.err = c.advance()
	}
	c.pass.early = false
}
