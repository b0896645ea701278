package alpaca

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/wire/alpacaapi"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/secret"
	"github.com/failshut/failshut/venues"
)

var buyOne = orders.New{ID: "c1", Instrument: acme, Side: market.Buy, Type: market.Limit, TIF: market.Day, Qty: 1e9, Price: 99e9}

const acceptedOrder = `{"id":"o1","client_order_id":"c1","symbol":"ACME","side":"buy","status":"accepted","qty":"1","filled_qty":"0"}`

// Each order goes over a connection that is already in use, where net/http is most willing to retry.
func TestPlaceSendsOnceAndRefusesOnlyByList(t *testing.T) {
	const hangUp = 0
	for _, c := range []struct {
		status int
		body   string
		want   venues.Result
	}{
		{200, acceptedOrder, venues.Taken},
		{401, `{"message":"unauthorized."}`, venues.Refused},
		{403, `{"code":40310000,"message":"potential wash trade detected"}`, venues.Refused},
		{422, `{"code":42210000,"message":"asset is not tradable"}`, venues.Refused},
		{429, `{"message":"too many requests."}`, venues.Refused},
		{422, `{"code":40010001,"message":"client_order_id must be unique"}`, venues.Unknown},
		{422, `{"code":42210000,"message":"client_order_id must be unique"}`, venues.Unknown},
		{409, `{"code":40910000,"message":"client_order_id must be unique"}`, venues.Unknown},
		{409, `{"code":42210000,"message":"conflict"}`, venues.Unknown},
		{403, `{"code":40310000,"message":"client_order_id must be unique"}`, venues.Unknown},
		{422, `{"code":42210000,"message":"Duplicate client order ID"}`, venues.Unknown},
		{403, `<html>Forbidden</html>`, venues.Unknown},
		{400, `{"code":40010000,"message":"bad request"}`, venues.Unknown},
		{404, `{"code":40410000,"message":"not found"}`, venues.Unknown},
		{500, `{"code":50010000,"message":"internal server error"}`, venues.Unknown},
		{504, ``, venues.Unknown},
		{307, ``, venues.Unknown},
		{202, acceptedOrder, venues.Unknown},
		{200, acceptedOrder[:30], venues.Unknown},
		{200, `{}`, venues.Unknown},
		{200, strings.Replace(acceptedOrder, "c1", "c2", 1), venues.Unknown},
		{200, strings.Replace(acceptedOrder, "accepted", "frozen", 1), venues.Taken},
		{200, strings.Replace(acceptedOrder, "accepted", "", 1), venues.Unknown},
		{hangUp, ``, venues.Unknown},
	} {
		var posts atomic.Int32
		conn := answering(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				_, _ = io.WriteString(w, "[]")
				return
			}
			if posts.Add(1); c.status == hangUp {
				panic(http.ErrAbortHandler)
			}
			w.Header().Set("Location", "/v2/orders")
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		})
		if _, err := conn.Holdings(t.Context()); err != nil {
			t.Fatal(err)
		}
		out := conn.Place(t.Context(), buyOne, 1)
		if out.Result != c.want || posts.Load() != 1 || (out.Err == nil) != (c.want == venues.Taken) {
			t.Errorf("%d %s: %s (%v) after %d requests, want %s after one", c.status, c.body, out.Result, out.Err, posts.Load(), c.want)
		}
	}
}

func TestRequestsThatAreNotSent(t *testing.T) {
	c := answering(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the server got %s %s", r.Method, r.URL) })
	subPenny := buyOne
	subPenny.Price++
	if out := c.Place(t.Context(), subPenny, 1); out.Result != venues.Refused {
		t.Errorf("an order with a sub-penny price is %s, want refused", out.Result)
	}
	outcomes := map[string]venues.Outcome{
		"market is closed": c.Place(t.Context(), buyOne, 2),
		"order ID":         c.Cancel(t.Context(), orders.Cancel{Orig: "c1"}),
	}
	c.env.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no route") }
	c.transport = newTransport(c.env)
	outcomes["no route"] = c.Place(t.Context(), buyOne, 1)
	for want, out := range outcomes {
		if out.Result != venues.Unsent || !strings.Contains(fmt.Sprint(out.Err), want) {
			t.Errorf("outcome = %s, %v; want unsent, %q", out.Result, out.Err, want)
		}
	}
}

func TestOnlyAlpacasOwn404MeansNotFound(t *testing.T) {
	c := answering(t, http.NotFound)
	if _, err := c.Order(t.Context(), orders.Question{ID: "c1"}); err == nil || errors.Is(err, venues.ErrNotFound) {
		t.Errorf("error = %v", err)
	}
}

func TestOrderWithAnUnknownStatusIsOpen(t *testing.T) {
	frozen := strings.Replace(acceptedOrder, "accepted", "frozen", 1)
	c := answering(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v2/orders" {
			_, _ = io.WriteString(w, "["+frozen+"]")
		} else {
			_, _ = io.WriteString(w, frozen)
		}
	})
	c.env.Contracts = []market.Contract{{Instrument: acme}}
	if list, err := c.Working(t.Context()); err != nil || len(list) != 1 || list[0].Status != orders.StatusNew {
		t.Errorf("the list has %+v and error %v, want one open order", list, err)
	}
	if o, err := c.Order(t.Context(), orders.Question{OrderID: "o1"}); err != nil || o.UnknownStatus != "frozen" {
		t.Errorf("the query gives %+v and error %v, want an order with that status", o, err)
	}
}

func TestDoubtfulListIsAnError(t *testing.T) {
	fullPage := make([]string, ordersPerPage)
	for i := range fullPage {
		fullPage[i] = strings.Replace(acceptedOrder, "o1", fmt.Sprint("o", i), 1)
	}
	for body, want := range map[string]string{
		"null":                                  "the answer is null",
		"[" + strings.Join(fullPage, ",") + "]": "missing or repeated", // the server ignores before_order_id
		`[` + acceptedOrder + `,{"id":"o2"}]`:   `order "o2"`,
	} {
		c := answering(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) })
		if list, err := c.Working(t.Context()); list != nil || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%d orders and error %v, want only an error with %q", len(list), err, want)
		}
	}
}

func TestFillsStartAtTheCursorAndSkipOtherSymbols(t *testing.T) {
	c := answering(t, func(w http.ResponseWriter, r *http.Request) {
		if after := r.URL.Query().Get("after"); after != "2026-03-02T14:29:59Z" {
			t.Errorf("after = %s", after)
		}
		const fill = `{"id":"%s","order_id":"o1","type":"fill","symbol":"ACME","side":"buy","qty":"1","cum_qty":"%[1]s","price":"2","transaction_time":"2026-03-02T14:30:%sZ"},`
		_, _ = io.WriteString(w, "["+fmt.Sprintf(fill, "1", "00.499999999")+fmt.Sprintf(fill, "3", "00.5")+fmt.Sprintf(fill, "2", "00.5")+
			`{"id":"4","symbol":"SHIB/USD","qty":"50000000000","price":"0.0000012345"}]`)
	}, "ACME")
	fills, err := c.Fills(t.Context(), 1772461800.5e9)
	if err != nil || len(fills) != 2 || fills[0].ExecID != "o1/2" || fills[1].ExecID != "o1/3" {
		t.Errorf("fills = %+v, %v; want o1/2 and o1/3", fills, err)
	}
}

func TestErrorsOmitTheKey(t *testing.T) {
	c := answering(t, func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = fmt.Fprintf(w, `{"message":"%s\n%s"}`, r.Header.Get("APCA-API-KEY-ID"), r.Header.Get("APCA-API-SECRET-KEY"))
	})
	c.key = alpacaapi.Key{ID: secret.New("PKID"), Secret: secret.New("hush")}
	const want = "POST /v2/orders: status 403: [redacted] [redacted] (check key_id, secret_key and environment)"
	if err := c.Place(t.Context(), buyOne, 1).Err; fmt.Sprint(err) != want {
		t.Errorf("error = %v, want %s", err, want)
	}
}

func TestRetryAfter(t *testing.T) {
	now := time.Unix(1_000_000_000, 0)
	for _, c := range []struct {
		reset, date string
		want        time.Duration
	}{
		{"1000000042", "", 42 * time.Second},
		{"1000000042", "Sun, 09 Sep 2001 01:47:10 GMT", 12 * time.Second}, // the venue is 30 s ahead
		{"999999999", "", time.Second},
		{"1000000042000", "", longestBan},
		{"", "", 0},
		{"-5", "", 0},
	} {
		if got := retryAfter(http.Header{"X-Ratelimit-Reset": {c.reset}, "Date": {c.date}}, now); got != c.want {
			t.Errorf("reset %q, date %q: %v, want %v", c.reset, c.date, got, c.want)
		}
	}
}

func TestOnlyUnambiguousAnswersAreAboutTheKey(t *testing.T) {
	for _, tc := range []struct {
		status      int
		body        string
		cancelsToo  bool
		order, read bool
	}{
		{401, `{"message":"unauthorized."}`, false, true, true},
		{403, `{"message":"forbidden."}`, false, false, true},
		{403, `{"message":"forbidden."}`, true, true, true},
		{403, `<html>Forbidden</html>`, true, false, true},
		{403, `{"code":40310000,"message":"insufficient qty available for order"}`, true, false, false},
	} {
		c := answering(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodDelete && !tc.cancelsToo {
				http.Error(w, `{"code":40410000,"message":"order not found"}`, http.StatusNotFound)
				return
			}
			w.WriteHeader(tc.status)
			_, _ = io.WriteString(w, tc.body)
		})
		_, errRead := c.Holdings(t.Context())
		order, read := errors.Is(c.Place(t.Context(), buyOne, 1).Err, venues.ErrCredentials), errors.Is(errRead, venues.ErrCredentials)
		if order != tc.order || read != tc.read {
			t.Errorf("%s counts against the key: for an order %t, for a read %t; want %t and %t", tc.body, order, read, tc.order, tc.read)
		}
	}
}

func TestNoShortingIsFalseUnlessAlpacaSaysSo(t *testing.T) {
	for body, want := range map[string]bool{`{"no_shorting":true}`: true, `{"no_shorting":false}`: false, `{}`: false, `null`: false} {
		c := answering(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) })
		if got, _ := c.NoShorting(t.Context()); got != want {
			t.Errorf("NoShorting = %t for %s, want %t", got, body, want)
		}
	}
}

func TestAccountStatusRestrictsOnlyWhatItForbids(t *testing.T) {
	for _, tc := range []struct {
		body             string
		live, restricted bool
	}{
		{`{"status":"ACTIVE","crypto_status":"INACTIVE","transfers_blocked":true}`, true, false},
		{`{"status":"PAPER_ONLY"}`, false, false},
		{`{"status":"PAPER_ONLY"}`, true, true},
		{`{"status":"ACCOUNT_UPDATED"}`, false, true},
		{`{"status":"ACTIVE","account_blocked":true}`, true, true},
		{`{"status":"ACTIVE","trade_suspended_by_user":true}`, true, true},
	} {
		c := answering(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, tc.body) })
		c.live = tc.live
		if info, err := c.Account(t.Context()); err != nil || len(info.Restrictions) > 0 != tc.restricted {
			t.Errorf("%s, live %t: restrictions %q, %v; want any: %t", tc.body, tc.live, info.Restrictions, err, tc.restricted)
		}
	}
}

func TestOnlyTheTextOfARefusalGivesItsCause(t *testing.T) {
	for _, tc := range []struct {
		status  int
		message string
		want    error
	}{
		{422, "stop price must be less than current price", venues.ErrStopReached},
		{422, "invalid stop_price 1.0037. sub-penny increment does not fulfill minimum pricing criteria", nil},
		{422, "stop price must be less than base_price - 0.01", nil},
		{422, "symbol not found or not tradable", venues.ErrTerms},
		{403, "Account is not allowed to short", venues.ErrNoShort},
		{403, "cannot open a short sell while a long buy order is open", nil},
		{500, "stop price must be less than current price", nil},
	} {
		c := answering(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(tc.status)
			_, _ = fmt.Fprintf(w, `{"code":42210000,"message":%q}`, tc.message)
		})
		e, answered := errors.AsType[*apiError](c.Place(t.Context(), buyOne, 1).Err)
		if !answered || !errors.Is(e.cause, tc.want) {
			t.Errorf("%d %s: error %#v, want the cause %v", tc.status, tc.message, e, tc.want)
		}
	}
}
