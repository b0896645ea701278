package history

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"errors"
	"io"
	"regexp"
	"strings"
)

// jsonArrays matches the start of a JSON array of arrays, or an empty array.
var jsonArrays = regexp.MustCompile(`^\s*\[\s*[\[\]]`)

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
	t := newJSONTable(bytes.NewReader(head), nil)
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
	return f.useTable(ctx, l, ',', func(s *stream, _ int) (table, error) { return newJSONTable(f.options.textOf(s), s), nil })
}

// jsonTable reads a JSON array of flat arrays, one at a time.
type jsonTable struct {
	io.Closer
	in    *io.LimitedReader // bounds what one row can make the decoder read
	dec   *jsontext.Decoder
	row   int64
	text  []byte // of the cells
	cells [][]byte
}

func newJSONTable(r io.Reader, c io.Closer) *jsonTable {
	in := &io.LimitedReader{R: r}
	return &jsonTable{Closer: c, in: in, dec: jsontext.NewDecoder(in)}
}

func (t *jsonTable) position() int64 { return t.row }

func (t *jsonTable) next() ([][]byte, error) {
	t.in.N = headSize
	t.row++
	switch err := t.readRow(); {
	case err == nil:
		return t.cells, nil
	case t.in.N == 0:
		return nil, errors.New("the row is longer than 64 KiB")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return nil, errJSONTruncated
	default:
		return nil, err
	}
}

// readRow sets t.cells, or returns io.EOF after the last row.
func (t *jsonTable) readRow() error {
	if t.row == 1 {
		if _, err := t.dec.ReadToken(); err != nil { // jsonArrays has matched its bracket
			return err
		}
	}
	switch start, err := t.dec.ReadToken(); {
	case err != nil:
		return err
	case start.Kind() == ']':
		return t.finish()
	case start.Kind() != '[':
		return errJSONShape
	}
	t.text, t.cells = t.text[:0], t.cells[:0]
	for t.dec.PeekKind() != ']' {
		if err := t.readCell(); err != nil {
			return err
		}
	}
	_, err := t.dec.ReadToken()
	return err
}

func (t *jsonTable) readCell() error {
	from := len(t.text)
	value, err := t.dec.ReadValue()
	switch {
	case err != nil:
		return err
	case value.Kind() == '[' || value.Kind() == '{':
		return errJSONShape
	case value.Kind() == '"':
		t.text, err = jsontext.AppendUnquote(t.text, value)
	default:
		t.text = append(t.text, value...)
	}
	t.cells = append(t.cells, t.text[from:])
	return err
}

// finish reads what follows the outer array, which also verifies the checksum of compressed data.
func (t *jsonTable) finish() error {
	_, err := t.dec.ReadToken()
	if _, malformed := errors.AsType[*jsontext.SyntacticError](err); err == nil || malformed {
		return errors.New("more data follows the JSON array")
	}
	return err
}
