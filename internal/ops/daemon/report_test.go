package daemon_test

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/cli/backtesting"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/tradereport"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/venuetest"
)

// liveReport is what `failshut report` gives.
type liveReport struct {
	Complete             bool
	Fills                int
	RoundTrips           int `json:"round_trips"`
	Fees, Realised, Cash market.Notional
	NetPnL               market.Notional `json:"net_pnl"`
	Unrealised           market.Notional
	Days                 []struct{ PnL market.Notional }
	CashSource           string `json:"cash_source"`
	Slippage             struct{ Amount *market.Notional }
	NotTrading           time.Duration `json:"not_trading_ns"`
	Outages              []struct{ Reason string }
	Lapses               []struct {
		Strategy, Reason string
		Count            int
	}

	AssetFees []tradereport.AssetFees `json:"asset_fees"`

	text   string
	trades []map[string]string
}

// reportOf is reportNow, once the market and the orders have settled.
func (r *rollout) reportOf(p *nodetest.Process, query string) liveReport {
	r.t.Helper()
	r.Pass(3 * time.Second)
	return r.reportNow(p, query)
}

// historyOf returns the function that asks a member through its admin API.
func (r *rollout) historyOf(p *nodetest.Process, query string) func() (*api.History, error) {
	return func() (h *api.History, _ error) {
		status, body := r.request(p, "GET", "history?equity=true&"+query, "")
		if status != http.StatusOK {
			return nil, fmt.Errorf("status %d: %.300s", status, body)
		}
		return h, json.Unmarshal([]byte(body), &h)
	}
}

// reportNow returns a member's report without letting time pass.
func (r *rollout) reportNow(p *nodetest.Process, query string) (got liveReport) {
	r.t.Helper()
	trades := filepath.Join(r.t.TempDir(), "trades.csv")
	out, _, err := backtesting.Live(backtesting.LiveOptions{Trades: trades, Fetch: r.historyOf(p, query)})
	if err != nil {
		r.t.Fatal(err)
	}
	text, _ := json.Marshal(out.JSON)
	if err := json.Unmarshal(text, &got); err != nil {
		r.t.Fatal(err)
	}
	got.text = out.Text
	content, _ := os.ReadFile(trades)
	rows, err := csv.NewReader(strings.NewReader(string(content))).ReadAll()
	if err != nil {
		r.t.Fatal(err)
	}
	for _, cells := range rows[1:] {
		row := map[string]string{}
		for n, name := range rows[0] {
			row[name] = cells[n]
		}
		got.trades = append(got.trades, row)
	}
	return got
}

// columns returns some cells of each trade, separated by spaces.
func (l liveReport) columns(names ...string) (rows []string) {
	for _, trade := range l.trades {
		var cells []string
		for _, name := range names {
			cells = append(cells, trade[name])
		}
		rows = append(rows, strings.TrimSpace(strings.Join(cells, " ")))
	}
	return rows
}

// expectBooks compares a report with the owner's positions.
func (r *rollout) expectBooks(got liveReport) {
	r.t.Helper()
	books, _, err := r.owner().Admin.Positions(control.PositionsQuery{})
	if err != nil {
		r.t.Fatal(err)
	}
	var fees, realised market.Notional
	for _, p := range books.Positions {
		fees, _ = fees.Add(*p.Fees)
		realised, _ = realised.Add(*p.Realised)
	}
	if got.Fees != fees || got.Realised != realised {
		r.t.Errorf("fees %s and realised PnL %s, want the books' %s and %s", got.Fees, got.Realised, fees, realised)
	}
}

func expectRows(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("trades:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestReportEqualsLedgerAndBooksAcrossAFailover(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.Exchange.SetFees(market.Fees{Maker: market.Percent / 10, Taker: market.Percent / 10}, "")
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, 5*share, strategy.StopLoss(98*dollar)) })
		r.expect(r.b, "holds 5, gtc sell 5 stop 98")
		r.Pass(time.Minute)
		middle := time.Now().UTC().Format(time.RFC3339Nano)
		r.failOver()
		r.move(r.b, 97*dollar)
		r.expect(r.b, "holds 0")
		r.move(r.a, 105*dollar)
		r.expect(r.a, "holds 0")
		r.ShowQuote(r.b.Symbol(), 9690*cent, 9691*cent) // the venue's ask stays at 97.01
		r.Pass(2 * time.Second)
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, 2*share) })
		r.expect(r.b, "holds 2")
		r.move(r.b, 99*dollar)
		r.Pass(2 * time.Second)
		r.flatten("*/*/*")
		r.expect(r.b, "holds 0")

		var ledger []string
		for _, f := range r.Exchange.State().Fills {
			ledger = append(ledger, fmt.Sprint(f.Order.Symbol, " ", f.Order.Side, " ", f.Qty, " ", f.Price, " ", f.Fee))
		}
		for _, p := range r.Running() {
			got := r.reportOf(p, "")
			expectRows(t, got.columns("symbol", "side", "qty", "price", "fee"), ledger...)
			expectRows(t, got.columns("strategy", "cause", "price", "reference", "slippage", "round_trip_pnl"),
				"s signal 100.1 100.1 0",
				"manual signal 100.1 100.1 0",
				"manual stop 97 98 5 -16.4855",  // 5 × (97 − 100.1), less 0.5005 and 0.485
				"s take_profit 105 105 0 47.95", // 10 × (105 − 100.1), less 1.05
				"manual signal 97.01 96.91 0.2",
				"manual operator 99 99 0 3.58798", // 2 × (99 − 97.01), less 0.19402 and 0.198
			)
			r.expectBooks(got)
			sums := fmt.Sprint(got.Complete, got.Fills, got.RoundTrips, got.Realised, got.Fees, got.NetPnL, got.Slippage.Amount)
			if want := "true 6 3 37.48 2.42752 35.05248 5.2"; sums != want || got.CashSource != "accounts" {
				t.Errorf("%s: %s, want %s on the account's equity:\n%s", p.ID, sums, want, got.text)
			}
			if !strings.Contains(got.text, "NO_OWNER") || got.NotTrading < time.Second {
				t.Errorf("%s: the failover is not among the times without trading:\n%s", p.ID, got.text)
			}
		}

		whole := r.reportOf(r.owner(), "")
		first := r.reportOf(r.owner(), "until="+middle)
		second := r.reportOf(r.owner(), "from="+middle)
		sum, _ := first.NetPnL.Add(second.NetPnL)
		carried, _ := first.Cash.Add(first.NetPnL)
		if sum != whole.NetPnL || first.Cash != whole.Cash || second.Cash != carried || second.Realised != whole.Realised {
			t.Errorf("two periods do not add up to the whole:\n%s\n%s\n%s", first.text, second.text, whole.text)
		}
		own := r.reportOf(r.owner(), "strategy=s&account=A1&from=today")
		expectRows(t, own.columns("cause", "position"), "signal 10", "take_profit 0")
	})
}

func TestReportHasTheFillOfAMomentAgo(t *testing.T) {
	withRollout(t, false, threeMembers, func(r *rollout) {
		for n := 1; n <= 4; n++ { // at several points of the history's interval
			r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, share) })
			r.expect(r.b, fmt.Sprint("holds ", n))
			if got := r.reportNow(r.Process("n3"), "strategy=manual"); got.Fills != n {
				t.Fatalf("want %d fills:\n%s", n, got.text)
			}
		}
		r.flatten("A1/*/*")
		got := r.reportNow(r.Process("n3"), "")
		if got.Fills != 7 {
			t.Errorf("want five purchases and two sales:\n%s", got.text)
		}
		r.expectBooks(got)
	})
}

func TestReportBooksFeesInCoinsWithoutCountingThemAsFills(t *testing.T) {
	withRollout(t, false, []string{n1}, func(r *rollout) {
		r.Exchange.SetFees(market.Fees{Maker: market.Percent / 10, Taker: market.Percent / 10}, venuetest.FeeInReceived)
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, 1234*milli) })
		r.expect(r.b, "holds 1.232766")
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Target(r.b, 0) })
		r.expect(r.b, "holds 0.000766")
		got := r.reportOf(r.owner(), "strategy=manual")
		expectRows(t, got.columns("origin", "qty", "position"),
			"venue 1.234 1.234", "coin_fee 0.001234 1.232766", "venue 1.232 0.000766")
		if got.Fills != 2 || got.RoundTrips != 1 {
			t.Errorf("want 2 fills and 1 round trip:\n%s", got.text)
		}
		r.expectBooks(r.reportOf(r.owner(), ""))
	})
}

func TestReportMarksTheFeesThatTheNodeEstimated(t *testing.T) {
	withRollout(t, false, threeMembers, func(r *rollout) {
		for n, asset := range []string{"", "UNTRADED"} {
			r.Exchange.SetFees(market.Fees{Maker: market.Percent / 10, Taker: market.Percent / 10}, asset)
			r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, share) })
			r.expect(r.b, fmt.Sprint("holds ", n+1))
		}
		r.failOver()
		got := r.reportOf(r.owner(), "strategy=manual")
		expectRows(t, got.columns("origin", "note"), "venue", "venue estimated fee")
		if !strings.Contains(got.text, "estimated for 1 fill") {
			t.Errorf("the summary does not mark the fee:\n%s", got.text)
		}
	})
}

func TestReportKeepsFeesInOtherAssets(t *testing.T) {
	withRollout(t, false, threeMembers, func(r *rollout) {
		for n, asset := range []string{"", "UNTRADED", "UNTRADED", r.Exchange.Listings()[0].Base} {
			r.Exchange.SetFees(market.Fees{Maker: market.Percent / 10, Taker: market.Percent / 10}, asset)
			r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, share) })
			r.expect(r.b, fmt.Sprint("holds ", n+1))
		}
		fills := r.Exchange.State().Fills[2:] // after the entry of s, and the fee in the quote asset
		want := []string{"venue"}
		for _, f := range fills {
			want = append(want, fmt.Sprint("venue ", f.Fee, " ", f.FeeAsset))
		}
		untraded, _ := fills[0].Fee.Add(fills[1].Fee)
		sums := fmt.Sprintf("[{%s %s 1 0} {UNTRADED %s 2 2}]", fills[2].FeeAsset, fills[2].Fee, untraded)
		r.Pass(3 * time.Second)
		r.failOver()
		for _, p := range r.Running() {
			got := r.reportOf(p, "strategy=manual")
			rows := slices.DeleteFunc(got.columns("origin", "fee_amount", "fee_asset"), func(s string) bool { return s == "coin_fee" })
			expectRows(t, rows, want...)
			if fmt.Sprint(got.AssetFees) != sums {
				t.Errorf("%s: fees by asset %v, want %s", p.ID, got.AssetFees, sums)
			}
			charged := fmt.Sprintf("the venue charged %s UNTRADED in fees for 2 fills", untraded)
			if text := strings.Join(strings.Fields(got.text), " "); !strings.Contains(text, charged) || strings.Contains(text, "did not confirm") {
				t.Errorf("%s: want %q, and no unconfirmed fee:\n%s", p.ID, charged, got.text)
			}
		}
	})
}

func TestReportFollowsRenamedAndRemovedStrategies(t *testing.T) {
	withRollout(t, false, []string{n1}, func(r *rollout) {
		r.deploy(announced, n1)
		for _, query := range []string{"", "strategy=s", "strategy=s-v2"} {
			expectRows(t, r.reportOf(r.owner(), query).columns("strategy", "qty"), "s-v2 10")
		}
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, share) })
		r.expect(r.b, "holds 1")
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Sell(r.b, share) })
		r.expect(r.b, "holds 0")
		r.deploy(append([]string{", {use: manual}", ""}, announced...), n1)
		expectRows(t, r.reportOf(r.owner(), "strategy=manual").columns("side"), "buy", "sell")

		for query, want := range map[string]string{
			"strategy=manul": `strategy \"manul\" is not configured`, "account=A9": `account \"A9\" is not configured`,
			"from=2190-01-01": "is in the future", "from=today&until=today": "must be before --until",
			"from=soon": "want a date such as", "symbol=SAA": "unknown query parameter",
		} {
			if status, body := r.request(r.owner(), "GET", "history?"+query, ""); status/100 != 4 || !strings.Contains(body, want) {
				t.Errorf("%s: %d %s, want %q", query, status, body, want)
			}
		}
		if got := r.reportOf(r.owner(), "until=1999-01-01"); len(got.trades) > 0 {
			t.Errorf("before the history:\n%s", got.text)
		}
	})
}

func TestReportNamesTheReasonOfALapsedEntry(t *testing.T) {
	withLaggard(t, 1, func(r *laggard) {
		r.onTrade = func(c *strategy.Context) { c.Buy(stock(0), 10*share) }
		r.lateDip(100*dollar, nil)
		r.Pass(30 * time.Second)
		got := (&rollout{Cluster: r.Cluster, t: t}).reportOf(r.node(), "")
		if fmt.Sprint(got.Lapses) != "[{laggard late 1}]" || !strings.Contains(got.text, "No trades in this period") {
			t.Errorf("want one late entry and no trades:\n%s", got.text)
		}
		r.expect(stock(0), time.Second, "holds 0")
	})
}
