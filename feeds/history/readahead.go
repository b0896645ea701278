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

// A run depends only on its own file. While the Reader merges one run, another goroutine can therefore
// read the file's next.

// The runs of all files share aheadBudget bars, within these limits for each. Reader.ahead has room for
// two runs of each file.
const (
	minBarsAhead = 8
	aheadBudget  = 256 << 10
)

// maxBarsAhead makes runs long enough to outweigh the wake-up of another core. Tests lower it.
var maxBarsAhead = 16 << 10

const (
	mergedBars = 128 // how many bars are merged at once
	// backgroundFrom is how many bars must be ready to merge, so that a goroutine saves more than it costs.
	backgroundFrom = 1024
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
	if slices.ContainsFunc(r.files, func(f *file) bool { return f.multiSymbol && !f.surveyed && f.empty == nil }) {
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
	if c.background != nil && c.background.running && r.takeRun(l, c.background.wait()) {
		return nil
	}
	if l.end == 0 {
		c.err = c.advance()
	} else if held := c.pass.held; held != nil {
		r.notes.addAll(held)
		c.pass.held = nil
	}
	if l.next, l.end = 0, 0; c.err != nil {
		return c.err
	}
	if c.file.interval != 0 && len(c.file.symbols) == 1 && len(c.series) == 1 && !c.file.options.general && c.series[0].file == c.file {
		run := r.newRun(c, c.index)
		run.read()
		r.takeRun(l, run)
	}
	return nil
}

// newRun prepares a run from the cursor's row on, whose first bar goes to r.ahead[first].
func (r *Reader) newRun(c *cursor, first int) barRun {
	files := len(r.heads)
	if r.ahead == nil {
		r.ahead = make([]bar, 2*files*min(max(aheadBudget/files, minBarsAhead), maxBarsAhead))
	}
	x := barRun{cursor: c, bars: r.ahead[:first-c.index+len(r.ahead)/2], first: first, end: first, stride: files}
	if r.tallying {
		x.tally = &r.tallies[c.series[0].number] // which has room for every listing, so it does not move
	}
	c.pass.noted = r.notes.seen
	return x
}

// takeRun makes the bars of x the next rows of l, and reports whether there are any. If only the lack of
// room ended x, it starts the following run in the background.
func (r *Reader) takeRun(l *fileHead, x barRun) bool {
	c := l.cursor
	if counted := c.pass.counted; counted != nil && counted.seen != 0 {
		r.notes.addAll(counted)
		*counted = notes{}
	}
	bars := (x.end - x.first) / x.stride
	if bars == 0 {
		return false
	}
	l.next, l.end = x.first, x.end
	if r.tallying {
		r.rows[c.index] += int64(bars)
	}
	if r.cores > 1 && c.sorted == nil && x.end >= len(x.bars) && bars*(r.turns.size()+1) >= backgroundFrom && x.mayGoOn() {
		if c.background == nil {
			c.background = &backgroundRun{}
		}
		r.runs.start(c.background, r.newRun(c, (x.first+len(r.ahead)/2)%len(r.ahead)), r.cores)
	}
	return true
}
