package binance_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/binance"
	"github.com/failshut/failshut/market"
)

// script drives a live feed with one symbol.
type script struct {
	feeds.Discard
	t      *testing.T
	feed   feeds.Feed
	symbol string
	now    int64
	asked  int // snapshot requests
	quote  feeds.Quote
	trades []feeds.Trade
}

func newScript(t *testing.T, a feeds.Adapter, symbol string) *script {
	s := &script{t: t, symbol: symbol}
	var err error
	if s.feed, err = a.Replay(feeds.Config{Venue: "V", Limits: feeds.DefaultLimits(), Sink: s}); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *script) Quote(q feeds.Quote) { s.quote = q }
func (s *script) Trade(t feeds.Trade) { s.trades = append(s.trades, t) }

func (s *script) step(kind feeds.InputKind, format string, args ...any) {
	s.now += 1e6
	s.asked += len(s.feed.Step(s.now, feeds.Input{Kind: kind, Symbol: s.symbol, Data: fmt.Appendf(nil, format, args...)}))
}

func (s *script) depth(previous, first, last int, bids, asks string) {
	s.step(feeds.Packet, `{"e":"depthUpdate","E":1,"s":%q,"pu":%d,"U":%d,"u":%d,"b":[%s],"a":[%s]}`, s.symbol, previous, first, last, bids, asks)
}

func (s *script) snapshot(id int, bids, asks string) {
	s.step(feeds.Body, `{"lastUpdateId":%d,"bids":[%s],"asks":[%s]}`, id, bids, asks)
}

func (s *script) want(state feeds.State, asked int) {
	s.t.Helper()
	if _, got := s.feed.Desk().States(); got != state || s.asked != asked {
		s.t.Fatalf("state %s after %d snapshot requests, want %s after %d", got, s.asked, state, asked)
	}
}

func TestFuturesSnapshotLinksToEventThatContainsIt(t *testing.T) {
	for id, want := range map[int]feeds.State{109: feeds.Syncing, 110: feeds.Live, 115: feeds.Live, 120: feeds.Live, 121: feeds.Syncing} {
		for _, snapshotFirst := range []bool{false, true} {
			s := newScript(t, binance.USDMAdapter(), "A")
			if snapshotFirst {
				s.snapshot(id, `["5","1"]`, `["9","1"]`)
			}
			s.depth(100, 110, 120, `["6","2"]`, "")
			if !snapshotFirst {
				s.snapshot(id, `["5","1"]`, `["9","1"]`)
			}
			if _, got := s.feed.Desk().States(); got != want || want == feeds.Live && s.quote.Bid.Price != 6e9 {
				t.Errorf("snapshot %d (first: %t) and updates 110 to 120: %s with bid %s, want %s", id, snapshotFirst, got, s.quote.Bid.Price, want)
			}
		}
	}
}

func TestFuturesEventsChainByPreviousID(t *testing.T) {
	s := newScript(t, binance.COINMAdapter(), "BTCUSD_PERP")
	s.depth(100, 110, 120, "", "")
	s.snapshot(120, `["5","1"]`, `["9","1"]`)
	s.depth(120, 500, 510, "", "") // other symbols used the IDs between
	s.depth(120, 500, 510, "", "")
	s.want(feeds.Live, 1)
	s.depth(509, 511, 512, "", "") // the spot rule would accept this
	s.want(feeds.Suspect, 2)
	s.depth(600, 610, 620, "", "")
	s.snapshot(512, `["5","1"]`, `["9","1"]`) // links, but the buffer has another gap
	s.want(feeds.Suspect, 3)
	s.snapshot(615, `["5","1"]`, `["9","1"]`)
	s.want(feeds.Live, 3)
	s.step(feeds.Packet, `{"e":"depthUpdate","s":"BTCUSD_PERP","U":621,"u":622,"b":[],"a":[]}`)
	s.want(feeds.Suspect, 4)
	if c := s.feed.Desk().Counts; c.Gaps != 2 || c.Duplicates != 1 || c.Malformed != 1 {
		t.Errorf("counts = %+v, want 2 gaps, 1 duplicate and 1 malformed frame", c)
	}
}

func TestLinearFeedRefusesInverseContracts(t *testing.T) {
	for symbol, extra := range map[string]string{"BTCUSD_PERP": "", "NEWNAME": `"st":2,`} {
		s := newScript(t, binance.USDMAdapter(), symbol)
		s.snapshot(5, `["5","1"]`, `["9","1"]`)
		s.step(feeds.Packet, `{"e":"depthUpdate",%s"s":%q,"pu":1,"U":4,"u":6,"b":[],"a":[]}`, extra, symbol)
		if s.quote.State == feeds.Live || s.feed.Desk().Counts.Refused != 1 {
			t.Errorf("%s: quote %+v, counts %+v, want the symbol refused", symbol, s.quote, s.feed.Desk().Counts)
		}
	}
}

func TestFuturesTradesOutsideBookAreNotPublished(t *testing.T) {
	s := newScript(t, binance.USDMAdapter(), "A")
	for _, fields := range []string{`"p":"0","q":"0","X":"NA"`, `"p":"1","q":"1","X":"INSURANCE_FUND"`, `"p":"1","q":"1","X":"ADL"`, `"p":"7","q":"2","X":"MARKET"`} {
		s.step(feeds.Packet, `{"e":"trade","s":"A","st":1,%s,"m":true}`, fields)
	}
	if len(s.trades) != 1 || s.trades[0].Price != 7e9 || s.trades[0].Aggressor != market.Sell {
		t.Errorf("trades = %+v, want one sale at 7", s.trades)
	}
}

func TestUnusableSnapshotIsRequestedAgain(t *testing.T) {
	s := newScript(t, binance.SpotAdapter(), "A")
	s.depth(0, 1, 2, "", "")
	for n, body := range []string{"<html>", "", `{"code":-1003,"msg":"wait"}`, `{"lastUpdateId":1}`} {
		s.step(feeds.Body, "%s", body)
		s.want(feeds.Syncing, 2+n)
	}
}

func TestBookIsRefreshedBeforePriceLeavesSnapshot(t *testing.T) {
	for _, a := range []feeds.Adapter{binance.SpotAdapter(), binance.USDMAdapter()} {
		s := newScript(t, a, "A")
		book := func(bid int) (bids, asks string) {
			return fmt.Sprintf(`["%d","1"],["%d","1"]`, bid, bid-100), fmt.Sprintf(`["%d","1"],["%d","1"]`, bid+200, bid+300)
		}
		id := 10
		next := func(bids string) { s.depth(id, id+1, id+2, bids, ""); id += 2 }
		next("")
		bids, asks := book(1000)
		s.snapshot(id-1, bids, asks)
		for round := range 8 { // more often than a book may recover
			top := 1000 - 95*round
			next(fmt.Sprintf(`["%d","0"],["%d","1"]`, top, top-90))
			s.want(feeds.Live, 1+2*round)
			next(fmt.Sprintf(`["%d","0"],["%d","1"]`, top-90, top-95))
			s.want(feeds.Live, 2+2*round)
			bids, asks = book(top - 95)
			s.snapshot(id-5, bids, asks) // too old
			s.want(feeds.Live, 3+2*round)
			next(fmt.Sprintf(`["%d","7"]`, top-195))
			s.snapshot(id-2, bids, asks)
			s.want(feeds.Live, 3+2*round)
			low := feeds.Level{Price: market.Price(top-195) * 1e9, Qty: 7 * market.Unit}
			if got := s.feed.Desk().Seats()[0].Ladder().Level(market.Buy, 1); got != low || s.quote.Tradable() != nil || s.quote.Range.Low != low.Price {
				t.Fatalf("%s, round %d: second bid %v and quote %+v, want %v at the edge of the range", a.Name, round, got, s.quote, low)
			}
		}
		if c := s.feed.Desk().Counts; c.Gaps+c.Unapplied+c.Conflicts != 0 {
			t.Errorf("%s: counts = %+v, want no gap and nothing unapplied", a.Name, c)
		}
	}
}

// FuzzFutures passes lines to a live feed, as snapshots if they begin with "!".
func FuzzFutures(f *testing.F) {
	f.Add(`{"e":"depthUpdate","s":"A","pu":1,"U":2,"u":5,"b":[],"a":[]}
!{"lastUpdateId":5,"bids":[["9","1"],["1","1"]],"asks":[["10","1"]]}
{"e":"depthUpdate","s":"A","pu":5,"U":8,"u":9,"b":[["9","0"]],"a":[]}
!{"lastUpdateId":9,"bids":[["1","1"]],"asks":[["10","1"]]}
{"e":"aggTrade","s":"A","st":2,"p":"1","q":"1"}`)
	f.Fuzz(func(t *testing.T, text string) {
		s := newScript(t, binance.USDMAdapter(), "A")
		lines := strings.Split(text, "\n")
		for _, line := range lines {
			if body, ok := strings.CutPrefix(line, "!"); ok {
				s.step(feeds.Body, "%s", body)
			} else {
				s.step(feeds.Packet, "%s", line)
			}
		}
		if c := s.feed.Desk().Counts; c.Packets+c.Control != uint64(len(lines)) {
			t.Fatalf("counts = %+v, want each of %d inputs once", c, len(lines))
		}
	})
}
