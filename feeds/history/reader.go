package history

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"io"
	"math"
	"slices"

	"github.com/failshut/failshut/market"
)

// The read buffers of all files share bufferBudget bytes, within these limits for each.
const (
	minBuffer    = 4 << 10
	maxBuffer    = 64 << 10
	bufferBudget = 16 << 20
)

// Reader returns the rows of a set of files in order of Row.Time. Rows with equal times come in the
// order of the files. A Reader is not safe for concurrent use and must be closed.
type Reader struct {
	ctx     context.Context // stored because Next takes no context
	files   []*file
	waiting []int // files that are not open yet, by their first time
	open    minHeap[*cursor]
	current *cursor // holds the last row returned
	spool   spool
	notes   notes
	series  map[seriesKey]*series
	numbers map[listing]int
	calls   uint
	err     error
}

type listing struct {
	venue  market.Venue
	symbol market.Symbol
}

type seriesKey struct {
	listing
	kind Kind
}

// Open detects the format of the files and returns a Reader for their rows. Reads fail once ctx is
// done. Errors about a file are of type [*Error].
//
// A file with a symbol column is read once in advance, to see whether its rows need sorting. A
// large file that needs sorting is copied to a temporary file.
func Open(ctx context.Context, files []string, o Options) (*Reader, error) {
	detected, err := detectFiles(ctx, files, nil, o)
	if err == nil {
		_, err = surveyAll(ctx, detected)
	}
	if err != nil {
		return nil, err
	}
	return newReader(ctx, detected)
}

func newReader(ctx context.Context, files []*file) (*Reader, error) {
	r := &Reader{ctx: ctx, files: files, series: map[seriesKey]*series{}, numbers: map[listing]int{}}
	for i, f := range files {
		if f.empty {
			r.notes.add(noteEmptyFile, f, 0)
		} else {
			r.waiting = append(r.waiting, i)
		}
	}
	if len(r.waiting) == 0 {
		return nil, files[0].errorAt(0, errNoRows)
	}
	slices.SortStableFunc(r.waiting, func(a, b int) int { return cmp.Compare(files[a].first, files[b].first) })
	return r, nil
}

// Next returns the next row, or io.EOF after the last. The row is valid until the next call. After
// an error, every call returns that error.
func (r *Reader) Next() (*Row, error) {
	for r.err == nil {
		var fresh bool
		if r.err = r.step(); r.err != nil {
			break
		}
		if fresh, r.err = r.admit(r.current); fresh {
			return &r.current.Row, nil
		}
	}
	return nil, r.err
}

// step sets r.current to the cursor with the earliest row.
func (r *Reader) step() error {
	if r.calls++; r.calls%1024 == 1 && r.ctx.Err() != nil {
		return r.ctx.Err()
	}
	if r.current != nil {
		switch err := r.current.advance(); {
		case err == nil:
			r.open.fixTop()
		case errors.Is(err, io.EOF):
			heap.Pop(&r.open)
			if err := r.current.release(); err != nil {
				return r.current.file.errorAt(0, err)
			}
		default:
			return err
		}
	}
	for len(r.waiting) > 0 && (len(r.open) == 0 || r.files[r.waiting[0]].earliest() <= int64(r.open[0].Time)) {
		if err := r.start(r.waiting[0]); err != nil {
			return err
		}
		r.waiting = r.waiting[1:]
	}
	if len(r.open) == 0 {
		return io.EOF
	}
	r.current = r.open[0]
	return nil
}

// start opens a file and reads its first row.
func (r *Reader) start(index int) error {
	f := r.files[index]
	for _, other := range r.open {
		if err := cmp.Or(checkZones(f, other.file), checkZones(other.file, f)); err != nil {
			return err
		}
	}
	p, err := f.begin(r.ctx, &r.notes, min(max(bufferBudget/len(r.files), minBuffer), maxBuffer))
	if err != nil {
		return err
	}
	for _, n := range f.assumed {
		p.note(n, 0)
	}
	c := &cursor{file: f, index: index, pass: p, lastKey: math.MinInt64}
	if f.unsorted {
		c.sorted, err = sortPass(p, &r.spool)
		if err = cmp.Or(err, p.Close()); err != nil {
			return f.errorAt(0, err)
		}
		p.source = nil // frees its buffers
	}
	if err := c.advance(); err != nil {
		if errors.Is(err, io.EOF) {
			err = f.errorAt(0, errNoRows)
		}
		return errors.Join(err, c.release())
	}
	heap.Push(&r.open, c)
	return nil
}

// checkZones returns an error if times of day without a zone would be merged with times that have
// one. A wrong guess would show a strategy one market hours ahead of the other.
func checkZones(f, other *file) error {
	if f.naive && !other.naive && !f.dateOnly && f.interval < day {
		return f.errorAt(f.firstLine, ambiguousf("the times have no zone, and those of %s have one; set --timezone", other.name))
	}
	return nil
}

// admit completes the row of c, and reports whether it is new.
func (r *Reader) admit(c *cursor) (fresh bool, err error) {
	for int(c.symbol) >= len(c.series) {
		c.series = append(c.series, nil)
	}
	if c.series[c.symbol] == nil {
		c.series[c.symbol] = r.seriesOf(seriesKey{listing{c.file.venue, c.pass.symbols[c.symbol].name}, c.Kind})
	}
	s := c.series[c.symbol]
	c.Symbol, c.Series = s.symbol, s.number
	if c.file.interval != 0 {
		fresh, err = s.admitBar(c)
	} else {
		fresh, err = s.admitTick(c)
	}
	if err != nil {
		return false, c.file.errorAt(c.line, err)
	}
	return fresh, nil
}

func (r *Reader) seriesOf(key seriesKey) *series {
	if _, ok := r.numbers[key.listing]; !ok {
		r.numbers[key.listing] = len(r.numbers)
	}
	if r.series[key] == nil {
		r.series[key] = &series{number: r.numbers[key.listing], symbol: key.symbol}
	}
	return r.series[key]
}

// Notices describes what was rounded, skipped or assumed in the rows read so far.
func (r *Reader) Notices() []string { return r.notes.texts() }

// Close closes the files. It is safe to call more than once.
func (r *Reader) Close() error {
	err := r.spool.Close()
	for _, c := range r.open {
		err = errors.Join(err, c.release())
	}
	r.open, r.spool, r.err = nil, spool{}, errors.New("history: the reader is closed")
	return err
}
