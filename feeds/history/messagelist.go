package history

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/failshut/failshut/market"
)

// The limits of one file of messages or one series, after decompression.
const (
	maxMessageBytes = 1 << 30
	maxMessageLines = 5_000_000
)

var (
	errMessageBytes = errors.New("the file is larger than 1 GiB; keep only the columns and years that you test")
	errMessageLines = errors.New("the file has more than 5 million lines; keep only the years that you test")
)

// MessageList holds the messages of one file in order of time, and decodes them on demand. It takes
// 24 bytes of memory for each, and keeps the text of a large file in a temporary file until the list
// is unreachable. It is safe for concurrent use.
type MessageList struct {
	Notices []string // what was assumed

	text  *textStore
	lines int
	files []*timedFile // the entries of an archive
	rows  []messageRow
}

type messageRow struct {
	time       market.Timestamp
	from, to   uint32 // in MessageList.text
	line, file uint32
}

// timedFile is what is known about a file of messages or a series.
type timedFile struct {
	name    string
	options Options
	table   *seriesTable // nil for JSON lines
	days    messageDays
	format  conventions // of the times
	notices []string
}

// ListMessages is like [ReadMessages], in little memory. Dates and times are read by the calendar
// and zone of prices, which may be zero.
func ListMessages(ctx context.Context, path string, o Options, prices Summary) (*MessageList, error) {
	o.Encoding = "" // JSON has no code pages
	return listTimed(ctx, path, o, newMessageDays(o, &prices), false)
}

// ListSeries is like [ReadSeries], in little memory. prices is as for [ListMessages].
func ListSeries(ctx context.Context, path string, o Options, prices Summary) (*MessageList, error) {
	return listTimed(ctx, path, o, newMessageDays(o, &prices), true)
}

func listTimed(ctx context.Context, path string, o Options, days messageDays, series bool) (*MessageList, error) {
	inputs, err := inputsOf(path)
	if err != nil {
		return nil, &Error{File: path, Err: err}
	}
	l := &MessageList{text: &textStore{}}
	for _, in := range inputs {
		f := &timedFile{name: in.name, options: o, days: days}
		s, err := in.open(ctx)
		if err != nil {
			return nil, f.errorAt(0, err)
		}
		if info, statErr := s.file.Stat(); statErr == nil && info.Size() > maxMessageBytes {
			err = f.errorAt(0, errMessageBytes)
		} else {
			err = f.errorAt(l.add(ctx, f, s, series))
		}
		if err = cmp.Or(err, f.errorAt(0, s.Close())); err != nil {
			return nil, err
		}
		for _, notice := range f.notices {
			l.Notices = append(l.Notices, in.name+": "+notice)
		}
	}
	slices.SortFunc(l.rows, func(a, b messageRow) int { return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.from, b.from)) })
	return l, nil
}

func (f *timedFile) errorAt(line int64, err error) error {
	if err == nil {
		return nil
	}
	return (&file{input: input{name: f.name}, unit: "line"}).errorAt(line, err)
}

// rowFinder calls found for each message in text, with its bytes, its line and its time as written.
type rowFinder func(text *io.SectionReader, head []byte, found foundRow) (line int64, err error)

type foundRow func(from, to, line int64, when []byte) error

// add reads the messages of f from r. On error it also returns the line at fault.
func (l *MessageList) add(ctx context.Context, f *timedFile, r io.Reader, series bool) (line int64, err error) {
	base, first := l.text.size, len(l.rows)
	if err := l.copyText(f.options.textOf(r)); err != nil {
		return 0, err
	}
	text := io.NewSectionReader(l.text, base, l.text.size-base)
	head, err := io.ReadAll(io.NewSectionReader(text, 0, 2*maxLine))
	if err != nil {
		return 0, err
	}
	find := rowFinder(findLines)
	if series {
		find = f.findSeriesRows
	}
	dates := evidence{orders: []string{"dmy", "mdy", "ymd"}}
	if f.options.DateOrder != "" {
		dates.orders = []string{f.options.DateOrder}
	}
	l.rows = slices.Grow(l.rows, max(0, l.lines+1-first))
	line, err = find(text, head, func(from, to, line int64, when []byte) error {
		dates.addDate(when, line)
		l.rows = append(l.rows, messageRow{from: uint32(base + from), to: uint32(base + to), line: uint32(line), file: uint32(len(l.files))})
		return ctx.Err()
	})
	if err != nil {
		return line, err
	}
	l.files = append(l.files, f)
	f.format.timeFormat = timeFormat{mark: '.', zoneName: f.options.Timezone != nil}
	if f.format.order, err = dates.dateOrder(); err != nil {
		return dates.dateLine, err
	}
	return f.setTimes(ctx, l.rows[first:], &textWindow{store: l.text})
}

// copyText appends r to l.text, and enforces the limits before anything is parsed.
func (l *MessageList) copyText(r io.Reader) error {
	before, feeds, returns := l.lines, 0, 0
	in := bufio.NewReaderSize(r, maxBuffer)
	for {
		text, err := in.Peek(maxBuffer)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		feeds, returns = feeds+bytes.Count(text, []byte("\n")), returns+bytes.Count(text, []byte("\r"))
		l.lines = before + max(feeds, returns)
		switch {
		case l.lines > maxMessageLines:
			return errMessageLines
		case l.text.size+int64(len(text)) > maxMessageBytes:
			return errMessageBytes
		}
		if writeErr := l.text.write(text); writeErr != nil || err != nil {
			return writeErr
		}
		_, _ = in.Discard(len(text)) // buffered
	}
}

// Len returns the number of messages.
func (l *MessageList) Len() int { return len(l.rows) }

// Time returns the Time of message n.
func (l *MessageList) Time(n int) market.Timestamp { return l.rows[n].time }

// Decoder returns a function that decodes message n, and that is not safe for concurrent use. Rows
// of a series have only the cells whose columns are wanted, or all if wanted is nil.
func (l *MessageList) Decoder(wanted func(column string) bool) func(n int) (Message, error) {
	columns := make([][]int, len(l.files))
	for n, f := range l.files {
		if f.table != nil {
			columns[n] = f.table.selectColumns(wanted)
		}
	}
	window, splitter := textWindow{store: l.text}, scanner{}
	return func(n int) (m Message, err error) {
		row := &l.rows[n]
		f := l.files[row.file]
		text, err := window.read(row)
		switch {
		case err != nil:
		case f.table == nil:
			m, _, err = parseLine(text)
		default:
			m.Cells, err = f.cellsOf(f.table.split(&splitter, text), columns[row.file])
		}
		m.Time, m.File, m.Line = row.time, f.name, int64(row.line)
		return m, f.errorAt(m.Line, err)
	}
}

// decodeAll returns the messages and notices of l, unless err is set.
func decodeAll(l *MessageList, err error) ([]Message, []string, error) {
	if err != nil {
		return nil, nil, err
	}
	all, decode := make([]Message, l.Len()), l.Decoder(nil)
	for n := range all {
		if all[n], err = decode(n); err != nil {
			return nil, nil, err
		}
	}
	return all, l.Notices, nil
}
