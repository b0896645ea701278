package daemon_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
)

func (l liveReport) says(text string) bool {
	return strings.Contains(strings.Join(strings.Fields(l.text), " "), text)
}

func TestReportFromNowIsEmpty(t *testing.T) {
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.move(r.a, 102*dollar)
		r.Pass(30 * time.Second)
		for _, p := range r.Running() {
			whole := r.reportNow(p, "")
			equity, _ := whole.Cash.Add(whole.NetPnL)
			for _, query := range []string{"from=now", "from=now&strategy=s", "from=now&until=2190-01-01"} {
				got := r.reportNow(p, query)
				if !got.NetPnL.IsZero() || got.Cash != equity || got.Unrealised.String() != "19" { // 10 × (102 − 100.1)
					t.Errorf("%s, %s: want no PnL on an equity of %s:\n%s", p.ID, query, equity, got.text)
				}
				if got.says("Old prices") || got.says("sampled") {
					t.Errorf("%s, %s: want no notice about prices:\n%s", p.ID, query, got.text)
				}
			}
		}
	})
}

func TestReportNamesTheOldPriceAtALimit(t *testing.T) {
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.move(r.a, 102*dollar)
		r.Pass(30 * time.Second)
		middle := time.Now().UTC().Format(time.RFC3339Nano)
		r.move(r.a, 103*dollar)
		r.Pass(5 * time.Second)
		for _, p := range r.Running() {
			whole, first, second := r.reportNow(p, ""), r.reportNow(p, "until="+middle), r.reportNow(p, "from="+middle)
			bought, _ := time.Parse(time.RFC3339, whole.trades[0]["time"])
			price := " of the period values " + string(r.a.Symbol()) + " at its price of " + bought.Format(time.DateTime)
			if !first.says("end"+price) || !second.says("start"+price) || second.says("the end of the period") {
				t.Errorf("%s: want %q at the common limit:\n%s\n%s", p.ID, price, first.text, second.text)
			}
			if whole.says("Old prices") || !whole.says("the real drawdown may be larger") {
				t.Errorf("%s: want current prices and a sampled drawdown:\n%s", p.ID, whole.text)
			}
			if sum, _ := first.NetPnL.Add(second.NetPnL); sum != whole.NetPnL {
				t.Errorf("%s: the periods add up to %s, want %s", p.ID, sum, whole.NetPnL)
			}
		}
	})
}

func TestReportKeepsTheEquityWhileTheFeedIsStale(t *testing.T) {
	tier.Long(t)
	withRollout(t, true, threeMembers, func(r *rollout) {
		cash, _ := market.NotionalOf(25_000, 0)
		r.Exchange.Deposit("USD", cash)
		r.move(r.a, 102*dollar)
		r.Pass(2 * time.Minute)
		want := r.reportNow(r.owner(), "")
		r.Disconnect(nodetest.MarketData, time.Hour)
		r.Pass(40 * time.Second)
		if _, body := r.request(r.owner(), "GET", "positions", ""); !strings.Contains(body, "equity_unknown") {
			t.Fatalf("positions has an equity without a feed: %s", body)
		}
		for _, p := range r.Running() {
			for _, query := range []string{"", "strategy=s"} {
				got := r.reportNow(p, query)
				if got.CashSource != "accounts" || got.Cash != want.Cash || got.NetPnL != want.NetPnL ||
					!got.says("Old prices: the end of the period") {
					t.Errorf("%s, %q: want a PnL of %s on %s, at an old price:\n%s", p.ID, query, want.NetPnL, want.Cash, got.text)
				}
			}
		}
	})
}
