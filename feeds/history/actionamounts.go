package history

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/failshut/failshut/market"
)

const stateDividends = "set --dividend-basis raw or split-adjusted"

// payment is the dividends that one file lists for one row. It is not empty.
type payment []*placedAction

// payments groups the undecided dividends by file, with those of a column last.
func payments(actions []placedAction) (out []payment) {
	var column payment
	for n := range actions {
		a := &actions[n]
		switch k := slices.IndexFunc(out, func(p payment) bool { return p[0].from == a.from }); {
		case a.dividend == 0 || a.status != "":
		case a.from == nil:
			column = append(column, a)
		case k >= 0:
			out[k] = append(out[k], a)
		default:
			out = append(out, payment{a})
		}
	}
	if column != nil {
		out = append(out, column)
	}
	return out
}

// amount returns the sum, in the units of market.Price.
func (p payment) amount() (sum float64) {
	for _, a := range p {
		sum += float64(a.dividend)
	}
	return sum
}

// comparable reports whether the gap before the row should show p.
func (p payment) comparable() bool {
	return len(p) > 0 && p[0].before > 0 && !p[len(p)-1].inside && p[0].daysSince <= 10
}

func (p payment) scale(by float64, note string) {
	for _, a := range p {
		a.dividend, a.note = market.Price(max(1, min(math.Round(float64(a.dividend)*by), 1<<62))), note
	}
}

// logLikelihood is that of an error of z standard deviations, up to a constant. Student's
// distribution with four degrees of freedom keeps one day's news from outweighing the other days.
func logLikelihood(z float64) float64 { return -2.5 * math.Log1p(z*z/4) }

// gapFit returns the logLikelihood of the gap before the row, given a dividend.
func (o *opening) gapFit(amount float64) float64 {
	return logLikelihood((float64(o.before-o.fresh) - amount) / float64(o.before) / o.noise())
}

// implied returns the dividend that the adjusted close shows and its rounding error, or zeros.
func (y *symbolActions) implied(o *opening) (amount, rounding float64) {
	if o.adjustedStep <= 1 || o.long {
		return 0, 0
	}
	unit := 1e4
	for unit < cent && o.adjusted%market.Price(10*unit) == 0 {
		unit *= 10
	}
	before := float64(o.before)
	amount, rounding = before*(1-1/o.adjustedStep), before*(unit/float64(o.adjusted)+1e-5)+float64(y.series.Tick)
	if amount < 5*rounding {
		return 0, 0
	}
	return amount, rounding
}

// fit returns the logLikelihood of the gap and of the adjusted close, given a dividend for p's row.
func (y *symbolActions) fit(p payment, amount float64) float64 {
	o := p[0].opening
	if !p.comparable() || y.splitRows[o.time] {
		return 0
	}
	if implied, rounding := y.implied(o); implied != 0 {
		return o.gapFit(amount) + logLikelihood((amount-implied)/(rounding+implied/20))
	}
	if raw, _ := y.rawPrices(); !raw && !y.distinct && y.stated == "" { // they may include dividends
		return max(o.gapFit(amount), o.gapFit(0))
	}
	return o.gapFit(amount)
}

// conversion holds the factors that restate a dividend for the shares that the prices refer to.
type conversion struct{ ifRaw, ifAdjusted float64 }

// conversions yields the payments from the last to the first.
func (y *symbolActions) conversions() iter.Seq2[payment, conversion] {
	return func(yield func(payment, conversion) bool) {
		by := conversion{1 / y.beyond, 1}
		if raw, _ := y.rawPrices(); raw {
			by = conversion{1, y.beyond}
		}
		for actions := range y.runsBackward(func(a, b *placedAction) bool { return a.listedAction.date == b.listedAction.date }) {
			for n := range actions {
				switch a := &actions[n]; {
				case a.split == 0 || a.status == ActionDuplicate:
				case a.status == ActionInPrices:
					by.ifRaw /= float64(a.split) / 1e9
				default:
					by.ifAdjusted *= float64(a.split) / 1e9
				}
			}
			for _, p := range payments(actions) {
				if !yield(p, by) {
					return
				}
			}
		}
	}
}

// weighBasis adds to scores the logarithm of the odds that each file's dividends are adjusted for
// splits. Besides the prices, the amounts show it: raw ones change with a split, and are more often
// whole cents.
func (y *symbolActions) weighBasis(scores map[*actionFile]float64) {
	type dividend struct{ amount, splits float64 }
	following := map[*actionFile]dividend{}
	for p, by := range y.conversions() {
		f, this := p[0].from, dividend{p.amount(), by.ifAdjusted / by.ifRaw}
		if this.splits != 1 {
			scores[f] += y.fit(p, this.amount*by.ifAdjusted) - y.fit(p, this.amount*by.ifRaw)
		}
		if this.splits >= 2 && this != following[f] { // a repeated amount adds nothing
			if wholeCents(this.amount, 1) {
				scores[f] -= math.Ln2
			} else if wholeCents(this.amount*this.splits, 1e3*this.splits) {
				scores[f] += likelyScore
			}
		}
		if next, ok := following[f]; ok && next.splits != this.splits {
			const spread = 0.3 // of the logarithm of the change from one dividend to the next
			change := this.amount / next.amount
			scores[f] += logLikelihood(distance(change, 1)/spread) - logLikelihood(distance(change, this.splits/next.splits)/spread)
		}
		following[f] = this
	}
}

// wholeCents reports whether v is a whole number of cents, within a tolerance that leaves this unlikely
// to be chance. Both are in the units of market.Price.
func wholeCents(v, tolerance float64) bool {
	return tolerance < cent/20 && math.Abs(math.Remainder(v, cent)) <= tolerance
}

// dividendBasis returns the basis of a file's dividends, given the score of weighBasis. It is empty
// for a column, which has the basis of its prices unless the user states another.
func (y *symbolActions) dividendBasis(f *actionFile, score float64) Basis {
	switch stated := y.file.options.DividendBasis; {
	case f != nil && f.factors:
		return Raw
	case f == nil, stated != "":
		return stated
	case f.prior+score > 0:
		return SplitAdjusted
	}
	return Raw
}

// convertDividends restates the dividends for the shares that the prices refer to.
func (y *symbolActions) convertDividends(scores map[*actionFile]float64) {
	_, known := y.rawPrices()
	for p, by := range y.conversions() {
		a := p[0]
		basis := y.dividendBasis(a.from, scores[a.from])
		if a.from != nil && a.from.factors && p.comparable() && y.stated != FullyAdjusted {
			if reference := a.from.closes[a.listedAction.line]; isLarge(reference * by.ifRaw / a.before.Float()) {
				a.doubt = fmt.Sprintf("its reference price of %v does not fit the close of %s before %s; check that both files are of one company, or %s",
					reference, a.before, a.row(), statePrices)
			}
		}
		if basis == "" || by.ifRaw == by.ifAdjusted {
			continue
		}
		factor, note := by.ifRaw, "the amounts were taken as raw"
		if basis == SplitAdjusted {
			factor, note = by.ifAdjusted, "the amounts were taken as split-adjusted"
		}
		if factor != 1 {
			note += ", and converted for later splits to match the prices"
		}
		p.scale(factor, note)
		if y.file.options.DividendBasis == "" && !a.from.factors {
			total := a.from.prior + scores[a.from]
			if math.Abs(total) < likelyScore || total*a.from.prior < 0 && math.Abs(total) < strongScore {
				a.doubt = "the header, the amounts and the prices do not settle whether the amounts are adjusted for later splits; " + stateDividends
			}
		}
		if score := scores[a.from]; a.from != nil && !a.from.factors && basis == y.file.options.DividendBasis &&
			math.Abs(score) >= strongScore && (score > 0) != (basis == SplitAdjusted) {
			a.doubt = "the amounts and the prices contradict --dividend-basis " + string(basis)
		}
		if !known && y.series.Tick < cent && !y.distinct && isLarge(by.ifAdjusted) && y.cancelled == nil {
			a.doubt = "the prices were taken as raw, but have fractions of a cent and may be adjusted for a later split; " + statePrices
		}
	}
}

// settleOverlaps decides whether the different amounts that several files give for one ex-date are
// one dividend, or a regular and a special one.
func (y *symbolActions) settleOverlaps() {
	for actions := range y.runsBackward(func(a, last *placedAction) bool { return last.listedAction.date-a.listedAction.date <= dateSlack }) {
		var kept payment
		for _, p := range payments(actions) {
			kept = y.mergePayments(kept, p)
		}
	}
}

// mergePayments returns what is paid of kept and p, and marks the rest. Unless the prices show
// otherwise, two files add up, and a file replaces a column.
func (y *symbolActions) mergePayments(kept, p payment) payment {
	if kept == nil {
		return p
	}
	one, other, column := kept.amount(), p.amount(), p[0].from == nil
	score := 0.0 // for their sum
	if kept[0].opening == p[0].opening {
		score = y.fit(p, one+other) - max(y.fit(p, one), y.fit(p, other))
	}
	const sameAmount = 0.05 // allows for rounding and exchange rates
	note := "another file has a different amount, which is used"
	switch {
	case distance(one, other) < sameAmount:
		note = "another file has about the same amount, which is used"
	case score >= strongScore, !column && score > -strongScore:
		p[0].note = "another file has a different amount for the ex-date, and both were paid"
		if score < likelyScore {
			p[0].doubt = kept[0].place(nil) + " has another amount, and the prices do not show that there were two dividends; " +
				"remove one from --actions, or list both in one file"
		}
		return append(kept, p...)
	case column && score >= likelyScore:
		kept[0].doubt = "it replaces the amount at " + p[0].row() + ", but the price falls by both; list both in --actions, or set --columns dividend=-"
	case !column && y.fit(p, other) > y.fit(p, one):
		kept, p = p, kept
	}
	if column && one != other {
		note = noteOverridden
	}
	for _, a := range p {
		a.status, a.note, a.doubt = ActionDuplicate, note, ""
	}
	return kept
}

// checkAmount compares the dividends of a row with the adjusted close, and reports whether that shows
// an amount. Listed dividends that differ from it as by an unlisted split are scaled to it.
// Such a split would also affect all earlier dividends, so the rows must be checked in order.
func (y *symbolActions) checkAmount(p payment) bool {
	a, listed := p[0], p.amount()
	implied, rounding := y.implied(a.opening)
	if implied == 0 || math.Abs(listed-implied) <= rounding+implied/10 {
		y.confirmed = y.confirmed || implied != 0
		return implied != 0
	}
	stated := y.file.options.DividendBasis
	prices := cmp.Or(y.stated, SplitAdjusted)
	if y.stated == "" && y.raw != nil {
		prices = Raw
	}
	shown := func(amount float64) market.Price { return market.Price(math.Round(min(amount, 1<<62)/1e5)) * 1e5 }
	misfit := fmt.Sprintf("the adjusted close at %s implies %s, not %s", a.row(), shown(implied), shown(listed))
	trusted := a.from == nil || stated == prices || y.confirmed
	if trusted || distance(listed, implied) < math.Log(maxMisfit) || a.gapFit(listed)-a.gapFit(implied) >= likelyScore {
		a.doubt = misfit + "; check the amount, or set --adjusted to follow the adjusted close or --columns adjusted=- to ignore it"
		return true
	}
	p.scale(simpleRatio(implied/listed, rounding/implied, 2), "the amounts were scaled to those that the adjusted close implies")
	if a.doubt = ""; stated == "" && !a.from.factors {
		a.doubt = misfit + ", as if --actions lacked a later split; add the split, or " + stateDividends
	}
	return true
}
