package alpaca

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

var (
	acme    = market.MustListed("ALPACA", "ACME")
	wireEnv = venues.Env{Venue: "ALPACA", Log: slog.New(slog.DiscardHandler), Now: func() market.Timestamp { return 1 }}
)

// collector is a Stream that keeps the events of deliver.
type collector struct {
	venues.Stream
	updates []venues.Order
	fills   []venues.Fill
	ignored int // events of the owner's other orders
}

func (c *collector) Update(o venues.Order) { c.updates = append(c.updates, o) }
func (c *collector) Fill(f venues.Fill)    { c.fills = append(c.fills, f) }

func (c *collector) feed(data string) error {
	f, err := parseFrame([]byte(data))
	if err != nil {
		return err
	}
	env := wireEnv
	env.Contracts = []market.Contract{{Instrument: acme}, {Instrument: market.MustListed("ALPACA", "DOGE/USD")}}
	to := &conn{env: env, stream: c}
	err = to.deliver(f)
	if to.others.seen.Load() {
		c.ignored++
	}
	return err
}

// update returns a trade update of a sell order for 10 shares. fields override those of the order.
func update(event, fields string) string {
	return fmt.Sprintf(`{"stream":"trade_updates","data":{"event":%q,"qty":"3","price":"20.5","timestamp":"2026-03-02T14:30:00Z","order":`+
		`{"id":"o1","client_order_id":"c1","symbol":"ACME","side":"sell","qty":"10","filled_qty":"4","limit_price":"20",%s}}}`, event, fields)
}

func TestTradeUpdateStatuses(t *testing.T) {
	for _, c := range []struct {
		event, fields string
		want          orders.Status
	}{
		{"accepted", `"status":"accepted"`, orders.StatusNew},
		{"pending_review", `"status":"pending_review"`, orders.StatusPendingNew},
		{"frozen", `"status":"frozen"`, orders.StatusNew},
		{"new", `"status":"frozen"`, orders.StatusNew},
		{"pending_cancel", `"status":"pending_cancel"`, orders.StatusPendingCancel},
		{"canceled", `"status":"canceled"`, orders.StatusCanceled},
		{"replaced", `"status":"replaced","replaced_by":"o2"`, orders.StatusCanceled},
		{"expired", `"status":"expired"`, orders.StatusExpired},
		{"rejected", `"status":"rejected"`, orders.StatusRejected},
		{"done_for_day", `"status":"done_for_day"`, orders.StatusDoneForDay},
		{"done_for_day", `"status":"done_for_day","time_in_force":"day"`, orders.StatusExpired},
		{"calculated", `"status":"calculated"`, orders.StatusCalculated},
		{"calculated", `"status":"calculated","filled_qty":"10"`, orders.StatusFilled},
		{"order_cancel_rejected", `"status":"partially_filled"`, orders.StatusPartFilled},
		{"canceled", `"status":"canceled","qty":null,"notional":"500"`, orders.StatusCanceled},
	} {
		var got collector
		if err := got.feed(update(c.event, c.fields)); err != nil || len(got.updates) != 1 || got.updates[0].Status != c.want {
			t.Errorf("%s with %s: %+v, %v; want status %s", c.event, c.fields, got.updates, err, c.want)
		}
	}
}

func TestUnreadableTradeUpdateIsAnError(t *testing.T) {
	for _, c := range []struct{ frame, want string }{
		{update("trade_bust", `"status":"new"`), `unknown event "trade_bust"`},
		{update("new", `"status":""`), `invalid status ""`},
		{update("new", `"status":"new","filled_qty":null`), "filled_qty is missing"},
		{update("new", `"status":"new","qty":10`), "want a decimal in a JSON string"},
		{update("new", `"status":"new","qty":null,"notional":"500"`), "no share quantity"},
		{update("new", `"status":"new","side":""`), "side"},
		{update("fill", `"filled_qty":"2"`), "is impossible"},
		{`{"stream":"trade_updates","data":{"event":"fill","order":{"id":"o1"}}}`, "qty, price or filled_qty is missing"},
		{`{"action":"error","data":{"error_message":"internal server error"}}`, "server error: internal server error"},
		{`{"stream":"authorization","data":{"status":"unauthorized"}}`, "unexpected frame"},
		{`{"stream":`, "decode a frame"},
	} {
		var got collector
		if err := got.feed(c.frame); err == nil || !strings.Contains(err.Error(), c.want) || len(got.updates)+len(got.fills) > 0 {
			t.Errorf("%s: error %v and events %+v, want only an error with %q", c.frame, err, got, c.want)
		}
	}
}

func TestFillIsTheSameInStreamAndActivities(t *testing.T) {
	var got collector
	var e execution
	listed := `{"id":"20260302023000000::x","type":"partial_fill","order_id":"o1","symbol":"ACME","side":"sell_short",` +
		`"qty":"3","cum_qty":"4.000","price":"20.50","transaction_time":"2026-03-02T09:30:00-05:00"}`
	if err := json.Unmarshal([]byte(listed), &e); err != nil {
		t.Fatal(err)
	}
	want := venues.Fill{ExecID: "o1/4", OrderID: "o1", Instrument: acme, Side: market.Sell, Qty: 3e9, Cum: 4e9, Price: 20.5e9, Time: 1772461800e9}
	if f, err := e.translate(wireEnv); err != nil || f != want {
		t.Errorf("activity = %+v, %v; want %+v", f, err, want)
	}
	want.ID = "c1"
	if err := got.feed(update("partial_fill", `"filled_avg_price":"20.3333333333333333"`)); err != nil || got.fills[0] != want {
		t.Errorf("trade update = %+v, %v; want %+v", got.fills, err, want)
	}
}

func TestEncodeOrder(t *testing.T) {
	for _, c := range []struct {
		kind        market.OrderType
		limit, stop market.Price
		want        string
	}{
		{market.Market, 0, 0, `"type":"market","time_in_force":"day","qty":"2.5"}`},
		{market.Limit, 0.1234e9, 0, `"type":"limit","time_in_force":"day","qty":"2.5","limit_price":"0.1234"}`},
		{market.Stop, 0, 9.5e9, `"type":"stop","time_in_force":"day","qty":"2.5","stop_price":"9.5"}`},
		{market.Stop, 9e9, 9.5e9, `"type":"stop_limit","time_in_force":"day","qty":"2.5","limit_price":"9","stop_price":"9.5"}`},
		{market.Limit, 1.001e9, 0, "price 1.001 is not a multiple of 0.01, which Alpaca requires at that price"},
		{market.Stop, 0, 0.12345e9, "price 0.12345 is not a multiple of 0.0001, which Alpaca requires at that price"},
	} {
		body, err := encodeOrder(orders.New{
			ID: "c1", Instrument: acme, Side: market.Sell, Short: true, Type: c.kind, TIF: market.Day, Qty: 2.5e9, Price: c.limit, StopPrice: c.stop,
		})
		got := strings.TrimPrefix(string(body), `{"client_order_id":"c1","symbol":"ACME","side":"sell",`)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}

func TestShortSalesAreForbiddenOnlyByAFieldThatIsPresent(t *testing.T) {
	for fields, want := range map[string]struct{ noShort, dayOnly bool }{
		`"shortable":null`:       {},
		`"shortable":false`:      {noShort: true},
		`"easy_to_borrow":false`: {true, true},
		`"borrow_status":"hard_to_borrow","easy_to_borrow":true`:  {true, true},
		`"borrow_status":"easy_to_borrow","easy_to_borrow":false`: {},
		`"shorting_enabled":false`:                                {noShort: true},
		`"multiplier":"1"`:                                        {noShort: true},
		`"max_margin_multiplier":"1"`:                             {noShort: true},
		`"multiplier":"4","max_margin_multiplier":"4"`:            {},
	} {
		c := answering(t, func(w http.ResponseWriter, _ *http.Request) { // as the asset, the account and its settings
			_, _ = fmt.Fprintf(w, `{"symbol":"ACME","class":"us_equity","fractionable":true,%s}`, fields)
		}, "ACME")
		list, err := c.Instruments(t.Context())
		if err != nil || len(list) != 1 || list[0].NoShort != want.noShort || list[0].DayOnly != want.dayOnly || list[0].Lot != 0 {
			t.Errorf("%s: listings %+v, %v; want %+v and fractions", fields, list, err, want)
		}
	}
}

func FuzzTradeUpdate(f *testing.F) {
	f.Add(update("fill", `"status":"filled"`))
	f.Add(update("canceled", `"status":"canceled","filled_avg_price":"20.123456789123"`))
	f.Add(update("fill", `"status":"filled","symbol":"OTHER"`))
	f.Fuzz(func(t *testing.T, data string) {
		var got collector
		if err := got.feed(data); (err == nil) != (len(got.updates)+len(got.fills)+got.ignored == 1) {
			t.Fatalf("error %v with events %+v", err, got)
		}
		for _, o := range got.updates {
			checkOrder(t, o)
		}
		for _, fill := range got.fills {
			checkFill(t, fill)
		}
	})
}

func FuzzRESTObject(f *testing.F) {
	f.Add(`{"id":"o1","symbol":"ACME","side":"buy","status":"new","qty":"1","filled_qty":"0"}`)
	f.Add(`{"order_id":"o1","type":"fill","symbol":"ACME","side":"buy","qty":"1","cum_qty":"1","price":"2","transaction_time":"2026-03-02T14:30:00Z"}`)
	f.Add(`{"symbol":"ACME","side":"short","qty":"5","current_price":"1.0123456789"}`)
	f.Fuzz(func(t *testing.T, data string) {
		var (
			o order
			a execution
			p position
			i item[order]
		)
		c := conn{env: venues.Env{Contracts: []market.Contract{{Instrument: acme}}}}
		if json.Unmarshal([]byte(data), &i) == nil && i.Symbol == "ACME" && i.Class != "mleg" && !c.isNodesOrder(&i.head) {
			t.Errorf("%s is skipped, although its symbol is configured", data)
		}
		if json.Unmarshal([]byte(data), &o) == nil {
			if v, err := o.translate(wireEnv); err == nil {
				checkOrder(t, v)
			}
		}
		if json.Unmarshal([]byte(data), &a) == nil {
			if v, err := a.translate(wireEnv); err == nil {
				checkFill(t, v)
			}
		}
		if json.Unmarshal([]byte(data), &p) == nil {
			if h, err := p.translate(); err == nil && h.Qty != 0 && (h.Qty < 0) != (p.Side == "short") {
				t.Errorf("%s position = %+v", p.Side, h)
			}
		}
	})
}

func checkOrder(t *testing.T, o venues.Order) {
	if o.OrderID == "" || !o.Instrument.Valid() || !o.Side.Valid() || o.Status == 0 || o.Qty < 0 || o.Cum < 0 {
		t.Errorf("invalid order %+v", o)
	}
}

func checkFill(t *testing.T, f venues.Fill) {
	if f.OrderID == "" || !f.Instrument.Valid() || !f.Side.Valid() || f.Qty <= 0 || f.Cum < f.Qty || f.Price <= 0 {
		t.Errorf("invalid fill %+v", f)
	}
}
