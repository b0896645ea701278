package feeds_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

func TestBoardShowsATradeThatIsAheadOfTheQuote(t *testing.T) {
	type step func(*feeds.Board, *feeds.Page)
	quoteAt := func(at market.Timestamp) step {
		return func(_ *feeds.Board, p *feeds.Page) {
			bid, ask := feeds.Level{Price: 99, Qty: 1}, feeds.Level{Price: 101, Qty: 1}
			p.Quote(feeds.Quote{Instrument: acme, State: feeds.Live, Bid: bid, Ask: ask, Event: at})
		}
	}
	trade := func(price market.Price, at market.Timestamp) step {
		return func(_ *feeds.Board, p *feeds.Page) {
			p.Trade(feeds.Trade{Instrument: acme, State: feeds.Live, Price: price, Qty: 1, Event: at})
		}
	}
	fill := func(price market.Price, at market.Timestamp) step {
		return func(b *feeds.Board, _ *feeds.Page) { b.NoteFill(acme, price, at, 0) }
	}
	heartbeat := func(after time.Duration) step {
		return func(_ *feeds.Board, p *feeds.Page) { p.Proven(int64(after)) }
	}
	drop := func(b *feeds.Board, _ *feeds.Page) { b.DropLaterTrade(acme) }
	quoteByAFastClock := func(_ *feeds.Board, p *feeds.Page) {
		bid, ask := feeds.Level{Price: 99, Qty: 1}, feeds.Level{Price: 101, Qty: 1}
		p.Quote(feeds.Quote{Instrument: acme, State: feeds.Live, Bid: bid, Ask: ask, Event: 30, Recv: 15})
	}
	outage := func(_ *feeds.Board, p *feeds.Page) { p.State(feeds.StateChange{State: feeds.Down}) }
	for name, c := range map[string]struct {
		steps []step // after a quote of 99 to 101 at time 10
		want  market.Price
	}{
		"no trade":                       {nil, 0},
		"a trade above":                  {[]step{trade(103, 11)}, 103},
		"a trade below":                  {[]step{trade(97, 11)}, 97},
		"a trade at the ask":             {[]step{trade(101, 11)}, 0},
		"a trade that is reported late":  {[]step{trade(103, 9)}, 0},
		"a trade without a time":         {[]step{trade(103, 0)}, 103},
		"a trade, then one inside":       {[]step{trade(103, 11), trade(100, 12)}, 0},
		"a trade, then a quote":          {[]step{trade(103, 11), quoteAt(12)}, 0},
		"a trade, then an outage":        {[]step{trade(103, 11), outage}, 0},
		"a fill":                         {[]step{fill(103, 20)}, 103},
		"a fill after a quote's receipt": {[]step{quoteByAFastClock, fill(103, 20)}, 103},
		"both, then a rejected stop":     {[]step{trade(103, 11), fill(103, 20), drop}, 0},
		"a fill inside":                  {[]step{fill(100, 20)}, 0},
		"an earlier fill":                {[]step{fill(103, 9)}, 0},
		"a fill, then a delayed quote":   {[]step{fill(103, 20), quoteAt(15)}, 103},
		"a fill, then a later quote":     {[]step{fill(103, 20), quoteAt(21)}, 0},
		"a fill a second ago":            {[]step{fill(103, 20), heartbeat(time.Second)}, 103},
		"a fill two seconds ago":         {[]step{fill(103, 20), heartbeat(2 * time.Second)}, 0},
	} {
		var b feeds.Board
		p := b.Page(nil)
		p.State(feeds.StateChange{State: feeds.Live})
		for _, s := range append([]step{quoteAt(10)}, c.steps...) {
			s(&b, p)
		}
		if q, _ := b.Read(acme); q.LaterTrade != c.want {
			t.Errorf("%s: LaterTrade = %d, want %d", name, q.LaterTrade, c.want)
		}
	}
}
