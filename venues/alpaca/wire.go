package alpaca

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/internal/orderstatus"
)

// estimate is an average or a valuation, which may have more decimals than a market.Price. It is
// cut to nine. Null gives 0.
type estimate market.Price

func (e *estimate) UnmarshalJSON(b []byte) error {
	var text *string
	if err := json.Unmarshal(b, &text); err != nil || text == nil {
		return err
	}
	if whole, fraction, _ := strings.Cut(*text, "."); len(fraction) > 9 {
		*text = whole + "." + fraction[:9]
	}
	return (*market.Price)(e).UnmarshalText([]byte(*text))
}

// order is the Order object of the REST API and of trade updates.
type order struct {
	ID         string        `json:"id"`
	ClientID   string        `json:"client_order_id"`
	Symbol     string        `json:"symbol"`
	Side       string        `json:"side"`
	Status     string        `json:"status"`
	TIF        string        `json:"time_in_force"`
	Qty        *market.Qty   `json:"qty"` // nil if the order is for a dollar amount
	Filled     *market.Qty   `json:"filled_qty"`
	Limit      *market.Price `json:"limit_price"`
	Stop       *market.Price `json:"stop_price"`
	Avg        estimate      `json:"filled_avg_price"`
	Replaces   string        `json:"replaces"`
	ReplacedBy string        `json:"replaced_by"`

	Created market.Timestamp `json:"created_at"`
}

var statuses = orderstatus.Names{
	"pending_review":       orders.StatusPendingNew,
	"pending_new":          orders.StatusPendingNew,
	"accepted":             orders.StatusNew, // not routed yet, which can last until the next open
	"accepted_for_bidding": orders.StatusNew,
	"held":                 orders.StatusNew,
	"new":                  orders.StatusNew,
	"partially_filled":     orders.StatusPartFilled,
	"filled":               orders.StatusFilled,
	"done_for_day":         orders.StatusDoneForDay,
	"calculated":           orders.StatusCalculated,
	"stopped":              orders.StatusStopped,
	"suspended":            orders.StatusSuspended,
	"pending_cancel":       orders.StatusPendingCancel,
	"pending_replace":      orders.StatusPendingReplace,
	"canceled":             orders.StatusCanceled,
	"replaced":             orders.StatusCanceled, // its successor is a new order with other IDs
	"expired":              orders.StatusExpired,
	"rejected":             orders.StatusRejected,
}

// translate returns the order's state, or an error if any part of it is missing or invalid.
func (o *order) translate(env venues.Env) (venues.Order, error) {
	v, err := o.state(env)
	if err != nil {
		return venues.Order{}, fmt.Errorf("order %q: %w", o.ID, err)
	}
	return v, nil
}

func (o *order) state(env venues.Env) (v venues.Order, err error) {
	if o.ID == "" || o.Filled == nil || *o.Filled < 0 {
		return v, errors.New("id or filled_qty is missing or invalid")
	}
	v = venues.Order{ID: market.ClOrdID(o.ClientID), OrderID: o.ID, Cum: *o.Filled, Avg: market.Price(o.Avg)}
	if v.Instrument, v.Side, err = identify(env, o.Symbol, o.Side); err != nil {
		return v, err
	}
	if err := statuses.Set(env, &v, o.Status); err != nil {
		return v, err
	}
	switch {
	case o.Qty != nil && *o.Qty <= 0:
		return v, fmt.Errorf("qty is %s, want above 0", *o.Qty)
	case o.Qty != nil:
		v.Qty = *o.Qty
	case v.Status == orders.StatusFilled, v.Status == orders.StatusCanceled, v.Status == orders.StatusExpired, v.Status == orders.StatusRejected:
		v.Qty = v.Cum
	default:
		return v, errors.New("it is open and has no share quantity, so its exposure is unknown; cancel it at Alpaca")
	}
	if o.Limit != nil {
		v.Price = *o.Limit
	}
	if o.Stop != nil {
		v.StopPrice = *o.Stop
	}
	switch {
	case v.Status == orders.StatusCalculated && v.Cum == v.Qty:
		v.Status = orders.StatusFilled
	case o.TIF == "day" && v.Cum < v.Qty && (v.Status == orders.StatusCalculated || v.Status == orders.StatusDoneForDay):
		v.Status = orders.StatusExpired // the order manager may have asked for GTC, and expect it to resume
	}
	if v.Replaces = o.Replaces; o.Status == "replaced" {
		v.ReplacedBy, v.Text = o.ReplacedBy, "replaced by order "+o.ReplacedBy
	}
	return v, nil
}

func identify(env venues.Env, symbol, side string) (market.Instrument, market.Side, error) {
	if side == "sell_short" { // activities use this for short sales
		side = "sell"
	}
	i, errSymbol := env.Instrument(symbol)
	s, errSide := market.ParseSide(side)
	return i, s, errors.Join(errSymbol, errSide)
}

// execution holds the fields of a FILL activity. A trade update is converted to the same form.
type execution struct {
	OrderID string           `json:"order_id"`
	Type    string           `json:"type"`
	Symbol  string           `json:"symbol"`
	Side    string           `json:"side"`
	Qty     market.Qty       `json:"qty"`
	Cum     market.Qty       `json:"cum_qty"`
	Price   market.Price     `json:"price"`
	Time    market.Timestamp `json:"transaction_time"`
}

// translate returns the fill. Activities have no execution ID, so a fill is identified by its order
// and the order's executed quantity.
func (e *execution) translate(env venues.Env) (venues.Fill, error) {
	i, side, err := identify(env, e.Symbol, e.Side)
	switch {
	case err != nil:
	case e.Type != "fill" && e.Type != "partial_fill":
		err = fmt.Errorf("unknown type %q", e.Type)
	case e.OrderID == "" || e.Time == 0:
		err = errors.New("the order ID or the time is missing")
	case e.Qty <= 0 || e.Cum < e.Qty || e.Price <= 0:
		err = fmt.Errorf("quantity %s at price %s, making %s in total, is impossible", e.Qty, e.Price, e.Cum)
	}
	if err != nil {
		return venues.Fill{}, fmt.Errorf("fill of order %q: %w", e.OrderID, err)
	}
	return venues.Fill{
		ExecID: e.OrderID + "/" + e.Cum.String(), OrderID: e.OrderID, Instrument: i, Side: side,
		Qty: e.Qty, Price: e.Price, Cum: e.Cum, Time: e.Time,
	}, nil
}

type position struct {
	Symbol string      `json:"symbol"`
	Side   string      `json:"side"`
	Qty    *market.Qty `json:"qty"`
	Price  estimate    `json:"current_price"`
}

func (p *position) translate() (venues.Holding, error) {
	if p.Symbol == "" || p.Qty == nil || p.Side != "short" && (p.Side != "long" || *p.Qty < 0) {
		return venues.Holding{}, fmt.Errorf("position in %q: symbol, side or qty is missing or invalid", p.Symbol)
	}
	h := venues.Holding{Asset: p.Symbol, Qty: *p.Qty, Price: market.Price(p.Price)}
	if p.Side == "short" && h.Qty > 0 {
		h.Qty = -h.Qty
	}
	return h, nil
}

// clock is the venue's time and its next regular trading hours.
type clock struct {
	Time      market.Timestamp `json:"timestamp"`
	IsOpen    bool             `json:"is_open"`
	NextOpen  market.Timestamp `json:"next_open"`
	NextClose market.Timestamp `json:"next_close"`
}

// openAt reports whether the market is known to be open at time t.
func (c *clock) openAt(t market.Timestamp) bool {
	return (c.IsOpen || t >= c.NextOpen) && t < c.NextClose
}
