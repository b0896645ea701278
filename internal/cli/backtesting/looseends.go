package backtesting

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/util/reasons"
	"github.com/failshut/failshut/market"
)

// looseEnds is the part of the JSON output that says what a run skipped, assumed or left unfinished.
type looseEnds struct {
	LeftOpen     []openOrder       `json:"left_open"`
	Unreached    []openTarget      `json:"unreached_targets"`
	Missed       []missedTargets   `json:"missed_targets"`
	EndedSymbols []endedSymbol     `json:"ended_symbols"`
	SkippedBars  []barCases        `json:"skipped_bars"`
	AssumedStops []barCases        `json:"assumed_stops"`
	VolumeLimits []barCases        `json:"limited_by_volume"`
	Explanations map[string]string `json:"explanations"` // of each key of refused, rejected and lapsed
}

type openOrder struct {
	Symbol    string           `json:"symbol"`
	Strategy  string           `json:"strategy"`
	Side      market.Side      `json:"side"`
	Qty       market.Qty       `json:"qty"`
	Price     market.Price     `json:"price,omitzero"`
	StopPrice market.Price     `json:"stop_price,omitzero"`
	Placed    market.Timestamp `json:"placed"`
}

type openTarget struct {
	Symbol   string     `json:"symbol"`
	Strategy string     `json:"strategy"`
	Target   market.Qty `json:"target"`
	Position market.Qty `json:"position"`
}

type missedTargets struct {
	Symbol    string           `json:"symbol"`
	Strategy  string           `json:"strategy"`
	Reason    string           `json:"reason"`
	Count     int              `json:"count"`
	First     market.Timestamp `json:"first"`
	Target    market.Qty       `json:"target"` // of the first
	Remainder market.Qty       `json:"remainder"`
}

type endedSymbol struct {
	Symbol   string           `json:"symbol"`
	Last     market.Timestamp `json:"last"`
	Position market.Qty       `json:"position"`
}

type barCases struct {
	Symbol string           `json:"symbol"`
	Count  int              `json:"count"`
	First  market.Timestamp `json:"first"`
}

func looseEndsOf(run *backtest.Result) looseEnds {
	name, from := backtest.Namer(run.Contracts), &run.Loose
	cases := func(c backtest.BarCases) barCases { return barCases{name(c.Instrument), c.N, c.First} }
	l := looseEnds{
		LeftOpen: each(from.OpenOrders, func(o backtest.OpenOrder) openOrder {
			return openOrder{name(o.Instrument), o.Strategy, o.Side, o.Qty, o.Price, o.Stop, o.Placed}
		}),
		Unreached: each(from.Targets, func(t backtest.OpenTarget) openTarget {
			return openTarget{name(t.Instrument), t.Strategy, t.Target, t.Position}
		}),
		Missed: each(from.Missed, func(m backtest.MissedTargets) missedTargets {
			return missedTargets{name(m.First.Instrument), m.Strategy, m.First.Reason, m.Count, m.At, m.First.Qty, m.First.Remainder}
		}),
		EndedSymbols: each(from.Ended, func(e backtest.EndedSymbol) endedSymbol { return endedSymbol{name(e.Instrument), e.Last, e.Position} }),
		SkippedBars:  each(from.Skipped, cases), AssumedStops: each(from.Assumed, cases), VolumeLimits: each(from.Limited, cases),
		Explanations: map[string]string{},
	}
	for reason := range run.LapsedBy {
		l.Explanations[reason] = reasons.Of(reasons.Target, reason).String()
	}
	for _, counts := range []map[string]uint64{run.Refused, run.RejectedBy} {
		for reason := range counts {
			l.Explanations[reason] = reasons.Of(reasons.Order, reason).String()
		}
	}
	return l
}

// each converts a list. The result is never nil, which JSON would show as null.
func each[A, B any](list []A, convert func(A) B) []B {
	out := make([]B, len(list))
	for n, a := range list {
		out[n] = convert(a)
	}
	return out
}

// firstFew describes the first items of a list, and counts the others.
func firstFew[T any](list []T, describe func(T) string) string {
	const most = 5
	texts := each(list[:min(len(list), most)], describe)
	if more := len(list) - most; more > 0 {
		texts = append(texts, "and "+formatCount(more)+" more")
	}
	return strings.Join(texts, "; ")
}

// looseEndWarnings describes l, and the strategies that traded on one side only.
func looseEndWarnings(j *job, l *looseEnds, oneSided []backtest.OneSided) (out []string) {
	for _, o := range oneSided {
		out = append(out, fmt.Sprintf("Strategy %s traded only one side %s: it asked to buy and to sell together, and the other side failed with %s. "+
			"Remove that cause, or link the orders with strategy.IfAccepted.", o.Strategy, plural(o.Count, "time"), o.Reason))
	}
	if len(l.SkippedBars) > 0 {
		remedy := "Use shorter bars."
		if j.daily() {
			remedy = "Set --calendar if the orders came before the open, or use shorter bars."
		}
		out = append(out, "Orders skipped a bar in which they might have filled, because they were sent, replaced or cancelled after its start: "+
			j.describeCases(l.SkippedBars)+". "+remedy)
	}
	if len(l.AssumedStops) > 0 {
		out = append(out, "Stops filled in a bar that does not show whether they came before the take-profit, or after the entry: "+
			j.describeCases(l.AssumedStops)+". Shorter bars would decide that.")
	}
	if len(l.Missed) > 0 {
		out = append(out, "Targets ended unreached during the run: "+firstFew(l.Missed, func(m missedTargets) string {
			return fmt.Sprintf("%s %s (%s), first at %s", m.Symbol, plural(m.Count, "time"), m.Reason, m.First.Time().In(j.data.Zone).Format(time.DateTime+" MST"))
		})+".")
	}
	if len(l.LeftOpen) > 0 {
		out = append(out, plural(len(l.LeftOpen), "order")+" still open at the end: "+firstFew(l.LeftOpen, openOrder.describe)+".")
	}
	ordered := map[[2]string]bool{}
	for _, o := range l.LeftOpen {
		ordered[[2]string{o.Symbol, o.Strategy}] = true
	}
	if missed := slices.DeleteFunc(slices.Clone(l.Unreached), func(t openTarget) bool { return ordered[[2]string{t.Symbol, t.Strategy}] }); len(missed) > 0 {
		out = append(out, plural(len(missed), "target")+" not reached at the end: "+firstFew(missed, func(t openTarget) string {
			return fmt.Sprintf("%s %s, position %s", t.Target, t.Symbol, t.Position)
		})+".")
	}
	return out
}

// looseEndNotices describes the fills that the volume limited, and the delistings.
func looseEndNotices(j *job, l *looseEnds) (out []string) {
	if len(l.VolumeLimits) > 0 {
		out = append(out, "fills were limited to the volume of their bar: "+j.describeCases(l.VolumeLimits)+"; --ignore-volume fills orders whole")
	}
	if len(l.EndedSymbols) > 0 {
		out = append(out, "the data of "+plural(len(l.EndedSymbols), "symbol")+" ends early, so its orders were cancelled and its position was closed "+
			"at the last price, which a bankruptcy would not have paid: "+firstFew(l.EndedSymbols, func(e endedSymbol) string {
			return fmt.Sprintf("%s on %s, position %s", e.Symbol, j.barTime(e.Last), e.Position)
		}))
	}
	return out
}

func (o openOrder) describe() string {
	text := fmt.Sprintf("%s %s %s", o.Side, o.Qty, o.Symbol)
	if o.StopPrice != 0 {
		text += " stop " + o.StopPrice.String()
	}
	if o.Price != 0 {
		text += " limit " + o.Price.String()
	}
	return text
}

func (j *job) describeCases(all []barCases) string {
	return firstFew(all, func(c barCases) string {
		return fmt.Sprintf("%s %s, first on %s", c.Symbol, plural(c.Count, "time"), j.barTime(c.First))
	})
}

// barTime names the bar that starts at t.
func (j *job) barTime(t market.Timestamp) string {
	if !j.daily() {
		return t.Time().In(j.data.Zone).Format(time.DateTime + " MST")
	}
	if j.data.Zone == time.UTC && j.source.Calendar == nil { // symbols may differ in their zones, and noon has the date in all
		t += market.Timestamp(12 * time.Hour)
	}
	return t.Time().In(j.data.Zone).Format(time.DateOnly)
}
