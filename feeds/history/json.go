package history

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"regexp"
	"strings"
)

// jsonArrays matches the start of a JSON array of arrays, or an empty array.
var jsonArrays = regexp.MustCompile(`^\x{feff}?\s*\[\s*[\[\]]`)

var (
	errJSONTruncated = errors.New("the JSON data is truncated")
	errJSONShape     = errors.New("want a JSON array of rows, each an array of numbers and strings")
)

// detectJSON finds the layout of an array of rows, as freqtrade and ccxt write them.
func (f *file) detectJSON(ctx context.Context, head []byte) error {
	f.unit = "row"
	if strings.Contains(stem(f.base()), "-funding_rate") {
		return errors.New("the file holds freqtrade's funding rates, not prices")
	}
	t := newJSONTable(bytes.NewReader(head), nil, minBuffer)
	var rows []headRow
	for len(rows) < headRows {
		cells, err := t.next()
		if errors.Is(err, io.EOF) && len(rows) == 0 {
			return errNoRows
		} else if err != nil && len(rows) == 0 {
			return f.errorAt(t.row, err)
		} else if err != nil {
			break
		}
		rows = append(rows, newHeadRow(cells, t.row, t.row))
	}
	l, row, err := withoutHeader(rows, f.columnSpec(), origin{input: f.input, sep: '['})
	if err != nil {
		return f.errorAt(row, err)
	}
	if l.format == "csv" {
		l.format = "json"
	}
	return f.useTable(ctx, l, ',', func(s *stream, size int) (table, error) { return newJSONTable(toUTF8(s), s, size), nil })
}

// jsonTable reads a JSON array of flat arrays, one at a time. Strings cannot hold commas, brackets
// or escapes, which no time, number, ID or side has.
type jsonTable struct {
	io.Closer
	in    *bufio.Reader
	row   int64
	ended bool
	cells [][]byte
}

func newJSONTable(r io.Reader, c io.Closer, bufferSize int) *jsonTable {
	return &jsonTable{Closer: c, in: bufio.NewReaderSize(r, bufferSize)}
}

func (t *jsonTable) position() int64 { return t.row }

func (t *jsonTable) next() ([][]byte, error) {
	if t.ended {
		return nil, io.EOF
	}
	t.row++
	text, err := t.in.ReadSlice(']')
	switch {
	case errors.Is(err, io.EOF):
		return nil, errJSONTruncated
	case errors.Is(err, bufio.ErrBufferFull) || len(text) > minBuffer: // the same limit for every buffer
		return nil, errors.New("the row is longer than 4 KiB")
	case err != nil:
		return nil, err
	}
	before := byte(',')
	if t.row == 1 {
		before, text = '[', bytes.TrimPrefix(text, []byte("\ufeff"))
	}
	text = trim(text[:len(text)-1])
	if len(text) == 0 && t.row > 1 || string(text) == "[" && t.row == 1 {
		return nil, t.finish()
	}
	if len(text) == 0 || text[0] != before {
		return nil, errJSONShape
	}
	if text = trim(text[1:]); len(text) == 0 || text[0] != '[' || bytes.ContainsAny(text[1:], `[{\`) {
		return nil, errJSONShape
	}
	t.cells = t.cells[:0]
	for cell := range bytes.SplitSeq(text[1:], []byte(",")) {
		if cell = trim(cell); len(cell) >= 2 && cell[0] == '"' && cell[len(cell)-1] == '"' {
			cell = cell[1 : len(cell)-1]
		}
		t.cells = append(t.cells, cell)
	}
	return t.cells, nil
}

// finish reads what follows the outer array, which also verifies the checksum of compressed data.
func (t *jsonTable) finish() error {
	for {
		c, err := t.in.ReadByte()
		if t.ended = errors.Is(err, io.EOF); err != nil {
			return err
		}
		if c > ' ' {
			return errors.New("more data follows the JSON array")
		}
	}
}
