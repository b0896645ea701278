package binancefeed_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/binance"
	"github.com/failshut/failshut/feeds/feedtest"
	"github.com/failshut/failshut/internal/testing/binancefeed"
	"github.com/failshut/failshut/market"
)

func TestSpotAdapterConformsOnRealRecording(t *testing.T) {
	r := binancefeed.Real(t, 500)
	feedtest.Run(t, feedtest.Suite{
		Adapter: binance.SpotAdapter(),
		Configure: func(d feeds.Driver, s *feedtest.Server) {
			o := d.(*binance.Options)
			o.StreamURL, o.RESTURL, o.Depth, o.Timing.Reconnect = s.WebSocketURL, s.URL, 100, 5*time.Millisecond
		},
		Venue: r.Venue, Frames: r.Frames, IsBook: binancefeed.IsDepth, Want: map[market.Symbol]feedtest.Top{r.Symbol: r.Top()},
	})
}
