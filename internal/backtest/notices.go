package backtest

import (
	"fmt"
	"slices"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// checkPrices refuses the ambiguous jumps that the run plays, as warm-up too, and adds warnings about
// its other wrong prices. traded is indexed by series.
func (d *Data) checkPrices(r *runner, traded []bool) error {
	played := func(series int, start market.Timestamp) bool {
		return traded[series] && (r.settings.Until == 0 || start < r.settings.Until)
	}
	r.result.Warnings = append(r.result.Warnings, d.summary.PriceWarnings(played)...)
	return d.summary.CheckJumps(played)
}

// warnQuotesOnly adds a warning for each strategy that needs bars or trades and gets them for only
// some of its symbols, because the others have only quotes. instruments is indexed by series.
func (d *Data) warnQuotesOnly(r *runner, instruments []market.Instrument) error {
	quoted := map[market.Instrument]bool{}
	for n, y := range d.summary.Symbols {
		quoted[instruments[n]] = y.Kind == history.Quotes
	}
	for i := range r.plan.Strategies {
		p := &r.plan.Strategies[i]
		missed := slices.DeleteFunc(instrumentsOf(p.Contracts), func(i market.Instrument) bool { return !quoted[i] })
		if len(missed) == 0 || p.Bars.Mid || slices.Contains(r.result.Deaf, p.Name) || needsOnlySignals(r.plan, p) {
			continue
		}
		switch needs, err := needsOf(p); {
		case err != nil:
			return err
		case needs.Bars:
			r.result.Warnings = append(r.result.Warnings, fmt.Sprintf("Strategy %s got no bars for %s: bars are built from quotes "+
				"only if no symbol has bars or trades. Backtest the files of quotes separately.", p.Name, r.names(missed)))
		case !needs.Quotes && !needs.Depths:
			r.result.Warnings = append(r.result.Warnings, fmt.Sprintf("Strategy %s got no prices for %s, for which the data has "+
				"only quotes. Implement OnQuote, or use files of bars or trades.", p.Name, r.names(missed)))
		}
	}
	return nil
}

// delayingLimits are the limits that can hold a queued target until a later bar.
var delayingLimits = []struct {
	code risk.Code
	name string
}{
	{risk.CodeOpenOrders, "max_open_orders"},
	{risk.CodeRepeatExecution, "max_repeat_executions"},
	{risk.CodeLiveValue, "max_live_notional"},
	{risk.CodeNotionalLimit, "max_long_notional or max_short_notional"},
	{risk.CodeGrossLimit, "max_gross"},
	{risk.CodeCredit, "credit"},
}

func (t *tally) noteHeld(_, reason string) {
	if t.heldBy == nil {
		t.heldBy = map[string]uint64{}
	}
	t.held = reason
	t.heldBy[reason]++
}

// noteQueues adds to the result what delayed or reduced the strategies' queued targets.
func (r *runner) noteQueues() {
	if n := r.tally.heldBy[strategy.ReasonCash]; n > 0 {
		r.result.Notices = append(r.result.Notices, fmt.Sprintf("purchases by weight that were reduced to the strategy's cash: %d", n))
	}
	if h, ok := r.channel.(*historyChannel); !ok || h.data.Kind != history.Bars {
		return
	}
	for _, l := range delayingLimits {
		if r.tally.heldBy[string(l.code)] > 0 {
			r.result.Warnings = append(r.result.Warnings, fmt.Sprintf("Targets waited for the limit %s, so some may have filled at a later "+
				"open. On bars, an order counts against the limits until the next bar ends. Raise the limit in the node file.", l.name))
		}
	}
}
