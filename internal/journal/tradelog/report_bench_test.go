//go:build unix

package tradelog_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/cli"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/tradereport"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// flipper trades on every bar, which is the least work that a backtest can do for a fill.
type flipper struct{ bars int }

func (s *flipper) OnBar(c *strategy.Context, b feeds.Bar) error {
	if s.bars++; s.bars%2 == 1 {
		c.Buy(b.Instrument, market.Unit)
	} else {
		c.Sell(b.Instrument, market.Unit)
	}
	return nil
}

func benchMinute(n int) time.Time { return time.Date(2024, time.January, 1, 0, n, 0, 0, time.UTC) }

func benchPrice(n int) market.Price { return market.Price(10_000+n*7%101) * 1e7 }

// BenchmarkReport runs `failshut report` from a member's files to the HTML report and the trades
// file, and `failshut backtest` with the same outputs and as many fills.
func BenchmarkReport(b *testing.B) {
	for _, run := range []struct {
		name string
		args func(*testing.B, int) []string
	}{{"report", serveFills}, {"backtest", writeBars}} {
		for _, fills := range []int{10_000, 100_000, 1_000_000} {
			b.Run(fmt.Sprintf("%s/fills=%d", run.name, fills), func(b *testing.B) {
				dir := b.TempDir()
				args := append(run.args(b, fills), "--cash", "100000", "--output", "json", "--quiet",
					"--report", filepath.Join(dir, "report.html"), "--trades", filepath.Join(dir, "trades.csv"))
				x := cli.Extensions{Strategies: []strategy.Def{strategy.Define("flipper", func() *flipper { return &flipper{} })}}
				before := cpuSeconds(b)
				for b.Loop() {
					var out bytes.Buffer
					var result struct{ Fills int }
					status := cli.Run(args, &out, os.Stderr, command.Assets{}, x)
					if err := json.Unmarshal(out.Bytes(), &result); status != 0 || result.Fills != fills {
						b.Fatalf("exit status %d, %v, %d fills: %.500s", status, err, result.Fills, &out)
					}
				}
				b.ReportMetric((cpuSeconds(b)-before)/float64(b.N), "cpu-s/op")
			})
		}
	}
}

func cpuSeconds(b *testing.B) float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

func writeBars(b *testing.B, fills int) []string {
	text := []byte("time,open,high,low,close,volume\n")
	for n := range fills + 1 { // an order fills in the next bar
		text = fmt.Appendf(text, "%s,%s,%[2]s,%[2]s,%[2]s,1000\n", benchMinute(n).Format(time.RFC3339), benchPrice(n))
	}
	name := filepath.Join(b.TempDir(), "ACME.csv")
	if err := os.WriteFile(name, text, 0o600); err != nil {
		b.Fatal(err)
	}
	return []string{"backtest", name, "--strategy", "flipper", "--fee", "0.01%"}
}

// serveFills writes a history and serves it on loopback, with the steps of the admin API's route.
func serveFills(b *testing.B, fills int) []string {
	dir := b.TempDir()
	key := tradelog.Key{Account: "A1", Strategy: "flipper", Instrument: market.MustListed("SIM", "ACME")}
	contract := tradelog.Contract{Currency: "USD", Multiplier: market.One, Lot: market.Unit}
	err := tradelog.WriteFills(dir, contract, fills, func(n int) tradelog.Fill {
		price := benchPrice(n)
		return tradelog.Fill{
			Key: key, Time: market.StampOf(benchMinute(n)), Order: market.ClOrdID(fmt.Sprintf("10A%013d", n)),
			Exec: fmt.Sprintf("E%09d", n), Qty: market.Qty(1-n%2*2) * market.Unit, Price: price,
			Fee: market.NotionalFromWords(0, 1e7), Cause: "signal", Bid: price - 1e7, Ask: price + 1e7,
		}
	})
	if err != nil {
		b.Fatal(err)
	}
	now, days := market.StampOf(benchMinute(fills)), orders.Calendar{Zone: time.UTC}
	store := tradelog.NewStore(tradelog.Config{FS: journal.OS(), Dir: dir, Now: func() int64 { return int64(now) }})
	firm := tradelog.Firm{Now: now, Day: days.Begun, Ask: func(r tradelog.Request) []tradelog.Part {
		return []tradelog.Part{tradelog.ReadAll(r, store.Read)}
	}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		h, err := firm.Query(tradelog.Query{})
		if err != nil {
			b.Error(err)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(api.History{
			Schema: api.HistorySchema, Zone: "UTC", Days: tradereport.FirmDays(days).Between(h.From, h.To), Packed: h.Pack(),
		})
	}))
	b.Cleanup(server.Close)
	return []string{"report", "--addr", server.URL, "--timeout", "5m"}
}
