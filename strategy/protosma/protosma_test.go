package protosma_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/protosma"
	"github.com/failshut/failshut/strategy/sma"
	"github.com/failshut/failshut/strategy/strategytest"
)

func harness(t *testing.T, def strategy.Def) *strategytest.W {
	t.Helper()
	setup := strategytest.Setup{
		Params: "{fast: 1, slow: 2, qty: 5}", Symbols: []string{"ACME", "BOLT"}, Bars: time.Second,
	}
	w := strategytest.New(t, failshut.World(), def, setup)
	w.Feed(strategytest.Lines(`
		bar ACME 10 10 10 10 1
		bar BOLT 50 50 50 50 1
		bar ACME 10 11 10 11 1 # rises: buy
		bar BOLT 50 50 49 49 1
		bar ACME 14 14 11 11 1 # the averages are equal: hold
		bar BOLT 49 52 49 52 1 # rises: buy
		bar ACME 12 12 9 9 1   # falls: sell
		bar BOLT 51 53 51 53 1
		bar ACME 8 8 8 8 1`))
	return w
}

func fills(w *strategytest.W) []string {
	return slices.DeleteFunc(slices.Clone(w.Outcome().Journal), func(line string) bool {
		return !strings.HasPrefix(line, "order fill ")
	})
}

func TestFillsEqualThoseOfTheNativeStrategy(t *testing.T) {
	got, want := fills(harness(t, protosma.Define("sma"))), fills(harness(t, strategy.Define("sma", sma.New)))
	if len(got) != 3 || !slices.Equal(got, want) {
		t.Errorf("fills are %q, want the three of %q", got, want)
	}
}

func TestEachCrashEndsLikeAPause(t *testing.T) {
	harness(t, protosma.Define("sma")).CrashEach(strategytest.Crashes{Compare: true})
}
