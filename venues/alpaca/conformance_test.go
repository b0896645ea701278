package alpaca_test

import (
	"net/http"
	"testing"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/alpaca"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/venuetest"
)

func TestConformance(t *testing.T) { runKit(t, alpaca.Options{}) }

func TestConformanceWithoutResends(t *testing.T) {
	tier.Long(t)
	runKit(t, alpaca.Options{NoResend: true})
}

func runKit(t *testing.T, options alpaca.Options) {
	setKey(t)
	exchange := alpacatest.ExchangeConfig()
	fractional := exchange.Listings[0]
	fractional.Contract.Instrument = market.MustListed("ALPACA", "CHIP")
	fractional.Contract.Lot, fractional.Contract.MinQty = market.Unit/10, market.Unit/10
	exchange.Listings = append(exchange.Listings, fractional)
	venuetest.Run(t, venuetest.Venue{
		Exchange: exchange,
		Mock: func(x *venuetest.Exchange) http.Handler {
			mock := alpacatest.New(x)
			mock.SetIOC(false)
			return mock
		},
		Driver: func(baseURL string) venues.Driver {
			options.RESTURL = baseURL
			return new(options)
		},
		PageSize: 100, OrderPageSize: 500, NoFillFees: true, Stops: true,
	})
}
