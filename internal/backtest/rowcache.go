package backtest

import (
	"encoding/binary"
	"io"
	"math"
	"math/bits"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
)

// rowReader returns rows in time order, and io.EOF after the last. A row is valid until the next
// call.
type rowReader interface {
	Next() (*history.Row, error)
}

const (
	chunkRows     = 256       // so that a uint8 is a valid index
	maxCacheBytes = 256 << 20 // 15 to 20 million bars
	blockBytes    = 256 << 10 // chunks are allocated this many bytes at a time
)

// rowCache keeps the rows of the first pass in compressed chunks, so that runs need not parse the
// files again. It keeps nothing if there are too many.
type rowCache struct {
	chunks     [][]byte
	free       []byte   // the rest of the last block
	last       *columns // the rows after the chunks
	lastRows   int
	size       int // of the blocks, in bytes
	overflowed bool
}

// columns holds rows without their symbols: the time, the time less the start, the kind and
// aggressor, the series, and five values that depend on the kind.
type columns [9][chunkRows]int64

// The low byte of a row's third column.
const (
	cachedBar = iota
	cachedTrade
	cachedQuote
)

func (c *columns) set(i uint8, r *history.Row) {
	c[0][i], c[1][i], c[3][i] = int64(r.Time), 0, int64(r.Series)
	switch r.Kind {
	case history.Bars:
		c[1][i], c[2][i], c[4][i] = int64(r.Time-r.Start), cachedBar, int64(r.Qty)
		c[5][i], c[6][i], c[7][i], c[8][i] = int64(r.Open), int64(r.High), int64(r.Low), int64(r.Close)
	case history.Trades:
		c[2][i], c[4][i] = cachedTrade|int64(r.Aggressor)<<8, int64(r.Qty)
		c[5][i], c[6][i], c[7][i], c[8][i] = int64(r.Price), 0, 0, 0
	default:
		c[2][i], c[4][i] = cachedQuote, int64(r.BidQty)
		c[5][i], c[6][i], c[7][i], c[8][i] = int64(r.Bid), int64(r.AskQty), int64(r.Ask), 0
	}
}

// tick returns row i, which is a trade or a quote.
func (c *columns) tick(i uint8) history.Row {
	r := history.Row{Time: market.Timestamp(c[0][i]), Series: int(c[3][i])}
	if c[2][i] == cachedQuote {
		r.Kind, r.BidQty, r.Bid, r.AskQty, r.Ask = history.Quotes, market.Qty(c[4][i]), market.Price(c[5][i]), market.Qty(c[6][i]), market.Price(c[7][i])
	} else {
		r.Kind, r.Aggressor, r.Qty, r.Price = history.Trades, market.Side(c[2][i]>>8), market.Qty(c[4][i]), market.Price(c[5][i])
	}
	return r
}

func (c *rowCache) add(r *history.Row) {
	if c.last == nil {
		if c.overflowed {
			return
		}
		c.last = new(columns)
	}
	c.last.set(uint8(c.lastRows), r)
	if c.lastRows++; c.lastRows == chunkRows {
		c.flush()
	}
}

func (c *rowCache) flush() {
	const maxChunkBytes = len(columns{})*(8*chunkRows+4*binary.MaxVarintLen64) + 8
	if len(c.free) < maxChunkBytes {
		if c.size += blockBytes; c.size > maxCacheBytes {
			*c = rowCache{overflowed: true}
			return
		}
		c.free = make([]byte, blockBytes)
	}
	size := 0
	for col := range c.last {
		size += compress(c.free[size:], &c.last[col])
	}
	size += 8 // expand loads eight bytes at a time
	c.chunks, c.free, c.lastRows = append(c.chunks, c.free[:size]), c.free[size:], 0
}

// compress writes values to b and returns their size there. Each is stored less the smallest and
// divided by a power of ten, in as few bytes as the largest needs. Arithmetic wraps, so every int64
// is kept exactly.
func compress(b []byte, values *[chunkRows]int64) int {
	least, most := bounds(values)
	for zeros := len(powersOfTen) - 1; ; zeros-- {
		unit := powersOfTen[zeros]
		width := (bits.Len64(uint64(most-least)/unit.value) + 7) / 8
		head := len(append(binary.AppendVarint(b[:0], least), byte(zeros), byte(width)))
		if least == most || writeMultiples(b[head:], values, least, unit, width) {
			return head + width*chunkRows
		}
	}
}

func bounds(values *[chunkRows]int64) (least, most int64) {
	least, most = values[0], values[0]
	for i := 0; i < chunkRows; i += 4 {
		v := (*[4]int64)(values[i:])
		least, most = min(least, min(v[0], v[1], v[2], v[3])), max(most, max(v[0], v[1], v[2], v[3]))
	}
	return least, most
}

// writeMultiples returns false if unit does not divide a value's distance from least.
func writeMultiples(b []byte, values *[chunkRows]int64, least int64, unit powerOfTen, width int) bool {
	at := 0
	for _, v := range values {
		multiple := unit.divide(uint64(v - least))
		if multiple > unit.most {
			return false
		}
		binary.LittleEndian.PutUint64(b[at:at+8], multiple)
		at += width
	}
	return true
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

// expand is the inverse of compress. It returns the rest of b.
func expand(values *[chunkRows]int64, b []byte) []byte {
	least, n := binary.Varint(b)
	unit, width := int64(powersOfTen[b[n]].value), int(b[n+1])
	b = b[n+2:]
	if width == 0 {
		for i := 0; i < chunkRows; i += 4 {
			*(*[4]int64)(values[i:]) = [4]int64{least, least, least, least}
		}
		return b
	}
	mask, at := uint64(1)<<(8*width)-1, 0
	for i := range values {
		values[i] = least + unit*int64(binary.LittleEndian.Uint64(b[at:at+8])&mask)
		at += width
	}
	return b[at:]
}

// reader returns a rowReader for the rows that were added.
func (c *rowCache) reader() *cacheReader {
	return &cacheReader{chunks: c.chunks, last: c.last, lastRows: c.lastRows, bar: history.Row{Kind: history.Bars}}
}

// cacheReader reads a rowCache.
type cacheReader struct {
	chunks    [][]byte
	last      *columns
	lastRows  int
	next, end int // the unread part of rows
	bar, tick history.Row
	rows      columns
}

// Next implements rowReader. It leaves Row.Symbol empty.
func (c *cacheReader) Next() (*history.Row, error) {
	if c.next == c.end && !c.load() {
		return nil, io.EOF
	}
	rows, i, r := &c.rows, uint8(c.next), &c.bar
	if c.next++; rows[2][i] != cachedBar {
		c.tick = rows.tick(i)
		return &c.tick, nil
	}
	r.Time, r.Start, r.Series, r.Qty = market.Timestamp(rows[0][i]), market.Timestamp(rows[0][i]-rows[1][i]), int(rows[3][i]), market.Qty(rows[4][i])
	r.Open, r.High, r.Low, r.Close = market.Price(rows[5][i]), market.Price(rows[6][i]), market.Price(rows[7][i]), market.Price(rows[8][i])
	return r, nil
}

// load fills c.rows, and reports whether there were any left.
func (c *cacheReader) load() bool {
	switch {
	case len(c.chunks) > 0:
		b := c.chunks[0]
		for col := range c.rows {
			b = expand(&c.rows[col], b)
		}
		c.chunks, c.next, c.end = c.chunks[1:], 0, chunkRows
	case c.lastRows > 0:
		c.rows = *c.last
		c.next, c.end, c.lastRows = 0, c.lastRows, 0
	default:
		return false
	}
	return true
}
