package venuetest_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/venuetest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func qty(s string) market.Qty         { return must(market.ParseQty(s)) }
func price(s string) market.Price     { return must(market.ParsePrice(s)) }
func amount(s string) market.Notional { return must(market.ParseNotional(s)) }

// spot has Binance's terms for a dear and a cheap asset.
func spot() venuetest.Config {
	listing := func(base, tick, lot, most, at string) venuetest.Listing {
		return venuetest.Listing{Base: base, Price: price(at), Contract: market.Contract{
			Instrument: market.MustListed("SPOT", market.Symbol(base+"USDT")), Currency: "USDT",
			Tick: price(tick), Lot: qty(lot), MinQty: qty(lot), MaxQty: qty(most), Multiplier: market.One,
		}}
	}
	return venuetest.Config{Listings: []venuetest.Listing{
		listing("BTC", "0.01", "0.00001", "9000", "600000"),
		listing("SHIB", "0.00000001", "1", "9000000000", "0.00001234"),
	}}
}

func funded() *venuetest.Exchange {
	cfg := spot()
	cfg.Balances = map[string]market.Notional{"USDT": amount("10000")}
	return must(venuetest.NewExchange(cfg))
}

func buyBTC(id, q, px string) venuetest.OrderRequest {
	return venuetest.OrderRequest{
		ClientID: id, Symbol: "BTCUSDT", Side: market.Buy, Type: market.Limit, TIF: market.GTC, Qty: qty(q), Price: price(px),
	}
}

func TestExchangeSettlesFillsAndFees(t *testing.T) {
	// 0.004 of 0.01 BTC trades at 600,000: 2,400 USDT are paid and 3,600 stay locked. The fee is 0.1%.
	for asset, want := range map[string]string{
		"":                      "[{BTC 0.004 0} {USDT 7597.6 3600}]",
		venuetest.FeeInReceived: "[{BTC 0.003996 0} {USDT 7600 3600}]",
		"BNB":                   "[{BNB -0.024 0} {BTC 0.004 0} {USDT 7600 3600}]",
	} {
		x := funded()
		x.SetFees(market.Fees{Maker: must(market.ParseRate("0.1%")), Taker: market.Percent}, asset)
		must(x.Place(buyBTC("a", "0.01", "600000")))
		if err := x.Trade("BTCUSDT", market.Sell, qty("0.004"), price("600000")); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(must(x.Balances())); got != want {
			t.Errorf("fee asset %q: balances = %s, want %s", asset, got, want)
		}
	}
}

func TestExchangeRejectsInvalidOrders(t *testing.T) {
	x := funded()
	must(x.Place(buyBTC("open", "0.001", "500000")))
	for want, change := range map[error]func(*venuetest.OrderRequest){
		venuetest.ErrSymbol:    func(r *venuetest.OrderRequest) { r.Symbol = "NONE" },
		venuetest.ErrQuantity:  func(r *venuetest.OrderRequest) { r.Qty++ },
		venuetest.ErrPrice:     func(r *venuetest.OrderRequest) { r.Price++ },
		venuetest.ErrFunds:     func(r *venuetest.OrderRequest) { r.Qty = qty("0.016") }, // 9,600 of 9,500 free
		venuetest.ErrDuplicate: func(r *venuetest.OrderRequest) { r.ClientID = "open" },
		venuetest.ErrDeadline:  func(r *venuetest.OrderRequest) { r.Deadline = x.Now().Add(-time.Second) },
		venuetest.ErrWouldTake: func(r *venuetest.OrderRequest) { r.PostOnly, r.Price = true, price("600001") },
		venuetest.ErrRejected:  func(r *venuetest.OrderRequest) { r.Side = 0 },
	} {
		r := buyBTC("", "0.001", "600000")
		change(&r)
		if _, err := x.Place(r); !errors.Is(err, want) {
			t.Errorf("Place(%+v) error = %v, want %v", r, err, want)
		}
	}
	if n := len(x.State().Orders); n != 1 {
		t.Errorf("the account has %d orders, want 1", n)
	}
}

func TestExchangeReadsLagBehindARenamingCancel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := funded()
		x.SetLag(time.Second)
		must(x.Place(buyBTC("old", "0.001", "600000")))
		expect := func(id string, want error) {
			t.Helper()
			if _, err := x.Order(venuetest.Ref{ClientID: id}); !errors.Is(err, want) {
				t.Errorf("Order(%q) error = %v, want %v", id, err, want)
			}
		}
		expect("old", venuetest.ErrUnknownOrder)
		<-time.After(time.Second)
		must(x.Cancel(venuetest.Ref{ClientID: "old"}, "new"))
		expect("old", nil)
		<-time.After(time.Second)
		expect("old", venuetest.ErrUnknownOrder)
		expect("new", nil)
	})
}

func TestExchangeDistortsEvents(t *testing.T) {
	x := funded()
	events := x.Subscribe(t.Context())
	x.InjectEvent(venuetest.Accepted, venuetest.DelayEvent, venuetest.LoseEvent)
	x.InjectEvent(venuetest.Traded, venuetest.DoubleEvent)
	must(x.Place(buyBTC("taker", "0.001", "600001")))
	ioc := buyBTC("ioc", "0.001", "600000")
	ioc.TIF = market.IOC
	must(x.Place(ioc))
	x.Disconnect()
	var got []venuetest.EventKind
	for e := range events {
		got = append(got, e.Kind)
	}
	want := []venuetest.EventKind{venuetest.Traded, venuetest.Traded, venuetest.Accepted, venuetest.Expired}
	if !slices.Equal(got, want) {
		t.Errorf("event kinds = %v, want %v", got, want)
	}
}
