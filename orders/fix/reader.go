package fix

import (
	"bytes"
	"fmt"
	"math"
	"strconv"

	"github.com/quickfixgo/quickfix"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// reader parses the fields of one message and keeps the first error. It parses decimals exactly,
// without floating point.
type reader struct {
	body    *quickfix.FieldMap
	symbols fix44.Symbols
	err     error
}

// valueOf returns the value of a field, or nil if it is absent. quickfixgo's getters allocate and
// format an error for an absent field.
func valueOf(fields *quickfix.FieldMap, tag quickfix.Tag) []byte {
	if !fields.Has(tag) {
		return nil
	}
	b, _ := fields.GetBytes(tag)
	return b
}

func (r *reader) bytes(tag quickfix.Tag) []byte { return valueOf(r.body, tag) }

func (r *reader) text(tag quickfix.Tag) string { return string(r.bytes(tag)) }

func (r *reader) fail(tag quickfix.Tag, found []byte, want string) {
	if r.err == nil {
		r.err = fmt.Errorf("%w: tag %d is %.64q, want %s", ErrMalformed, tag, found, want)
	}
}

func (r *reader) need(tag quickfix.Tag) string {
	b := r.bytes(tag)
	if len(b) == 0 {
		r.fail(tag, b, "a value")
	}
	return string(b)
}

func (r *reader) has(tag quickfix.Tag) bool { return len(r.bytes(tag)) > 0 }

// require fails for a missing field that would otherwise be read as 0.
func (r *reader) require(tag quickfix.Tag) {
	if !r.has(tag) {
		r.fail(tag, nil, "a value")
	}
}

// decimal parses b, the value of a FIX float field. An empty value is 0.
func decimal[N ~int64](r *reader, tag quickfix.Tag, b []byte, parse func([]byte) (N, error)) N {
	if len(b) == 0 {
		return 0
	}
	n, err := parse(fix44.PadPoint(b))
	if err != nil {
		r.fail(tag, b, "a number with at most nine decimal places")
	}
	return n
}

func (r *reader) qty(tag quickfix.Tag) market.Qty {
	return decimal(r, tag, r.bytes(tag), market.ParseQtyBytes)
}

func (r *reader) price(tag quickfix.Tag) market.Price {
	return decimal(r, tag, r.bytes(tag), market.ParsePriceBytes)
}

// mean reads an average price, rounded to nine decimal places.
func (r *reader) mean(tag quickfix.Tag) market.Price {
	if len(r.bytes(tag)) == 0 {
		return r.price(tag) // the field is optional
	}
	p, ok := roundedDecimal(r.bytes(tag))
	if !ok {
		r.fail(tag, r.bytes(tag), "a decimal")
	}
	return p
}

// roundedDecimal parses a FIX float, rounded to nine decimal places.
func roundedDecimal(b []byte) (market.Price, bool) {
	if len(b) == 0 {
		return 0, false
	}
	end := bytes.IndexByte(b, '.') + 1 + 9
	if end < 10 || len(b) < end {
		end = len(b)
	}
	p, err := market.ParsePriceBytes(fix44.PadPoint(b[:end]))
	switch {
	case err != nil || len(bytes.Trim(b[end:], "0123456789")) > 0:
		return 0, false
	case end == len(b) || b[end] < '5' || p == math.MaxInt64 || p == math.MinInt64:
		return p, true
	case b[0] == '-':
		return p - 1, true
	}
	return p + 1, true
}

func (r *reader) integer(tag quickfix.Tag) int {
	b := r.bytes(tag)
	if len(b) == 0 {
		return 0
	}
	n, err := strconv.Atoi(string(b))
	if err != nil {
		r.fail(tag, b, "an integer")
	}
	return n
}

// enum reads an enumerated field. want describes the valid values for the error message.
func enum[V any](r *reader, tag quickfix.Tag, value func(string) (V, bool), want string) V {
	v, ok := value(r.text(tag))
	if !ok {
		r.fail(tag, r.bytes(tag), want)
	}
	return v
}

// id reads a ClOrdID, mapping NONE to "".
func (r *reader) id(tag quickfix.Tag) market.ClOrdID {
	v := r.text(tag)
	if v == fix44.None {
		return ""
	}
	return market.ClOrdID(v)
}

// orderID reads the venue's order ID. Venues send NONE or 0 for an order that has none.
func (r *reader) orderID() string {
	if v := r.text(fix44.OrderID); v != fix44.None && v != "0" {
		return v
	}
	return ""
}

// status reads OrdStatus. Replaced (5), which FIX 4.4 dropped, means that the order is working.
func (r *reader) status() orders.Status {
	switch {
	case string(r.bytes(fix44.OrdStatus)) != "5":
		return enum(r, fix44.OrdStatus, statusOf, "an OrdStatus")
	case r.qty(fix44.CumQty) > 0:
		return orders.StatusPartFilled
	}
	return orders.StatusNew
}

func (r *reader) instrument(venue market.Venue) market.Instrument {
	symbol, ok := r.symbols.Ours(r.need(fix44.Symbol))
	if !ok {
		r.fail(fix44.Symbol, r.bytes(fix44.Symbol), fmt.Sprintf("%q, its name in the symbol map", r.symbols.Theirs(symbol)))
	}
	i, err := market.Listed(venue, symbol)
	if err != nil {
		r.fail(fix44.Symbol, r.bytes(fix44.Symbol), "a symbol")
	}
	return i
}

// rawValue returns the value after prefix, which is SOH, a tag and "=", in a framed message.
func rawValue(message []byte, prefix string) []byte {
	_, value, _ := bytes.Cut(message, []byte(prefix))
	value, _, _ = bytes.Cut(value, []byte{1})
	return value
}

func rawIs(message []byte, msgType string) bool {
	return string(rawValue(message, "\x0135=")) == msgType
}

// rawSeq returns the MsgSeqNum of a framed message, or 0.
func rawSeq(message []byte) int {
	n, _ := strconv.Atoi(string(rawValue(message, "\x0134=")))
	return n
}
