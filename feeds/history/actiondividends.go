package history

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failshut/failshut/market"
)

// dividendEvidence is what the files of one layout show about their adjustment. One ex-date says
// little, because a dividend is about as large as an ordinary gap between two days.
type dividendEvidence struct {
	score    float64 // logarithm of the odds that the prices fall by the dividends
	count    int
	flat     bool // they are adjusted for splits
	subCents bool // some have more than two decimals, as adjusted prices do
}

// Limits of dividendEvidence. One ex-date adds at most maxScore to the score, or takes it away.
const (
	maxScore   = 2
	clearScore = 5
	minExDates = 8
)

// vendor identifies the layout of the symbol's prices.
func (y *symbolActions) vendor() string {
	return fmt.Sprint(cmp.Or(y.file.origin, y.file.format), y.file.columns)
}

// weighDividends converts the dividends to the shares of the prices, and adds them to the evidence.
func (y *symbolActions) weighDividends(pools map[string]*dividendEvidence) {
	e := pools[y.vendor()]
	if e == nil {
		e = &dividendEvidence{}
		pools[y.vendor()] = e
	}
	e.flat, e.subCents = e.flat || y.flat, e.subCents || y.series.Tick < cent
	for n := range y.placed {
		a := &y.placed[n]
		if a.dividend == 0 || a.status != "" {
			continue
		}
		if a.from != nil && y.file.adjustment() != forAll {
			y.convert(a, y.placed[n+1:])
		}
		if a.before > 0 && !a.inside && !y.hasSplit(a.time) {
			yield, fall := float64(a.dividend)/float64(a.before), 1-1/a.fall()
			e.score += max(-maxScore, min(maxScore, yield*(fall-yield/2)/(a.noise*a.noise)))
			e.count++
		}
	}
}

// convert restates a dividend from a file of actions for the shares that the prices refer to. Yahoo
// states both for today's shares, and other sources state what was paid.
func (y *symbolActions) convert(a *placedAction, later []placedAction) {
	amount := a.dividend
	for _, s := range later {
		if s.split == 0 || s.status == ActionDuplicate {
			continue
		}
		var by market.CorporateAction
		switch adjusted := s.status == ActionInPrices; {
		case adjusted && !a.from.yahoo:
			by.NewShares, by.OldShares = sharesOf(s.split)
		case !adjusted && a.from.yahoo:
			by.OldShares, by.NewShares = sharesOf(s.split)
		}
		amount = max(1, by.Price(amount))
	}
	if a.adjustedStep > 1 && !y.hasSplit(a.time) { // the adjusted close gives the amount
		if implied := float64(a.before) * (1 - 1/a.adjustedStep); distance(float64(a.dividend), implied) < distance(float64(amount), implied) {
			return
		}
	}
	if amount != a.dividend {
		a.dividend, a.note = amount, "the amounts were converted for later splits, to match the prices"
	}
}

// judgeDividends marks the dividends that the prices already include.
func (y *symbolActions) judgeDividends(e *dividendEvidence) {
	status, note := y.dividendVerdict(e)
	everyDay := y.paid > minExDates && y.paid > y.series.Rows*9/10
	for n := range y.placed {
		switch a := &y.placed[n]; {
		case a.dividend == 0 || a.status != "":
		case everyDay && a.from == nil && status == "":
			a.status, a.note = ActionConflict, "nearly every row has one, so the column is not the amount paid; set --columns dividend=-"
		case status != "":
			a.status, a.note = status, note
		case note == "" || a.file == nil || a.before == 0 && !a.inside: // the last two are never paid
		case a.from != nil: // unlike a column, it may come from another vendor than the prices
			a.doubt = note
		default:
			a.note = note + "; set --columns dividend=- to ignore them, or dividend=NAME to confirm them"
		}
	}
}

// dividendVerdict returns ActionInPrices and the reason, or no status and perhaps a doubt.
func (y *symbolActions) dividendVerdict(e *dividendEvidence) (ActionStatus, string) {
	f := y.file
	_, hasAdjusted := f.columns["adjusted"]
	chosen := !slices.Contains([]string{"", "-"}, f.columnSpec().pairs[colDividend])
	switch layout := f.adjustment(); {
	case layout == forAll:
		return ActionInPrices, noteAdjustedClose
	case hasAdjusted && y.adjustedShowsDividends(), y.raw, chosen, e.score >= clearScore:
		return "", ""
	case layout == forAllUnlessNo:
		return ActionInPrices, "yfinance has adjusted the prices for them, as the file has no Adj Close; download with auto_adjust=False to receive them in cash"
	case e.score > -clearScore:
		return "", "the prices do not show whether they fall on the ex-dates; if they are already adjusted, the dividends count twice"
	case e.count >= minExDates && (e.flat || e.subCents):
		return ActionInPrices, "the prices do not fall on the ex-dates, so they are already adjusted for dividends"
	}
	return "", "the prices do not fall on the ex-dates; if they are already adjusted, the dividends count twice"
}

// adjustedShowsDividends reports whether the adjusted close changes its ratio to the close on an
// ex-date. One that does not, such as a copy of the close, says nothing about the close.
func (y *symbolActions) adjustedShowsDividends() bool {
	return slices.ContainsFunc(y.placed, func(a placedAction) bool {
		return a.dividend != 0 && a.adjustedStep != 0 && a.adjustedStep != 1
	})
}
