package binance

import (
	"errors"
	"strings"
)

// segment is one of Binance's markets. Spot numbers the updates of each symbol consecutively.
// Futures share one sequence among all symbols, so each event names the one before it instead.
type segment uint8

const (
	spot segment = iota
	usdM
	coinM
)

// predates reports whether e is too old to be applied to snapshot s.
func (g segment) predates(e, s event) bool {
	if g == spot {
		return e.last <= s.last
	}
	return e.last < s.last
}

// links reports whether e can be the first event after snapshot s, with nothing missing.
func (g segment) links(s, e event) bool {
	if g == spot {
		return e.first <= s.last+1 && s.last < e.last
	}
	return e.first <= s.last && s.last <= e.last
}

// continues reports whether nothing is missing between update ID last and e. A spot event may
// overlap what was applied, because its quantities are absolute.
func (g segment) continues(last uint64, e event) bool {
	if g == spot {
		return e.first <= last+1
	}
	return e.previous == last
}

// coinMType is the value of the field "st" in the frames of a COIN-M contract.
const coinMType = 2

var errInverse = errors.New("COIN-M inverse contract; use the format binance-coinm")

// isCOINM reports whether symbol names a COIN-M contract, such as BTCUSD_PERP or BTCUSD_260327.
func isCOINM(symbol string) bool { return strings.Contains(symbol, "USD_") }
