package binancetest

import (
	"fmt"
	"strings"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/venuetest"
)

const (
	zero          = "0.00000000"
	selfTradeMode = "EXPIRE_MAKER"
)

// decimal formats a number with at least eight decimals, as Binance does.
func decimal(v fmt.Stringer) string {
	whole, fraction, _ := strings.Cut(v.String(), ".")
	return whole + "." + fraction + strings.Repeat("0", max(0, 8-len(fraction)))
}

// objects converts a list. The result is never null in JSON.
func objects[T any](list []T, convert func(T) object) []object {
	out := make([]object, len(list))
	for i, v := range list {
		out[i] = convert(v)
	}
	return out
}

func typeName(o venuetest.Order) string {
	switch {
	case o.Type == market.Market:
		return "MARKET"
	case o.Type == market.Stop && o.Price == 0:
		return "STOP_LOSS"
	case o.Type == market.Stop:
		return "STOP_LOSS_LIMIT"
	case o.PostOnly:
		return "LIMIT_MAKER"
	}
	return "LIMIT"
}

func timeInForceName(o venuetest.Order) string {
	if o.Price == 0 {
		return "GTC"
	}
	return strings.ToUpper(o.TIF.String())
}

var statusNames = map[sim.OrdStatus]string{
	sim.StatusNew: "NEW", sim.StatusPartial: "PARTIALLY_FILLED", sim.StatusFilled: "FILLED",
	sim.StatusCancelled: "CANCELED", sim.StatusExpired: "EXPIRED",
}

func statusName(o venuetest.Order) string {
	if o.SelfTrade {
		return "EXPIRED_IN_MATCH"
	}
	return statusNames[o.Status]
}

func orderIDs(o venuetest.Order) object {
	return object{"symbol": o.Symbol, "orderId": o.ID, "orderListId": -1, "clientOrderId": o.ClientID}
}

func orderState(o venuetest.Order) object {
	v := orderIDs(o)
	v["price"], v["origQty"], v["origQuoteOrderQty"] = decimal(o.Price), decimal(o.Qty), zero
	v["executedQty"], v["cummulativeQuoteQty"] = decimal(o.Cum), decimal(o.Value)
	v["status"], v["timeInForce"], v["type"] = statusName(o), timeInForceName(o), typeName(o)
	v["side"], v["selfTradePreventionMode"] = strings.ToUpper(o.Side.String()), selfTradeMode
	if o.Type == market.Stop {
		v["stopPrice"] = decimal(o.StopPrice)
	}
	if o.SelfTrade {
		v["preventedMatchId"], v["preventedQuantity"] = o.ID, decimal(o.Qty-o.Cum)
	}
	return v
}

func queriedOrder(o venuetest.Order) object {
	v := orderState(o)
	v["stopPrice"], v["icebergQty"], v["isWorking"] = decimal(o.StopPrice), zero, o.Type != market.Stop || o.Cum > 0
	v["time"], v["workingTime"], v["updateTime"] = o.Created.UnixMilli(), o.Created.UnixMilli(), o.Updated.UnixMilli()
	return v
}

func cancelledOrder(o venuetest.Order) object {
	v := orderState(o)
	v["origClientOrderId"], v["transactTime"] = o.OrigClientID, o.Updated.UnixMilli()
	return v
}

func trade(f venuetest.Fill) object {
	return object{
		"symbol": f.Order.Symbol, "id": f.TradeID, "orderId": f.Order.ID, "orderListId": -1,
		"price": decimal(f.Price), "qty": decimal(f.Qty), "quoteQty": decimal(f.Value),
		"commission": decimal(f.Fee), "commissionAsset": f.FeeAsset, "time": f.Time.UnixMilli(),
		"isBuyer": f.Order.Side == market.Buy, "isMaker": f.Maker, "isBestMatch": true,
	}
}

// eventPayloads returns the user data events for e: the change itself, then the balances.
func eventPayloads(e venuetest.Event) []object {
	at := e.Time.UnixMilli()
	balances := object{"e": "outboundAccountPosition", "E": at, "u": at, "B": objects(e.Balances, func(b venuetest.Balance) object {
		return object{"a": b.Asset, "f": decimal(b.Free()), "l": decimal(b.Locked)}
	})}
	if e.Kind == venuetest.Deposited {
		return []object{{"e": "balanceUpdate", "E": at, "a": e.Asset, "d": decimal(e.Amount), "T": at}, balances}
	}
	return []object{executionReport(e), balances}
}

func executionReport(e venuetest.Event) object {
	o, at := e.Order, e.Time.UnixMilli()
	v := object{
		"e": "executionReport", "E": at, "T": at, "O": o.Created.UnixMilli(), "I": e.Serial,
		"s": o.Symbol, "i": o.ID, "g": -1, "c": o.ClientID, "C": "",
		"S": strings.ToUpper(o.Side.String()), "o": typeName(o), "f": timeInForceName(o), "V": selfTradeMode,
		"q": decimal(o.Qty), "p": decimal(o.Price), "P": decimal(o.StopPrice), "F": zero, "Q": zero,
		"x": "NEW", "X": statusName(o), "r": "NONE", "z": decimal(o.Cum), "Z": decimal(o.Value),
		"t": -1, "l": zero, "L": zero, "Y": zero, "n": "0", "N": nil, "m": false, "M": false,
		"w": o.Status.Open() && o.Type != market.Stop,
	}
	switch f := e.Fill; {
	case e.Kind == venuetest.Traded:
		v["x"], v["t"], v["l"], v["L"], v["Y"] = "TRADE", f.TradeID, decimal(f.Qty), decimal(f.Price), decimal(f.Value)
		v["n"], v["N"], v["m"], v["M"] = decimal(f.Fee), f.FeeAsset, f.Maker, true
	case e.Kind == venuetest.Cancelled:
		v["x"], v["C"] = "CANCELED", o.OrigClientID
	case o.SelfTrade:
		v["x"], v["v"], v["A"], v["B"] = "TRADE_PREVENTION", o.ID, decimal(o.Qty-o.Cum), decimal(o.Qty-o.Cum)
	case e.Kind == venuetest.Expired:
		v["x"] = "EXPIRED"
	}
	if e.Unrecognized {
		v["x"], v["X"] = "UNDOCUMENTED", "UNDOCUMENTED"
	}
	return v
}
