package history

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// Action is a split or a dividend from the columns of the prices or from [Options.Actions], or a
// gap in the prices that looks like a split.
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

// symbolActions decides which actions of one symbol apply.
type symbolActions struct {
	*actionTally
	series    *Series
	file      *file // the first of the symbol
	raw, flat bool  // a split shows in the prices; a split does not
}

// setActions sets s.Actions, in order of time.
func (s *Summary) setActions(tallies []tally, list *ActionList) error {
	if err := list.settleUnnamed(tallies); err != nil {
		return err
	}
	s.Notices = append(s.Notices, list.notices()...)
	all, pools := make([]symbolActions, len(tallies)), map[string]*dividendEvidence{}
	for n := range tallies {
		y := &all[n]
		*y = symbolActions{actionTally: &tallies[n].actions, series: &s.Symbols[n], file: tallies[n].file}
		for _, a := range y.pending {
			y.placed = append(y.placed, placedAction{listedAction: a})
		}
		y.markDuplicates()
		y.judgeSplits()
		if len(y.placed) > 0 {
			y.weighDividends(pools)
		}
	}
	for n := range all {
		y := &all[n]
		if len(y.placed) > 0 {
			y.judgeDividends(pools[y.vendor()])
		}
		s.Actions = append(s.Actions, y.actions(n)...)
		s.Actions = append(s.Actions, y.suspects(n)...)
	}
	s.Actions = append(s.Actions, list.unknown(s.Symbols)...)
	slices.SortStableFunc(s.Actions, func(a, b Action) int { return cmp.Compare(a.Time, b.Time) })
	return nil
}

// settleUnnamed takes from the first symbol the actions of unnamed files that are not its own.
func (l *ActionList) settleUnnamed(tallies []tally) error {
	if l == nil || len(tallies) < 2 {
		return nil
	}
	for _, f := range l.unnamed {
		switch slices.IndexFunc(tallies, func(t tally) bool { return upper(t.Symbol) == f.symbol }) {
		case -1:
			return &Error{File: f.name, Err: errors.New("the prices have several symbols, and the file names none; " +
				"add a symbol column, or put the symbol in the file's name")}
		case 0:
		default:
			t := &tallies[0].actions
			t.pending = slices.DeleteFunc(t.pending, func(a listedAction) bool { return a.from == f })
			t.placed = slices.DeleteFunc(t.placed, func(a placedAction) bool { return a.from == f })
		}
	}
	return nil
}

// unknown returns the actions of the symbols that have no prices.
func (l *ActionList) unknown(symbols []Series) (out []Action) {
	if l == nil {
		return nil
	}
	priced := map[market.Symbol]bool{}
	for _, y := range symbols {
		priced[upper(y.Symbol)] = true
	}
	for _, symbol := range slices.Sorted(maps.Keys(l.bySymbol)) {
		if priced[symbol] {
			continue
		}
		for _, a := range l.bySymbol[symbol] {
			out = append(out, (&placedAction{listedAction: a, status: ActionUnknownSymbol}).action(a.symbol, -1))
		}
	}
	return out
}

func (a *placedAction) action(symbol market.Symbol, series int) Action {
	out := Action{
		Symbol: symbol, Series: series, Date: time.Unix(0, a.listedAction.date).UTC(), Start: a.start, Time: a.time,
		Open: a.open, Status: a.status, Note: a.note, Doubt: a.doubt, Place: a.place(a.file),
	}
	out.Dividend, out.Close = a.dividend, a.before
	if a.split != 0 {
		out.NewShares, out.OldShares = sharesOf(a.split)
	} else if a.inside && a.status == ActionApplies { // paid on the position at the end of the bar
		out.Time, out.Close = a.time+1, a.close+a.dividend
	}
	return out
}

// actions returns the symbol's actions. Of those before one row, each starts from the price that
// the previous one leaves.
func (y *symbolActions) actions(series int) (out []Action) {
	var last Action
	for n := range y.placed {
		p := &y.placed[n]
		switch {
		case p.status != "":
		case p.file == nil:
			p.status = ActionAfterData
		case p.before == 0 && (p.split != 0 || !p.inside):
			p.status = ActionBeforeData
		default:
			p.status = ActionApplies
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

// markDuplicates orders the actions, and keeps one of those that repeat each other. Vendors' dates
// can differ by a weekend. A file of actions has priority over a column.
func (y *symbolActions) markDuplicates() {
	slices.SortStableFunc(y.placed, func(a, b placedAction) int {
		return cmp.Or(cmp.Compare(a.listedAction.date, b.listedAction.date), cmp.Compare(min(a.split, 1), min(b.split, 1)))
	})
	for n := range y.placed {
		for k := n - 1; k >= 0 && y.placed[n].listedAction.date-y.placed[k].listedAction.date <= 3*day; k-- {
			kept, extra := &y.placed[k], &y.placed[n]
			if kept.from == nil && extra.from != nil {
				kept, extra = extra, kept
			}
			equal := kept.dividend == extra.dividend && kept.split == extra.split
			repeats := kept.from != extra.from || equal && kept.listedAction.date == extra.listedAction.date
			if !repeats || (kept.split == 0) != (extra.split == 0) || kept.status != "" || extra.status != "" {
				continue
			}
			if extra.status = ActionDuplicate; !equal {
				extra.note = "the value in --actions differs, and is used"
			}
		}
	}
}

// distance measures how far apart two ratios are.
func distance(a, b float64) float64 { return math.Abs(math.Log(a / b)) }

// judgeSplits marks the splits that the prices do not show. A split whose ratio is near to 1
// follows the symbol's other splits, or else the layout, or else the open if that is clear.
func (y *symbolActions) judgeSplits() {
	layout := y.file.adjustment()
	var unclear []*placedAction
	for n := range y.placed {
		switch a := &y.placed[n]; {
		case a.split == 0 || a.status != "":
		case layout == forAll:
			a.status, a.note = ActionInPrices, noteAdjustedClose
		case a.before == 0 || !y.judgeSplit(a):
			unclear = append(unclear, a)
		}
	}
	known := y.raw || y.flat || layout != maybeRaw
	for _, a := range unclear {
		applies, note := y.raw || !known, noteNoJump
		if a.before != 0 {
			switch shown, certain := y.weighOpen(a); {
			case certain && !known:
				applies, note = shown, noteNotShown
			case !known, certain && shown != applies, isLarge(a.fall()) && isLarge(a.fall()/y.ratioAt(a.time)):
				a.doubt = y.describeMove(a) + ", which does not settle whether the prices are adjusted for it"
			}
		}
		if !applies {
			a.status, a.note = ActionInPrices, note
		}
	}
}

// weighOpen reports whether the open is nearer to the price after a split than to the price without
// one, and whether the difference is too large for chance.
func (y *symbolActions) weighOpen(a *placedAction) (shown, certain bool) {
	before := a.before
	for n := range y.placed {
		if b := &y.placed[n]; b.time == a.time && b.status == "" && b.dividend < before {
			before -= b.dividend
		}
	}
	move := float64(before) / float64(a.open)
	with, without := distance(move, y.ratioAt(a.time)), distance(move, 1)
	near, far := min(with, without), max(with, without)
	return with < without, !a.inside && far > 2*near && far*far-near*near > 9*a.noise*a.noise
}

// ratioAt returns the combined ratio of the splits before the row with the given time.
func (y *symbolActions) ratioAt(at market.Timestamp) float64 {
	ratio := 1.0
	for n := range y.placed {
		if b := &y.placed[n]; b.split != 0 && b.time == at && b.status != ActionDuplicate {
			ratio *= float64(b.split) / 1e9
		}
	}
	return ratio
}

func (y *symbolActions) describeMove(a *placedAction) string {
	return fmt.Sprintf("the price goes from %s to %s (%+.1f%%, where the split implies %+.1f%%)",
		a.before, a.open, 100/a.fall()-100, 100/y.ratioAt(a.time)-100)
}

// checkFit puts a split in doubt if the prices are far from the expected fall, and reports whether
// they fit. A larger misfit is a conflict, unless the split comes from the same file as the prices.
func (y *symbolActions) checkFit(a *placedAction, fall float64) bool {
	if !isLarge(a.fall() / fall) {
		return true
	}
	text := y.describeMove(a) + ", which fits neither this ratio nor adjusted prices"
	if a.from != nil && distance(a.fall(), fall) > math.Log(maxMisfit) {
		a.status, a.note = ActionConflict, text+"; check the ratio and the ex-date"
	} else {
		a.doubt = text
	}
	return false
}

// maxMisfit is the largest factor by which a price is taken to move on an ex-date, besides the split.
const maxMisfit = 1.45

const (
	noteAdjustedClose = "the adjusted close is used, which includes them"
	noteNoJump        = "the prices are already adjusted for splits"
	noteNotShown      = "the price on the ex-date does not show it"
)

// judgeSplit compares a split with the prices, and reports whether they settle it.
func (y *symbolActions) judgeSplit(a *placedAction) bool {
	ratio := y.ratioAt(a.time)
	shows := func(move float64) bool { return distance(move, ratio) < distance(move, 1) }
	switch {
	case !isLarge(ratio) && a.adjustedStep != 0 && a.adjustedStep != 1 && shows(a.adjustedStep):
	case !isLarge(ratio):
		return false
	case shows(a.fall()), y.moveToGap(a, ratio):
		if confirmed := a.adjustedStep != 0 && !isLarge(a.adjustedStep/ratio); !confirmed {
			y.checkFit(a, ratio)
		}
	case a.long && shows(float64(a.open)/float64(a.close)):
		a.status, a.note = ActionConflict, "it falls inside a bar, whose prices mix old and new shares; use daily bars, or --adjusted"
	case distance(a.fall(), 1/ratio) < distance(ratio, 1)/4:
		a.status, a.note = ActionConflict, fmt.Sprintf("the price goes from %s to %s, the other way; write new shares for old ones", a.before, a.open)
	default:
		if a.status, a.note = ActionInPrices, noteNotShown; y.checkFit(a, 1) {
			a.note, y.flat = noteNoJump, true
		}
		return true
	}
	y.raw = true
	return true
}

// moveToGap moves a split to a gap of its size within a week, and reports whether there is one that
// no other split has.
func (y *symbolActions) moveToGap(a *placedAction, ratio float64) bool {
	for _, gap := range y.gaps {
		apart := gap.date - a.opening.date
		if max(apart, -apart) <= week && distance(gap.fall(), ratio) < distance(ratio, 1)/4 && !y.hasSplit(gap.time) {
			a.opening, a.note = gap, "the ex-date was moved to the day on which the prices change"
			a.listedAction.date = gap.date
			return true
		}
	}
	return false
}

// hasSplit reports whether a split is recorded for the row with the given time.
func (y *symbolActions) hasSplit(at market.Timestamp) bool {
	return slices.ContainsFunc(y.placed, func(a placedAction) bool {
		return a.split != 0 && a.time == at && (a.status == "" || a.status == ActionApplies || a.status == ActionConflict)
	})
}

// suspects returns the gaps that no action explains and that look like a split.
func (y *symbolActions) suspects(series int) (out []Action) {
	for _, gap := range y.gaps {
		explained := y.hasSplit(gap.time) || slices.ContainsFunc(y.placed, func(a placedAction) bool {
			return a.time == gap.time && a.status == ActionApplies && a.dividend > gap.before/10
		})
		if ratio := gap.likelySplit(); ratio != 0 && !explained {
			own := listedAction{line: gap.line, date: gap.date, split: int64(math.Round(ratio * 1e9))}
			out = append(out, (&placedAction{listedAction: own, opening: gap, status: ActionSuspected}).action(y.series.Symbol, series))
		}
	}
	return out
}

var usualRatios = []float64{1.5, 2, 3, 4, 5, 6, 7, 8, 10, 12, 15, 20, 25, 30, 40, 50, 100}

// likelySplit returns the ratio of the split that the gap looks like, or 0. A crash or a takeover
// seldom lands on a usual ratio, and the day that follows it is far from calm.
func (o *opening) likelySplit() float64 {
	move, certain := o.fall(), o.adjustedStep != 0 && distance(o.adjustedStep, 1) > math.Log(1.45)
	if certain {
		move = o.adjustedStep
	}
	size := max(move, 1/move)
	ratio := slices.MinFunc(usualRatios, func(a, b float64) int { return cmp.Compare(distance(a, size), distance(b, size)) })
	if size > 120 {
		ratio = min(math.Round(size), maxRatio)
	}
	calm := float64(o.high) < 1.12*float64(o.low) && distance(size, 1) > 10*o.noise
	switch {
	case certain:
	case o.daysSince > 10:
		return 0
	case size >= 3.7:
	case !calm, distance(ratio, size) > 0.08*math.Log(ratio), ratio == 1.5 && (move < 1 || o.high == o.low):
		return 0
	}
	if move < 1 {
		return 1 / ratio
	}
	return ratio
}
