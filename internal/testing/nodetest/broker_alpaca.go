package nodetest

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/venuetest"
)

// Stock returns the nth instrument of NewAlpaca.
func Stock(n int) market.Instrument { return market.MustListed("ALPACA", symbolOf(n)) }

// NewAlpaca returns a margin account at Alpaca without cash. Its stocks trade at 100 dollars, in lots of
// 0.1, and are quoted once a second. Alpaca allows a login one market data connection, so each of the
// given number of members gets its own.
func NewAlpaca(t *testing.T, stocks, members int) *Broker {
	return newAlpaca(t, alpacatest.ExchangeConfig(), stocks, members)
}

// NewAlpacaReusingIDs is NewAlpaca with one stock and one member, at a venue that accepts a client order
// ID again once its order has ended.
func NewAlpacaReusingIDs(t *testing.T) *Broker {
	cfg := alpacatest.ExchangeConfig()
	cfg.UniqueIDs = false
	return newAlpaca(t, cfg, 1, 1)
}

// NewAlpacaAtOneDollar is NewAlpaca with stocks that trade at one dollar, with a tick of 0.0001 below it.
func NewAlpacaAtOneDollar(t *testing.T, stocks, members int) *Broker {
	cfg := alpacatest.ExchangeConfig()
	cfg.Listings[0].Price = 1e9
	cfg.Listings[0].Contract.Tick = 0.0001e9
	return newAlpaca(t, cfg, stocks, members)
}

func newAlpaca(t *testing.T, cfg venuetest.Config, stocks, members int) *Broker {
	listing := cfg.Listings[0]
	listing.Contract.Lot = market.Unit / 10
	listing.Contract.MinQty = market.Unit / 10
	cfg.Listings = nil
	for n := range stocks {
		listing.Contract.Instrument = Stock(n)
		cfg.Listings = append(cfg.Listings, listing)
	}
	b := newBroker(t, cfg)
	b.Alpaca = alpacatest.New(b.Exchange)
	logins := alpacaLogins{b.Alpaca}
	for range members - 1 {
		x, err := venuetest.NewExchange(cfg)
		b.must(err)
		logins = append(logins, alpacatest.New(x))
	}
	for _, m := range logins {
		m.SetQuoteInterval(time.Second)
	}
	b.Prices = logins
	b.serve = func(string) http.Handler {
		data, mux := logins[len(b.networks)], http.NewServeMux()
		mux.Handle("/", b.Alpaca)
		mux.Handle("/v2/iex", data)
		mux.Handle("/v2/sip", data)
		mux.Handle("/v2/stocks/", data)
		return alpacaGateway{b.Gateway, mux}
	}
	key := fmt.Sprintf("key_id: %s, secret_key: %s", b.writeKey("id", alpacatest.KeyID), b.writeKey("secret", alpacatest.SecretKey))
	b.entries = fmt.Sprintf(`venues:
  - {name: ALPACA, kind: alpaca, options: {%s, rest_url: "http://<host>"}<accounts>}
feeds:
  - {venue: ALPACA, format: alpaca, options: {%[1]s, stream_url: "ws://<host>/v2"}}
`, key)
	return b
}

// SetHours makes Alpaca open between these times, and again after each period.
func (b *Broker) SetHours(opens, closes time.Time, period time.Duration) {
	for _, m := range b.Prices.(alpacaLogins) {
		m.SetHours(opens, closes)
		m.SetDayLength(period)
	}
}

// SendStatus sends each member a trading status of Alpaca. See [alpacatest.Mock.SendStatus].
func (b *Broker) SendStatus(symbol market.Symbol, code string) {
	for _, m := range b.Prices.(alpacaLogins) {
		m.SendStatus(symbol, code)
	}
}

// Split makes a stock split at Alpaca. See [alpacatest.Mock.Split].
func (b *Broker) Split(symbol market.Symbol, newShares, oldShares int64) (err error) {
	for _, m := range b.Prices.(alpacaLogins) {
		err = errors.Join(err, m.Split(symbol, newShares, oldShares))
	}
	return err
}

// alpacaLogins shows the same market to each login. The first has the account.
type alpacaLogins []*alpacatest.Mock

func (all alpacaLogins) Move(symbol market.Symbol, price market.Price) (err error) {
	for _, m := range all {
		err = errors.Join(err, m.Move(symbol, price))
	}
	return err
}

func (all alpacaLogins) ShowQuote(symbol market.Symbol, bid, ask market.Price) {
	for _, m := range all {
		m.ShowQuote(symbol, bid, ask)
	}
}

func (all alpacaLogins) PauseQuotes(symbol market.Symbol, d time.Duration) {
	for _, m := range all {
		m.PauseQuotes(symbol, d)
	}
}

func (all alpacaLogins) AddPastTrade(symbol market.Symbol, at time.Time, price market.Price, qty int) {
	for _, m := range all {
		m.AddPastTrade(symbol, at, price, qty)
	}
}
