package strategytest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// switcher holds 90 of the instrument whose last bar closed above its open.
type switcher struct{}

func (*switcher) OnBar(c *strategy.Context, b feeds.Bar) error {
	if b.Close > b.Open {
		c.Target(b.Instrument, 90*market.Unit)
	} else if b.Close < b.Open {
		c.Target(b.Instrument, 0)
	}
	return nil
}

func TestCashAndVolumeLimitTheFills(t *testing.T) {
	const rises = "bar ACME 99 100 99 100 500\nbar BOLT 100 100 100 100 500\n"
	next := func(volume int) string {
		return fmt.Sprintf("bar ACME 100 100 100 100 %d\nbar BOLT 100 100 100 100 500\n", volume)
	}
	for name, tc := range map[string]struct {
		setup  strategytest.Setup
		script string
		want   []string
	}{
		"too little cash": {strategytest.Setup{Cash: "5000"}, rises + next(500), nil},
		"borrowed":        {strategytest.Setup{Cash: "5000", Borrow: true}, rises + next(500), []string{"ACME buy 90"}},
		"thin bar":        {strategytest.Setup{}, rises + next(40), []string{"ACME buy 40"}},
		"ignored volume":  {strategytest.Setup{IgnoreVolume: true}, rises + next(40), []string{"ACME buy 90"}},
		"no volumes":      {strategytest.Setup{}, "bar ACME 99 100 99 100 0\nbar ACME 100 100 100 100 0", []string{"ACME buy 90"}},
		"a sale pays for a purchase whose bar comes first": {
			strategytest.Setup{Cash: "10000"},
			rises + next(500) + "bar ACME 101 101 100 100 500\nbar BOLT 99 100 99 100 500\nbar BOLT 100 100 100 100 500\nbar ACME 100 100 100 100 500\n",
			[]string{"ACME buy 90", "BOLT buy 90", "ACME sell 90"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			tc.setup.Symbols, tc.setup.Bars = []string{"ACME", "BOLT"}, time.Second
			w := strategytest.New(t, failshut.World(), strategy.Define("switcher", func() *switcher { return &switcher{} }), tc.setup)
			w.Feed(strategytest.Lines(tc.script))
			var fills []string
			for _, line := range w.Outcome().Journal {
				if words := strings.Fields(line); strings.HasPrefix(line, "order fill ") {
					fills = append(fills, words[3]+" "+words[4]+" "+words[9])
				}
			}
			if !slices.Equal(fills, tc.want) {
				t.Errorf("fills are %q, want %q", fills, tc.want)
			}
		})
	}
}
