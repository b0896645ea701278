package model

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// Model holds the position that the server at URL returns.
type Model struct{ URL string }

// Validate requires a URL.
func (s *Model) Validate() error { return strategy.Want(s.URL != "", "the parameter url is missing") }

// OnBar asks the server without waiting, and trades when the answer arrives.
func (s *Model) OnBar(c *strategy.Context, b feeds.Bar) error {
	ask := func(ctx context.Context) (int32, error) { return get(ctx, s.URL+"?price="+b.Close.String()) }
	strategy.Call(c, ask, func(c *strategy.Context, units int32, err error) error {
		if err == nil { // failures are logged and counted
			c.Target(b.Instrument, market.Qty(units)*market.Unit)
		}
		return nil
	})
	return nil
}

func get(ctx context.Context, url string) (units int32, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err
	}
	err = cmp.Or(strategy.Want(resp.StatusCode == http.StatusOK, "status %s", resp.Status), json.NewDecoder(resp.Body).Decode(&units), resp.Body.Close())
	return units, err
}
