package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// detectParquet matches the columns of a Parquet file like those of a text file.
func (f *file) detectParquet(ctx context.Context, spec columnSpec) error {
	f.unit = "row"
	s, err := f.open(ctx)
	if err != nil {
		return err
	}
	t, err := openParquet(s, nil)
	if err != nil {
		return err
	}
	defer func() { _ = t.Close() }() // read-only
	first, err := t.next()
	if errors.Is(err, io.EOF) {
		return errNoRows
	} else if err != nil {
		return f.errorAt(1, err)
	}
	header := t.names
	if len(spec.header) > len(header) {
		return ambiguousf("--columns has %d columns, and the file has %s", len(spec.header), listColumns(header))
	} else if spec.header != nil {
		header = slices.Concat(spec.header, make([]string, len(header)-len(spec.header)))
	}
	l := pairedLayout(header, first, spec.pairs)
	if l == nil {
		if l, err = newLayout("", header, first, spec.pairs); err != nil {
			return err
		}
	}
	f.origin, l.format = l.format, "parquet"
	var wanted []int
	for _, g := range l.groups {
		wanted = append(wanted, g.columns[:]...)
	}
	return f.useTable(ctx, l, ',', func(s *stream, _ int) (table, error) { return openParquet(s, wanted) })
}

// namePair is how pandas names a column of yfinance.download: ('Close', 'AAPL') or the reverse.
var namePair = regexp.MustCompile(`^\('(.*)', '(.*)'\)$`)

// pairedLayout returns the layout of a file whose column names are pairs, or nil.
func pairedLayout(header []string, first [][]byte, pairs map[role]string) *layout {
	names, tickers := slices.Clone(header), make([]string, len(header))
	for i, name := range header {
		if m := namePair.FindStringSubmatch(name); m != nil {
			names[i], tickers[i] = m[1], m[2]
		}
	}
	if l := groupLayout(names, tickers, first, pairs); l != nil {
		return l
	}
	for i, ticker := range tickers {
		if ticker != "" {
			names[i], tickers[i] = ticker, names[i]
		}
	}
	return groupLayout(names, tickers, first, pairs)
}

// parquetTable presents the values of a Parquet file as text, so that a double is read as the
// shortest decimal that gives it. It holds one page of each column in memory.
type parquetTable struct {
	ctx     context.Context // stored because next takes no context
	file    io.Closer
	names   []string
	columns []parquetColumn
	groups  []parquet.RowGroup // still to be read
	left    int64              // rows in the current group
	row     int64
	cells   [][]byte
}

type parquetColumn struct {
	cell, leaf int
	render     func([]byte, parquet.Value) []byte
	pages      parquet.Pages
	page       parquet.Page
	values     parquet.ValueReader
	batch      []parquet.Value
	used       int
	text       []byte
}

// catchDamage turns a panic of the Parquet library, which trusts the file, into an error.
func catchDamage(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("the Parquet data is damaged: %v", p)
	}
}

// damaged describes an error of the Parquet library. The result never matches io.EOF.
func damaged(err error) error {
	return errors.New("the Parquet data is truncated or damaged: " + err.Error())
}

// openParquet takes over s and reads the wanted columns of it, or all if wanted is nil.
func openParquet(s *stream, wanted []int) (*parquetTable, error) {
	t := &parquetTable{ctx: s.ctx, file: s}
	file := s.file
	if s.compression != uncompressed { // Parquet needs random access
		temp, err := newTempFile()
		if err != nil {
			return nil, errors.Join(err, s.Close())
		}
		_, err = io.Copy(temp, s)
		if t.file, file, err = temp, temp.File, errors.Join(err, s.Close()); err != nil {
			return nil, errors.Join(err, temp.Close())
		}
	}
	if err := t.readSchema(file, wanted); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return t, nil
}

// checkFooter walks the metadata without keeping it. The library allocates whatever a list claims
// to need, and running out of memory cannot be recovered from.
func checkFooter(file io.ReaderAt, size int64) error {
	var tail [8]byte
	if _, err := file.ReadAt(tail[:], max(size-8, 0)); err != nil || string(tail[4:]) != "PAR1" {
		return errors.New("the footer at the end of the file is missing or encrypted")
	}
	length := int64(le.Uint32(tail[:]))
	if length > size-12 || length > 64<<20 {
		return fmt.Errorf("the footer has an invalid length of %d bytes", length)
	}
	footer := make([]byte, length)
	if _, err := file.ReadAt(footer, size-8-length); err != nil {
		return err
	}
	return thrift.NewDecoder(new(thrift.CompactProtocol).NewReaderFromBytes(footer)).Decode(&struct{}{})
}

func (t *parquetTable) readSchema(file *os.File, wanted []int) (err error) {
	defer catchDamage(&err)
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if err := checkFooter(file, info.Size()); err != nil {
		return damaged(err)
	}
	f, err := parquet.OpenFile(file, info.Size(), parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true))
	if err != nil {
		return damaged(err)
	}
	for _, column := range f.Root().Columns() {
		if !column.Leaf() || column.Repeated() {
			continue
		}
		if cell := len(t.names); wanted == nil || slices.Contains(wanted, cell) {
			t.columns = append(t.columns, parquetColumn{cell: cell, leaf: column.Index(), render: renderer(column.Type())})
		}
		t.names = append(t.names, column.Name())
	}
	if len(t.names) == 0 {
		return errors.New("the Parquet file has no usable columns; nested and repeated columns are not supported")
	}
	t.groups, t.cells = f.RowGroups(), make([][]byte, len(t.names))
	return nil
}

func (t *parquetTable) position() int64 { return t.row }

func (t *parquetTable) next() (cells [][]byte, err error) {
	defer catchDamage(&err)
	if t.row++; t.row%1024 == 0 && t.ctx.Err() != nil {
		return nil, t.ctx.Err()
	}
	for ; t.left <= 0; t.groups = t.groups[1:] {
		if len(t.groups) == 0 {
			return nil, io.EOF
		}
		t.left = t.groups[0].NumRows()
		for i := range t.columns {
			c := &t.columns[i]
			c.release()
			c.pages = t.groups[0].ColumnChunks()[c.leaf].Pages()
		}
	}
	t.left--
	for i := range t.columns {
		c := &t.columns[i]
		if c.used == len(c.batch) {
			if err := c.fill(); err != nil {
				return nil, fmt.Errorf("column %s: %w", quote(t.names[c.cell]), damaged(err))
			}
		}
		if c.text = c.text[:0]; !c.batch[c.used].IsNull() {
			c.text = c.render(c.text, c.batch[c.used])
		}
		t.cells[c.cell] = c.text
		c.used++
	}
	return t.cells, nil
}

// fill reads the next batch of values. They refer to the page, which is kept until the next call.
func (c *parquetColumn) fill() (err error) {
	const batchSize = 256
	c.batch, c.used = slices.Grow(c.batch[:0], batchSize), 0
	for {
		if c.values != nil {
			n, err := c.values.ReadValues(c.batch[:batchSize])
			if c.batch = c.batch[:n]; n > 0 || err != nil && !errors.Is(err, io.EOF) {
				if errors.Is(err, io.EOF) {
					return nil
				}
				return err
			}
			parquet.Release(c.page)
			c.page, c.values = nil, nil
		}
		if c.page, err = c.pages.ReadPage(); err != nil {
			return err
		}
		c.values = c.page.Values()
	}
}

func (c *parquetColumn) release() {
	if c.page != nil {
		parquet.Release(c.page)
	}
	if c.pages != nil {
		_ = c.pages.Close() // only returns buffers to a pool
	}
	c.pages, c.page, c.values, c.batch, c.used = nil, nil, nil, c.batch[:0], 0
}

func (t *parquetTable) Close() error {
	for i := range t.columns {
		t.columns[i].release()
	}
	return t.file.Close()
}

// renderer returns the function that appends a value of type t as text.
func renderer(t parquet.Type) func([]byte, parquet.Value) []byte {
	var logical format.LogicalTypeValue
	if l := t.LogicalType(); l != nil {
		logical = l.Value
	}
	switch l := logical.(type) {
	case *format.TimestampType:
		perSecond := unitsPerSecond(l.Unit)
		return func(b []byte, v parquet.Value) []byte {
			b = time.Unix(v.Int64()/perSecond, v.Int64()%perSecond*(second/perSecond)).UTC().AppendFormat(b, time.RFC3339Nano)
			if !l.IsAdjustedToUTC {
				return bytes.TrimSuffix(b, []byte("Z"))
			}
			return b
		}
	case *format.DateType:
		return func(b []byte, v parquet.Value) []byte {
			return time.Unix(integer(v)*86400, 0).UTC().AppendFormat(b, time.DateOnly)
		}
	case *format.TimeType:
		unit := second / unitsPerSecond(l.Unit)
		return func(b []byte, v parquet.Value) []byte {
			return time.Unix(0, integer(v)*unit).UTC().AppendFormat(b, "15:04:05.999999999")
		}
	case *format.DecimalType:
		return func(b []byte, v parquet.Value) []byte {
			return strconv.AppendInt(append(appendUnscaled(b, v), 'e'), -int64(l.Scale), 10)
		}
	case *format.IntType:
		if !l.IsSigned {
			return func(b []byte, v parquet.Value) []byte {
				if v.Kind() == parquet.Int32 {
					return strconv.AppendUint(b, uint64(v.Uint32()), 10)
				}
				return strconv.AppendUint(b, v.Uint64(), 10)
			}
		}
	case *format.Float16Type:
		return func(b []byte, _ parquet.Value) []byte { return append(b, "float16"...) }
	}
	return appendPhysical
}

func unitsPerSecond(unit format.TimeUnit) int64 {
	switch unit.Value.(type) {
	case *format.MilliSeconds:
		return 1e3
	case *format.MicroSeconds:
		return 1e6
	}
	return 1e9
}

func integer(v parquet.Value) int64 {
	if v.Kind() == parquet.Int32 {
		return int64(v.Int32())
	}
	return v.Int64()
}

// appendUnscaled appends the digits of a decimal: an integer, or big-endian two's complement bytes.
func appendUnscaled(b []byte, v parquet.Value) []byte {
	if v.Kind() == parquet.Int32 || v.Kind() == parquet.Int64 {
		return strconv.AppendInt(b, integer(v), 10)
	}
	raw := v.ByteArray()
	negative := len(raw) > 0 && raw[0] >= 0x80
	if digits := bytes.TrimLeft(raw, "\x00"); len(digits) <= 8 && !negative {
		var n uint64
		for _, c := range digits {
			n = n<<8 | uint64(c)
		}
		return strconv.AppendUint(b, n, 10)
	}
	n := new(big.Int).SetBytes(raw)
	if negative {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(raw))))
	}
	return n.Append(b, 10)
}

func appendPhysical(b []byte, v parquet.Value) []byte {
	switch v.Kind() {
	case parquet.Boolean:
		return strconv.AppendBool(b, v.Boolean())
	case parquet.Int32, parquet.Int64:
		return strconv.AppendInt(b, integer(v), 10)
	case parquet.Int96: // a timestamp of Spark and Hive: nanoseconds of the day, then the Julian day
		const julian1970 = 2440588
		w := v.Int96()
		return time.Unix((int64(w[2])-julian1970)*86400, int64(w[1])<<32|int64(w[0])).UTC().AppendFormat(b, time.RFC3339Nano)
	case parquet.Float:
		return strconv.AppendFloat(b, float64(v.Float()), 'f', -1, 32)
	case parquet.Double:
		return strconv.AppendFloat(b, v.Double(), 'f', -1, 64)
	default:
		return append(b, trim(v.ByteArray())...)
	}
}
