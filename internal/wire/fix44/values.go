package fix44

import (
	"bytes"
	"slices"

	"github.com/failshut/failshut/market"
)

// Table maps values to their FIX codes and back.
type Table[V comparable] struct {
	word  map[V]string
	value map[string]V
}

func table[V comparable](words map[V]string) Table[V] {
	t := Table[V]{word: words, value: make(map[string]V, len(words))}
	for v, w := range words {
		t.value[w] = v
	}
	return t
}

// Word returns the FIX code for v, if it has one.
func (t Table[V]) Word(v V) (w string, ok bool) { w, ok = t.word[v]; return w, ok }

// Value returns the value of the FIX code w, if it is known.
func (t Table[V]) Value(w string) (v V, ok bool) { v, ok = t.value[w]; return v, ok }

// Codes for Side (54), OrdType (40) and TimeInForce (59).
var (
	Sides      = table(map[market.Side]string{market.Buy: "1", market.Sell: "2"})
	OrderTypes = table(map[market.OrderType]string{market.Market: "1", market.Limit: "2", market.Stop: "3"})
	TIFs       = table(map[market.TIF]string{market.Day: "0", market.GTC: "1", market.IOC: "3", market.FOK: "4", market.AtClose: "7"})
)

// StopLimit is the OrdType (40) of a stop order with a limit price.
const StopLimit = "4"

// PostOnly is the ExecInst (18) "participate, don't initiate".
const PostOnly = "6"

// Side (54) codes for short sales.
const (
	SellShort       = "5"
	SellShortExempt = "6"
)

// IsShort reports whether the Side code w is a short sale.
func IsShort(w string) bool { return w == SellShort || w == SellShortExempt }

// SideOf parses a Side code. A short sale is market.Sell.
func SideOf(w string) (market.Side, bool) {
	if IsShort(w) {
		return market.Sell, true
	}
	return Sides.Value(w)
}

// Codes for ExecType (150) and OrdStatus (39), keyed by the String tokens of orders.ExecType and
// orders.Status.
var (
	ExecTypes = table(map[string]string{
		"NEW": "0", "DFD": "3", "CXL": "4", "RPL": "5", "PC": "6", "STP": "7", "REJ": "8", "SUS": "9", "PN": "A", "CALC": "B", "EXP": "C",
		"RST": "D", "PR": "E", "T": "F", "TX": "G", "TC": "H", "STS": "I",
	})
	OrdStatuses = table(map[string]string{
		"NEW": "0", "PF": "1", "F": "2", "DFD": "3", "CXL": "4", "PC": "6", "STP": "7", "REJ": "8", "SUS": "9", "PN": "A", "CALC": "B",
		"EXP": "C", "PR": "E",
	})
)

// PadPoint rewrites "1." and ".5", which FIX allows, as "1" and "0.5". b must not be empty.
func PadPoint(b []byte) []byte {
	switch point := bytes.IndexByte(b, '.'); {
	case point == len(b)-1:
		return b[:point]
	case point == 0, point == 1 && b[0] == '-':
		return slices.Concat(b[:point], []byte{'0'}, b[point:])
	}
	return b
}
