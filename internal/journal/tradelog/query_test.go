package tradelog_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/ops/tradereport"
	"github.com/failshut/failshut/market"
)

func TestPnLOfStrategiesAndAccountsAddsUpToTheFirms(t *testing.T) {
	const dollar = market.Price(1e9)
	acme := market.MustListed("SIM", "ACME")
	executed := map[market.Account]uint64{}
	buy := func(a market.Account, strategy string, at market.Timestamp, price market.Price) tradelog.Record {
		executed[a]++
		k := tradelog.Key{Account: a, Strategy: strategy, Instrument: acme}
		f := tradelog.Fill{Key: k, Time: at, Qty: market.Unit, Price: price * dollar}
		return &tradelog.Execution{Fill: f, Point: tradelog.Point{Executed: executed[a]}, At: at}
	}
	firm := tradelog.FirmOf(100, func(at int64) int64 { return at - at%50 }, []tradelog.Record{
		&tradelog.Books{Account: "A1", At: 1}, &tradelog.Books{Account: "A2", At: 1},
		buy("A1", "a", 10, 100), buy("A1", "a", 20, 102), buy("A1", "b", 20, 103),
		&tradelog.Mark{Time: 30, Instrument: acme, Long: 105 * dollar, Short: 105 * dollar},
		buy("A2", "c", 40, 107), buy("A1", "b", 60, 111), buy("A1", "a", 60, 112),
	})
	sum := func(from, to market.Timestamp, scopes ...tradelog.Query) string {
		var unrealised, net float64
		days := map[market.Timestamp]float64{}
		for _, q := range scopes {
			q.From, q.To = from, to
			h, err := firm.Query(q)
			if err != nil {
				t.Fatal(err)
			}
			r, err := tradereport.Measure(h, tradereport.Options{})
			if err != nil {
				t.Fatal(err)
			}
			unrealised += r.Unrealised.Float()
			net += r.NetPnL.Float()
			for _, d := range h.Days {
				days[d.Start] += d.PnL.Float()
			}
		}
		return fmt.Sprintf("unrealised %v, net %v, days %v", unrealised, net, days)
	}
	for from := market.Timestamp(5); from < 70; from += 10 {
		for to := from + 10; to < 80; to += 10 {
			want := sum(from, to, tradelog.Query{})
			for name, scopes := range map[string][]tradelog.Query{
				"strategies": {{Strategy: "a"}, {Strategy: "b"}, {Strategy: "c"}},
				"accounts":   {{Account: "A1"}, {Account: "A2"}},
			} {
				if got := sum(from, to, scopes...); got != want {
					t.Errorf("from %d to %d, the %s have %s, and the firm %s", from, to, name, got, want)
				}
			}
		}
	}
}

// A member samples the prices when it is asked, which is after the query has read its clock.
func TestPeriodThatEndsNowHasTheLatestPriceAndFill(t *testing.T) {
	const cent, now = market.Price(1e7), market.Timestamp(time.Hour)
	acme := market.MustListed("SIM", "ACME")
	k := tradelog.Key{Account: "A1", Strategy: "s", Instrument: acme}
	priced := func(at market.Timestamp, bid market.Price) *tradelog.Mark {
		return &tradelog.Mark{Time: at, Instrument: acme, Long: bid, Short: bid + cent}
	}
	for name, tt := range map[string]struct {
		filled, sampled market.Timestamp
		query           tradelog.Query
		want            string
	}{
		"a sample during the query":   {filled: 10, sampled: now + 5, want: "-302"},
		"a member's clock is far off": {filled: 10, sampled: 2 * now, want: "-2"},
		"the owner's mark": {
			filled: 10, sampled: now + 5, query: tradelog.Query{Current: []tradelog.Mark{*priced(0, 3800*cent)}}, want: "-201",
		},
		"the venue's clock is ahead": {
			filled: now + 9, sampled: now + 5, query: tradelog.Query{Current: []tradelog.Mark{*priced(0, 3800*cent)}}, want: "-201",
		},
		"a period that has ended": {
			filled: 10, sampled: now + 5, query: tradelog.Query{To: now, Current: []tradelog.Mark{*priced(0, 3800*cent)}}, want: "-2",
		},
	} {
		fill := tradelog.Fill{Key: k, Time: tt.filled, Qty: 100 * market.Unit, Price: 4001 * cent}
		h, err := tradelog.FirmOf(now, func(int64) int64 { return 0 }, []tradelog.Record{
			&tradelog.Books{Account: "A1", At: 1},
			&tradelog.Execution{Fill: fill, Point: tradelog.Point{Executed: 1}, At: min(now, tt.filled)},
			priced(20, 3999*cent), priced(tt.sampled, 3699*cent),
		}).Query(tt.query)
		if err != nil {
			t.Fatal(err)
		}
		r, err := tradereport.Measure(h, tradereport.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if r.NetPnL.String() != tt.want || r.Unrealised != r.NetPnL {
			t.Errorf("%s: net PnL %s and unrealised PnL %s, want %s", name, r.NetPnL, r.Unrealised, tt.want)
		}
	}
}
