package history

import (
	"cmp"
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
	ctx        context.Context // stored because Next takes no context
	files      []*file
	heads      []fileHead // by file
	waiting    []int      // files that are not open yet, by their first time
	nextStart  int64      // file.earliest of the first of waiting
	turns      turnQueue
	current    *fileHead // of the last row taken, unless it has a turn again
	index      int       // of current
	ahead      []bar     // the files' bars, interleaved so that merging reads them almost in sequence
	ready      []bar     // the next rows, in ahead or merged
	merged     [mergedBars]bar
	bar        Row // the last one that was ready
	bufferSize int
	cores      int
	runs       runQueue
	mixedZones bool // checkZones can fail
	spool      spool
	notes      notes
	series     map[seriesKey]*series
	numbers    map[listing]int
	symbols    []market.Symbol // by Row.Series
	suppliers  map[listing]*suppliers
	calls      uint
	err        error

	tallying bool
	tallies  []tally // by Row.Series
	rows     []int64 // by file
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
	r := &Reader{
		ctx: ctx, files: files, heads: make([]fileHead, len(files)), bar: Row{Kind: Bars}, cores: files[0].options.cores(),
		bufferSize: min(max(bufferBudget/len(files), minBuffer), maxBuffer),
		mixedZones: slices.ContainsFunc(files, (*file).needsZone) && slices.ContainsFunc(files, func(f *file) bool { return !f.naive }),
		series:     map[seriesKey]*series{}, numbers: map[listing]int{},
	}
	for i, f := range files {
		if f.empty != nil {
			r.notes.add(noteEmptyFile, f, 0)
		} else {
			r.waiting = append(r.waiting, i)
		}
	}
	if len(r.waiting) == 0 {
		return nil, files[0].errorAt(0, files[0].empty)
	}
	slices.SortStableFunc(r.waiting, func(a, b int) int { return cmp.Compare(files[a].first, files[b].first) })
	r.nextStart = files[r.waiting[0]].earliest()
	r.listSuppliers()
	return r, nil
}

// Next returns the next row, or io.EOF after the last. The row is valid until the next call. After
// an error, every call returns that error.
func (r *Reader) Next() (*Row, error) {
	for r.err == nil {
		if len(r.ready) > 0 {
			return r.takeReady(), nil
		}
		var fresh bool
		if r.err = r.step(); r.err != nil {
			break
		}
		if l := r.current; l.next < l.end {
			r.gather()
			r.err = r.ctx.Err()
		} else if fresh, r.err = r.admit(r.current.cursor); fresh {
			return &r.current.cursor.Row, nil
		}
	}
	return nil, r.err
}

// step sets r.current to the file with the earliest row.
func (r *Reader) step() error {
	if r.calls++; r.calls%1024 == 1 && r.ctx.Err() != nil {
		return r.ctx.Err()
	}
	if l := r.current; l != nil {
		var err error
		if l.next == l.end {
			err = r.refill(l)
		}
		switch {
		case err == nil && r.turns.empty() && int64(r.nextTime(l)) < r.nextStart:
			return nil
		case err == nil:
			r.turns.push(turn{r.nextTime(l), r.index})
		case errors.Is(err, io.EOF):
			c := l.cursor
			*l = fileHead{}
			r.countSupplier(c.file, false)
			if err := c.release(); err != nil {
				return c.file.errorAt(0, err)
			}
		default:
			return err
		}
	}
	for len(r.waiting) > 0 && (r.turns.empty() || r.nextStart <= int64(r.turns.first().time)) {
		if err := r.start(r.waiting[0]); err != nil {
			return err
		}
		if r.waiting, r.nextStart = r.waiting[1:], math.MaxInt64; len(r.waiting) > 0 {
			r.nextStart = r.files[r.waiting[0]].earliest()
		}
	}
	if r.turns.empty() {
		if len(r.series) == 0 {
			return r.files[0].errorAt(0, errNoRegularRows)
		}
		return io.EOF
	}
	r.index = r.turns.pop().file
	r.current = &r.heads[r.index]
	return nil
}

// start opens a file and reads its first row.
func (r *Reader) start(index int) error {
	f := r.files[index]
	if err := r.checkZones(f); err != nil {
		return err
	}
	p, err := f.begin(r.ctx, &r.notes, r.bufferSize)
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
	r.countSupplier(f, true)
	if err := c.advance(); err != nil {
		switch {
		case !errors.Is(err, io.EOF):
		case f.options.RegularHours:
			r.countSupplier(f, false)
			err = nil
		default:
			err = f.errorAt(0, errNoRows)
		}
		return errors.Join(err, c.release())
	}
	r.heads[index].cursor = c
	r.turns.push(turn{c.Time, index})
	return nil
}

// checkZones returns an error if times of day without a zone would be merged with times that have
// one. A wrong guess would show a strategy one market hours ahead of the other. The error names f
// and the first such file that is open.
func (r *Reader) checkZones(f *file) error {
	if !r.mixedZones {
		return nil
	}
	var first *fileHead
	for i := range r.heads {
		l, other := &r.heads[i], r.files[i]
		if l.cursor != nil && (f.needsZone() && !other.naive || other.needsZone() && !f.naive) && (first == nil || r.nextTime(l) < r.nextTime(first)) {
			first = l
		}
	}
	if first == nil {
		return nil
	}
	zoned := first.cursor.file
	if zoned.naive {
		f, zoned = zoned, f
	}
	return f.errorAt(f.firstLine, ambiguousf("the times have no zone, and those of %s have one; set --timezone", zoned.name))
}

// needsZone reports whether the file has times of day without a zone.
func (f *file) needsZone() bool { return f.naive && !f.dateOnly && f.interval < day }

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
	if fresh && r.tallying {
		err = r.tally(c)
	}
	if err != nil {
		return false, c.file.errorAt(c.line, err)
	}
	return fresh, nil
}

func (r *Reader) seriesOf(key seriesKey) *series {
	if _, ok := r.numbers[key.listing]; !ok {
		r.numbers[key.listing], r.symbols = len(r.numbers), append(r.symbols, key.symbol)
	}
	if r.series[key] == nil {
		r.series[key] = &series{number: r.numbers[key.listing], symbol: key.symbol, suppliers: r.suppliers[key.listing]}
	}
	return r.series[key]
}

// Notices describes what was rounded, skipped or assumed in the rows read so far. Before the end of
// the files, its counts may include rows that were read ahead.
func (r *Reader) Notices() []string { return r.notes.texts() }

// Close closes the files. It is safe to call more than once.
func (r *Reader) Close() error {
	r.runs.wait()
	err := r.spool.Close()
	for _, l := range r.heads {
		if l.cursor != nil {
			err = errors.Join(err, l.cursor.release())
		}
	}
	r.heads, r.current, r.spool, r.err = nil, nil, spool{}, errors.New("history: the reader is closed")
	return err
}
