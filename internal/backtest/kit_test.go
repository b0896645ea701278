package backtest_test

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/cross"
	"github.com/failshut/failshut/strategy/quoter"
	"github.com/failshut/failshut/strategy/sma"
	"github.com/failshut/failshut/venues/sim"
)

var start = time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)

// settings returns the settings for one of the example strategies, or for the first of more.
func settings(t testing.TB, name, params string, more ...strategy.Def) backtest.Settings {
	t.Helper()
	defs, err := strategy.Collect(append(more,
		strategy.Define("sma", sma.New), strategy.Define("cross", cross.New), strategy.Define("quoter", quoter.New))...)
	if err != nil {
		t.Fatal(err)
	}
	return backtest.Settings{Defs: defs, Strategy: name, Params: params, Latency: sim.PaperLatency}
}

// file writes lines to ACME.csv in a new directory. Its jumps are real.
func file(t testing.TB, lines ...string) backtest.Source {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ACME.csv")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return backtest.Source{Files: []string{path}, Reader: history.Options{AcceptJumps: true}}
}

const barHeader = "Date,Open,High,Low,Close,Volume"

// randomWalk writes n bars of a random walk in cents.
func randomWalk(t testing.TB, n int, interval time.Duration) backtest.Source {
	t.Helper()
	src := file(t)
	f, err := os.Create(src.Files[0])
	if err != nil {
		t.Fatal(err)
	}
	w, r, last := bufio.NewWriter(f), rand.New(rand.NewPCG(1, 2)), 100_000
	_, _ = fmt.Fprintln(w, barHeader)
	for i := range n {
		open := last
		last = max(1000, open+r.IntN(41)-20)
		_, _ = fmt.Fprintf(w, "%s,%s,%s,%s,%s,%d\n", start.Add(time.Duration(i)*interval).Format(time.RFC3339),
			cents(open), cents(max(open, last)+r.IntN(10)), cents(min(open, last)-r.IntN(10)), cents(last), 1+r.IntN(5000))
	}
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	return src
}

func cents(n int) string { return fmt.Sprintf("%d.%02d", n/100, n%100) }

// tape is an Observer that keeps the fills and marks.
type tape struct {
	fills []backtest.Fill
	marks int
	mark  func(market.Timestamp, market.Price) // may be nil
}

func (*tape) Start([]market.Contract, risk.Currencies) {}

func (p *tape) Mark(at market.Timestamp, _ int, price market.Price) {
	if p.marks++; p.mark != nil {
		p.mark(at, price)
	}
}

func (p *tape) Fill(f backtest.Fill) { p.fills = append(p.fills, f) }

// texts returns the fills as "2024-01-02T00:00 buy 1 at 10".
func (p *tape) texts() (out []string) {
	for _, f := range p.fills {
		out = append(out, fmt.Sprintf("%s %s %s at %s", f.Time.Time().UTC().Format("2006-01-02T15:04"), f.Side, f.Qty, f.Price))
	}
	return out
}

func run(t testing.TB, src backtest.Source, s backtest.Settings) (backtest.Result, *tape) {
	t.Helper()
	p := &tape{}
	if s.Observer == nil {
		s.Observer = p
	}
	result, err := backtest.Run(t.Context(), backtest.Config{Source: src, Settings: s})
	if err != nil {
		t.Fatal(err)
	}
	return result, p
}
