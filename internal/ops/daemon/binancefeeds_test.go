package daemon_test

import (
	"fmt"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/feedtest"
	"github.com/failshut/failshut/internal/testing/binancefeed"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func TestStrategyReadsBinanceFeedsThroughFaults(t *testing.T) {
	const frames = 120
	spot, usdm, coinm := binancefeed.Synthetic(frames), binancefeed.Futures{Symbol: "BTCUSDT"}, binancefeed.Futures{Symbol: "BTCUSD_PERP", Inverse: true}
	markets := []struct {
		instrument market.Instrument
		server     *feedtest.Server
		frames     [][]byte
		tick       string
	}{
		{market.MustListed("SPOT", "BTCUSDT"), feedtest.NewServer(t, spot.Venue()), spot.Frames, "0.01"},
		{market.MustListed("USDM", "BTCUSDT"), feedtest.NewServer(t, usdm.Venue()), usdm.Frames(frames), "0.1"},
		{market.MustListed("COINM", "BTCUSD_PERP"), feedtest.NewServer(t, coinm.Venue()), coinm.Frames(frames), "0.1"},
	}
	venues, sources, instruments := "venues:\n", "feeds:\n", "instruments: ["
	for n, format := range []string{"binance-spot", "binance-usdm", "binance-coinm"} {
		i := markets[n].instrument
		venues += fmt.Sprintf("  - {name: %s, kind: paper, accounts: []}\n", i.Venue())
		sources += fmt.Sprintf("  - {venue: %s, format: %s, options: %s}\n", i.Venue(), format, binancefeed.Options(markets[n].server))
		instruments += fmt.Sprintf("{symbol: %s, venue: %s}, ", i.Symbol(), i.Venue())
	}
	r := newRealDaemon(t, "venues:\n", venues, "feeds:\n", sources, "instruments: [", instruments,
		"risk:\n", "risk:\n  controls: {currency: {base: USDT, rates: [{currency: USD, rate: 1}]}}\n")
	r.must(r.open())
	r.expect("start")
	want := spot.Top()
	for _, m := range markets {
		read := func() feeds.Quote { q, _ := r.node.Board.Read(m.instrument); return q }
		// The book's state can lag behind a fault, so each part waits for one more snapshot.
		for n, fault := range []feedtest.Fault{0, feedtest.Gap, feedtest.Cut, feedtest.Malformed} {
			r.must(m.server.Play(t.Context(), feedtest.Playback{
				Frames: m.frames[n*frames/4 : (n+1)*frames/4], Faults: map[int]feedtest.Fault{0: fault},
				Synced: func() bool { return r.logged(`why="snapshot linked" instrument=`+m.instrument.String()) > n },
			}))
		}
		r.until("the last quote of "+m.instrument.String(), func() bool { q := read(); return q.Bid == want.Bid && q.Ask == want.Ask })
		r.expect(fmt.Sprint("feed ", m.instrument, " false"), fmt.Sprint("feed ", m.instrument, " true"))
		r.do(func(c *strategy.Context) { _ = r.record("tick", c.Contract(m.instrument).Tick) })
		r.expect("tick " + m.tick)
		m.server.Cut()
		r.until("hidden prices", func() bool { q := read(); return q.State != feeds.Live && q.Bid == feeds.Level{} })
	}
}
