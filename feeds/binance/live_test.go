package binance_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/binance"
	"github.com/failshut/failshut/feeds/feedtest"
	"github.com/failshut/failshut/internal/testing/binancefeed"
	"github.com/failshut/failshut/market"
)

func TestFuturesAdaptersConform(t *testing.T) {
	for _, c := range []struct {
		adapter feeds.Adapter
		market  binancefeed.Futures
	}{
		{binance.USDMAdapter(), binancefeed.Futures{Symbol: "BTCUSDT"}},
		{binance.COINMAdapter(), binancefeed.Futures{Symbol: "BTCUSD_PERP", Inverse: true}},
	} {
		t.Run(c.adapter.Name, func(t *testing.T) {
			const frames = 120
			feedtest.Run(t, feedtest.Suite{
				Adapter: c.adapter, Venue: c.market.Venue, Frames: c.market.Frames(frames), IsBook: binancefeed.IsDepth,
				Want: map[market.Symbol]feedtest.Top{c.market.Symbol: binancefeed.Synthetic(frames).Top()},
				Configure: func(d feeds.Driver, s *feedtest.Server) {
					o := d.(*binance.Options)
					o.StreamURL, o.RESTURL, o.Timing.Reconnect = s.WebSocketURL, s.URL, 5*time.Millisecond
				},
			})
		})
	}
}
