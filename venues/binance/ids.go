package binance

import (
	"strconv"
	"strings"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Binance numbers orders and trades per symbol, and both sides of a trade have the same number. The
// IDs given to the order manager are therefore SYMBOL/ORDER and SYMBOL/ORDER/TRADE.

func orderID(symbol market.Symbol, order int64) string {
	return string(symbol) + "/" + strconv.FormatInt(order, 10)
}

func execID(orderID string, trade int64) string { return orderID + "/" + strconv.FormatInt(trade, 10) }

// parseOrderID returns Binance's number in a result of orderID.
func parseOrderID(id string) (int64, bool) {
	n, err := strconv.ParseInt(id[strings.LastIndexByte(id, '/')+1:], 10, 64)
	return n, err == nil
}

// A cancel replaces the order's client ID, after which Binance shows the original only in the
// cancel's response and event. If both were lost, the order could not be recognized, so the new
// name includes the original ID. Two of our IDs and the separator fit in Binance's 36 characters.
const nameSeparator = "--"

func cancelledName(c orders.Cancel) string {
	if isOurs(c.Orig) && isOurs(c.ID) {
		return string(c.Orig) + nameSeparator + string(c.ID)
	}
	return string(c.ID)
}

// originalID undoes cancelledName.
func originalID(name string) market.ClOrdID {
	orig, cancel, _ := strings.Cut(name, nameSeparator)
	if isOurs(market.ClOrdID(orig)) && isOurs(market.ClOrdID(cancel)) {
		return market.ClOrdID(orig)
	}
	return market.ClOrdID(name)
}

// isOurs reports whether id has the format of the order manager's IDs.
func isOurs(id market.ClOrdID) bool {
	_, _, _, ok := orders.ParseID(id)
	return ok
}
