package backtest

import (
	"encoding/binary"
	"io"
	"math"
	"math/bits"
	"slices"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
)

// rowReader returns rows in time order, and io.EOF after the last. A row is valid until the next
// call.
type rowReader interface {
	Next() (*history.Row, error)
}

const (
	chunkRows     = 256
	maxCacheBytes = 32 << 20
)

// rowCache keeps the rows of the first pass in compressed chunks, so that runs need not parse the
// files again. It keeps nothing if there are too many.
type rowCache struct {
	chunks     [][]byte
	last       []packedRow // the rows after the chunks
	scratch    []byte
	size       int // of the chunks, in bytes
	overflowed bool
}

// packedRow is a Row without its symbol: time, start, series, kind and aggressor, and five values
// that depend on the kind.
type packedRow [8]int64

var rowKinds = [...]history.Kind{history.Bars, history.Trades, history.Quotes}

func (p *packedRow) pack(r *history.Row) {
	p[0], p[1] = int64(r.Time), int64(r.Start)
	switch tag := int64(r.Series)<<16 | int64(r.Aggressor)<<8; r.Kind {
	case history.Bars:
		p[2], p[3], p[4], p[5], p[6], p[7] = tag, int64(r.Qty), int64(r.Open), int64(r.High), int64(r.Low), int64(r.Close)
	case history.Trades:
		p[2], p[3], p[4], p[5], p[6], p[7] = tag|1, int64(r.Qty), int64(r.Price), 0, 0, 0
	default:
		p[2], p[3], p[4], p[5], p[6], p[7] = tag|2, int64(r.BidQty), int64(r.Bid), int64(r.AskQty), int64(r.Ask), 0
	}
}

func (p *packedRow) unpack(r *history.Row) {
	*r = history.Row{}
	r.Time, r.Start = market.Timestamp(p[0]), market.Timestamp(p[1])
	r.Series, r.Aggressor, r.Kind = int(p[2]>>16), market.Side(p[2]>>8&0xff), rowKinds[p[2]&0xff]
	switch r.Kind {
	case history.Bars:
		r.Qty, r.Open, r.High, r.Low, r.Close = market.Qty(p[3]), market.Price(p[4]), market.Price(p[5]), market.Price(p[6]), market.Price(p[7])
	case history.Trades:
		r.Qty, r.Price = market.Qty(p[3]), market.Price(p[4])
	default:
		r.BidQty, r.Bid, r.AskQty, r.Ask = market.Qty(p[3]), market.Price(p[4]), market.Qty(p[5]), market.Price(p[6])
	}
}

func (c *rowCache) add(r *history.Row) {
	if c.overflowed {
		return
	}
	c.last = slices.Grow(c.last, 1)[:len(c.last)+1]
	if c.last[len(c.last)-1].pack(r); len(c.last) < chunkRows {
		return
	}
	c.scratch = compress(c.scratch[:0], (*[chunkRows]packedRow)(c.last))
	c.chunks, c.last = append(c.chunks, slices.Clone(c.scratch)), c.last[:0]
	if c.size += len(c.scratch); c.size > maxCacheBytes {
		*c = rowCache{overflowed: true}
	}
}

// compress appends rows to b by column. A column holds the differences between neighbours, less the
// smallest one and divided by a power of ten, in as few bytes each as the largest needs. Arithmetic
// wraps, so every int64 is kept exactly.
func compress(b []byte, rows *[chunkRows]packedRow) []byte {
	var steps [chunkRows - 1]int64
	for col := range rows[0] {
		least, most := int64(math.MaxInt64), int64(math.MinInt64)
		for i := range steps {
			step := rows[i+1][col] - rows[i][col]
			steps[i], least, most = step, min(least, step), max(most, step)
		}
		unit := powersOfTen[9]
		for i := 0; least != most && i < len(steps); i++ {
			for unit.divide(uint64(steps[i]-least)) > unit.most {
				unit = powersOfTen[unit.zeros-1]
			}
		}
		width := (bits.Len64(unit.divide(uint64(most-least))) + 7) / 8
		for _, v := range [...]int64{rows[0][col], least, int64(unit.value), int64(width)} {
			b = binary.AppendVarint(b, v)
		}
		for i := 0; width > 0 && i < len(steps); i++ {
			b = binary.LittleEndian.AppendUint64(b, unit.divide(uint64(steps[i]-least)))[:len(b)+width]
		}
	}
	return binary.LittleEndian.AppendUint64(b, 0) // expand loads eight bytes at a time
}

// powerOfTen divides its multiples by multiplying them with its inverse modulo 2^64.
type powerOfTen struct {
	zeros         int
	value         uint64
	inverse, most uint64 // of the odd part of value; the largest quotient
}

var powersOfTen = func() (all [10]powerOfTen) {
	const inverseOfFive = 0xcccccccccccccccd
	value, inverse := uint64(1), uint64(1)
	for n := range all {
		all[n] = powerOfTen{n, value, inverse, math.MaxUint64 / value}
		value, inverse = value*10, inverse*inverseOfFive
	}
	return all
}()

// divide returns v divided by p, or more than p.most if there is a remainder.
func (p powerOfTen) divide(v uint64) uint64 { return bits.RotateLeft64(v*p.inverse, -p.zeros) }

// expand is the inverse of compress.
func expand(rows *[chunkRows]packedRow, b []byte) {
	for col := range rows[0] {
		var head [4]int64
		for i := range head {
			v, n := binary.Varint(b)
			head[i], b = v, b[n:]
		}
		v, least, unit, width := head[0], head[1], head[2], head[3]
		mask := uint64(1)<<(8*width) - 1
		rows[0][col] = v
		at := int64(0)
		for i := 1; i < chunkRows; i, at = i+1, at+width {
			v += least + unit*int64(binary.LittleEndian.Uint64(b[at:at+8])&mask)
			rows[i][col] = v
		}
		b = b[at:]
	}
}

// reader returns a rowReader for the rows that were added.
func (c *rowCache) reader() *cacheReader { return &cacheReader{chunks: c.chunks, last: c.last} }

// cacheReader reads a rowCache.
type cacheReader struct {
	chunks [][]byte
	last   []packedRow
	rows   [chunkRows]packedRow // the current chunk
	rest   []packedRow          // of rows or last
	row    history.Row
}

// Next implements rowReader. It leaves Row.Symbol empty.
func (c *cacheReader) Next() (*history.Row, error) {
	switch {
	case len(c.rest) > 0:
	case len(c.chunks) > 0:
		expand(&c.rows, c.chunks[0])
		c.rest, c.chunks = c.rows[:], c.chunks[1:]
	case len(c.last) > 0:
		c.rest, c.last = c.last, nil
	default:
		return nil, io.EOF
	}
	c.rest[0].unpack(&c.row)
	c.rest = c.rest[1:]
	return &c.row, nil
}
