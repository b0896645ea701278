package history

import (
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"

	"github.com/failshut/failshut/internal/textfile"
	"github.com/failshut/failshut/market"
)

// table is a sequence of rows of text cells. Delimited text and Parquet are both read through it.
type table interface {
	// next returns a row that is valid until the next call, or io.EOF.
	next() ([][]byte, error)
	// position returns the line or row number of the last call to next.
	position() int64
	Close() error
}

// tableSource turns the rows of a table into records.
type tableSource struct {
	table
	*layout
	conventions
	pass    *pass
	local   localZone
	cells   [][]byte
	pending []group // the groups of cells that are still to be read
	number  decimal
	err     error // the first error in the current record
	begun   bool
	zoned   bool       // the first time had a zone
	last    Row        // the previous quote
	plain   *plainBars // nil if the layout has no shortcut
	ends    endTimes
}

func (t *tableSource) next(r *record) error {
	if t.plain != nil && t.begun && t.nextPlain(r) {
		return nil
	}
	for {
		if len(t.pending) == 0 {
			var err error
			if t.cells, err = t.table.next(); err != nil {
				return err
			}
			if len(t.cells) != t.width || len(t.cells[0]) == 0 || !isDigit(t.cells[0][0]) {
				if data, err := t.screen(); err != nil {
					*r = record{line: t.position()}
					return err
				} else if !data {
					continue
				}
			}
			t.pending = t.groups
		}
		g := &t.pending[0]
		t.pending = t.pending[1:]
		if t.allNull(g) {
			if t.note(noteNull); t.statesAction(g) {
				t.note(noteActionWithoutPrices)
			}
			continue
		}
		t.decode(g, r)
		return t.err
	}
}

func (t *tableSource) note(n note) { t.pass.note(n, t.position()) }

// screen reports whether the row is data, and returns an error if it has the wrong number of cells.
// Empty rows, comments, footers and repeated headers are not data.
func (t *tableSource) screen() (bool, error) {
	filled, first := 0, []byte(nil)
	for i, cell := range t.cells {
		if len(cell) > 0 {
			if filled = i + 1; first == nil {
				first = cell
			}
		}
	}
	c := &t.groups[0].columns
	price := max(c[colClose], c[colPrice], c[colBid])
	switch cell := cellAt(t.cells, price); {
	case filled == 0:
		return false, nil
	case len(cell) > 0 && string(cell) == t.header[price]:
		return false, nil
	case first[0] == '#' && (len(t.cells) < t.width || !isValue(cell)),
		isFooterLabel(first) && !isTime(cellAt(t.cells, c.timeColumn())),
		len(t.cells) < t.width && !isDigit(first[0]) && !isTime(cellAt(t.cells, c.timeColumn())):
		t.note(noteText)
		return false, nil
	case len(t.cells) < t.width && (filled != 1 || len(t.cells) <= 1):
		return false, flawf("the row has %d cells, want %d", len(t.cells), t.width)
	case filled > len(t.header):
		return false, flawf("the row has %d cells, want %d", filled, len(t.header))
	case len(t.cells) < t.width:
		t.note(noteNull)
		return false, nil
	}
	return true, nil
}

func isFooterLabel(cell []byte) bool {
	return isAnyOf(bytes.TrimRight(cell, "s:"), "total", "sum", "average", "mean")
}

func (t *tableSource) allNull(g *group) bool {
	for _, i := range g.columns[colOpen : colAsk+1] {
		if i >= 0 && !isNull(t.cells[i]) {
			return false
		}
	}
	return true
}

var idSeed = maphash.MakeSeed()

func (t *tableSource) decode(g *group, r *record) {
	*r, t.err = record{line: t.position()}, nil
	switch {
	case g.has(colSymbol):
		t.err = t.pass.setSymbol(r, t.cells[g.columns[colSymbol]])
	case g.symbol != "":
		t.err = t.pass.setSymbol(r, []byte(g.symbol))
	default:
		t.pass.setFileSymbol(r)
	}
	if t.err != nil {
		return
	}
	if t.decodeTimes(g, r); t.err != nil {
		r.key = 0
		return
	}
	if g.has(colMultiplier) {
		t.decodeMultiplier(g, r)
	}
	switch t.kind {
	case Bars:
		t.decodeBar(g, r)
	case Trades:
		t.decodeTrade(g, r)
	default:
		t.decodeQuote(g, r)
	}
}

// fail records the first error of a record.
func (t *tableSource) fail(g *group, r role, err error) {
	if t.err == nil {
		if textfile.Undecodable(string(t.cells[g.columns[r]])) {
			err = errUndecodable
		}
		t.err = fmt.Errorf("%s %s %w", g.nameOf(r), quote(t.cells[g.columns[r]]), err)
		if !errors.Is(err, ErrAmbiguous) {
			t.err = flaw{t.err}
		}
	}
}

func (t *tableSource) decodeTimes(g *group, r *record) {
	main := colTime
	if !g.has(colTime) {
		main = colEnd
	}
	s := t.stampAt(g, main)
	if g.has(colClock) && t.err == nil && !isNull(t.cells[g.columns[colClock]]) {
		if s.wall%day != 0 {
			t.fail(g, colTime, ambiguity("already has a time of day; choose one time column with --columns"))
		} else if err := t.addClock(&s, t.cells[g.columns[colClock]]); err != nil {
			t.fail(g, colClock, err)
		}
	}
	if t.err != nil {
		return
	}
	if !t.begun {
		t.begun, t.zoned = true, s.zoned
		t.pass.zoned, t.pass.clock = s.zoned, s.clock
		if t.timeFormat.style == serial {
			t.note(noteSerial)
		}
		if t.kind != Quotes && !g.has(colVolume) {
			t.pass.note(noteNoVolumeColumn, 0)
		}
		if t.kind == Bars && !g.has(colOpen) {
			t.pass.note(noteNoOpenColumn, 0)
		} else if t.kind == Bars && (!g.has(colHigh) || !g.has(colLow)) {
			t.pass.note(noteNoRangeColumn, 0)
		}
	}
	r.stamp, r.offset = t.instant(g, main, s, r)
	if s.zoned != t.zoned && t.local.location == nil {
		t.fail(g, main, ambiguity("is among times with and without a zone; set --timezone"))
	}
	r.key = r.stamp
	if g.has(colReceived) {
		r.key, _ = t.instant(g, colReceived, t.stampAt(g, colReceived), r)
	}
	if main == colEnd {
		r.key = t.ends.round(r.stamp)
	} else if g.has(colEnd) && !isNull(t.cells[g.columns[colEnd]]) {
		e := t.stampAt(g, colEnd)
		if !e.clock { // the last day of the bar
			e.wall += day
		}
		end, _ := t.instant(g, colEnd, e, r)
		r.length = roundEnd(end, end-r.stamp) - r.stamp
	}
}

func (t *tableSource) stampAt(g *group, r role) stamp {
	cell := t.cells[g.columns[r]]
	s, err := t.parse(cell)
	if err != nil {
		t.fail(g, r, t.describe(cell, err))
	}
	return s
}

// instant returns s in nanoseconds since 1970 UTC, and its offset. Of the two meanings of a time in
// a repeated hour, it takes the first that keeps the rows of the symbol in order.
func (t *tableSource) instant(g *group, column role, s stamp, r *record) (int64, int32) {
	if s.zoned || t.local.location == nil {
		return s.wall - int64(s.offset)*second, s.offset
	}
	offset, other, ok := t.local.offsets(s.wall)
	if !ok && s.clock && s.wall%day != 0 {
		t.fail(g, column, ambiguousf("does not exist in %s, where clocks skip that hour; check --timezone", t.local.location))
	}
	if previous := &t.pass.symbols[r.symbol]; offset != other && previous.line != 0 {
		sign := int64(1)
		if t.pass.descending {
			offset, other, sign = other, offset, -1
		}
		if step := sign * (s.wall - int64(offset)*second - previous.key); step < 0 || step == 0 && t.kind == Bars {
			offset = other
		}
	}
	return s.wall - int64(offset)*second, offset
}

// amount parses a cell in any form, in units of 1e-9.
func (t *tableSource) amount(g *group, r role, exponent int) market.Notional {
	cell := t.cells[g.columns[r]]
	if isNull(cell) || !t.number.parse(cell, t.mark) {
		switch point, comma := readings(cell); {
		case isNull(cell):
			t.fail(g, r, errors.New("is missing, although the row has other prices"))
		case point || comma:
			t.fail(g, r, ambiguousf("does not have the decimal mark of the other rows (%c); see --decimal", t.mark))
		default:
			t.fail(g, r, errNumber)
		}
		return market.Notional{}
	}
	t.number.point += exponent
	v, rounded, err := t.number.fixed()
	if err != nil {
		t.fail(g, r, err)
	} else if rounded {
		t.note(noteRounded)
	}
	return v
}

// price parses a price, which can be 0.
func (t *tableSource) price(g *group, r role) market.Price {
	if v, ok := plainNumber(t.cells[g.columns[r]], t.mark); ok && t.exponent == 0 {
		return market.Price(v)
	}
	if r <= colLow && t.pass.file.options.BadRows == RepairBadRows && isNull(t.cells[g.columns[r]]) {
		return 0
	}
	v, ok := narrow(t.amount(g, r, t.exponent))
	if !ok {
		t.fail(g, r, errRange)
	}
	return market.Price(v)
}

// size parses a quantity. A missing one is 0.
func (t *tableSource) size(g *group, r role) market.Notional {
	if !g.has(r) {
		return market.Notional{}
	}
	cell := t.cells[g.columns[r]]
	if v, ok := plainNumber(cell, t.mark); ok {
		return widen(v)
	}
	if isNull(cell) {
		if r == colVolume {
			t.note(noteNoVolume)
		}
		return market.Notional{}
	}
	v := t.amount(g, r, 0)
	if v.Sign() < 0 {
		t.fail(g, r, errors.New("is negative"))
	}
	return v
}

func (t *tableSource) decodeBar(g *group, r *record) {
	r.Close = t.price(g, colClose)
	if r.Open = r.Close; g.has(colOpen) {
		r.Open = t.price(g, colOpen)
	}
	if r.High = max(r.Open, r.Close); g.has(colHigh) {
		r.High = t.price(g, colHigh)
	}
	if r.Low = min(r.Open, r.Close); g.has(colLow) {
		r.Low = t.price(g, colLow)
	}
	if r.volume = t.size(g, colVolume); g.turnover != 0 {
		t.unswapVolume(g, r)
	}
	r.blank = g.has(colVolume) && isNull(t.cells[g.columns[colVolume]])
	t.decodeActions(g, r)
}

func (t *tableSource) decodeTrade(g *group, r *record) {
	r.Price, r.volume = t.price(g, colPrice), t.size(g, colVolume)
	if side := cellAt(t.cells, g.columns[colSide]); isAnyOf(side, "buy", "b", "bid") {
		r.Aggressor = market.Buy
	} else if isAnyOf(side, "sell", "s", "ask", "a") {
		r.Aggressor = market.Sell
	} else if maker := cellAt(t.cells, g.columns[colBuyerMaker]); isAnyOf(maker, "true", "1") {
		r.Aggressor = market.Sell
	} else if isAnyOf(maker, "false", "0") {
		r.Aggressor = market.Buy
	} else if !isNull(side) && !isAnyOf(side, "n", "unknown") {
		t.note(noteUnknownSide)
	}
	if id := cellAt(t.cells, g.columns[colID]); !isNull(id) && len(bytes.Trim(id, "0-")) > 0 && !bytes.Contains(id, []byte("E+")) {
		r.id = maphash.Bytes(idSeed, id) | 1
	}
}

func (t *tableSource) decodeQuote(g *group, r *record) {
	if t.format == formatMT5 { // its tick export leaves out the side that did not change
		r.Bid, r.Ask = t.last.Bid, t.last.Ask
	}
	if !isNull(t.cells[g.columns[colBid]]) {
		r.Bid = t.price(g, colBid)
	}
	if !isNull(t.cells[g.columns[colAsk]]) {
		r.Ask = t.price(g, colAsk)
	}
	t.last.Bid, t.last.Ask = r.Bid, r.Ask
	r.BidQty, r.AskQty = saturate(t.size(g, colBidSize)), saturate(t.size(g, colAskSize))
}
