package kraken

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
)

// message is the envelope of every frame: data of a channel, or the answer to a method.
type message struct {
	Channel, Type string
	Data          json.RawMessage
	Method, Error string
}

// Numbers are kept as text, so that no price passes through a float.
type (
	wireLevel struct{ Price, Qty json.Number }

	wireBook struct {
		Symbol     market.Symbol
		Bids, Asks []wireLevel
		Checksum   *uint32
		Timestamp  time.Time
	}

	wireTrade struct {
		wireLevel
		Symbol    market.Symbol
		Side      market.Side // of the taker
		ID        uint64      `json:"trade_id"`
		Timestamp time.Time
	}
)

// decimals is the number of decimal places in market.Price and market.Qty.
const decimals = 9

// fixed converts a JSON number exactly. Small numbers can have an exponent, as in 1e-08.
func fixed[T market.Price | market.Qty](n json.Number) (T, error) {
	mantissa, exponent, scaled := strings.Cut(strings.ToLower(n.String()), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	fraction = strings.TrimRight(fraction, "0")
	digits, err := strconv.ParseUint(whole+fraction, 10, 63)
	var shift int64
	if err == nil && scaled {
		shift, err = strconv.ParseInt(exponent, 10, 8)
	}
	places := len(fraction) - int(shift)
	var v market.Price
	if err == nil {
		v, err = market.PriceOf(int64(digits), max(places, 0))
	}
	for ; err == nil && places < 0; places++ {
		v, err = v.Mul(10)
	}
	if err != nil {
		return 0, fmt.Errorf("the number is %.40q, want 0 to 9.2 billion with at most %d decimals", n, decimals)
	}
	return T(v), nil
}

// stampOf converts a venue's time, which snapshots may lack.
func stampOf(t time.Time) market.Timestamp {
	if t.IsZero() {
		return 0
	}
	return market.StampOf(t)
}
