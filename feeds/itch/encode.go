package itch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/failshut/failshut/market"
)

// Errors for values that ITCH 5.0 cannot encode.
var (
	// ErrSymbol means that a symbol is invalid or longer than eight characters.
	ErrSymbol = errors.New("itch: invalid symbol")
	// ErrPrice means that a price is not a positive multiple of 0.0001 that fits in 32 bits.
	ErrPrice = errors.New("itch: invalid price")
	// ErrQty means that a quantity is not a positive whole number that fits in 32 bits.
	ErrQty = errors.New("itch: invalid quantity")
	// ErrSide means that a side is neither buy nor sell.
	ErrSide = errors.New("itch: invalid side")
)

// Codes for AppendSystem and AppendTrading.
const (
	StartOfMessages = startOfMessages // system event: first message of the day
	EndOfMessages   = endOfMessages   // system event: last message of the day, which empties all books
	Trading         = 'T'             // trading action: the symbol is trading
	Halted          = 'H'             // trading action: the symbol is halted
)

// Head is the header common to all messages. Locate is the stock locate code, or 0 in system
// events. Time is encoded as the time since midnight UTC.
type Head struct {
	Locate uint16
	Time   market.Timestamp
}

// Order holds the fields of a resting order. AppendReplace ignores Symbol and Side.
type Order struct {
	Ref    uint64
	Side   market.Side
	Qty    market.Qty
	Symbol market.Symbol
	Price  market.Price
}

// Each Append function appends one message to b and returns the result. On error it returns b
// unchanged.

// AppendSystem appends a System Event (S) message.
func AppendSystem(b []byte, h Head, code byte) []byte { return append(head(b, systemEvent, h), code) }

// AppendDirectory appends a Stock Directory (R) message that assigns h.Locate to symbol, described
// as a common stock with the given round lot size. It may return ErrSymbol.
func AppendDirectory(b []byte, h Head, symbol market.Symbol, lot uint32) ([]byte, error) {
	if err := Writable(symbol); err != nil {
		return b, err
	}
	b = appendSymbol(head(b, stockDirectory, h), symbol)
	b = append(b, 'Q', 'N')
	b = binary.BigEndian.AppendUint32(b, lot)
	b = append(b, "NCZ PN 1N"...) // round lots only, issue class, sub-type, authenticity, short sale, IPO, price tier, fund
	b = binary.BigEndian.AppendUint32(b, 0)
	return append(b, 'N'), nil
}

// AppendTrading appends a Stock Trading Action (H) message with a state such as Trading or Halted.
// It may return ErrSymbol.
func AppendTrading(b []byte, h Head, symbol market.Symbol, state byte) ([]byte, error) {
	if err := Writable(symbol); err != nil {
		return b, err
	}
	b = appendSymbol(head(b, tradingAction, h), symbol)
	return append(b, state, ' ', ' ', ' ', ' ', ' '), nil
}

// AppendAdd appends an Add Order (A) message.
func AppendAdd(b []byte, h Head, o Order) ([]byte, error) {
	v, err := o.wire()
	if err != nil {
		return b, err
	}
	b = binary.BigEndian.AppendUint64(head(b, addOrder, h), o.Ref)
	b = binary.BigEndian.AppendUint32(append(b, v.side), v.shares)
	b = appendSymbol(b, o.Symbol)
	return binary.BigEndian.AppendUint32(b, v.price), nil
}

// AppendExecuted appends an Order Executed (E) message for qty shares of order ref.
func AppendExecuted(b []byte, h Head, ref uint64, qty market.Qty, match uint64) ([]byte, error) {
	shares, err := sharesOf(qty)
	if err != nil {
		return b, err
	}
	b = binary.BigEndian.AppendUint64(head(b, orderExecuted, h), ref)
	b = binary.BigEndian.AppendUint32(b, shares)
	return binary.BigEndian.AppendUint64(b, match), nil
}

// AppendExecutedAt appends a printable Order Executed With Price (C) message.
func AppendExecutedAt(b []byte, h Head, ref uint64, qty market.Qty, match uint64, price market.Price) ([]byte, error) {
	shares, err := sharesOf(qty)
	if err != nil {
		return b, err
	}
	p, err := wirePrice(price)
	if err != nil {
		return b, err
	}
	b = binary.BigEndian.AppendUint64(head(b, executedAtPrice, h), ref)
	b = binary.BigEndian.AppendUint32(b, shares)
	b = append(binary.BigEndian.AppendUint64(b, match), printable)
	return binary.BigEndian.AppendUint32(b, p), nil
}

// AppendCancel appends an Order Cancel (X) message, which reduces order ref by qty.
func AppendCancel(b []byte, h Head, ref uint64, qty market.Qty) ([]byte, error) {
	shares, err := sharesOf(qty)
	if err != nil {
		return b, err
	}
	b = binary.BigEndian.AppendUint64(head(b, orderCancel, h), ref)
	return binary.BigEndian.AppendUint32(b, shares), nil
}

// AppendDelete appends an Order Delete (D) message.
func AppendDelete(b []byte, h Head, ref uint64) []byte {
	return binary.BigEndian.AppendUint64(head(b, orderDelete, h), ref)
}

// AppendReplace appends an Order Replace (U) message that replaces order ref with o. The new order
// inherits side and symbol.
func AppendReplace(b []byte, h Head, ref uint64, o Order) ([]byte, error) {
	shares, err := sharesOf(o.Qty)
	if err != nil {
		return b, err
	}
	p, err := wirePrice(o.Price)
	if err != nil {
		return b, err
	}
	b = binary.BigEndian.AppendUint64(head(b, orderReplace, h), ref)
	b = binary.BigEndian.AppendUint64(b, o.Ref)
	b = binary.BigEndian.AppendUint32(b, shares)
	return binary.BigEndian.AppendUint32(b, p), nil
}

// AppendTrade appends a Trade (P) message for an execution against a hidden order.
func AppendTrade(b []byte, h Head, o Order, match uint64) ([]byte, error) {
	v, err := o.wire()
	if err != nil {
		return b, err
	}
	b = binary.BigEndian.AppendUint64(head(b, trade, h), o.Ref)
	b = binary.BigEndian.AppendUint32(append(b, v.side), v.shares)
	b = appendSymbol(b, o.Symbol)
	b = binary.BigEndian.AppendUint32(b, v.price)
	return binary.BigEndian.AppendUint64(b, match), nil
}

// AppendBroken appends a Broken Trade (B) message, which cancels the execution with that match
// number.
func AppendBroken(b []byte, h Head, match uint64) []byte {
	return binary.BigEndian.AppendUint64(head(b, brokenTrade, h), match)
}

// Writable returns ErrSymbol if s cannot be encoded in a message, and nil otherwise.
func Writable(s market.Symbol) error {
	if !s.Valid() || len(s) > symbolSize {
		return fmt.Errorf("%w: %q has %d characters, want 1 to %d", ErrSymbol, s, len(s), symbolSize)
	}
	return nil
}

func head(b []byte, kind byte, h Head) []byte {
	b = binary.BigEndian.AppendUint16(append(b, kind), h.Locate)
	since := h.Time % day
	if since < 0 {
		since += day
	}
	// Two zero bytes for the unused tracking number, then the six-byte timestamp.
	return binary.BigEndian.AppendUint64(b, uint64(since)&maxStamp)
}

func appendSymbol(b []byte, s market.Symbol) []byte {
	b = append(b, s...)
	for range symbolSize - len(s) {
		b = append(b, ' ')
	}
	return b
}

// wireOrder is an Order in wire units.
type wireOrder struct {
	side          byte
	price, shares uint32
}

func (o Order) wire() (wireOrder, error) {
	var v wireOrder
	var err error
	switch o.Side {
	case market.Buy:
		v.side = buySide
	case market.Sell:
		v.side = sellSide
	default:
		return v, fmt.Errorf("%w = %d, want buy or sell", ErrSide, o.Side)
	}
	if err := Writable(o.Symbol); err != nil {
		return v, err
	}
	if v.shares, err = sharesOf(o.Qty); err != nil {
		return v, err
	}
	v.price, err = wirePrice(o.Price)
	return v, err
}

func sharesOf(q market.Qty) (uint32, error) {
	if q <= 0 || q%market.Unit != 0 || q/market.Unit > math.MaxUint32 {
		return 0, fmt.Errorf("%w = %s, want whole shares from 1 to %d", ErrQty, q, uint32(math.MaxUint32))
	}
	return uint32(q / market.Unit), nil
}

func wirePrice(p market.Price) (uint32, error) {
	if p <= 0 || p%priceScale != 0 || p/priceScale > math.MaxUint32 {
		return 0, fmt.Errorf("%w = %s, want steps of 0.0001 up to %s", ErrPrice, p, priceOf(math.MaxUint32))
	}
	return uint32(p / priceScale), nil
}
