package backtesting

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/internal/util/reasons"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// byCount returns the keys of m, the most frequent first.
func byCount(m map[string]uint64) []string {
	return slices.SortedFunc(maps.Keys(m), func(a, b string) int { return cmp.Or(cmp.Compare(m[b], m[a]), cmp.Compare(a, b)) })
}

// whyNoTrades returns the most likely cause of a run without fills.
func whyNoTrades(j *job, run backtest.Result) string {
	switch report := j.data.Report; {
	case report != nil && report.NeverLive():
		return "no order book was ever live (in sync with the feed), so the recording has no tradable prices"
	case j.neverLive:
		return "no order book was ever live (in sync with the feed)"
	case len(run.Failures) > 0 && run.Intents == 0:
		return failedBeforeAnOrder(run.Failures[0])
	case run.Outside.Given > 0 && run.Outside.InPeriod == 0 && run.Intents == 0:
		return fmt.Sprintf("no message falls within the period of the prices, %s to %s; check the times in --messages and --series",
			formatTime(run.Start), formatTime(run.End))
	case len(run.Unpublished) > 0 && run.Intents == 0:
		return "no strategy of the run published a signal on " + strings.Join(run.Unpublished, ", ") +
			"; run the subscriber with its publisher, by listing both in --config"
	case len(run.Deaf) > 0 && run.Intents == 0:
		return missingHandler(j, run)
	case lacksCash(run):
		return tooLittleCash(j, run)
	case run.Orders > 0:
		return unfilledOrders(run)
	case len(run.Refused) > 0 && len(run.RejectedBy) > 0:
		return "the venue rejected every order that reached it (" + strings.Join(byCount(run.RejectedBy), ", ") + ")"
	case len(run.Refused) > 0:
		return "no order passed the pre-trade checks (" + strings.Join(byCount(run.Refused), ", ") + ")"
	case len(run.RejectedBy) > 0:
		return "the venue rejected every order (" + strings.Join(byCount(run.RejectedBy), ", ") + ")"
	case len(run.Failures) > 0:
		return failedBeforeAnOrder(run.Failures[0])
	case len(run.LapsedBy) > 0:
		return "the strategy's targets expired before an order could be sent (" + strings.Join(byCount(run.LapsedBy), ", ") + ")"
	case run.Remainders > 0 && j.settings.Config != nil:
		return "the strategy's target positions are smaller than the smallest order"
	case run.Remainders > 0:
		return "the strategy's target positions are smaller than one lot"
	case run.Intents > 0:
		return "the data ended before the strategy's orders reached the venue"
	}
	text := fmt.Sprintf("the strategy requested no orders in %s; check that its parameters and warm-up period fit the data",
		describeRows(run.Rows, string(j.data.Kind)))
	if j.data.Kind != history.Bars && strategy.NeedsOf(j.settings.Defs.Params(j.settings.Strategy)).Bars {
		text += fmt.Sprintf(", which spans %v, or shorten its bars with --bars", run.End.Time().Sub(run.Start.Time()).Round(time.Second))
	}
	if hint := missingMessages(run); hint != "" {
		text += "; it also " + hint
	}
	return text
}

// lacksCash reports whether the cash has refused every order of a run without fills that could fill.
func lacksCash(run backtest.Result) bool {
	return run.Fills == 0 && run.RejectedBy[backtest.ReasonCash] > 0
}

func tooLittleCash(j *job, run backtest.Result) string {
	remedy := "raise --cash, trade less, or allow leverage with --borrow"
	if slices.ContainsFunc(run.Contracts, func(c market.Contract) bool { return c.Multiplier != market.One }) {
		remedy = "set --margin for futures, " + remedy
	}
	return fmt.Sprintf("the cash of %s could not pay for any order; %s", formatMoney(j.cash), remedy)
}

func failedBeforeAnOrder(f backtest.StrategyFailure) string {
	if f.Child != "" || f.Call != "" {
		return f.Subject() + " failed"
	}
	return "the strategy failed before it placed an order"
}

// missingMessages returns advice if a strategy accepts messages and the run has none.
func missingMessages(run backtest.Result) string {
	if len(run.Outside.Topics) == 0 || run.Outside.Given > 0 {
		return ""
	}
	return "got no messages on " + strings.Join(run.Outside.Topics, ", ") + "; give it some with --messages or --series"
}

func unfilledOrders(run backtest.Result) string {
	var outcomes []string
	if run.Unfilled > 0 {
		outcomes = append(outcomes, wasOrWere(run.Unfilled)+" cancelled or expired")
	}
	if run.Open > 0 {
		outcomes = append(outcomes, wasOrWere(run.Open)+" still open when the data ended")
	}
	return "the venue accepted " + plural(run.Orders, "order") + ", but " + cmp.Or(strings.Join(outcomes, " and "), "none was filled")
}

func missingHandler(j *job, run backtest.Result) string {
	kind := string(j.data.Kind)
	text := fmt.Sprintf("strategy %s has no handler for the %s in this data", strings.Join(run.Deaf, ", "), kind)
	if hint := missingMessages(run); hint != "" {
		return text + ", and " + hint
	}
	if j.data.Kind == history.Quotes {
		text += "; implement OnQuote or OnBar"
	}
	return text + " (a protoactor-go actor selects its data with protostrategy.Needs)"
}

func wasOrWere(n uint64) string {
	if n == 1 {
		return "1 was"
	}
	return formatCount(n) + " were"
}

// orderWarnings lists, by reason, the requests that did not become orders.
func orderWarnings(j *job, run backtest.Result) (out []string) {
	for _, group := range []struct {
		noun, verb string
		kind       reasons.Kind
		counts     map[string]uint64
	}{
		{"order", "refused", reasons.Order, run.Refused},
		{"order", "rejected by the venue", reasons.Order, run.RejectedBy},
		{"target", "expired while blocked", reasons.Target, run.LapsedBy},
	} {
		for _, reason := range byCount(group.counts) {
			text := fmt.Sprintf("%s %s: %s", plural(group.counts[reason], group.noun), group.verb, reason)
			if why := explainRefusal(group.kind, reason, run); why != "" {
				text += " (" + why + ")"
			}
			out = append(out, text+".")
		}
	}
	if run.Repeated > 0 {
		out = append(out, plural(run.Repeated, "order")+" not sent: the idempotency key was already used (a key of Once covers all symbols).")
	}
	if run.Remainders > 0 && costsOf(&j.settings).InCoins {
		out = append(out, plural(run.Remainders, "target")+" missed by less than an order can trade, which is normal with fees in coins.")
	} else if run.Remainders > 0 {
		least, fix := "one lot", "--lot"
		if j.settings.Config != nil {
			least, fix = "the smallest order", "the instrument's lot, min_qty and min_value in the config file"
		}
		out = append(out, fmt.Sprintf("%s missed by less than %s; check the quantity and %s.", plural(run.Remainders, "target"), least, fix))
	}
	if len(run.Deaf) > 0 && run.Intents > 0 {
		out = append(out, "Not every strategy saw prices: "+missingHandler(j, run)+".")
	}
	return out
}

// explainRefusal combines the general meaning of a reason with the text of its first case.
func explainRefusal(kind reasons.Kind, reason string, run backtest.Result) string {
	row := reasons.Of(kind, reason)
	hint, first := row.String(), run.Details[reason]
	switch code := risk.Code(reason); {
	case (code == risk.CodeReduceOnly || code == risk.CodeShut || code == risk.CodeTripped) && slices.ContainsFunc(run.Trips, isLossTrip):
		return "a loss limit had tripped, so " + row.Meaning + "; " + reasons.Of(reasons.Order, string(risk.CodeDailyLoss)).Action
	case code == risk.CodeStalePrice: // its text has the state of the feed, not the price's age
		return hint
	case code == risk.CodeReduceOnly: // its text compares the order with the position, not with a limit
		return hint
	}
	if _, rest, found := strings.Cut(first, reason); found {
		first = strings.TrimLeft(rest, ": ")
	}
	if hint == "" || first == "" {
		return hint + first
	}
	if strings.HasPrefix(first, "in ") { // a scope
		return hint + "; the first " + first
	}
	return hint + "; the first: " + first
}

var lossLimits = map[risk.Code]string{risk.CodeDailyLoss: "daily loss", risk.CodeDrawdown: "drawdown"}

func isLossTrip(t backtest.Trip) bool {
	limit, _ := t.Loss()
	return limit != ""
}

// describeTrips has one sentence for each kill switch. A loss limit gets one for all its trips.
func describeTrips(trips []backtest.Trip) (out []string) {
	for n, t := range trips {
		limit, amounts := t.Loss()
		if limit == "" {
			out = append(out, fmt.Sprintf("A kill switch set %s to %s at %s (%s) and stayed active to the end.", t.Scope, t.Mode, formatTime(t.Time), t.Reason))
			continue
		}
		same := func(other backtest.Trip) bool {
			code, _ := other.Loss()
			return code == limit && other.Scope == t.Scope
		}
		if slices.ContainsFunc(trips[:n], same) {
			continue
		}
		when := "at"
		if count := len(slices.DeleteFunc(slices.Clone(trips), func(o backtest.Trip) bool { return !same(o) })); count > 1 {
			when = plural(count, "time") + ", first at"
		}
		out = append(out, fmt.Sprintf("The %s limit tripped %s %s (loss %s). Account %s could only reduce positions for the rest of that trading day.",
			lossLimits[limit], when, formatTime(t.Time), amounts, t.Scope.Account))
	}
	return out
}

func runWarnings(run backtest.Result) []string {
	out := describeTrips(run.Trips)
	for _, f := range run.Failures {
		first, _ := market.ParseTimestamp(f.FirstTime) // it is the String form of a Timestamp
		where := formatTime(first)
		if f.FirstPanic != "" {
			where += " in " + f.FirstPanic
		}
		who, count := f.Subject(), plural(f.Count, "time")
		if f.Call != "" {
			count = "(" + plural(f.Count, "call") + ")"
		}
		out = append(out, fmt.Sprintf("%s failed %s, first at %s: %s", strings.ToUpper(who[:1])+who[1:], count, where, f.FirstError))
	}
	if slices.ContainsFunc(run.Failures, func(f backtest.StrategyFailure) bool { return f.Child == "" && f.Call == "" }) {
		out = append(out, "A restart resets a strategy's fields, such as its indicators, so failures change the result.")
	}
	return out
}

func equityWarnings(j *job, f performance.Figures) []string {
	switch {
	case f.MaxLeverage == nil:
		date, _ := j.dayOf(f.DepletedAt)
		return []string{"Equity fell to zero or below on " + date.String() + ". The run has no margin call and went on; a real account would have been closed out."}
	case *f.MaxLeverage > 1 && j.settings.Cash.IsZero():
		return []string{fmt.Sprintf("Positions reached %.2f times equity. The result includes no cost of borrowing.", *f.MaxLeverage)}
	}
	return nil
}
