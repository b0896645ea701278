package sma_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/sma"
	"github.com/failshut/failshut/strategy/strategytest"
)

func harness(t *testing.T, symbols ...string) *strategytest.W {
	t.Helper()
	setup := strategytest.Setup{Params: "{fast: 1, slow: 2, qty: 5}", Symbols: symbols, Bars: time.Second}
	return strategytest.New(t, failshut.World(), strategy.Define("sma", sma.New), setup)
}

// fills returns the instrument, side, quantity and price of each fill.
func fills(o strategy.Outcome) (out []string) {
	for _, line := range o.Journal {
		if w := strings.Fields(line); strings.HasPrefix(line, "order fill ") {
			out = append(out, strings.Join([]string{w[3], w[4], w[9], w[10]}, " "))
		}
	}
	return out
}

func TestOrdersFillAtTheNextOpen(t *testing.T) {
	w := harness(t, "ACME", "BOLT")
	w.Feed(strategytest.Lines(`
		bar ACME 10 10 10 10 500
		bar BOLT 50 50 50 50 500
		bar ACME 10 11 10 11 500 # rises: buy
		bar BOLT 50 50 49 49 500
		bar ACME 14 14 11 11 500 # the averages are equal: hold
		bar BOLT 49 52 49 52 500 # rises: buy
		bar ACME 12 12 9 9 500   # falls: sell
		bar BOLT 51 53 51 53 500
		bar ACME 8 8 8 8 500`))
	want := []string{"ACME buy 5 14", "BOLT buy 5 51", "ACME sell 5 8"}
	if o := w.Outcome(); !slices.Equal(fills(o), want) {
		t.Errorf("fills are %q, want %q\n%s", fills(o), want, strings.Join(o.Journal, "\n"))
	}
}

func TestTradesOnBarsBuiltFromTrades(t *testing.T) {
	w := harness(t)
	w.Feed(strategytest.Lines("trade ACME 100 1", "wait 1s", "trade ACME 101 1", "wait 1s", "quote ACME 100 9 102 9"))
	w.ExpectOrder(strategytest.Buy("ACME", "5"))
	w.ExpectNoMore()
}

func TestCrashesDuplicateNoOrder(t *testing.T) {
	w := harness(t)
	w.Feed(strategytest.Lines("bar ACME 10 10 10 10 1", "bar ACME 11 11 11 11 1", "bar ACME 12 12 12 12 1", "bar ACME 13 13 13 13 1"))
	w.CrashEach(strategytest.Crashes{})
}

func TestWaitsForTheSlowAverage(t *testing.T) {
	h := strategytest.Handle(t, &sma.SMA{Fast: 1, Slow: 3, Qty: market.Unit})
	if e := h.Tell("bar ACME 10 10 10 10 1", "bar ACME 11 11 11 11 1"); len(e.Placed) != 0 {
		t.Errorf("placed %v after two bars, want nothing", e.Placed)
	}
	if e := h.Tell("bar ACME 12 12 12 12 1"); len(e.Placed) != 1 || e.Placed[0].Side != market.Buy {
		t.Errorf("the third bar gave %+v, want one buy", e)
	}
}

func TestValidateRejectsBadParameters(t *testing.T) {
	for _, s := range []*sma.SMA{{Fast: 0, Slow: 2, Qty: 1}, {Fast: 2, Slow: 2, Qty: 1}, {Fast: 1, Slow: 2}} {
		if s.Validate() == nil {
			t.Errorf("%+v is accepted", s)
		}
	}
}
