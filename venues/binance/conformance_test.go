package binance

import (
	"net/http"
	"testing"

	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/binance/binancetest"
	"github.com/failshut/failshut/venues/venuetest"
)

func TestConformance(t *testing.T) {
	key := binancetest.NewKey()
	venuetest.Run(t, venuetest.Venue{
		Exchange: venuetest.Config{Listings: []venuetest.Listing{btc, eth}},
		Mock:     func(x *venuetest.Exchange) http.Handler { return binancetest.New(x, binancetest.Config{Key: key}) },
		Driver:   func(baseURL string) venues.Driver { return mockOptions(t, key, baseURL) },
		PageSize: binancetest.PageSize,
	})
}
