package binance

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// level is one price of a depth message.
type level struct {
	price market.Price
	qty   market.Qty
}

// fields is the set of fields present in a frame.
type fields uint32

const (
	hasStream fields = 1 << iota
	hasEvent
	hasTime
	hasSymbol
	hasFirst
	hasLast
	hasBids
	hasAsks
	hasBook // a REST body: lastUpdateId
	hasPrice
	hasQty
	hasBid
	hasBidQty
	hasAsk
	hasAskQty
	hasPrevious
	hasMaker
	hasResult
	hasID
	hasCode
	hasDetails
)

// frame is a parsed WebSocket frame or REST response. Its byte slices refer to the input, and its
// level slices are reused. The keys "b" and "a" hold prices in a bookTicker, levels in a depth
// event and order IDs in a trade; their JSON type distinguishes them.
type frame struct {
	has           fields
	stream, event []byte
	symbol        []byte
	time          uint64 // E, ms or µs
	traded        uint64 // T, ms or µs
	first, last   uint64 // U, u
	previous      uint64 // pu, the u of the previous event; futures only
	symbolType    uint64 // st; futures only
	execution     []byte // X, the kind of a futures trade
	book          uint64 // lastUpdateId
	bids, asks    []level
	price         market.Price
	qty           market.Qty
	bid, ask      level
	maker         bool   // the buyer is the maker
	refused       error  // set if a well-formed number cannot be represented exactly
	saturated     uint64 // quantities read as feeds.SaturatedQty
	invalid       []byte // the first key whose value has the wrong form for the streams that are used
	missing       fields // set by classify
	scan          scanner
}

// parse reads b, and reports whether it is one JSON object or an all-market array.
func (f *frame) parse(b []byte) bool {
	*f = frame{bids: f.bids[:0], asks: f.asks[:0]}
	f.scan = scanner{b: b}
	if f.scan.space() == '[' {
		return f.scan.array(f.element) && f.scan.end()
	}
	return f.members(0) && f.scan.end()
}

// element reads one event of an array. Only streams that no book uses come as arrays.
func (f *frame) element() bool {
	if !f.members(1) {
		return false
	}
	k, _ := f.classify(false)
	return k == other
}

// members reads an object. Fields nested in "data" are treated as top-level fields.
func (f *frame) members(depth int) bool {
	s := &f.scan
	if !s.take('{') {
		return false
	}
	if s.take('}') {
		return true
	}
	for {
		key, ok := s.text()
		if !ok || !s.take(':') || !f.value(key, depth) {
			return false
		}
		if s.take('}') {
			return true
		}
		if !s.take(',') {
			return false
		}
	}
}

// value reads the value of key. One of an unexpected form is noted and skipped, because other
// streams use the same keys differently: "p" of a 24-hour ticker is a change and may be negative.
func (f *frame) value(key []byte, depth int) bool {
	start := f.scan.i
	if f.member(key, depth) {
		return true
	}
	if f.invalid == nil {
		f.invalid = key
	}
	f.scan.i = start
	return f.scan.skip(1)
}

func (f *frame) member(key []byte, depth int) bool {
	if len(key) == 1 {
		return f.short(key[0])
	}
	switch string(key) {
	case "stream":
		return f.text(&f.stream, hasStream)
	case "data":
		if depth > 0 || f.scan.space() != '{' {
			return f.scan.skip(1)
		}
		return f.members(1)
	case "pu":
		return f.unsigned(&f.previous, hasPrevious)
	case "st":
		return f.unsigned(&f.symbolType, 0)
	case "lastUpdateId":
		return f.unsigned(&f.book, hasBook)
	case "bids":
		return f.levels(&f.bids, hasBids)
	case "asks":
		return f.levels(&f.asks, hasAsks)
	case "id":
		f.has |= hasID
	case "result", "error":
		f.has |= hasResult
	case "code":
		f.has |= hasCode
	case "msg":
		f.has |= hasDetails
	}
	return f.scan.skip(1)
}

// short reads the value of a one-letter key.
func (f *frame) short(key byte) bool {
	quoted, listed := f.scan.space() == '"', f.scan.space() == '['
	switch {
	case key == 'e' && quoted:
		return f.text(&f.event, hasEvent)
	case key == 's' && quoted:
		return f.text(&f.symbol, hasSymbol)
	case key == 'E' && !quoted:
		return f.unsigned(&f.time, hasTime)
	case key == 'T' && !quoted:
		return f.unsigned(&f.traded, 0)
	case key == 'U' && !quoted:
		return f.unsigned(&f.first, hasFirst)
	case key == 'u' && !quoted:
		return f.unsigned(&f.last, hasLast)
	case key == 'b' && listed:
		return f.levels(&f.bids, hasBids)
	case key == 'a' && listed:
		return f.levels(&f.asks, hasAsks)
	case key == 'b' && quoted:
		return f.number(&f.bid.price, nil, hasBid)
	case key == 'B' && quoted:
		return f.number(nil, &f.bid.qty, hasBidQty)
	case key == 'a' && quoted:
		return f.number(&f.ask.price, nil, hasAsk)
	case key == 'A' && quoted:
		return f.number(nil, &f.ask.qty, hasAskQty)
	case key == 'p' && quoted:
		return f.number(&f.price, nil, hasPrice)
	case key == 'q' && quoted:
		return f.number(nil, &f.qty, hasQty)
	case key == 'X' && quoted:
		return f.text(&f.execution, 0)
	case key == 'm':
		f.maker = f.scan.space() == 't'
		f.has |= hasMaker
	}
	return f.scan.skip(1)
}

func (f *frame) text(to *[]byte, bit fields) bool {
	v, ok := f.scan.text()
	*to = v
	f.has |= bit
	return ok
}

func (f *frame) unsigned(to *uint64, bit fields) bool {
	v, ok := f.scan.unsigned()
	*to = v
	f.has |= bit
	return ok
}

// number reads a quoted decimal.
func (f *frame) number(p *market.Price, q *market.Qty, bit fields) bool {
	v, ok := f.scan.plain()
	if !ok {
		b, found := f.scan.text()
		if !found {
			return false
		}
		v, ok = f.decimal(b, q != nil)
	}
	if p != nil {
		*p = market.Price(v)
	} else {
		*q = market.Qty(v)
	}
	f.has |= bit
	return ok
}

// levels reads [["price","quantity"],…], ignoring any extra values in a level.
func (f *frame) levels(to *[]level, bit fields) bool {
	f.has |= bit
	s := &f.scan
	if !s.take('[') {
		return false
	}
	if s.take(']') {
		return true
	}
	for {
		l, ok := f.level()
		if !ok {
			return false
		}
		*to = append(*to, l)
		if s.take(']') {
			return true
		}
		if !s.take(',') {
			return false
		}
	}
}

func (f *frame) level() (l level, ok bool) {
	s := &f.scan
	if !s.take('[') || !f.number(&l.price, nil, 0) || !s.take(',') || !f.number(nil, &l.qty, 0) {
		return l, false
	}
	for !s.take(']') {
		if !s.take(',') || !s.skip(1) {
			return l, false
		}
	}
	return l, true
}

// decimal parses b in units of 1e-9. It returns false if b is malformed or negative. A quantity
// that is too large saturates. Any other number that cannot be represented exactly sets f.refused
// and is read as 0.
func (f *frame) decimal(b []byte, quantity bool) (int64, bool) {
	p, err := market.ParsePriceBytes(b)
	switch {
	case err == nil:
		return int64(p), p >= 0
	case errors.Is(err, market.ErrSyntax):
		return 0, false
	case quantity && b[0] != '-' && errors.Is(err, market.ErrOverflow):
		f.saturated++
		return int64(feeds.SaturatedQty), true
	}
	f.refused = err
	return 0, b[0] != '-'
}

// kind is the type of a frame. The zero value is a stream that does not affect books.
type kind uint8

const (
	other kind = iota
	depth
	ticker
	trade
	snapshot
	control
	broken  // a required field is missing or invalid
	unknown // has no stream or event name
)

// classify returns the kind of f, and the name that it is counted by.
func (f *frame) classify(body bool) (kind, []byte) {
	need := func(want fields, k kind) kind {
		f.missing = want &^ f.has
		if f.missing != 0 || f.invalid != nil || f.has&(hasFirst|hasLast) == hasFirst|hasLast && f.first > f.last {
			return broken
		}
		return k
	}
	name := f.name()
	switch {
	case body && f.has&hasBook != 0, len(name) == 0 && f.has&(hasBook|hasStream) == hasBook:
		return need(hasBook|hasBids|hasAsks, snapshot), []byte("snapshot")
	case body && f.has&(hasCode|hasDetails) == hasCode|hasDetails:
		return control, nil // an error response to a snapshot request
	case body:
		return need(hasBook, broken), nil
	case string(name) == "depth":
		return need(hasSymbol|hasFirst|hasLast|hasBids|hasAsks, depth), name
	case string(name) == "bookTicker":
		return need(hasSymbol|hasLast|hasBid|hasBidQty|hasAsk|hasAskQty, ticker), name
	case string(name) == "trade", string(name) == "aggTrade":
		return need(hasSymbol|hasPrice|hasQty, trade), name
	case string(name) == "serverShutdown":
		return control, nil
	case len(name) > 0:
		return other, name
	case f.has&(hasResult|hasID) == hasResult|hasID, f.has&(hasResult|hasCode) != 0:
		return control, nil
	}
	return need(0, unknown), nil
}

// fieldKeys are the keys of the fields that can be required, in the order of their bits.
var fieldKeys = [...]string{"stream", "e", "E", "s", "U", "u", "b", "a", "lastUpdateId", "p", "q", "b", "B", "a", "A", "pu"}

// defect explains why classify found f broken.
func (f *frame) defect() string {
	switch {
	case f.invalid != nil:
		return fmt.Sprintf("field %q has an invalid value", f.invalid)
	case f.has&hasBook != 0 && f.missing&(hasBids|hasAsks) != 0:
		return `field "bids" or "asks" is missing`
	case f.missing != 0:
		return fmt.Sprintf("field %q is missing or has the wrong type", fieldKeys[bits.TrailingZeros32(uint32(f.missing))])
	}
	return fmt.Sprintf("first update ID %d is above final update ID %d", f.first, f.last)
}

// offBook reports whether a futures trade did not execute in the order book. Binance reports
// transfers to its insurance fund and auto-deleveraging as trades, some with a price of zero.
func (f *frame) offBook() bool {
	return f.price == 0 || f.qty == 0 || string(f.execution) == "INSURANCE_FUND" || string(f.execution) == "ADL"
}

// digest identifies the levels of a depth event in any order. It leaves out the stream name and
// the event time, which differ when two streams carry the same updates.
func (f *frame) digest() (sum uint64) {
	for side, levels := range [2][]level{f.bids, f.asks} {
		for _, l := range levels {
			hi, lo := bits.Mul64(uint64(l.price)^0x9E3779B97F4A7C15, (uint64(l.qty)<<1|uint64(side))^0xBF58476D1CE4E5B9)
			sum += hi ^ lo
		}
	}
	return sum
}

// name returns the stream name without its symbol and parameters, or the event name if there is no
// stream name.
func (f *frame) name() []byte {
	if f.has&hasStream == 0 {
		switch {
		case string(f.event) == "depthUpdate":
			return []byte("depth")
		case f.has&hasEvent != 0:
			return f.event
		case f.has&(hasLast|hasBid|hasAsk) == hasLast|hasBid|hasAsk:
			return []byte("bookTicker")
		}
		return nil
	}
	n := f.stream
	if i := bytes.IndexByte(n, '@'); i >= 0 && n[0] != '!' {
		n = n[i+1:]
	} else if len(n) > 0 && n[0] == '!' {
		n = n[1:]
	}
	for i, c := range n {
		if c == '@' || c == '_' {
			return n[:i]
		}
	}
	return n
}
