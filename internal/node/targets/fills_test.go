package targets

import (
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func TestPageEndsWhenTheMissingQuantityHasTraded(t *testing.T) {
	const unit = market.Unit
	for name, c := range map[string]struct {
		reason string
		hedge  bool
		fills  []market.Qty
		pages  bool
	}{
		"all":             {"TRIPPED", false, []market.Qty{-10 * unit}, false},
		"in parts":        {"TRIPPED", false, []market.Qty{-4 * unit, -6 * unit}, false},
		"a part":          {"TRIPPED", false, []market.Qty{-9 * unit}, true},
		"all but dust":    {"TRIPPED", false, []market.Qty{-10*unit + unit/2}, false},
		"the other side":  {"TRIPPED", false, []market.Qty{10 * unit}, true},
		"and a new entry": {"TRIPPED", false, []market.Qty{-10 * unit, 10 * unit}, false},
		"a merged exit":   {"merged", false, []market.Qty{-10 * unit}, true},
		"a hedge":         {"rejected", true, []market.Qty{-10 * unit}, false},
		"a cut hedge":     {strategy.ReasonCash, true, []market.Qty{-10 * unit}, true},
	} {
		for _, sign := range []market.Qty{1, -1} {
			f, s := newFixture(), exit(strategy.TargetUnreached, c.reason)
			s.Remainder = -10 * unit * sign
			s.Exit = !c.hedge
			s.Hedge = c.hedge
			f.begin(1)("s", s)
			f.End("s", 1, Stopped)
			lot := func(market.Instrument) market.Qty { return unit }
			f.Filled(Fill{"another", "A", s.Instrument, s.Remainder}, lot)
			for _, qty := range c.fills {
				f.Filled(Fill{"s", "A", s.Instrument, qty * sign}, lot)
			}
			if got, l := len(f.Problems()) > 0, f.List("A").Unreached; got != c.pages || len(l) != 1 || l[0].Alert != c.pages {
				t.Errorf("%s, sign %d: pages is %t with the list %+v, want %t and one target", name, sign, got, l, c.pages)
			}
		}
	}
}
