package daemon_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// pnlViews compares every view of the PnL and the equity of account A1 with the venue's ledger.
type pnlViews struct {
	*rollout
	marks       map[market.Instrument][2]market.Price // of a long and a short position
	start, dawn market.Notional                       // the ledger's equity before the first trade, and at the start of the day
}

func (v *pnlViews) sum(a, b market.Notional) market.Notional {
	n, err := a.Add(b)
	if err != nil {
		v.t.Fatal(err)
	}
	return n
}

// ledger returns the venue's cash plus its positions at the prices that would close them.
func (v *pnlViews) ledger() (equity market.Notional) {
	add := func(price market.Price, qty market.Qty) {
		value, _ := market.Worth(price, qty, market.One, false)
		equity = v.sum(equity, value)
	}
	for _, b := range v.Exchange.State().Balances {
		if b.Asset == "USD" {
			equity = v.sum(equity, b.Total)
			continue
		}
		qty, _ := market.ParseQty(b.Total.String())
		for i, sides := range v.marks {
			if string(i.Symbol()) == b.Asset {
				add(sides[0], max(0, qty))
				add(sides[1], min(0, qty))
			}
		}
	}
	return equity
}

// tradeAt moves the market to a bid, with a spread of one cent.
func (v *pnlViews) tradeAt(i market.Instrument, bid market.Price) {
	v.move(i, bid)
	v.marks[i] = [2]market.Price{bid, bid + cent}
	v.Pass(2 * time.Second)
}

func (v *pnlViews) get(p *nodetest.Process, path string, into any) {
	v.t.Helper()
	status, body := v.request(p, "GET", path, "")
	if err := json.Unmarshal([]byte(body), into); err != nil || status != http.StatusOK {
		v.t.Fatalf("%s: status %d, %v: %s", path, status, err, body)
	}
}

// expectAgreement asks every member without letting time pass. wantDay is the day's PnL by hand.
func (v *pnlViews) expectAgreement(when, wantDay string) {
	v.t.Helper()
	equity := v.ledger()
	total, _ := equity.Sub(v.start)
	day, _ := equity.Sub(v.dawn)
	check := func(view string, got, want any) {
		v.t.Helper()
		if fmt.Sprint(got) != fmt.Sprint(want) {
			v.t.Errorf("%s: %s is %v, want %v", when, view, got, want)
		}
	}
	check("the ledger's PnL of the day", day, wantDay)

	metrics, _ := v.owner().Metrics().Snapshot()
	var gauges []float64
	for _, s := range metrics.Select("failshut_pnl", "account", "A1") {
		gauges = append(gauges, s.Value)
	}
	check("the metric failshut_pnl", gauges, []float64{day.Float()})

	var positions api.Positions // also the console's net PnL
	v.get(v.owner(), "positions", &positions)
	check("the equity of positions", positions.Accounts[0].Equity, equity)
	var net, unrealised market.Notional
	for _, own := range positions.Totals {
		net = v.sum(net, *own.Net)
		unrealised = v.sum(unrealised, *own.Unrealised)
		check("the report of "+*own.Strategy, v.reportNow(v.owner(), "strategy="+*own.Strategy).NetPnL, own.Net)
	}
	check("the net PnL of positions", net, total)

	for _, p := range v.Running() {
		var firm api.Firm // account list, and the console's day PnL
		v.get(p, "firm", &firm)
		check("the day PnL at "+p.ID, firm.Accounts[0].DayPnL, day)
		_, sentStatus := v.request(p, "GET", "status", "")
		_, sentFirm := v.request(p, "GET", "firm", "")
		summary, _ := command.StatusSummary([]byte(sentStatus), []byte(sentFirm))
		if cents := fmt.Sprintf("%.2f", day.Float()); !slices.Contains(strings.Fields(string(summary)), cents) {
			v.t.Errorf("%s: the status at %s lacks the day PnL %s:\n%s", when, p.ID, cents, summary)
		}
		whole, today := v.reportNow(p, ""), v.reportNow(p, "from=today")
		check("the report at "+p.ID, []any{whole.Cash, whole.NetPnL, whole.Unrealised}, []any{v.start, total, unrealised})
		check("today's report at "+p.ID, []any{today.Cash, today.NetPnL}, []any{v.dawn, day})
		var rows market.Notional
		for _, d := range today.Days {
			rows = v.sum(rows, d.PnL)
		}
		check("the sum of today's rows at "+p.ID, rows, day)
		if strings.Contains(whole.text+today.text, "no recorded price") {
			v.t.Errorf("%s: %s lacks a price:\n%s", when, p.ID, today.text)
		}
	}
}

func TestEveryViewOfPnLAndEquityEqualsTheLedger(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &rollout{t: t, Broker: nodetest.NewAlpaca(t, 2, 3), a: stock(0), b: stock(1), manual: nodetest.NewManual()}
		other := nodetest.NewManual()
		r.edits = map[string][]string{}
		for _, id := range threeMembers {
			r.edits[id] = []string{
				"{name: s, use: once}", "{use: other}",
				"max_position_value: 5000, max_daily_loss: 100", "max_position_value: 20000, max_daily_loss: 1000, short_sales: true",
				"kind: alpaca,", "kind: alpaca, fees: {maker: 0.1%, taker: 0.1%},",
			}
		}
		cash, _ := market.NotionalOf(25_000, 0)
		r.Exchange.Deposit("USD", cash)
		r.Exchange.SetFees(market.Fees{Maker: market.Percent / 10, Taker: market.Percent / 10}, "")
		r.Cluster = nodetest.New(t, nodetest.Setup{
			Members: threeMembers, Venues: []nodetest.Venue{r.Broker}, Alerts: true, File: r.file,
			Defs: func(*nodetest.Process) []strategy.Def { return []strategy.Def{r.manual.Def(), other.Named("other")} },
		})
		// The market closes at 23:59:30 and opens again at 00:01:30. The loss day starts at midnight.
		until := func(d time.Duration) { r.Pass(time.Until(wednesday.Add(d))) }
		r.SetHours(wednesday.Add(-150*time.Second), wednesday.Add(-30*time.Second), 4*time.Minute)
		until(-140 * time.Second)
		for _, id := range threeMembers {
			r.Start(id)
		}
		r.awaitOpen()
		v := &pnlViews{rollout: r, marks: map[market.Instrument][2]market.Price{}}
		v.tradeAt(r.a, 100*dollar)
		v.tradeAt(r.b, 100*dollar)
		v.start = v.ledger()
		v.dawn = v.start

		const short = "holds -20, gtc buy 20 stop 117.87" // Alpaca shows a buy stop with a limit 2.5% higher
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.a, 30*share) })
		other.Do(r.Cluster, func(c *strategy.Context) { c.Sell(r.b, 20*share, strategy.StopLoss(115*dollar)) })
		r.expect(r.a, "holds 30")
		r.expect(r.b, short)
		v.tradeAt(r.a, 97*dollar)
		v.tradeAt(r.b, 101*dollar)
		v.expectAgreement("long and short", "-115.5003") // 30 × -3.01 and 20 × -1.01, less 3.0003 and 2

		other.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.a, 10*share) })
		r.expect(r.a, "holds 40")
		v.tradeAt(r.a, 98*dollar)
		v.expectAgreement("two strategies in one stock", "-76.5704") // 30 × 1 and 10 × 0.99, less 0.9701

		until(-25 * time.Second)
		r.ShowQuote(r.a.Symbol(), 90*dollar, 9001*cent)
		r.Pass(2 * time.Second)
		v.expectAgreement("after the close", "-76.5704")
		v.dawn = v.ledger()
		until(10 * time.Second)
		v.expectAgreement("at night", "0")
		r.deploy(r.edits[n1], r.owner().ID)
		v.expectAgreement("after a restart at night", "0")

		until(95 * time.Second)
		v.tradeAt(r.a, 99*dollar)
		v.tradeAt(r.b, 104*dollar)
		v.expectAgreement("the next morning", "-20") // 40 × 1 and 20 × -3

		owner := r.owner().ID
		r.Kill(owner)
		r.Start(owner)
		r.awaitOpen()
		r.Pass(5 * time.Second)
		other.Do(r.Cluster, func(c *strategy.Context) { c.Sell(r.a, 5*share) })
		r.expect(r.a, "holds 35")
		r.expect(r.b, short)
		v.tradeAt(r.a, 102*dollar)
		v.expectAgreement("after a crash", "84.505") // 35 × 3, less 0.495

		r.ShowQuote(r.b.Symbol(), 95*dollar, 110*dollar)
		r.Pass(2 * time.Second)
		v.marks[r.b] = [2]market.Price{104 * dollar, 10_401 * cent} // the last mark stands
		v.expectAgreement("in a wide market", "84.505")
	})
}

func TestReportValuesAnOpenPositionAtTheCurrentPrice(t *testing.T) {
	tier.Long(t)
	for name, tt := range map[string]struct {
		alpaca   bool
		qty      market.Qty
		from, to market.Price // bids; the ask is one tick higher
		fee      market.Rate
		want     string
	}{
		"a stock":           {alpaca: true, qty: 100 * share, from: 40 * dollar, to: 3699 * cent, want: "-302"},
		"a coin with a fee": {qty: 10 * share, from: 101 * dollar, to: 90 * dollar, fee: market.Percent / 10, want: "-111.1101"},
	} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, tt.alpaca, []string{n1}, func(r *rollout) {
				r.move(r.a, 104*dollar) // frees the limit
				r.expect(r.a, "holds 0")
				r.Exchange.SetFees(market.Fees{Maker: tt.fee, Taker: tt.fee}, "")
				cash, _ := market.NotionalOf(25_000, 0)
				r.Exchange.Deposit("USD", cash)
				r.move(r.b, tt.from)
				r.Pass(2 * time.Minute)
				before := r.reportNow(r.owner(), "from=today").Cash
				r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, tt.qty) })
				r.expect(r.b, "holds "+tt.qty.String())
				r.move(r.b, tt.to)
				r.Pass(20 * time.Second)
				got := r.reportNow(r.owner(), "from=today&strategy=manual")
				if got.NetPnL.String() != tt.want || strings.Contains(got.text, "no recorded price") {
					t.Errorf("net PnL %s, want %s:\n%s", got.NetPnL, tt.want, got.text)
				}
				if after := r.reportNow(r.owner(), "from=today").Cash; after != before {
					t.Errorf("the starting equity has changed from %s to %s", before, after)
				}
			})
		})
	}
}
