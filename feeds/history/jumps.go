package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// CheckJumps returns an error that matches [ErrAmbiguous] for the first jump of a price that looks like
// a split or a change of unit, and that no action explains. used selects rows as for
// [Summary.PriceWarnings]. With Options.AcceptJumps there is no such jump.
func (s *Summary) CheckJumps(used func(series int, start market.Timestamp) bool) error {
	const accept = "if the price really moved so, set --accept-jumps"
	for n, found := range s.wrong {
		for _, w := range found {
			if w.unit && (used == nil || used(n, w.start)) {
				return w.file.errorAt(w.line, ambiguousf("in %s, %s; correct the rows, or give a lasting change to --actions as a split, "+
					"such as 1:100 for pounds that become pence; %s",
					s.Symbols[n].Symbol, w.what, accept))
			}
		}
	}
	var first *jump
	others := ""
	for n, count := 0, 0; n < len(s.jumps); n++ {
		j := &s.jumps[n]
		if used != nil && !used(j.series, j.start) {
			continue
		}
		if count++; count == 1 {
			first = j
		} else {
			others = fmt.Sprintf(" (there are %d such jumps)", count)
		}
	}
	if first == nil {
		return nil
	}
	newShares, oldShares := sharesOf(first.split)
	symbol := s.Symbols[first.series].Symbol
	return first.file.errorAt(first.line, ambiguousf("%s goes from %s to %s, which looks like a %d:%d split that no file records%s; "+
		"if it is one, set --actions to a file with the header ex_date,symbol,split and the row %s,%s,%d:%d; %s",
		symbol, first.before, first.fresh, newShares, oldShares, others, timeAt(first.date, 0).Format(time.DateOnly), symbol, newShares, oldShares, accept))
}

// jump is a gap in the prices of a series that looks like a split.
type jump struct {
	*opening
	series int
	split  int64 // see rowActions
}

// suspects returns the gaps that look like a split, and that neither an action nor an adjustment of the
// prices shows to be real.
func (y *symbolActions) suspects(series int) (out []jump) {
	if y.file.options.AcceptJumps || y.stated == SplitAdjusted || y.stated == FullyAdjusted {
		return nil
	}
	// Files in the layout of Yahoo can be raw, as its downloads were until 2017.
	adjusted := y.stated == "" && y.raw == nil && (y.layout == forAll || y.file.origin == "yfinance")
	for _, gap := range y.gaps {
		pays := func(a placedAction) bool {
			return a.time == gap.time && a.status == ActionApplies && a.dividend > a.before/10
		}
		ratio := gap.likelySplit()
		switch {
		case ratio == 0 || y.splitRows[gap.time] || slices.ContainsFunc(y.placed, pays):
		case gap.adjustedStep == 0 && adjusted, gap.adjustedStep != 0 && !isLarge(gap.adjustedStep) && !y.distrusted:
		case isLarge(gap.fall()): // otherwise only the adjusted close jumps, which is a flawed step
			out = append(out, jump{gap, series, int64(math.Round(ratio * 1e9))})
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
	calm := float64(o.high) < 1.12*float64(o.low) && distance(size, 1) > 10*o.noise()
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
