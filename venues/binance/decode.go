package binance

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/internal/orderstatus"
	"github.com/failshut/failshut/venues/internal/selection"
)

// decoder translates responses and events. The WebSocket and REST APIs use the same formats.
type decoder struct{ env venues.Env }

var (
	sides    = map[string]market.Side{"BUY": market.Buy, "SELL": market.Sell}
	statuses = orderstatus.Names{
		"NEW": orders.StatusNew, "PENDING_NEW": orders.StatusPendingNew, "PARTIALLY_FILLED": orders.StatusPartFilled,
		"FILLED": orders.StatusFilled, "PENDING_CANCEL": orders.StatusPendingCancel, "CANCELED": orders.StatusCanceled,
		"REJECTED": orders.StatusRejected, "EXPIRED": orders.StatusExpired, "EXPIRED_IN_MATCH": orders.StatusExpired,
	}
)

// orderKeys names the members of an order, which differ between responses and events.
type orderKeys struct {
	symbol, number, clientID, origClientID, side, status string
	qty, cum, prevented, price, value, expiryReason      string
}

var (
	responseKeys = orderKeys{
		"symbol", "orderId", "clientOrderId", "origClientOrderId", "side", "status",
		"origQty", "executedQty", "preventedQuantity", "price", "cummulativeQuoteQty", "expiryReason",
	}
	eventKeys = orderKeys{"s", "i", "c", "C", "S", "X", "q", "z", "A", "p", "Z", "eR"}
)

func (d decoder) instrument(f *fields, key string) market.Instrument {
	i, err := d.env.Instrument(required[string](f, key))
	f.fail(key, err)
	return i
}

func (d decoder) orderFields(f *fields, k orderKeys) venues.Order {
	o := venues.Order{
		ID:         originalID(cmp.Or(optional[string](f, k.origClientID), required[string](f, k.clientID))),
		Instrument: d.instrument(f, k.symbol), Side: enum(f, k.side, sides),
		Qty: atLeast[market.Qty](f, k.qty, 0), Cum: atLeast[market.Qty](f, k.cum, 0),
		Removed: optional[market.Qty](f, k.prevented), Price: atLeast[market.Price](f, k.price, 0),
		Text: optional[string](f, k.expiryReason),
	}
	f.fail(k.status, statuses.Set(d.env, &o, required[string](f, k.status)))
	o.OrderID = orderID(o.Instrument.Symbol(), atLeast[int64](f, k.number, 0))
	if !o.ID.Valid() {
		f.fail(k.clientID, errors.New("not a client order ID"))
	}
	if o.Removed < 0 || o.Removed > o.Qty {
		f.fail(k.prevented, fmt.Errorf("got %s, want 0 to %s", o.Removed, o.Qty))
	}
	// The executed value is negative if Binance no longer has it.
	if value := optional[market.Notional](f, k.value); value.Sign() > 0 && o.Cum > 0 {
		var err error
		o.Avg, err = market.AvgPrice(value, o.Cum, market.One)
		f.fail(k.value, err)
	}
	if o.Status == orders.StatusExpired && o.Removed > 0 {
		o.Text = cmp.Or(o.Text, "self-trade prevention")
	}
	return o
}

func (d decoder) order(data []byte) (venues.Order, error) {
	f := parseFields(data)
	o := d.orderFields(f, responseKeys)
	o.StopPrice = optional[market.Price](f, "stopPrice")
	if f.has("time") { // only in the results of queries
		o.Created = f.timestamp("time")
	}
	if f.err != nil {
		return venues.Order{}, f.err
	}
	return o, nil
}

// concerns reports whether an order or an event is the node's business.
func (d decoder) concerns(f *fields, k orderKeys) bool {
	id := originalID(cmp.Or(f.text(k.origClientID), f.text(k.clientID)))
	return selection.Order(d.env.Contracts, f.text(k.symbol), id)
}

// orders decodes a list, without the owner's orders in other symbols.
func (d decoder) orders(data []byte) ([]venues.Order, error) {
	list, err := decodeList(data, func(data []byte) (venues.Order, error) {
		if !d.concerns(parseFields(data), responseKeys) {
			return venues.Order{}, nil
		}
		return d.order(data)
	})
	return slices.DeleteFunc(list, func(o venues.Order) bool { return o.OrderID == "" }), err
}

// cancelled decodes the response to a cancel. It returns the zero Order if the order was part of a
// list, such as a manual OCO pair; the events then report each order.
func (d decoder) cancelled(data []byte) (venues.Order, error) {
	if parseFields(data).has("orderReports") {
		return venues.Order{}, nil
	}
	return d.order(data)
}

// trade is an entry of the account's trade history.
type trade struct {
	venues.Fill
	number int64
}

func (d decoder) trades(data []byte) ([]trade, error) {
	return decodeList(data, func(data []byte) (trade, error) {
		f := parseFields(data)
		t := trade{number: atLeast[int64](f, "id", 0), Fill: venues.Fill{
			Instrument: d.instrument(f, "symbol"), Side: market.Sell, Time: f.timestamp("time"),
			Qty: atLeast[market.Qty](f, "qty", 1), Price: atLeast[market.Price](f, "price", 1),
			Fee: required[market.Qty](f, "commission"), FeeAsset: required[string](f, "commissionAsset"),
			Maker: required[bool](f, "isMaker"),
		}}
		if required[bool](f, "isBuyer") {
			t.Side = market.Buy
		}
		t.OrderID = orderID(t.Instrument.Symbol(), atLeast[int64](f, "orderId", 0))
		t.ExecID = execID(t.OrderID, t.number)
		return t, f.err
	})
}

// balances decodes an account. A balance that is too large for a quantity is an error only in a traded
// asset, and a malformed one only there or in a quote currency. Others are omitted.
func (d decoder) balances(data []byte) ([]venues.Holding, error) {
	account := parseFields(data)
	raw := required[json.RawMessage](account, "balances")
	if account.err != nil {
		return nil, account.err
	}
	list, err := decodeList(raw, d.balance)
	return slices.DeleteFunc(list, func(h venues.Holding) bool { return h.Qty == 0 }), err
}

func (d decoder) balance(data []byte) (venues.Holding, error) {
	f := parseFields(data)
	h := venues.Holding{Asset: required[string](f, "asset")}
	total, err := required[market.Notional](f, "free").Add(required[market.Notional](f, "locked"))
	f.fail("free", err)
	if h.Qty, err = market.ParseQty(total.String()); err != nil && d.tradesAsset(h.Asset) {
		f.fail("free", fmt.Errorf("balance of %s: %w", h.Asset, err))
	}
	if f.err != nil && h.Asset != "" && !d.tradesAsset(h.Asset) && !d.paysWith(h.Asset) {
		return venues.Holding{}, nil
	}
	return h, f.err
}

func (d decoder) paysWith(asset string) bool {
	return slices.ContainsFunc(d.env.Contracts, func(c market.Contract) bool { return c.Currency == asset })
}

func (d decoder) tradesAsset(base string) bool {
	return slices.ContainsFunc(d.env.Contracts, func(c market.Contract) bool {
		return string(c.Instrument.Symbol()) == base+c.Currency
	})
}

func (decoder) serverTime(data []byte) (market.Timestamp, error) {
	f := parseFields(data)
	t := f.timestamp("serverTime")
	return t, f.err
}
