package alpaca_test

import (
	"net/http"
	"testing"

	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/alpaca"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/venuetest"
)

func TestConformance(t *testing.T) {
	setKey(t)
	venuetest.Run(t, venuetest.Venue{
		Exchange: alpacatest.ExchangeConfig(),
		Mock:     func(x *venuetest.Exchange) http.Handler { return alpacatest.New(x) },
		Driver:   func(baseURL string) venues.Driver { return &alpaca.Options{RESTURL: baseURL} },
		PageSize: 100, OrderPageSize: 500, NoFillFees: true,
	})
}
