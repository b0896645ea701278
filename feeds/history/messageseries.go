package history

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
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
// only Timezone, Calendars, DateOrder, Decimal and Encoding apply. Errors are of type [*Error].
func ReadSeries(ctx context.Context, path string, o Options) (rows []Message, notices []string, err error) {
	return decodeAll(ListSeries(ctx, path, o, Summary{}))
}

// seriesTable is a series, split into cells.
type seriesTable struct {
	header     []string
	sep, eol   byte
	mark       byte  // the decimal mark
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

// findSeriesRows is the rowFinder of a series. It sets f.table.
func (f *timedFile) findSeriesRows(text *io.SectionReader, head []byte, found foundRow) (line int64, err error) {
	if bytes.HasPrefix(trim(head), []byte("{")) {
		return 0, errors.New("this is JSON, want delimited text; give JSON lines to --messages")
	}
	t, err := findSeriesTable(head)
	if err != nil {
		return blameEncoding(head, 0, err)
	}
	if err := checkDecoded(t.header...); err != nil {
		return blameEncoding(head, 0, err)
	}
	f.table = &t
	s := newScanner(text, t.sep, t.eol, maxBuffer)
	offset := func() int64 {
		read, _ := text.Seek(0, io.SeekCurrent) // cannot fail
		return read - int64(s.end-s.start)
	}
	numbers := evidence{mark: map[string]byte{"point": '.', "comma": ','}[f.options.Decimal]}
	rows, skipped := 0, 0
	for {
		from := offset()
		cells, err := s.next()
		if errors.Is(err, io.EOF) {
			break
		}
		switch width := len(t.header); {
		case err != nil:
			return s.row, err
		case s.row < t.first || t.isFiller(cells):
			continue
		case len(cells) < width && t.header[len(cells)] != "" || !allEmpty(cells[min(len(cells), width):]):
			return s.row, fmt.Errorf("the row has %d cells, want %d", len(cells), width)
		case t.findValue(cells, func(cell []byte) bool { return !isNull(cell) }) < 0:
			skipped++
			continue
		}
		if rows++; rows == 1 && t.findValue(cells, func(cell []byte) bool { return bytes.Count(cell, []byte("-")) >= 2 && isTime(cell) }) >= 0 {
			f.notices = append(f.notices, fmt.Sprintf("several columns have times, and rows are delivered by %s; to use another, name it published", quote(t.header[t.time])))
		}
		t.findValue(cells, func(cell []byte) bool {
			if own, other := countMarks(cell, '.'); numbers.mark == 0 && own+other > 0 {
				numbers.addNumber(cell, s.row)
			}
			return numbers.mark != 0
		})
		when := t.timeOf(cells)
		if err := cmp.Or(checkDecoded(when), found(from, offset(), s.row, when)); err != nil {
			return s.row, err
		}
	}
	if skipped > 0 {
		f.notices = append(f.notices, fmt.Sprintf("rows without a value are skipped (%d)", skipped))
	}
	t.mark, err = numbers.decimalMark(t.sep)
	return numbers.commaLine, err
}

func allEmpty(cells [][]byte) bool {
	return !slices.ContainsFunc(cells, func(cell []byte) bool { return len(cell) > 0 })
}

// isFiller reports whether a row is empty, a comment or the header again.
func (t *seriesTable) isFiller(cells [][]byte) bool {
	return allEmpty(cells) || bytes.HasPrefix(cells[0], []byte("#")) ||
		slices.EqualFunc(cells, t.header, func(cell []byte, name string) bool { return string(cell) == name })
}

// findValue returns the first column that matches and is neither the time nor the index, or -1.
func (t *seriesTable) findValue(cells [][]byte, matches func([]byte) bool) int {
	for n, cell := range cells {
		if n != t.time && n != t.clock && n != t.index && matches(cell) {
			return n
		}
	}
	return -1
}

// split returns the cells of a row that findSeriesRows found. They lie in row or in s.
func (t *seriesTable) split(s *scanner, row []byte) [][]byte {
	s.sep = t.sep
	s.split(row)
	return s.cells
}

func (t *seriesTable) timeOf(cells [][]byte) []byte {
	if clock := cellAt(cells, t.clock); !isNull(clock) {
		return slices.Concat(cellAt(cells, t.time), []byte(" "), clock)
	}
	return cellAt(cells, t.time)
}

// countMarks counts the points and commas of a cell: those that equal mark, and the others.
func countMarks(cell []byte, mark byte) (own, other int) {
	for _, b := range cell {
		switch b {
		case mark:
			own++
		case '.', ',':
			other++
		}
	}
	return own, other
}

// checkNumbers returns an error if a cell is a number only with the other decimal mark.
func (t *seriesTable) checkNumbers(cells [][]byte) error {
	n := t.findValue(cells, func(cell []byte) bool {
		if own, other := countMarks(cell, t.mark); own <= 1 && other == 0 {
			return false
		}
		point, comma := readings(cell)
		return (point || comma) && !new(decimal).parse(cell, t.mark)
	})
	if n < 0 {
		return nil
	}
	return ambiguousf("%s %s does not have the decimal mark of the other rows (%c); see --decimal", t.header[n], quote(cells[n]), t.mark)
}

func (t *seriesTable) selectColumns(wanted func(string) bool) (columns []int) {
	for n, name := range t.header {
		if n != t.index && (wanted == nil || wanted(name)) {
			columns = append(columns, n)
		}
	}
	return columns
}

func (f *timedFile) cellsOf(cells [][]byte, columns []int) ([]Cell, error) {
	t, out := f.table, make([]Cell, 0, len(columns))
	for _, n := range columns {
		cell := cellAt(cells, n)
		c := Cell{Column: t.header[n], Text: string(cell), Null: isNull(cell), Time: n == t.time || n == t.clock}
		if err := checkDecoded(c.Text); err != nil {
			return nil, err
		}
		var d decimal
		switch {
		case c.Column == "" && c.Null:
			continue
		case c.Time:
			s, _ := f.parseTime(t.timeOf(cells)) // checked by setTimes
			at, offset, _ := (&localZone{location: f.days.zone}).latest(s)
			c.Plain = timeAt(at, offset).Format(time.RFC3339Nano)
		case d.parse(cell, t.mark):
			c.Plain = d.plain()
		}
		out = append(out, c)
	}
	return out, nil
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
