package history

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/failshut/failshut/market"
)

var errNoRows = errors.New("the file has no rows")

// file is an input with everything that detection found. It does not change once rows are read, so
// any number of readers can share it.
type file struct {
	input
	options     Options
	format      string
	origin      string // the format that the columns suggest, also in a Parquet file
	compression string
	kind        Kind
	unit        string // what positions count: "line", "row" or "record"
	columns     map[string]string
	header      []string      // of a table
	symbol      market.Symbol // of rows that name none
	venue       market.Venue  // see ScanVenues
	multiSymbol bool          // rows name their symbol
	derivatives bool          // the rows are of futures or options
	newSource   func(*stream, *pass) (source, error)

	// head is the start of the file, if that is uncompressed. It is set only during detection, which
	// reads the start several times.
	head []byte

	symbols    []market.Symbol // all of them, unless the file is multiSymbol and not surveyed
	empty      error           // why the file has no rows, or nil
	first      int64           // the lowest record.key
	firstLine  int64           // the first row
	descending bool            // each symbol's rows are newest first
	unsorted   bool            // rows are not in order of time, and go through a spool
	surveyed   bool            // unsorted is certain, because all rows were read
	naive      bool            // times have no zone, and the user gave none
	zoneGiven  bool            // options.Timezone is from the user, not from the format
	dateOnly   bool
	endStamped bool  // a bar's time marks its end
	interval   int64 // length of a bar
	statesEnd  bool  // bars state their start and end

	walls      []int64 // the first few times, as the file's clock shows them
	localTimes bool    // times are not written in UTC
	lastDay    bool    // a week or month is dated by its last day
	workWeek   bool    // and that is a Friday
	assumed    []note  // about the whole file
}

// source decodes the records of one open file.
type source interface {
	next(*record) error
	position() int64
	Close() error
}

func (f *file) place(n int64) string {
	if n == 0 {
		return ""
	}
	return f.unit + " " + strconv.FormatInt(n, 10)
}

// errorAt adds the file and position to err, unless it has them.
func (f *file) errorAt(n int64, err error) error {
	if _, ok := errors.AsType[*Error](err); ok || err == nil {
		return err
	}
	return &Error{File: f.name, Place: f.place(n), Err: err}
}

// detectFiles expands archives, and detects the format, order and bar length of every file. venues
// holds the venue of each path, and may be nil.
func detectFiles(ctx context.Context, paths []string, venues []market.Venue, o Options) ([]*file, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	if len(paths) == 0 {
		return nil, errors.New("history: no files given")
	}
	files, unlisted := listFiles(paths, venues, o)
	cores := o.cores()
	heads := make([]headBuffers, cores)
	failed := eachFile(files, cores, func(worker int, f *file) error { return f.identify(ctx, &heads[worker]) })
	if err := cmp.Or(failed, unlisted); err != nil {
		return nil, err
	}
	err := cmp.Or(checkBarOptions(files, o), completeIntervals(files), checkRegularHours(files))
	for _, f := range files {
		f.inferDating()
	}
	return files, err
}

// listFiles expands archives. With an error, it returns the files of the paths before the one at fault.
func listFiles(paths []string, venues []market.Venue, o Options) (files []*file, _ error) {
	for n, path := range paths {
		inputs, err := inputsOf(path)
		if err != nil {
			return files, &Error{File: path, Err: err}
		}
		for _, in := range inputs {
			f := &file{input: in, options: o, unit: "line", endStamped: o.BarTime == "end", zoneGiven: o.Timezone != nil}
			if venues != nil {
				f.venue = venues[n]
			}
			files = append(files, f)
		}
	}
	return files, nil
}

// identify detects the format of f and surveys its start. It uses head as a buffer.
func (f *file) identify(ctx context.Context, head *headBuffers) error {
	err := f.detect(ctx, head)
	if err == nil {
		err = f.survey(ctx, false)
	}
	f.head = nil
	if errors.Is(err, errNoRows) {
		f.empty = err
		return nil
	}
	return f.errorAt(0, err)
}

// open opens the file. While f.head is set, it does so only once that has been read.
func (f *file) open(ctx context.Context) (*stream, error) {
	if f.head == nil {
		return f.input.open(ctx)
	}
	s := &stream{ctx: ctx, compression: uncompressed}
	s.r = io.MultiReader(bytes.NewReader(f.head), &fileTail{stream: s, path: f.path, offset: int64(len(f.head))})
	return s, nil
}

// headBuffers hold the start of a file as it is stored, and as UTF-8.
type headBuffers struct{ raw, text bytes.Buffer }

// readHead returns the start of the file as UTF-8, if it is text. The result lies in buf.
func (f *file) readHead(ctx context.Context, buf *headBuffers) ([]byte, error) {
	s, err := f.open(ctx)
	if err != nil {
		return nil, err
	}
	f.compression = s.compression
	buf.raw.Reset()
	buf.text.Reset()
	_, err = buf.text.ReadFrom(io.LimitReader(f.options.textOf(io.TeeReader(s, &buf.raw)), headSize))
	head := buf.text.Bytes()
	if err == nil && s.compression == uncompressed && !f.options.general {
		f.head = buf.raw.Bytes()
	}
	if err != nil && len(head) > 0 {
		err = f.errorAt(int64(bytes.Count(head, []byte("\n"))+1), err)
	}
	return head, errors.Join(err, s.Close())
}

func (f *file) detect(ctx context.Context, buf *headBuffers) error {
	head, err := f.readHead(ctx, buf)
	format := f.options.formatOf(head)
	if format.Name != "text" { // Parquet needs the file itself
		f.head = nil
	}
	switch {
	case format.prepare == nil:
		return f.useDecoder(format)
	case !format.Detect(head):
		return cmp.Or(err, fmt.Errorf("the file is not in format %s", format.Name))
	case err != nil && format.Name != "dbn": // the DBN decoder reports a read error with its record
		return err
	}
	return format.prepare(ctx, f, head)
}

func (f *file) columnSpec() columnSpec {
	spec, _ := parseColumns(f.options.Columns) // the options are valid
	return spec
}

// useTable completes the detection of a file that is read as a table.
func (f *file) useTable(ctx context.Context, l *layout, sep byte, open func(*stream, int) (table, error)) error {
	g := &l.groups[0]
	f.format, f.kind, f.columns = l.format, l.kind, l.columnMap()
	f.header = l.header
	f.origin = cmp.Or(f.origin, l.format)
	f.multiSymbol = g.has(colSymbol) || len(l.groups) > 1
	f.useVendor(l)
	f.endStamped = !g.has(colTime) || f.endStamped && !g.has(colEnd)
	f.symbol = cmp.Or(f.options.Symbol, symbolFromNames(f.format, f.entry, f.path))
	s, err := f.open(ctx)
	if err != nil {
		return err
	}
	t, err := open(s, minBuffer)
	if err != nil {
		return err
	}
	c, line, err := detectConventions(t, l, sep, f.options)
	if err = errors.Join(f.errorAt(line, err), t.Close()); err != nil {
		return err
	}
	if c.markInDoubt {
		f.assumed = append(f.assumed, noteMarkInDoubt)
	}
	f.newSource = func(s *stream, p *pass) (source, error) {
		t, err := open(s, p.bufferSize)
		source := &tableSource{table: t, layout: l, conventions: c, pass: p, local: localZone{location: f.options.Timezone}}
		source.usePlainBars()
		return source, err
	}
	return f.inferHistDataZone(ctx)
}

// sampleSize is the number of distinct times from which direction and bar length are inferred.
const sampleSize = 200

// survey reads the start of the file to find its direction and bar length. It reads on to the end
// if whole is set or the rows need sorting.
func (f *file) survey(ctx context.Context, whole bool) error {
	p, err := f.begin(ctx, &notes{}, minBuffer)
	if err != nil {
		return err
	}
	defer func() { _ = p.Close() }() // read-only
	var s sample
	var r record
	p.sample = &s
	for whole || !s.full() || s.backward {
		if err := p.decode(&r); err != nil {
			if !errors.Is(err, io.EOF) {
				return err
			}
			f.surveyed = true
			break
		}
		f.firstLine = cmp.Or(f.firstLine, r.line)
		s.add(&r, &p.symbols[r.symbol])
		p.descending = s.descending()
	}
	if flawed := p.notes.flawed; f.firstLine == 0 && len(flawed) > 0 {
		return f.errorAt(flawed[0].line, flawed[0].err) // no option helps if every row is flawed
	} else if s.times == 0 {
		return f.whyNoRows(p.notes.kinds[noteNull].count)
	}
	f.walls, f.localTimes = s.walls, !p.zoned || s.offset != 0
	f.first, f.descending, f.unsorted = s.lowest, s.descending(), s.backward
	f.naive, f.dateOnly = !p.zoned && f.options.Timezone == nil, !p.clock
	f.kind, f.symbol = p.kind, p.symbols[0].name
	f.symbols = make([]market.Symbol, len(p.symbols))
	for i := range p.symbols {
		f.symbols[i] = p.symbols[i].name
	}
	if f.statesEnd = len(s.lengths) > 0; f.kind == Bars && f.interval == 0 {
		f.interval = f.inferInterval(&s)
	}
	return nil
}

// whyNoRows returns an error that matches errNoRows. skipped counts the rows without prices.
func (f *file) whyNoRows(skipped int64) error {
	if skipped == 0 {
		return errNoRows
	}
	column := cmp.Or(f.columns["close"], f.columns["price"], f.columns["bid"])
	return fmt.Errorf("%w with prices: %w", errNoRows, ambiguousf("the column %s is empty in all %d; if another of %s "+
		"has them, give --columns a role for each in order, and - for the empty ones", quote(column), skipped, listColumns(f.header)))
}

// surveyAll reads the files whose symbols can come one after the other, and reports whether it
// found any that need sorting.
func surveyAll(ctx context.Context, files []*file) (found bool, err error) {
	left := slices.DeleteFunc(slices.Clone(files), func(f *file) bool { return !f.multiSymbol || f.surveyed || f.empty != nil })
	if len(left) == 0 {
		return false, nil
	}
	err = eachFile(left, left[0].options.cores(), func(_ int, f *file) error { return f.errorAt(0, f.survey(ctx, true)) })
	return err == nil && slices.ContainsFunc(left, func(f *file) bool { return f.unsorted }), err
}

// sample collects the order and spacing of a file's rows.
type sample struct {
	times          int // changes of time from row to row
	last, lowest   int64
	backward       bool // the time fell from one row to the next
	rising, fallen int  // steps within a symbol, among the first sampleSize times
	// steps holds the shortest step within a symbol at each of the oldest times.
	steps   []int64
	stepped bool    // the current time has an entry in steps
	lengths []int64 // of the first bars that state their end
	walls   []int64 // see file.walls
	offset  int32   // of the last of walls
}

func (s *sample) full() bool       { return s.times > sampleSize }
func (s *sample) descending() bool { return s.fallen > s.rising }

func (s *sample) add(r *record, symbol *symbolState) {
	if s.times == 0 {
		s.lowest = r.key
	}
	if s.times == 0 || r.key != s.last {
		s.backward = s.backward || s.times > 0 && r.key < s.last
		s.times, s.last, s.lowest, s.stepped = s.times+1, r.key, min(s.lowest, r.key), false
		if len(s.walls) < datingSample {
			s.walls, s.offset = append(s.walls, r.stamp+int64(r.offset)*second), r.offset
		}
	}
	if r.length > 0 && len(s.lengths) < sampleSize {
		s.lengths = append(s.lengths, r.length)
	}
	step, seen := r.key-symbol.key, symbol.line != 0
	symbol.key, symbol.line = r.key, r.line
	switch {
	case !seen || step == 0 || s.full() && !s.descending():
		return
	case s.full():
	case step > 0:
		s.rising++
	default:
		s.fallen++
	}
	if step = max(step, -step); s.stepped {
		s.steps[len(s.steps)-1] = min(s.steps[len(s.steps)-1], step)
		return
	}
	if len(s.steps) == sampleSize { // newest first: the oldest rows are still to come
		s.steps = s.steps[1:]
	}
	s.steps, s.stepped = append(s.steps, step), true
}

// timeText formats the time of a record for a message.
func timeText(ns int64, offset int32) string {
	return timeAt(ns, offset).Format("2006-01-02T15:04:05.999999999Z07:00")
}

// clockHint returns advice for an error that local times in a repeated hour can cause.
func (f *file) clockHint(err error, step int64) error {
	if f.naive && !f.dateOnly && max(step, -step) <= hour {
		return ambiguity(fmt.Sprintf("%v; if these are local times and the clocks went back, set --timezone", err))
	}
	return err
}
