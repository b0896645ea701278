package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Cell is one cell of a row of [ReadSeries].
type Cell struct {
	Column string
	Text   string // as written
	Plain  string // a number as in JSON, or the row's time as in RFC 3339; otherwise empty
	Null   bool   // Text stands for a missing value
	Time   bool   // the column holds the row's date or time
}

// ReadSeries reads a delimited text file with a time column and any other columns. It returns the
// rows in order of time, and notices of what it assumed. Rows without any value are skipped. Of o,
// only Timezone, DateOrder and Decimal apply. Errors are of type [*Error].
func ReadSeries(ctx context.Context, path string, o Options) (rows []Message, notices []string, err error) {
	return readTimed(ctx, path, o, (*timedFile).parseSeries)
}

// seriesTable is a series, split into cells.
type seriesTable struct {
	header     []string
	sep, eol   byte
	first      int64 // line of the first row
	time       int   // column
	clock      int   // column with the time of day of a date, or -1
	index      int   // column that only numbers the rows, or -1
	headerless bool
}

// findSeriesTable returns the dialect whose first row with a time comes earliest.
func findSeriesTable(text []byte) (best seriesTable, err error) {
	dialect, _ := detectDialect(text[:min(len(text), headSize)])
	for _, sep := range []byte{dialect.sep, ',', ';', '\t', '|'} {
		t := seriesTable{sep: sep, eol: dialect.eol}
		if t.findFirstRow(text) && (best.header == nil || best.sep == ' ' || best.headerless && !t.headerless) {
			best = t
		}
	}
	if best.header == nil {
		return best, errors.New("none of the first rows has both a time and a value; want columns such as date,value, with times such as " + timeExamples)
	}
	return best, nil
}

func (t *seriesTable) findFirstRow(text []byte) bool {
	s := newScanner(bytes.NewReader(text), t.sep, t.eol, minBuffer)
	var above [][]string // rows of at least two cells, nearest first
	for range headRows {
		cells, err := s.next()
		if err != nil {
			return false
		}
		row := headRow{cells: cells}.names()
		if len(cells) < 2 || strings.HasPrefix(row[0], "#") || strings.Join(row, "") == "" {
			continue
		}
		header := slices.IndexFunc(above, func(names []string) bool { return namedTime(names) >= 0 })
		switch {
		case header >= 0:
			t.header = above[header]
			if t.time = namedTime(t.header); header > 0 && !isTime(cellAt(cells, t.time)) { // a bad time, not a row of units
				t.first = s.row - int64(header)
				return t.findOthers(cells)
			}
		case len(above) > 0 && len(above[0]) >= len(cells):
			t.header, t.time = above[0], slices.IndexFunc(cells, isWrittenTime)
		default:
			t.header, t.time = nil, slices.IndexFunc(cells, isWrittenTime)
		}
		if cell := cellAt(cells, t.time); len(cell) > 0 && (isTime(cell) || header == 0 && isDigit(cell[0])) {
			t.first = s.row
			return t.findOthers(cells)
		}
		above = slices.Insert(above, 0, row)
	}
	return false
}

// findOthers completes t from its first row.
func (t *seriesTable) findOthers(cells [][]byte) bool {
	if t.headerless = t.header == nil; t.headerless {
		for n := range cells {
			t.header = append(t.header, fmt.Sprint("column", n+1))
		}
	}
	t.clock, t.index = -1, -1
	if t.time > 0 && indexName.MatchString(normalize(t.header[0])) {
		t.index = 0
	}
	if next := t.time + 1; next < len(t.header) && !bytes.Contains(cellAt(cells, t.time), []byte(":")) {
		if normalize(t.header[next]) == "time" || fits('c', cellAt(cells, next)) {
			t.clock = next
		}
	}
	return true
}

// isWrittenTime is isTime without the numbers of five digits, which are more likely values.
func isWrittenTime(cell []byte) bool {
	style, _ := styleOf(cell)
	return len(cell) > 0 && style != serial && isTime(cell)
}

// namedTime returns the column of a header that is named like a date or a time, or -1.
func namedTime(header []string) int {
	names := make([]string, len(header))
	for n, name := range header {
		names[n] = normalize(name)
	}
	for _, name := range seriesTimeNames {
		if n := slices.Index(names, name); n >= 0 {
			return n
		}
	}
	return -1
}

// seriesTimeNames lists the names of a time column, the preferred one first. A time of publication
// outranks the period that a value describes. "time" is last because it can be a time of day, and
// "data" is more often a value than a date.
var seriesTimeNames = slices.DeleteFunc(slices.Concat(
	strings.Fields("published publishedat publicationdate releasedate releasetime releasedat availableat knownat realtimestart"),
	roleNames[colTime][1:], roleNames[colDate], roleNames[colTime][:1],
), func(name string) bool { return name == "data" })

func (f *timedFile) parseSeries(text []byte) (line int64, err error) {
	if bytes.HasPrefix(trim(text), []byte("{")) {
		return 0, errors.New("this is JSON, want delimited text; give JSON lines to --messages")
	}
	if !utf8.Valid(text) {
		text = fromWindows1252(text)
		f.notices = append(f.notices, "the text is not UTF-8 and is read as Windows-1252; if it has another encoding, save it as UTF-8")
	}
	t, err := findSeriesTable(text)
	if err != nil {
		return 0, err
	}
	if line, err = f.readSeriesRows(&t, newScanner(bytes.NewReader(text), t.sep, t.eol, minBuffer)); err != nil {
		return line, err
	}
	written, line, err := f.setTimes(true)
	if err != nil {
		return line, err
	}
	if slices.ContainsFunc(f.messages[0].Cells, func(c Cell) bool { return !c.Time && strings.Count(c.Text, "-") >= 2 && isTime([]byte(c.Text)) }) {
		f.notices = append(f.notices, fmt.Sprintf("several columns have times, and rows are delivered by %s; to use another, name it published", quote(t.header[t.time])))
	}
	for n, at := range written {
		for i := range f.messages[n].Cells {
			if c := &f.messages[n].Cells[i]; c.Time {
				c.Plain = at.Format(time.RFC3339Nano)
			}
		}
	}
	return f.setNumbers(t.sep)
}

// fromWindows1252 decodes the bytes of text that are not UTF-8 as Windows-1252, which Excel writes.
func fromWindows1252(text []byte) (out []byte) {
	from0x80 := []rune("€\u0081‚ƒ„…†‡ˆ‰Š‹Œ\u008dŽ\u008f\u0090‘’“”•–—˜™š›œ\u009džŸ") // the rest is as in Unicode
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			if r = rune(text[0]); r < 0xa0 {
				r = from0x80[r-0x80]
			}
		}
		out, text = utf8.AppendRune(out, r), text[size:]
	}
	return out
}

func (f *timedFile) readSeriesRows(t *seriesTable, s *scanner) (line int64, err error) {
	for skipped := 0; ; {
		cells, err := s.next()
		if errors.Is(err, io.EOF) {
			if skipped > 0 {
				f.notices = append(f.notices, fmt.Sprintf("rows without a value are skipped (%d)", skipped))
			}
			return 0, nil
		} else if err != nil {
			return s.row, err
		}
		row := headRow{cells: cells}.names()
		if s.row < t.first || strings.Join(row, "") == "" || strings.HasPrefix(row[0], "#") || slices.Equal(row, t.header) {
			continue
		}
		if len(row) < len(t.header) && t.header[len(row)] != "" || strings.Join(row[min(len(row), len(t.header)):], "") != "" {
			return s.row, fmt.Errorf("the row has %d cells, want %d", len(row), len(t.header))
		}
		m := Message{Line: s.row, Cells: t.cellsOf(cells)}
		if !slices.ContainsFunc(m.Cells, func(c Cell) bool { return !c.Time && !c.Null }) {
			skipped++
			continue
		}
		when := bytes.Clone(cellAt(cells, t.time))
		if clock := cellAt(cells, t.clock); !isNull(clock) {
			when = slices.Concat(when, []byte(" "), clock)
		}
		f.messages, f.times = append(f.messages, m), append(f.times, when)
	}
}

func (t *seriesTable) cellsOf(cells [][]byte) (out []Cell) {
	for n, name := range t.header {
		cell := cellAt(cells, n)
		c := Cell{Column: name, Text: string(cell), Null: isNull(cell), Time: n == t.time || n == t.clock}
		if n != t.index && (name != "" || !c.Null) {
			out = append(out, c)
		}
	}
	return out
}

// setNumbers finds the decimal mark, as for a file of prices, and sets Cell.Plain of each number.
func (f *timedFile) setNumbers(sep byte) (line int64, err error) {
	e := evidence{mark: map[string]byte{"point": '.', "comma": ','}[f.options.Decimal]}
	one := &layout{groups: make([]group, 1)}
	for r := range numRoles {
		one.groups[0].columns[r] = -1
	}
	one.groups[0].columns[colOpen] = 0
	for _, m := range f.messages {
		for _, c := range m.Cells {
			if !c.Time && e.mark == 0 {
				e.addNumbers([][]byte{[]byte(c.Text)}, one, m.Line)
			}
		}
	}
	mark, err := e.decimalMark(sep)
	if err != nil {
		return e.commaLine, err
	}
	for _, m := range f.messages {
		for n := range m.Cells {
			c, d := &m.Cells[n], decimal{}
			switch point, comma := readings([]byte(c.Text)); {
			case c.Time:
			case d.parse([]byte(c.Text), mark):
				c.Plain = d.plain()
			case point || comma:
				return m.Line, ambiguousf("%s %s does not have the decimal mark of the other rows (%c); see --decimal", c.Column, quote(c.Text), mark)
			}
		}
	}
	return 0, nil
}

// plain returns d without an exponent, and without zeros that change nothing.
func (d *decimal) plain() string {
	digits := strings.Repeat("0", max(0, -d.point)) + string(d.digits[:d.n]) + strings.Repeat("0", max(0, d.point-d.n))
	point := max(0, d.point)
	text := strings.TrimLeft(digits[:point], "0")
	if text == "" {
		text = "0"
	}
	if fraction := strings.TrimRight(digits[point:], "0"); fraction != "" {
		text += "." + fraction
	}
	if d.negative && text != "0" {
		return "-" + text
	}
	return text
}
