package binance

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/internal/wire/binanceapi"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

var testDecoder = decoder{venues.Env{Venue: testVenue, Contracts: []market.Contract{btc.Contract}}}

// decoderFor returns a decoder for an account that trades the symbols.
func decoderFor(symbols ...string) decoder {
	d := decoder{venues.Env{Venue: testVenue}}
	for _, s := range symbols {
		d.env.Contracts = append(d.env.Contracts, market.Contract{Instrument: instrument(s)})
	}
	return d
}

func recorded(t *testing.T, name string) []byte {
	return must(os.ReadFile(recordings.Venue(t, name)))
}

func wantEqual[T comparable](t *testing.T, got []T, want ...T) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestRecordedResponses(t *testing.T) {
	type response struct {
		Status int
		Body   string
	}
	var r []response
	for line := range bytes.Lines(recorded(t, "binance_spot_rest.jsonl")) {
		r = append(r, response{})
		must(0, json.Unmarshal(line, &r[len(r)-1]))
	}
	var got []venues.Order
	for _, i := range []int{0, 1, 3} {
		got = append(got, must(testDecoder.order([]byte(r[i].Body))))
	}
	got = append(got, must(decoderFor("XRPBTC", "WABIBTC").orders([]byte(r[4].Body)))...)
	got = append(got, must(testDecoder.cancelled([]byte(r[5].Body))))
	order := func(id market.ClOrdID, number string, side market.Side, status orders.Status, q, p string) venues.Order {
		symbol, _, _ := strings.Cut(number, "/")
		return venues.Order{ID: id, OrderID: number, Instrument: instrument(symbol), Side: side, Status: status, Qty: qty(q), Price: px(p)}
	}
	var created []market.Timestamp
	for i := range got {
		created, got[i].Created = append(created, got[i].Created), 0
	}
	wantEqual(t, created, 0, 0, 1560949366308e6, 1556710572734e6, 1556710717616e6, 0)
	wantEqual(t, got,
		order("9kITBshSwrClye1HJcLM3j", "LTCBTC/47511548", market.Buy, orders.StatusNew, "0.1", "0.01"),
		order("zyMyhtRENlvFHrl4CitDe0", "LTCBTC/47528830", market.Buy, orders.StatusExpired, "0.1", "0.01"),
		order("1fQlUBLbCuFrRAIbgx3lvy", "XRPUSDT/171162296", market.Buy, orders.StatusNew, "36.5", "0.41023"),
		order("web_6b6a916821d342fd861faa5139b229d2", "XRPBTC/148740811", market.Sell, orders.StatusNew, "177", "0.0005"),
		order("web_db04d8a507f14135a9a9d4467bc541a1", "WABIBTC/42240233", market.Sell, orders.StatusNew, "215", "0.000642"),
		order("ZM1ReQ1ZwiVoaGgcJcumhH", "XRPUSDT/212217782", market.Buy, orders.StatusCanceled, "100", "0.3"),
	)
	for i, code := range map[int]int{2: codeOrderRejected, 7: codeBadSymbol} {
		if err := httpError(&http.Response{StatusCode: r[i].Status}, []byte(r[i].Body)); !hasCode(err, code) {
			t.Errorf("error = %v, want a definite rejection with code %d", err, code)
		}
	}
	// Response 6 is an order book, which belongs to the feed.
	if at := must(testDecoder.serverTime([]byte(r[8].Body))); at.String() != "2021-03-24T13:24:28.319000000Z" {
		t.Errorf("server time = %s", at)
	}
}

func TestRecordedEvents(t *testing.T) {
	var got recorder
	for line := range bytes.Lines(recorded(t, "binance_user_events.jsonl")) {
		if err := decoderFor("BNBUSDT").event(line, &got); err != nil {
			t.Error(err)
		}
	}
	const id, number = "ios_0de017ca7ceb4102b3baa664feb46e65", "BNBUSDT/1147335332"
	wantEqual(t, got.updates, venues.Order{
		ID: id, OrderID: number, Instrument: instrument("BNBUSDT"), Side: market.Buy, Status: orders.StatusNew, Qty: qty("0.5"),
	})
	wantEqual(t, got.fills, venues.Fill{
		ExecID: number + "/98414801", OrderID: number, ID: id, Instrument: instrument("BNBUSDT"), Side: market.Buy,
		Qty: qty("0.5"), Cum: qty("0.5"), Price: px("33.8571"), Time: 1608545107401e6, Fee: qty("0.000375"), FeeAsset: "BNB",
	})
}

func TestRecordedListings(t *testing.T) {
	got := must(testDecoder.listings(recorded(t, "binance_spot_exchange_info.json")))
	var halted []string
	for _, l := range got {
		if l.Halted {
			halted = append(halted, l.Base)
		}
	}
	wantEqual(t, halted, "BCC")
	wantEqual(t, []venues.Listing{got[2].Listing}, venues.Listing{Base: "ETH", NoStopMarket: true, MinNotional: amount("10"), Band: wideBand, MaxStops: 5, MaxOrders: 200, MaxStopQty: qty("1600.51202668"), Contract: market.Contract{
		Instrument: instrument("ETHUSDT"), Currency: "USDT", Tick: px("0.01"), Lot: qty("0.0001"), MinQty: qty("0.0001"),
		MaxQty: qty("9000"), Multiplier: market.One,
	}})
}

const (
	sampleFill = `{"e":"executionReport","s":"BTCUSDT","S":"SELL","i":7,"c":"a","C":"","x":"TRADE","X":"PARTIALLY_FILLED",` +
		`"q":"3","p":"10","z":"1","Z":"10.5","l":"1","L":"10.5","t":9,"T":1,"n":"0","N":null,"m":true,"M":false}`
	sampleOrder = `{"symbol":"BTCUSDT","orderId":7,"clientOrderId":"a","side":"BUY","status":"NEW","price":"1",` +
		`"origQty":"3","executedQty":"0","cummulativeQuoteQty":"-1"}`
	sampleTrades = `[{"symbol":"BTCUSDT","id":9,"orderId":7,"price":"1","qty":"1","commission":"0","commissionAsset":"BNB",` +
		`"time":1,"isBuyer":true,"isMaker":false}]`
	sampleAccount = `{"balances":[{"asset":"BTC","free":"1.25","locked":"0.5"},{"asset":"PEPE","free":"20000000000","locked":"0"},` +
		`{"asset":"BNB","free":"0","locked":"0"}]}`
)

func TestSelfTradeDecrementIsNotAFill(t *testing.T) {
	var got recorder
	must(0, testDecoder.event([]byte(strings.Replace(sampleFill, `"TRADE"`, `"TRADE_PREVENTION","A":"1.5","a":4`, 1)), &got))
	wantEqual(t, got.fills)
	wantEqual(t, got.updates, venues.Order{
		ID: "a", OrderID: "BTCUSDT/7", Instrument: instrument("BTCUSDT"), Side: market.Sell, Status: orders.StatusPartFilled,
		Qty: qty("3"), Cum: qty("1"), Removed: qty("1.5"), Price: px("10"), Avg: px("10.5"),
	})
}

func TestRejectionWithoutAnOrderIsIgnored(t *testing.T) {
	var got recorder
	event := strings.NewReplacer(`"i":7`, `"i":-1`, `"TRADE"`, `"REJECTED"`, `"PARTIALLY_FILLED"`, `"REJECTED"`).Replace(sampleFill)
	if err := testDecoder.event([]byte(event), &got); err != nil {
		t.Error(err)
	}
	wantEqual(t, got.fills)
	wantEqual(t, got.updates)
}

func TestOrderWithAnUnknownStatusIsOpen(t *testing.T) {
	list := must(testDecoder.orders([]byte("[" + strings.Replace(sampleOrder, `"NEW"`, `"FROZEN"`, 1) + "]")))
	want := must(testDecoder.order([]byte(sampleOrder)))
	want.UnknownStatus = "FROZEN"
	wantEqual(t, list, want)
	var got recorder
	must(0, testDecoder.event([]byte(strings.Replace(sampleFill, `"PARTIALLY_FILLED"`, `"FROZEN"`, 1)), &got))
	if len(got.fills) != 1 {
		t.Errorf("got the fills %+v, want one", got.fills)
	}
}

func TestMalformedEventsDeliverNothing(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{`"l":"1",`, ``, `field "l": missing`},
		{`"l":"1"`, `"l":1`, `field "l"`},
		{`"l":"1"`, `"l":"2"`, `exceeds the executed quantity`},
		{`"L":"10.5"`, `"L":"-1"`, `field "L"`},
		{`"i":7`, `"i":-1`, `field "i"`},
		{`"t":9`, `"t":-1`, `field "t"`},
		{`"T":1`, `"T":9999999999999999`, `want a time in milliseconds`},
		{`"PARTIALLY_FILLED"`, `""`, `invalid status`},
		{`"SELL"`, `"SHORT"`, `unknown value "SHORT"`},
		{`"TRADE"`, `"BUST"`, `unknown value "BUST"`},
	} {
		var got recorder
		wantError(t, testDecoder.event([]byte(strings.Replace(sampleFill, c.old, c.new, 1)), &got), c.want)
		wantEqual(t, got.fills)
		wantEqual(t, got.updates)
	}
}

func TestMissingListIsNotEmpty(t *testing.T) {
	_, err := testDecoder.orders([]byte("null"))
	wantError(t, err, "want a JSON array")
	_, err = testDecoder.balances([]byte("{}"))
	wantError(t, err, `field "balances": missing`)
}

func TestHugeBalanceMattersOnlyIfTraded(t *testing.T) {
	wantEqual(t, must(testDecoder.balances([]byte(sampleAccount))), venues.Holding{Asset: "BTC", Qty: qty("1.75")})
	_, err := testDecoder.balances([]byte(strings.Replace(sampleAccount, "1.25", "20000000000", 1)))
	wantError(t, err, "balance of BTC")
}

func checkDecoded(t *testing.T, list []venues.Order, fills []venues.Fill) {
	for _, o := range list {
		if _, ok := parseOrderID(o.OrderID); !ok || !o.Instrument.Valid() || !o.Side.Valid() || o.Status == 0 || min(o.Qty, o.Cum, o.Removed) < 0 {
			t.Errorf("invalid order %+v", o)
		}
	}
	for _, f := range fills {
		if !f.Instrument.Valid() || !f.Side.Valid() || f.Qty <= 0 || f.Price <= 0 || f.Time <= 0 {
			t.Errorf("invalid fill %+v", f)
		}
	}
}

func FuzzFrame(f *testing.F) {
	f.Add([]byte(`{"subscriptionId":0,"event":` + sampleFill + `}`))
	f.Add([]byte(`{"id":1,"status":200,"result":{},"rateLimits":[{"rateLimitType":"REQUEST_WEIGHT","interval":"MINUTE","intervalNum":1,"limit":9,"count":1}]}`))
	f.Add([]byte(`{"id":null,"status":418,"error":{"code":-1003,"data":{"serverTime":1,"retryAfter":9}}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var got recorder
		c := &conn{env: testDecoder.env, stream: &got, budget: new(binanceapi.Budget)}
		if err := c.receive(&socket{}, data); err != nil && len(got.updates)+len(got.fills) > 0 {
			t.Errorf("a frame was delivered despite the error %v", err)
		}
		checkDecoded(t, got.updates, got.fills)
	})
}

func FuzzResult(f *testing.F) {
	for _, seed := range []string{sampleOrder, "[" + sampleOrder + "]", sampleTrades, sampleAccount, `{"serverTime":1}`, `{"price":"1","referencePrice":null}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		list, _ := testDecoder.orders(data)
		if o, err := testDecoder.order(data); err == nil {
			list = append(list, o)
		}
		trades, _ := testDecoder.trades(data)
		var fills []venues.Fill
		for _, trade := range trades {
			fills = append(fills, trade.Fill)
		}
		checkDecoded(t, list, fills)
		if at, err := testDecoder.serverTime(data); err == nil && at <= 0 {
			t.Errorf("server time = %d", at)
		}
		_, _ = testDecoder.referencePrice(data)
		_, _ = testDecoder.permissions(data)
		_, _ = testDecoder.orderCounts(data)
		_, _ = testDecoder.assetLimits(data)
		_, _ = testDecoder.bid(data)
		_, _ = testDecoder.listings(data)
		if price, err := testDecoder.averagePrice(data); err == nil && price < 0 {
			t.Errorf("average price = %v", price)
		}
		if held, err := testDecoder.balances(data); err != nil && held != nil {
			t.Errorf("balances returned %v with the error %v", held, err)
		}
	})
}
