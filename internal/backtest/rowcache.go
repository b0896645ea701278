package backtest

import (
	"io"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
)

// rowReader returns rows in time order, and io.EOF after the last. A row is valid until the next
// call.
type rowReader interface {
	Next() (*history.Row, error)
}

// A rowCache holds at most 16 MiB.
const (
	chunkRows = 1 << 12
	maxChunks = 1 << 6
)

// rowCache keeps the rows of the first pass, so that runs need not parse the files again. It keeps
// nothing if there are too many.
type rowCache struct {
	chunks     [][]packedRow
	overflowed bool
}

// packedRow is a Row without its symbol, in 64 bytes and without pointers.
type packedRow struct {
	time, start market.Timestamp
	values      [5]int64
	series      int32
	kind        uint8 // index into rowKinds
	aggressor   market.Side
}

var rowKinds = [...]history.Kind{history.Bars, history.Trades, history.Quotes}

func (c *rowCache) add(r *history.Row) {
	if c.overflowed {
		return
	}
	if n := len(c.chunks); n == 0 || len(c.chunks[n-1]) == chunkRows {
		if n == maxChunks {
			*c = rowCache{overflowed: true}
			return
		}
		c.chunks = append(c.chunks, make([]packedRow, 0, chunkRows))
	}
	p := packedRow{time: r.Time, start: r.Start, series: int32(r.Series), aggressor: r.Aggressor}
	switch r.Kind {
	case history.Bars:
		p.values = [5]int64{int64(r.Qty), int64(r.Open), int64(r.High), int64(r.Low), int64(r.Close)}
	case history.Trades:
		p.kind, p.values = 1, [5]int64{int64(r.Qty), int64(r.Price)}
	default:
		p.kind, p.values = 2, [5]int64{int64(r.BidQty), int64(r.Bid), int64(r.AskQty), int64(r.Ask)}
	}
	last := &c.chunks[len(c.chunks)-1]
	*last = append(*last, p)
}

// cacheReader reads the chunks of a rowCache.
type cacheReader struct {
	chunks [][]packedRow
	rest   []packedRow // of the current chunk
	row    history.Row
}

// Next implements rowReader. It leaves Row.Symbol empty.
func (c *cacheReader) Next() (*history.Row, error) {
	if len(c.rest) == 0 {
		if len(c.chunks) == 0 {
			return nil, io.EOF
		}
		c.rest, c.chunks = c.chunks[0], c.chunks[1:]
	}
	p, r := &c.rest[0], &c.row
	c.rest = c.rest[1:]
	*r = history.Row{Kind: rowKinds[p.kind], Series: int(p.series), Time: p.time, Start: p.start, Aggressor: p.aggressor}
	switch v := &p.values; r.Kind {
	case history.Bars:
		r.Qty, r.Open, r.High, r.Low, r.Close = market.Qty(v[0]), market.Price(v[1]), market.Price(v[2]), market.Price(v[3]), market.Price(v[4])
	case history.Trades:
		r.Qty, r.Price = market.Qty(v[0]), market.Price(v[1])
	default:
		r.BidQty, r.Bid, r.AskQty, r.Ask = market.Qty(v[0]), market.Price(v[1]), market.Qty(v[2]), market.Price(v[3])
	}
	return r, nil
}
