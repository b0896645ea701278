package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/failshut/failshut/market"
)

// This file derives splits and dividends from an adjusted close. Its ratio to the close, the factor,
// is constant between two ex-dates, except for the rounding of the columns.

const noteDerived = "the amounts and dates were derived from the adjusted close"

// significance is the relative error of a number with six significant digits. It also covers the
// 32-bit arithmetic of Yahoo.
const significance = 5e-6

// plateau is a sequence of days that can all have one factor.
type plateau struct {
	*opening                 // of its first day
	least, most float64      // bounds of the factor
	lowest      market.Price // of its closes
	days        int32
	split       impliedSplit // at its first day
}

// impliedSplit is the split that a step of the factor holds.
type impliedSplit struct {
	ratio float64 // 0 if there is none
	alone bool    // it explains the whole step
}

func (p *plateau) factor() float64 { return (p.least + p.most) / 2 }

// join extends p by next, and reports whether their factors allow that.
func (p *plateau) join(next *plateau) bool {
	if next.least > p.most || next.most < p.least {
		return false
	}
	p.least, p.most = max(p.least, next.least), min(p.most, next.most)
	p.lowest, p.days = min(p.lowest, next.lowest), p.days+next.days
	return true
}

// factorTally divides the days of one symbol into plateaus.
type factorTally struct {
	plateaus []plateau
	// The largest power of ten, at most 1, that divides every value of the column so far.
	adjustedUnit, closeUnit market.Price
}

// add takes the closes of a day, and returns the plateau that the day begins, or nil. Both columns
// are taken as rounded to the decimals of the adjusted close, and to at least two.
func (f *factorTally) add(adjusted, closing market.Price) *plateau {
	f.adjustedUnit, f.closeUnit = unitOf(adjusted, f.adjustedUnit), unitOf(closing, f.closeUnit)
	perClose := 1 / float64(closing)
	factor := float64(adjusted) * perClose
	rounding := float64(min(f.adjustedUnit, cent))/2*(1+factor)*perClose + factor*significance
	today := plateau{least: factor - rounding, most: factor + rounding, lowest: closing, days: 1}
	if n := len(f.plateaus); n > 0 && f.plateaus[n-1].join(&today) {
		return nil
	}
	f.plateaus = append(f.plateaus, today)
	return &f.plateaus[len(f.plateaus)-1]
}

// unitOf returns the largest power of ten that divides p and unit, which is 0 for 1.
func unitOf(p, unit market.Price) market.Price {
	for unit = cmp.Or(unit, 1e9); p%unit != 0; {
		unit /= 10
	}
	return unit
}

// loosen allows each column the rounding that its own decimals permit, if the factor falls by a
// small step somewhere. No action does that.
func (f *factorTally) loosen() {
	falls := false
	for n := 1; n < len(f.plateaus); n++ {
		step := f.plateaus[n].factor() / f.plateaus[n-1].factor()
		falls = falls || step < 1 && !isLarge(step)
	}
	if !falls {
		return
	}
	assumed, joined := min(f.adjustedUnit, cent), f.plateaus[:0]
	for _, p := range f.plateaus {
		more := (float64(f.adjustedUnit-assumed) + p.factor()*float64(max(0, f.closeUnit-assumed))) / 2 / float64(p.lowest)
		p.least, p.most = p.least-more, p.most+more
		if n := len(joined); n == 0 || !joined[n-1].join(&p) {
			joined = append(joined, p)
		}
	}
	f.plateaus = joined
}

// dropSpikes removes each plateau after which the factor returns, unless splits begin and end it, and
// returns their first days.
func (f *factorTally) dropSpikes() (spikes []*opening) {
	kept := f.plateaus[:0]
	for _, p := range f.plateaus {
		n := len(kept)
		if n >= 2 && (kept[n-1].days <= spikeRows || splitBetween(&kept[n-2], &kept[n-1]).ratio == 0) && kept[n-2].join(&p) {
			spikes, kept = append(spikes, kept[n-1].opening), kept[:n-1]
		} else {
			kept = append(kept, p)
		}
	}
	f.plateaus = kept
	return spikes
}

// splitBetween returns the split that the step between two plateaus holds.
func splitBetween(from, to *plateau) impliedSplit {
	step, rounding := to.factor()/from.factor(), distance(to.most, to.least)+distance(from.most, from.least)
	large := isLarge(step*(1+rounding)) || isLarge(step/(1+rounding))
	terms := 5.0 // a large dividend would fit some fraction with more
	switch {
	case max(step, 1/step) > maxRatio, !large && (step > 0.97 || rounding > 1e-3):
		return impliedSplit{}
	case step < 1:
		terms = 20
	}
	if ratio := simpleRatio(step, rounding, terms); ratio != step || step == math.Round(step) {
		return impliedSplit{ratio, true}
	}
	const largestYield = 1.02 // of a dividend on the day of a split
	for _, usual := range usualRatios {
		for _, ratio := range [...]float64{usual, 1 / usual} {
			if ratio <= step && step <= ratio*largestYield {
				return impliedSplit{ratio: ratio}
			}
		}
	}
	if step < 1 && large {
		return impliedSplit{step, true}
	}
	return impliedSplit{}
}

// shows reports whether the close of the day has moved as a step of the factor requires.
func (o *opening) shows(step float64) bool {
	fall := o.fallTo(o.settled)
	return distance(fall, step) < distance(fall, 1)
}

// findSplit sets the split of the plateau p, which follows from. If the rows before p lack an adjusted
// close, the split may be at one of them.
func (y *symbolActions) findSplit(from, p *plateau) {
	split := splitBetween(from, p)
	if split.ratio != 0 && p.adjustedStep == 0 && !p.shows(split.ratio) {
		for _, gap := range y.gaps {
			if gap.time > from.time && gap.time < p.time && gap.adjustedStep == 0 && gap.shows(split.ratio) {
				p.opening = gap
			}
		}
	}
	if split.ratio != 0 && p.shows(split.ratio) {
		p.split = split
	}
}

// flaw says why no action explains the step to p, or returns "".
func (p *plateau) flaw(from *plateau) string {
	switch step := p.factor() / from.factor(); {
	case p.split.ratio != 0:
	case step < 1:
		return "falls against the close, which would be a negative dividend"
	case isLarge(step) && !p.shows(step):
		return "jumps, and the close does not"
	}
	return ""
}

// states reports whether the symbol has a listed action of the kind of colSplit or colDividend, or
// Options.Columns drops that role.
func (y *symbolActions) states(kind role) bool {
	return y.file.columnSpec().pairs[kind] == "-" ||
		slices.ContainsFunc(y.placed, func(a placedAction) bool { return (a.split != 0) == (kind == colSplit) })
}

// maxFlawedSteps is the number of flaws with which an adjusted close is still used. One with more is
// calculated in another way, such as by subtracting the dividends, or belongs to other prices.
const maxFlawedSteps = 3

// checkFactors finds the splits and the flaws of the adjusted close, and drops it if it cannot be used.
func (y *symbolActions) checkFactors() {
	f := &y.factors
	f.loosen()
	for _, spike := range f.dropSpikes() {
		y.noteBadStep(spike, "changes against the close, and later changes back")
	}
	for n := 1; n < len(f.plateaus); n++ {
		from, p := &f.plateaus[n-1], &f.plateaus[n]
		y.findSplit(from, p)
		if flaw := p.flaw(from); flaw != "" {
			y.noteBadStep(p.opening, flaw)
		}
	}
	if count := len(y.badSteps); count > maxFlawedSteps {
		first := y.badSteps[0]
		first.timed = false // it concerns every period
		first.err = fmt.Errorf("%w; with %d such steps, the column is unusable", first.err, count)
		f.plateaus, y.badSteps, y.distrusted = nil, []flawedRow{first}, true
	}
	if y.paysListed {
		y.badSteps = nil
	}
}

// deriveSplits places the splits that the adjusted close shows, unless the symbol has stated ones.
// They are then judged like those of a column.
func (y *symbolActions) deriveSplits() {
	if y.stated == FullyAdjusted || len(y.factors.plateaus) < 2 {
		y.factors.plateaus = nil
		return
	}
	y.paysListed = y.states(colDividend)
	y.checkFactors()
	if y.states(colSplit) {
		return
	}
	for _, p := range y.factors.plateaus {
		if p.split.ratio != 0 {
			own := listedAction{line: uint32(p.line), date: p.date, split: int64(math.Round(p.split.ratio * 1e9))}
			y.placed = append(y.placed, placedAction{listedAction: own, opening: p.opening, inside: p.long, note: noteDerived})
		}
	}
}

// deriveDividends places the dividends that the adjusted close shows, unless the symbol has stated
// ones. It follows the verdicts on the splits. Each amount is the shortest decimal that, with the
// later actions, reproduces the adjusted close within its rounding.
func (y *symbolActions) deriveDividends() {
	all := y.factors.plateaus
	if len(all) < 2 || y.paysListed {
		return
	}
	splits := map[market.Timestamp]float64{}
	for _, a := range y.placed {
		if a.split != 0 && a.status == "" {
			splits[a.time] = cmp.Or(splits[a.time], 1) * float64(a.split) / 1e9
		}
	}
	y.placed = slices.Grow(y.placed, len(all)-1)
	factor := shortestBetween(all[len(all)-1].least, all[len(all)-1].most)
	for n := len(all) - 1; n > 0; n-- {
		from, p := &all[n-1], &all[n]
		split := p.split
		if listed, step := splits[p.time], factor/from.factor(); split.ratio == 0 && listed != 0 && distance(step, listed) < distance(step, 1) {
			split.ratio = listed
		}
		factor /= cmp.Or(split.ratio, 1)
		if split.alone || factor <= from.most || split.ratio == 0 && p.flaw(from) != "" {
			factor = min(max(factor, from.least), from.most)
		} else {
			factor = y.placeDividend(p.opening, factor, from)
		}
	}
	slices.SortStableFunc(y.placed, byDateAndKind)
}

// unlistedDividends returns how many more dividends the adjusted close shows than are listed, for a
// symbol that has listed ones.
func (y *symbolActions) unlistedDividends() (count int) {
	if !y.paysListed || y.file.columnSpec().pairs[colDividend] == "-" {
		return 0
	}
	for n, p := range y.factors.plateaus {
		if n > 0 && !p.split.alone && p.flaw(&y.factors.plateaus[n-1]) == "" {
			count++
		}
	}
	for _, a := range y.placed {
		if a.before != 0 && (a.dividend != 0 || !isLarge(float64(a.split)/1e9)) {
			count--
		}
	}
	return max(0, count)
}

// placeDividend places the dividend that leads from a plateau to factor at the row o, and returns the
// factor before it. That of a week or a month is paid at the end of the bar.
func (y *symbolActions) placeDividend(o *opening, factor float64, from *plateau) float64 {
	amountFor := func(earlier float64) float64 { return o.before.Float() * (1 - earlier/factor) }
	if o.long {
		amountFor = func(earlier float64) float64 { return o.close.Float() * (factor/earlier - 1) }
	}
	amount := shortestBetween(amountFor(from.most), amountFor(from.least))
	own := listedAction{line: uint32(o.line), date: o.date, dividend: max(1, market.Price(math.Round(min(amount*1e9, 1<<62))))}
	y.placed = append(y.placed, placedAction{listedAction: own, opening: o, inside: o.long, note: noteDerived})
	if o.long {
		return factor / (1 + amount/o.close.Float())
	}
	return factor * (1 - amount/o.before.Float())
}

// shortestBetween returns the decimal with the fewest places from least to most that is nearest to
// their middle.
func shortestBetween(least, most float64) float64 {
	middle := (least + most) / 2
	for scale := 1.0; scale <= 1e9; scale *= 10 {
		if v := math.Round(middle*scale) / scale; least <= v && v <= most && v > 0 {
			return v
		}
	}
	return middle
}

// noteBadStep records a row at which the adjusted close contradicts the close.
func (y *symbolActions) noteBadStep(o *opening, what string) {
	err := fmt.Errorf("the adjusted close of %s %s", y.series.Symbol, what)
	y.badSteps = append(y.badSteps, flawedRow{file: o.file, line: o.line, err: err, key: int64(o.start), length: int64(o.time - o.start), timed: true})
}

// describeBadSteps returns the notice about the steps that were ignored, if there are any.
func (s *Summary) describeBadSteps() []string {
	if len(s.badSteps) == 0 {
		return nil
	}
	first := &s.badSteps[0]
	where := (&opening{file: first.file, line: first.line}).row()
	if more := len(s.badSteps) - 1; more > 0 {
		where += fmt.Sprintf(" and %d more", more)
	}
	return []string{fmt.Sprintf("no action was derived from flawed steps of the adjusted close (%s; the first: %v)", where, first.err)}
}

// CheckSteps is the part of [Summary.CheckRows] that concerns the steps of an adjusted close. Unlike other
// flaws, those do not make [Inspect] fail.
func (s *Summary) CheckSteps(from, until market.Timestamp) error {
	for _, row := range s.badSteps {
		if start := row.start(); !row.timed || (from == 0 || start >= from) && (until == 0 || start < until) {
			return row.file.errorAt(row.line, fmt.Errorf("%w; correct it, give the dividends with --actions, "+
				"or set --bad-rows skip to derive no action from it, or --columns adjusted=- to ignore the column", row.err))
		}
	}
	return nil
}
