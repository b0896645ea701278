package history

import (
	"bytes"
	"errors"
	"io"
	"slices"
)

const (
	headSize = 64 << 10 // bytes examined to detect a format
	headRows = 120
)

var (
	errJSON    = errors.New("this is JSON, but neither an array of rows as freqtrade writes it nor a recording of a known feed; save it as CSV")
	errFeather = errors.New("this is a Feather (Arrow) file, which cannot be read; convert freqtrade's candles with " +
		`"freqtrade convert-data --format-from feather --format-to json", its trades with convert-trade-data, and other files to Parquet`)
)

// textFormat is the dialect of a delimited text file.
type textFormat struct {
	sep, eol byte
	skip     int64 // lines before the data
}

// textTable is an open text file.
type textTable struct {
	*scanner
	io.Closer
}

func (t textFormat) open(s *stream, o Options, bufferSize int) (table, error) {
	sc := newScanner(o.textOf(s), t.sep, t.eol, bufferSize)
	for sc.lines < t.skip {
		if _, err := sc.next(); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	return textTable{sc, s}, nil
}

// headRow is a row near the start of a file that has at least two cells.
type headRow struct {
	cells      [][]byte
	line, last int64 // the lines that it spans
	values     int   // cells that are numbers or times
	words      int   // other cells that are not null
}

func newHeadRow(cells [][]byte, line, last int64) headRow {
	row := headRow{cells: make([][]byte, len(cells)), line: line, last: last}
	text := bytes.Join(cells, nil)
	for i, cell := range cells {
		row.cells[i], text = text[:len(cell):len(cell)], text[len(cell):]
		if isValue(cell) {
			row.values++
		} else if !isNull(cell) {
			row.words++
		}
	}
	return row
}

func (r headRow) isData() bool { return r.values >= 2 && r.values >= r.words }

func (r headRow) names() []string {
	out := make([]string, len(r.cells))
	for i, cell := range r.cells {
		out[i] = string(cell)
	}
	return out
}

func isValue(cell []byte) bool {
	if _, ok := plainNumber(cell, '.'); ok {
		return true
	}
	if _, width, _ := new(timeFormat).plainStamp(cell); width > 0 && width == len(cell) {
		return true
	}
	point, comma := readings(cell)
	return point || comma || isTime(cell) || fits('c', cell)
}

// splitHead splits the start of a file into at most limit rows, and counts the values in them.
func splitHead(head []byte, sep, eol byte, limit int) (rows []headRow, values int) {
	s := &scanner{sep: sep, eol: eol, buf: head, end: len(head), err: io.EOF}
	rows = make([]headRow, 0, limit)
	for len(rows) < limit {
		cells, err := s.next()
		if err != nil {
			break
		}
		if len(cells) < 2 || bytes.HasPrefix(cells[0], []byte("#")) && !hasPrices(headRow{cells: cells}.names()) {
			continue
		}
		if row := newHeadRow(cells, s.row, s.lines); row.values+row.words > 0 {
			rows, values = append(rows, row), values+row.values
		}
	}
	return rows, values
}

func lineEnd(head []byte) byte {
	if bytes.Count(head, []byte("\r")) > 2*bytes.Count(head, []byte("\n")) {
		return '\r'
	}
	return '\n'
}

// detectPlainCSV is a shortcut of detectText for text that has no separator but commas, and starts
// with a header and data, so that further rows cannot change the result. Otherwise l is nil.
func detectPlainCSV(head []byte, pairs map[role]string) (t textFormat, l *layout) {
	if slices.ContainsFunc([]byte(";\t|{"), func(c byte) bool { return bytes.IndexByte(head, c) >= 0 }) {
		return t, nil
	}
	t = textFormat{sep: ',', eol: lineEnd(head)}
	rows, _ := splitHead(head, t.sep, t.eol, 3)
	if len(rows) < 3 || !rows[1].isData() || !rows[2].isData() {
		return t, nil
	}
	l, t.skip, _, _ = findHeader(rows, pairs)
	return t, l
}

// detectDialect chooses the separator that yields the most numbers and times. Excel's "sep=;" line
// needs no special case: it is a title row.
func detectDialect(head []byte) (t textFormat, rows []headRow) {
	t.eol = lineEnd(head)
	best := -1
	for _, sep := range []byte(",;\t| ") {
		if sep == ' ' && best > 0 || bytes.IndexByte(head, sep) < 0 {
			continue
		}
		if split, values := splitHead(head, sep, t.eol, headRows); len(split) > 0 && values > best {
			t.sep, rows, best = sep, split, values
		}
	}
	return t, rows
}

// detectText finds the dialect and layout of text that starts with head. On error it also returns
// the line at fault, or 0.
func detectText(head []byte, spec columnSpec, in input, shortcut bool) (t textFormat, l *layout, line int64, err error) {
	switch text := bytes.TrimLeft(head, " \t\r\n"); {
	case len(text) == 0:
		return t, nil, 0, errNoRows
	case bytes.HasPrefix(head, []byte("ARROW1\x00")) || bytes.HasPrefix(head, []byte("FEA1\x00")):
		return t, nil, 0, errFeather
	case bytes.Count(text, []byte{0}) > len(text)/500+1:
		return t, nil, 0, errors.New("unknown format; want delimited text, Parquet or DBN, plain or in gzip, zstd, bzip2 or zip; " +
			"UTF-16 needs a byte order mark")
	case text[0] == '{' || text[0] == '[' && bytes.HasPrefix(trim(text[1:]), []byte("{")):
		return t, nil, 0, errJSON
	}
	if len(head) >= headSize {
		if head = head[:bytes.LastIndexAny(head, "\r\n")+1]; len(head) == 0 {
			return t, nil, 1, errors.New("the line is longer than 64 KiB")
		}
	}
	t, l, line, err = detectLayout(head, spec, in, shortcut)
	if err != nil {
		line, err = blameEncoding(head, line, err)
		return t, nil, line, err
	}
	return t, l, t.skip, checkDecoded(l.header...)
}

// detectLayout is detectText for whole lines of delimited text.
func detectLayout(head []byte, spec columnSpec, in input, shortcut bool) (t textFormat, l *layout, line int64, err error) {
	if shortcut && spec.header == nil {
		if t, l := detectPlainCSV(head, spec.pairs); l != nil {
			return t, l, 0, nil
		}
	}
	t, rows := detectDialect(head)
	if len(rows) == 0 {
		return t, nil, 1, errors.New("no columns found; want cells separated by comma, semicolon, tab, | or spaces")
	}
	if 2*bytes.Count(head, []byte(`{"`)) > len(rows) && !hasPrices(rows[0].names()) {
		return t, nil, 0, errJSON
	}
	if spec.header == nil {
		if l, t.skip, line, err = findHeader(rows, spec.pairs); l != nil || err != nil {
			return t, l, line, err
		}
	}
	l, line, err = withoutHeader(rows, spec, origin{in, t.sep})
	t.skip = line - 1
	return t, l, line, err
}

// findHeader returns the layout of the first row that works as a header, and its last line. If
// rows name prices but none works, it returns the error of the last one and its line.
func findHeader(rows []headRow, pairs map[role]string) (l *layout, skip, line int64, err error) {
	for i, row := range rows {
		names := row.names()
		data := i + 1 + slices.IndexFunc(rows[i+1:], headRow.isData)
		var first [][]byte
		if data > i {
			first = rows[data].cells
		}
		if l, skip = findTickerHeader(rows[i:], pairs); l != nil {
			return l, skip, 0, nil
		}
		if row.isData() {
			continue
		}
		if !hasPrices(names) && (pairs == nil || data != i+1) {
			continue
		}
		if l, err = newLayout("", names, first, pairs); err != nil {
			line = row.line
			continue
		}
		if skip = row.last; data == i+2 && rows[i+1].values == 0 { // a row of units
			skip = rows[i+1].last
		}
		return l, skip, 0, nil
	}
	return nil, 0, line, err
}

// findTickerHeader reads the two or three header rows of yfinance.
func findTickerHeader(rows []headRow, pairs map[role]string) (*layout, int64) {
	n := 2
	if len(rows) <= n || len(rows[1].cells[0]) == 0 && rows[1].values > 0 {
		return nil, 0
	}
	if rows[n].values == 0 && rows[n].words == 1 { // the name of the index
		n++
	}
	data := slices.IndexFunc(rows[n:], headRow.isData)
	if data < 0 {
		data = slices.IndexFunc(rows[n:], func(r headRow) bool { return r.values > 0 })
	}
	if data < 0 {
		return nil, 0
	}
	return tickerLayout(rows[0].names(), rows[1].names(), rows[n+data].cells, pairs), rows[n-1].last
}

const columnsAdvice = "give --columns a role for each in order, such as time or close, or - to skip one"

// withoutHeader returns the layout from the user's columns or from the shape of the data, and the
// first line of data.
func withoutHeader(rows []headRow, spec columnSpec, from origin) (*layout, int64, error) {
	start := slices.IndexFunc(rows, headRow.isData)
	if start < 0 {
		return nil, rows[0].line, errors.New("none of the first rows of the file has both a time and a price")
	}
	widest := len(rows[start+(len(rows)-start)/2].cells)
	for start+1 < len(rows) && 2*len(rows[start].cells) <= widest && !isTime(rows[start].cells[0]) { // a title with numbers
		start++
	}
	first := rows[start]
	named := start > 0 && rows[start-1].words >= len(first.cells)-1 && len(rows[start-1].cells) == len(first.cells)
	header := spec.header
	switch {
	case header != nil && len(header) > len(first.cells):
		return nil, first.line, ambiguousf("--columns has %d columns, and the row has %d", len(header), len(first.cells))
	case header != nil || spec.pairs != nil:
		header = slices.Concat(header, make([]string, len(first.cells)-len(header)))
	case named:
		return nil, rows[start-1].line, ambiguousf("no price among the columns %s; %s, or roles by name, "+
			"as in 'time=NAME,close=NAME'", listColumns(rows[start-1].names()), columnsAdvice)
	default:
		rows = slices.DeleteFunc(rows[start:], func(r headRow) bool { return !r.isData() })
		l, err := knownLayout(rows, from)
		if l == nil && err == nil {
			err = ambiguousf("the file has no header and no known layout, and its first row has the %d cells %s; %s",
				len(first.cells), listColumns(first.names()), columnsAdvice)
		}
		return l, first.line, err
	}
	l, err := newLayout("csv", header, first.cells, spec.pairs)
	return l, first.line, err
}
