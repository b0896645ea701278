package history

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"time"

	"github.com/failshut/failshut/market"
)

// This file reads Databento Binary Encoding, versions 1 to 3. All numbers are little-endian, and
// prices are in units of 1e-9. Bars and trades are the same in all three versions.

// Record types.
const (
	dbnTrade   = 0x00
	dbnError   = 0x15
	dbnMapping = 0x16
	dbnSystem  = 0x17
	dbnBar1s   = 0x20
	dbnBarEOD  = 0x24
)

const (
	dbnHeaderSize  = 16
	dbnTradeSize   = 48
	dbnBarSize     = 56
	dbnMaxMetadata = 64 << 20
	dbnNoPrice     = math.MaxInt64
)

// dbnBarLengths is indexed by record type, from dbnBar1s.
var dbnBarLengths = [...]int64{second, 60 * second, hour, day, day}

var (
	le              = binary.LittleEndian
	errDBNMetadata  = errors.New("the DBN metadata is truncated or damaged")
	errDBNTruncated = errors.New("the file ends in the middle of a record")
)

func (f *file) detectDBN() error {
	if f.options.Columns != "" {
		return ambiguity("--columns does not apply to a DBN file")
	}
	f.format, f.unit, f.multiSymbol, f.endStamped = "dbn", "record", true, false
	f.newSource = func(s *stream, p *pass) (source, error) {
		d := &dbnSource{Closer: s, in: bufio.NewReaderSize(s, p.bufferSize), pass: p, names: map[uint32][]dbnName{}}
		if err := d.readMetadata(); err != nil {
			return nil, errors.Join(err, s.Close())
		}
		p.zoned, p.clock = true, true
		return d, nil
	}
	return nil
}

// dbnName is the symbol of an instrument ID from one time until another.
type dbnName struct {
	from, to int64
	symbol   []byte
}

type dbnSource struct {
	io.Closer
	in         *bufio.Reader
	pass       *pass
	version    byte
	symbolSize int
	names      map[uint32][]dbnName
	count      int64
	rtype      int // of the first bar or trade, plus 1
	buf        [255 * 4]byte
}

func (d *dbnSource) position() int64 { return d.count }

// dbnFields reads consecutive fields. After reading past the end, short is set and fields are zero.
type dbnFields struct {
	b     []byte
	short bool
}

func (f *dbnFields) take(n int) []byte {
	if n > len(f.b) {
		f.b, f.short = nil, true
		return make([]byte, min(n, 8))
	}
	out := f.b[:n]
	f.b = f.b[n:]
	return out
}

func (f *dbnFields) count() int { return int(le.Uint32(f.take(4))) }

func (f *dbnFields) text(n int) []byte {
	text, _, _ := bytes.Cut(f.take(n), []byte{0})
	return text
}

// date reads a date of the form YYYYMMDD.
func (f *dbnFields) date() int64 {
	n := f.count()
	return time.Date(min(n/1e4, lastYear), time.Month(n/100%100), n%100, 0, 0, 0, 0, time.UTC).UnixNano()
}

func (d *dbnSource) readMetadata() error {
	var prelude [8]byte
	if err := d.readFull(prelude[:], errDBNMetadata); err != nil {
		return err
	}
	if d.version = prelude[3]; d.version < 1 || d.version > 3 {
		return fmt.Errorf("DBN version %d is not supported; want 1 to 3", d.version)
	}
	const fixedSize = 100
	size := int64(le.Uint32(prelude[4:]))
	b, err := io.ReadAll(io.LimitReader(d.in, min(size, dbnMaxMetadata)))
	if err != nil {
		return err
	}
	if int64(len(b)) != size || size < fixedSize {
		return errDBNMetadata
	}
	symbology := b[42:] // after dataset, schema, start, end and limit
	if d.version == 1 {
		symbology, d.symbolSize = b[50:], 22 // version 1 also has a record count
	} else {
		d.symbolSize = int(le.Uint16(symbology[3:]))
	}
	f := dbnFields{b: b[fixedSize:]}
	f.take(f.count()) // schema definition
	for range 3 {     // requested, partly resolved and unresolved symbols
		f.take(f.count() * d.symbolSize)
	}
	const instrumentID = 0
	d.readMappings(&f, symbology[0] == instrumentID && symbology[1] != instrumentID)
	if f.short {
		return errDBNMetadata
	}
	return nil
}

// readMappings reads the mappings from symbols to instrument IDs, or the reverse if inverse is set.
func (d *dbnSource) readMappings(f *dbnFields, inverse bool) {
	for n := f.count(); n > 0 && !f.short; n-- {
		requested := f.text(d.symbolSize)
		for intervals := f.count(); intervals > 0 && !f.short; intervals-- {
			name := dbnName{from: f.date(), to: f.date(), symbol: requested}
			idText := f.text(d.symbolSize)
			if inverse {
				idText, name.symbol = requested, idText
			}
			if id, err := strconv.ParseUint(string(idText), 10, 32); err == nil && len(name.symbol) > 0 {
				d.names[uint32(id)] = append(d.names[uint32(id)], name)
			}
		}
	}
}

// readFull fills b, and returns short if the file ends first.
func (d *dbnSource) readFull(b []byte, short error) error {
	_, err := io.ReadFull(d.in, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return short
	}
	return err
}

func (d *dbnSource) next(r *record) error {
	for {
		d.count++
		words, err := d.in.ReadByte()
		if errors.Is(err, io.EOF) && d.rtype == 0 && d.pass.notes.kinds[noteOtherRecord].count > 0 {
			d.count = 0
			return errors.New("the file has no bars or trades; want a Databento DBN file with the schema ohlcv-* or trades")
		} else if err != nil {
			return err
		}
		b := d.buf[:int(words)*4]
		if len(b) < dbnHeaderSize {
			return fmt.Errorf("the record has an invalid length of %d bytes", len(b))
		}
		if err := d.readFull(b[1:], errDBNTruncated); err != nil {
			return err
		}
		switch rtype := b[1]; {
		case rtype == dbnTrade || rtype >= dbnBar1s && rtype <= dbnBarEOD:
			if ok, err := d.decode(b, r); ok || err != nil {
				return err
			}
			d.pass.note(noteNull, d.count)
		case rtype == dbnMapping:
			d.addMapping(b)
		case rtype != dbnSystem && rtype != dbnError:
			d.pass.note(noteOtherRecord, d.count)
		}
	}
}

// addMapping applies a mapping record, which recordings of a live session have in place of metadata.
func (d *dbnSource) addMapping(b []byte) {
	f := dbnFields{b: b[dbnHeaderSize:]}
	if f.take(d.symbolSize); d.version > 1 { // each symbol follows a byte for its type
		f.take(2)
	}
	if symbol := f.text(d.symbolSize); len(symbol) > 0 && !f.short {
		d.names[le.Uint32(b[4:])] = []dbnName{{math.MinInt64, math.MaxInt64, bytes.Clone(symbol)}}
	}
}

// decode reads a bar or trade, and reports whether it has a price.
func (d *dbnSource) decode(b []byte, r *record) (bool, error) {
	kind, size := Bars, dbnBarSize
	if b[1] == dbnTrade {
		kind, size = Trades, dbnTradeSize
	}
	if d.rtype == 0 {
		d.rtype, d.pass.kind = int(b[1])+1, kind
	}
	switch {
	case len(b) < size:
		return false, fmt.Errorf("the record has %d bytes, want at least %d", len(b), size)
	case d.rtype != int(b[1])+1:
		return false, errors.New("the file mixes schemas; split it by schema")
	}
	price := func(at int) market.Price { return market.Price(le.Uint64(b[at:])) }
	*r = record{line: d.count, stamp: int64(le.Uint64(b[8:]))}
	if kind == Trades {
		r.Price, r.volume, r.key = price(16), widen(int64(le.Uint32(b[24:]))*1e9), int64(le.Uint64(b[32:]))
		switch b[29] {
		case 'B':
			r.Aggressor = market.Buy
		case 'A':
			r.Aggressor = market.Sell
		}
	} else {
		r.Open, r.High, r.Low, r.Close = price(16), price(24), price(32), price(40)
		r.volume, _ = market.NotionalFromWords(0, le.Uint64(b[48:])).Mul(1e9) // 64 bits times 1e9 fit
		r.key, r.length = r.stamp, dbnBarLengths[b[1]-dbnBar1s]
	}
	if min(r.stamp, r.key) <= 0 || max(r.stamp, r.key) >= latest {
		return false, errors.New("the record has no valid time")
	}
	if max(r.Price, r.Open, r.High, r.Low, r.Close) == dbnNoPrice {
		return false, nil
	}
	if err := d.pass.setSymbol(r, d.symbolAt(le.Uint32(b[4:]), r.key)); err != nil {
		return true, err
	}
	d.pass.symbols[r.symbol].derivative = listsDerivatives(int(le.Uint16(b[2:])))
	return true, nil
}

func (d *dbnSource) symbolAt(id uint32, t int64) []byte {
	for _, name := range d.names[id] {
		if name.from <= t && t < name.to {
			return name.symbol
		}
	}
	d.pass.note(noteUnmapped, d.count)
	return strconv.AppendUint(d.buf[:0], uint64(id), 10)
}
