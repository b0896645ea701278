package daemon_test

import (
	"io"
	"log/slog"
	"math"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/datadir"
	"github.com/failshut/failshut/internal/ops/venuecheck"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/venuetest"
)

// expectCheck runs `venue check` on the node's directory. It requires that the check passes, sends
// no order, and has a step that starts with each of want. It returns the steps, one a line.
func (r *trader) expectCheck(want ...string) string {
	r.t.Helper()
	file, _ := r.load(r.text)
	sent := len(r.Exchange.Received())
	report, err := venuecheck.Run(r.t.Context(), file, venuecheck.Options{
		Data: r.Dir(n1), Log: slog.New(slog.DiscardHandler), Feeds: true, Dial: r.Network(n1).Dial,
	})
	r.must(err)
	got := "\n"
	for _, s := range report.Checks {
		got += s.Check + ": " + s.Result + ": " + s.Detail + "\n"
	}
	if !report.OK || len(r.Exchange.Received()) > sent {
		r.t.Errorf("the check failed or sent an order:%s", got)
	}
	for _, step := range want {
		if !strings.Contains(got, "\n"+step) {
			r.t.Errorf("no step starts with %q:%s", step, got)
		}
	}
	return got
}

// stopOnDisk kills the node, and copies its journal from memory to its directory.
func (r *trader) stopOnDisk() {
	r.Kill(n1)
	r.Pass(time.Minute)
	disk, dir := r.Disk(n1), filepath.Join(r.Dir(n1), "journal")
	r.must(os.MkdirAll(dir, 0o700))
	names, err := disk.List("journal")
	r.must(err)
	for _, name := range names {
		f, err := disk.OpenRead(path.Join("journal", name))
		r.must(err)
		content, err := io.ReadAll(io.NewSectionReader(f, 0, math.MaxInt64))
		r.must(err)
		r.must(os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
}

func (r *trader) buyByHand(i market.Instrument, qty market.Qty) {
	r.must(r.Move(i.Symbol(), 100*dollar))
	_, err := r.Exchange.PlaceManual(venuetest.OrderRequest{
		ClientID: "own", Symbol: i.Symbol(), Side: market.Buy, Type: market.Limit, TIF: market.GTC,
		Qty: qty, Price: 101 * dollar,
	})
	r.must(err)
}

func TestVenueCheckWarnsOfUnusableAlpacaAccount(t *testing.T) {
	withStocks(t, 2, func(r *trader) {
		r.Alpaca.SetAccountID("own")
		r.Alpaca.SetTradingBlocked(true)
		r.buyByHand(stock(0), 3*share)
		got := r.expectCheck(
			`account: warning: "own" cannot trade: trading_blocked is set`, "cash: warning: -300",
			"holdings: warning: 3 SAA; SAA is 3 at the venue and 0 in the journal", "short sales: warning",
			"permission: ok", "instrument SAA: ok",
		)
		if strings.Contains(got, "tick 0,") {
			r.t.Errorf("the terms that Alpaca does not state are shown:%s", got)
		}
	})
}

func TestVenueCheckWarnsOfBinanceKeyThatMayNotTrade(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.expectCheck("permission: ok", `account: ok: "1"`, "cash: ok: 10000 USDT", "holdings: ok")
		r.Gateway.Intercept((&keyFault{failure: nodetest.RefuseKey}).judge)
		r.expectCheck("permission: warning: the key may not trade")
	})
}

func TestVenueCheckReadsQuotesAndPastBars(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.AddPastTrade(stock(0).Symbol(), time.Now().Add(-3*time.Hour), 100*dollar, 10)
		r.expectCheck("quotes main: ok: SAA 99.9 to 100.1", "past bars main: ok: 1 hourly bars of SAA")

		lock, err := datadir.Acquire(r.Dir(n1), n1, time.Now())
		r.must(err)
		r.expectCheck("quotes main: skipped")
		r.must(lock.Release())

		r.Pass(time.Minute)
		r.start() // it takes the login's one connection
		r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
			if q.Kind == nodetest.PastBars {
				t.Failure = nodetest.RefuseKey
			}
			return t
		})
		got := r.expectCheck("quotes main: warning: no quote of SAA within 5s", "past bars main: warning")
		if !strings.Contains(got, "connection limit") {
			r.t.Errorf("the feed's error is missing:%s", got)
		}
	})
}

func TestVenueCheckComparesWithTheJournal(t *testing.T) {
	for name, tc := range map[string]struct {
		with func(*testing.T, int, func(*trader), ...string)
		held market.Instrument
	}{"Alpaca": {withStocks, stock(0)}, "Binance": {withCoins, coin(0)}} {
		t.Run(name, func(t *testing.T) {
			tc.with(t, 1, func(r *trader) {
				r.start()
				r.do(func(c *strategy.Context) { c.Buy(tc.held, 5*share, strategy.StopLoss(9703*cent)) })
				r.expect(tc.held, soon, stoppedFive)
				r.stopOnDisk()
				r.expectCheck("holdings: ok: 5 SAA", "open orders: ok: 10")

				two, err := market.NotionalOf(2, 0)
				r.must(err)
				r.Exchange.Deposit("SAA", two)
				got := r.expectCheck("holdings: warning")
				if !strings.Contains(got, "is 7 at the venue and 5 in the journal") {
					r.t.Errorf("the difference is missing:%s", got)
				}
				if r.Alpaca != nil {
					r.Alpaca.SetAccountID("other")
					r.expectCheck("journal: warning: the journal belongs to the test alpaca account")
				}
			})
		})
	}
}
