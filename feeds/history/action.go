package history

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// Action is a split or a dividend from the columns of the prices, from their adjusted close or from
// [Options.Actions], or a gap in the prices that looks like a split.
type Action struct {
	Symbol market.Symbol
	Series int       // index into Summary.Symbols, or -1 with ActionUnknownSymbol
	Date   time.Time // the ex-date, at midnight UTC
	// The action takes effect before the first row of its symbol whose Row.Time is at least Time.
	// Start is when the row with the ex-date begins. Both are 0 if there is no such row.
	Start, Time market.Timestamp
	// CorporateAction holds either a split or a dividend, for the shares that the prices refer to.
	// Its Instrument is zero.
	market.CorporateAction
	Open   market.Price // the first price after the action; 0 if there is none
	Status ActionStatus
	Note   string // the reason for Status, or what was assumed; may be empty
	Doubt  string // why the prices leave Status in doubt; empty if they do not
	Place  string // such as "actions.csv, line 14"
}

// ActionStatus says whether an [Action] has yet to be applied to the prices' holders.
type ActionStatus string

// The values of Action.Status. Only ActionApplies calls for a change of positions or cash.
const (
	ActionApplies       ActionStatus = "applied"
	ActionInPrices      ActionStatus = "in_prices" // the prices are already adjusted for it
	ActionDuplicate     ActionStatus = "duplicate"
	ActionBeforeData    ActionStatus = "before_data" // on or before the day of the first row
	ActionAfterData     ActionStatus = "after_data"
	ActionUnknownSymbol ActionStatus = "unknown_symbol"
	ActionConflict      ActionStatus = "conflict"  // the prices contradict it
	ActionSuspected     ActionStatus = "suspected" // no file records it
)

// Basis says which later actions a price or a dividend is adjusted for. If it is empty, it is inferred.
type Basis string

// The values of Options.PriceBasis and Options.DividendBasis.
const (
	Raw           Basis = "raw"            // as traded or paid
	SplitAdjusted Basis = "split-adjusted" // for the shares after all splits
	FullyAdjusted Basis = "adjusted"       // for splits and dividends; only prices can be
)

// maxUnusedActions bounds how many actions a Summary lists of symbols without prices, and about how
// many before and after the prices.
const maxUnusedActions = 10_000

// symbolActions decides which actions of one symbol apply.
type symbolActions struct {
	*actionTally
	series *Series
	file   *file // the first of the symbol
	layout adjustment
	stated Basis   // of the prices
	beyond float64 // the combined ratio of the splits after those in placed

	raw, flat *placedAction             // a split that shows in the prices, and one that does not; or nil
	splitRows map[market.Timestamp]bool // the rows whose gap may hold a split
	cancelled []*opening                // the rows at which a split applies because a dividend offsets it
	confirmed bool                      // the adjusted close has confirmed a dividend as listed
	misscaled bool                      // the prices fall on the ex-dates, but by other amounts
	evidence  *dividendEvidence         // shared by the symbols of a vendor; nil without actions

	paysListed bool        // a file or a column lists dividends, so none is derived
	distrusted bool        // the adjusted close has too many flaws
	badSteps   []flawedRow // of the adjusted close
}

// setActions sets s.Actions, in order of time.
func (s *Summary) setActions(tallies []tally, o Options) error {
	if err := o.Actions.settleUnnamed(tallies); err != nil {
		return err
	}
	unknown, omitted := o.Actions.unknown(s.Symbols)
	all, placed, steps := make([]symbolActions, len(tallies)), 0, 0
	for n := range tallies {
		t, y := &tallies[n], &all[n]
		if t.actions.err != nil {
			return t.actions.err
		}
		*y = symbolActions{actionTally: &t.actions, series: &s.Symbols[n], file: t.file, layout: t.file.adjustment(), stated: o.PriceBasis}
		y.closeDay()
		omitted += y.placeOutside(max(4, min(1000, maxUnusedActions/len(tallies))))
		y.deriveSplits()
		if placed += len(y.placed); !y.paysListed {
			steps += len(y.factors.plateaus)
		}
	}
	judgeActions(all)
	s.Actions = slices.Grow(s.Actions, placed+steps+len(unknown))
	unlisted, example := 0, market.Symbol("")
	for n := range all {
		y := &all[n]
		y.deriveDividends()
		if count := y.unlistedDividends(); count > 0 {
			unlisted, example = unlisted+count, cmp.Or(example, y.series.Symbol)
		}
		s.Actions = y.appendActions(s.Actions, n)
		for _, j := range y.suspects(n) {
			own := listedAction{line: uint32(j.line), date: j.date, split: j.split}
			s.Actions = append(s.Actions, (&placedAction{listedAction: own, opening: j.opening, status: ActionSuspected}).action(y.series.Symbol, n))
			s.jumps = append(s.jumps, j)
		}
		s.badSteps = append(s.badSteps, y.badSteps...)
		tallies[n].actions, all[n] = actionTally{}, symbolActions{} // frees them while s.Actions fills
	}
	s.Actions = append(s.Actions, unknown...)
	slices.SortStableFunc(s.Actions, func(a, b Action) int { return cmp.Compare(a.Time, b.Time) })
	s.Notices = slices.Concat(s.Notices, o.Actions.notices(), s.describeBadSteps())
	if unlisted > 0 {
		s.Notices = append(s.Notices, fmt.Sprintf("dividends that only the adjusted close shows were not paid, because their symbol has listed ones: "+
			"%d, the first for %s; list all of a symbol's dividends, or none", unlisted, example))
	}
	if omitted > 0 {
		s.Notices = append(s.Notices, fmt.Sprintf("--actions has %d further actions of symbols or dates without prices, which the other notices do not count", omitted))
	}
	if len(s.Actions) == len(unknown) && o.DividendBasis != "" {
		s.Notices = append(s.Notices, "the stated basis has no effect, because no file has a split or dividend of these symbols")
	}
	return nil
}

// judgeActions decides first on splits, then on the amounts of dividends, and then on whether the
// prices include those. Each step uses what the previous one found for all symbols.
func judgeActions(all []symbolActions) {
	scores, pools := map[*actionFile]float64{}, map[string]*dividendEvidence{}
	var judged []*symbolActions
	for n := range all {
		if y := &all[n]; len(y.placed) > 0 {
			vendor := y.vendor()
			y.evidence = cmp.Or(pools[vendor], &dividendEvidence{})
			pools[vendor], judged = y.evidence, append(judged, y)
			y.markDuplicates()
			y.judgeSplits()
			y.weighBasis(scores)
		}
	}
	for _, y := range judged {
		if y.layout != forAll || y.stated != "" {
			y.convertDividends(scores)
		}
		y.settleOverlaps()
		y.weighDividends(y.evidence)
	}
	for _, y := range judged {
		y.judgeDividends(y.evidence)
	}
}

// placeOutside places at most limit actions on each side of the prices, the nearest ones, and returns
// the number of the rest. Of those only the later splits matter, for the amounts of dividends.
func (y *symbolActions) placeOutside(limit int) (omitted int) {
	before, after := y.earlier[max(0, len(y.earlier)-limit):], y.pending[:min(len(y.pending), limit)]
	y.placed = slices.Grow(y.placed, len(before)+len(after))
	for _, a := range before {
		y.placed = append(y.placed, placedAction{listedAction: a, opening: y.first})
	}
	y.beyond = 1
	none, lastSplit := &opening{}, int64(math.MinInt64)
	for n, a := range y.pending {
		if n < len(after) {
			y.placed = append(y.placed, placedAction{listedAction: a, opening: none})
		} else if a.split != 0 && a.date > lastSplit+dateSlack {
			y.beyond *= float64(a.split) / 1e9
		}
		if a.split != 0 {
			lastSplit = a.date
		}
	}
	return len(y.earlier) + len(y.pending) - len(before) - len(after)
}

func (a *placedAction) action(symbol market.Symbol, series int) Action {
	out := Action{
		Symbol: symbol, Series: series, Date: time.Unix(0, a.listedAction.date).UTC(), Start: a.start, Time: a.time,
		Open: a.fresh, Status: a.status, Note: a.note, Doubt: a.doubt, Place: a.place(a.file),
	}
	out.Dividend, out.Close = a.dividend, a.before
	if a.split != 0 {
		out.NewShares, out.OldShares = sharesOf(a.split)
	} else if a.inside && a.status == ActionApplies { // paid on the position at the end of the bar
		out.Time, out.Close = a.time+1, a.close+a.dividend
	}
	return out
}

// appendActions appends the symbol's actions. Of those before one row, each starts from the price that
// the previous one leaves.
func (y *symbolActions) appendActions(out []Action, series int) []Action {
	var last Action
	for n := range y.placed {
		p := &y.placed[n]
		switch {
		case p.status != "":
		case p.file == nil:
			p.status, p.note = ActionAfterData, ""
		case p.before == 0 && (p.split != 0 || !p.inside):
			p.status, p.note = ActionBeforeData, ""
		default:
			p.status = ActionApplies
		}
		if p.before == 0 && p.status != ActionApplies {
			p.doubt = ""
		}
		a := p.action(y.series.Symbol, series)
		if a.Status == ActionApplies {
			if last.Status != "" && last.Time == a.Time {
				a.Close = last.Price(last.Close)
			}
			if a.Dividend >= a.Close {
				a.Status, a.Note = ActionConflict, fmt.Sprintf("it is not less than the previous close of %s; check its currency and unit", a.Close)
			}
			last = a
		}
		out = append(out, a)
	}
	return out
}

// dateSlack is how far vendors' dates of one action can differ: by a weekend.
const dateSlack = 3 * day

const noteOverridden = "the value in --actions differs, and is used"

// byDateAndKind puts the dividends of a date before its splits.
func byDateAndKind(a, b placedAction) int {
	return cmp.Or(cmp.Compare(a.listedAction.date, b.listedAction.date), cmp.Compare(min(a.split, 1), min(b.split, 1)))
}

// markDuplicates orders the actions, and keeps one of those that repeat each other. A file of actions
// has priority over a column. Dividends of different amounts are left to settleOverlaps.
func (y *symbolActions) markDuplicates() {
	slices.SortStableFunc(y.placed, byDateAndKind)
	from := 0
	for n := range y.placed {
		for y.placed[n].listedAction.date-y.placed[from].listedAction.date > dateSlack {
			from++
		}
		for k := from; k < n && y.placed[n].status == ""; k++ {
			kept, extra := &y.placed[k], &y.placed[n]
			if kept.from == nil && extra.from != nil {
				kept, extra = extra, kept
			}
			equal := kept.dividend == extra.dividend && kept.split == extra.split
			repeats := kept.from != extra.from || equal && kept.listedAction.date == extra.listedAction.date
			if !repeats || kept.dividend != extra.dividend || kept.status != "" || extra.status != "" {
				continue
			}
			if extra.status = ActionDuplicate; !equal {
				extra.note = noteOverridden
			}
		}
	}
}

// runsBackward yields the runs of actions that belong with the last of the run, latest first.
func (y *symbolActions) runsBackward(together func(a, last *placedAction) bool) iter.Seq[[]placedAction] {
	return func(yield func([]placedAction) bool) {
		for end := len(y.placed); end > 0; {
			start := end - 1
			for start > 0 && together(&y.placed[start-1], &y.placed[end-1]) {
				start--
			}
			if !yield(y.placed[start:end]) {
				return
			}
			end = start
		}
	}
}

// rowsBackward yields the actions of each row, latest first.
func (y *symbolActions) rowsBackward() iter.Seq[[]placedAction] {
	return y.runsBackward(func(a, last *placedAction) bool { return a.opening == last.opening })
}
