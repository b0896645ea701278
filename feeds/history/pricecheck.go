package history

import (
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
)

// A price is far from another if they differ by all of: a least factor, farRanges usual ranges of a
// row, and farTicks ticks. From certainFactor on, the usual range does not matter.
const (
	intradayFactor = 1.4
	dailyFactor    = 1.8
	earlyFactor    = 3 // in the first earlyRows rows, which show no usual range
	certainFactor  = 50
	farRanges      = 15
	farTicks       = 20
	earlyRows      = 5

	spikeRows      = 3   // a jump that is undone within so many rows is a spike
	maxWrongPrices = 100 // that are kept for a symbol
)

// wrongPrice is a row with a price that is plainly wrong.
type wrongPrice struct {
	start, time market.Timestamp
	file        *file
	line        int64
	what        string
	gap         bool // a split at the row would explain it
	unit        bool // the close jumps as by a change of unit; see Summary.CheckJumps
}

// priceJump is a close that is far from the previous one. Its what applies if it lasts, and is empty
// if the market can move like that.
type priceJump struct {
	wrongPrice
	from, to market.Price
	rows     int // since the jump
}

// priceCheck finds the wrong prices of one symbol: spikes, mixed units and stale prices.
type priceCheck struct {
	close  market.Price
	usual  market.Price // moving average of a row's range, with the previous close
	jump   *priceJump   // undecided; may be nil
	signed bool         // prices pass through zero, so their ratios mean nothing
	found  []wrongPrice
}

// add checks the row of c. y describes the symbol, and its End is still that of the previous row.
func (p *priceCheck) add(c *cursor, y *Series) {
	row := &c.Row
	if c.file.interval == 0 {
		price := cmp.Or(c.Price, c.Bid)
		if price == 0 {
			return
		}
		row = &Row{Start: c.Time, Time: c.Time, Open: price, High: price, Low: price, Close: price}
	}
	low := min(row.Low, p.close)
	size := max(row.High, p.close) - low
	if size > low>>2 || p.jump != nil {
		p.examine(c, row, y)
		size = min(size, low>>2, row.Close>>2)
	}
	p.usual += (size - p.usual) >> 4
	p.close = row.Close
}

func (p *priceCheck) examine(c *cursor, row *Row, y *Series) {
	if p.signed || row.Low <= 0 {
		*p = priceCheck{signed: true}
		return
	}
	before, intraday := cmp.Or(p.close, row.Close), c.file.interval < day
	usual, least := float64(p.usual)/float64(before), dailyFactor
	if y.Rows <= earlyRows {
		least = earlyFactor
	} else if intraday {
		least = intradayFactor
	}
	least = min(max(least, math.Exp(farRanges*usual)), certainFactor)
	p.usual = market.Price(min(usual, 1) * float64(row.Close))
	if p.endsSpike(row) {
		return
	}
	far := func(a, b market.Price) bool { return priceRatio(a, b) >= least && max(a-b, b-a) >= farTicks*y.Tick }
	wrong := func(what string) wrongPrice {
		return wrongPrice{start: row.Start, time: row.Time, file: c.file, line: c.line, what: what}
	}
	switch {
	case far(row.Low, min(row.Open, row.Close)):
		p.report(wrong(describeOutlier("low", row.Low, row.Close)))
	case far(row.High, max(row.Open, row.Close)):
		p.report(wrong(describeOutlier("high", row.High, row.Close)))
	case far(row.Close, before):
		p.settle()
		p.jump = &priceJump{wrongPrice: wrong(describeJump(before, row, intraday, int64(row.Start-y.End))), from: before, to: row.Close}
		p.jump.unit = unitHint(before, row.Close) != ""
		p.jump.gap = !far(row.Open, row.Close) && (!intraday || int64(row.Start-y.End) >= overnight)
	case far(row.Open, row.Close) && far(row.Open, before):
		p.report(wrong(describeOutlier("open", row.Open, row.Close)))
	}
}

// endsSpike reports whether row returns to the price before the undecided jump.
func (p *priceCheck) endsSpike(row *Row) bool {
	j := p.jump
	if j == nil {
		return false
	}
	back := priceRatio(row.Close, j.from) < math.Pow(priceRatio(j.to, j.from), 0.2)
	if back {
		j.what, j.gap = fmt.Sprintf("the price jumps from %s to %s and back%s", j.from, j.to, unitHint(j.from, j.to)), false
	}
	if j.rows++; back || j.rows == spikeRows {
		p.settle()
	}
	return back
}

func (p *priceCheck) settle() {
	if j := p.jump; j != nil && j.what != "" && (!j.unit || !j.file.options.AcceptJumps) {
		p.report(p.jump.wrongPrice)
	}
	p.jump = nil
}

func (p *priceCheck) report(w wrongPrice) {
	if len(p.found) < maxWrongPrices {
		p.found = append(p.found, w)
	}
}

// overnight is the shortest pause that separates two days of trading.
const overnight = 4 * hour

// describeJump says what is wrong with a lasting jump from before to the close of row, or returns "".
// Between two days it can be a crash or a split, which the corporate actions account for.
func describeJump(before market.Price, row *Row, intraday bool, pause int64) string {
	size, hint := priceRatio(before, row.Close), unitHint(before, row.Close)
	switch {
	case hint != "":
		return fmt.Sprintf("the price goes from %s to %s%s", before, row.Close, hint)
	case pause > 10*day && size >= earlyFactor:
		return fmt.Sprintf("the price goes from %s to %s after %d days without rows, so the symbol may have been reused or split", before, row.Close, pause/day)
	case priceRatio(before, row.Open) < 1.02 && (intraday && pause >= overnight || !intraday && size >= earlyFactor):
		return fmt.Sprintf("the open of %s looks stale, since the bar closes at %s", row.Open, row.Close)
	case intraday && pause < overnight && size >= dailyFactor:
		return fmt.Sprintf("the price jumps from %s to %s within a day, so the earlier one may be stale", before, row.Close)
	}
	return ""
}

func describeOutlier(name string, price, closing market.Price) string {
	return fmt.Sprintf("the %s is %s in a bar that closes at %s%s", name, price, closing, unitHint(price, closing))
}

func unitHint(a, b market.Price) string {
	for _, unit := range []float64{100, 1000, 10_000} {
		if f := priceRatio(a, b); f > unit/1.25 && f < unit*1.25 {
			return fmt.Sprintf(", as if its unit changed by a factor of %.0f", unit)
		}
	}
	return ""
}

// priceRatio returns the larger of two positive prices divided by the smaller.
func priceRatio(a, b market.Price) float64 { return float64(max(a, b)) / float64(min(a, b)) }

// setWrongPrices keeps the findings that no split in s.Actions explains.
func (s *Summary) setWrongPrices(tallies []tally) {
	s.wrong = make([][]wrongPrice, len(tallies))
	for n := range tallies {
		tallies[n].prices.settle()
		s.wrong[n] = tallies[n].prices.found
	}
	for _, a := range s.Actions {
		if a.Status == ActionApplies && a.NewShares != 0 {
			s.wrong[a.Series] = slices.DeleteFunc(s.wrong[a.Series], func(w wrongPrice) bool { return w.gap && w.time == a.Time })
		}
	}
}

// PriceWarnings describes the prices that are plainly wrong, with their rows: spikes, mixed units
// and stale prices. Such rows are delivered unchanged. used selects rows by their Row.Series and
// their start, and may be nil for all. The result has one text for each of the first ten symbols.
func (s Summary) PriceWarnings(used func(series int, start market.Timestamp) bool) (out []string) {
	const mostSymbols, mostRows = 10, 5
	for n, found := range s.wrong {
		var rows []string
		for _, w := range found {
			if used == nil || used(n, w.start) {
				rows = append(rows, fmt.Sprintf("%s (%s, %s)", w.what, filepath.Base(w.file.name), w.file.place(w.line)))
			}
		}
		switch more := len(rows) - mostRows; {
		case len(rows) == 0:
			continue
		case len(rows) == maxWrongPrices:
			rows = append(rows[:mostRows], fmt.Sprintf("and at least %d more", more))
		case more > 0:
			rows = append(rows[:mostRows], fmt.Sprintf("and %d more", more))
		}
		out = append(out, fmt.Sprintf("Prices of %s look wrong: %s. Orders can fill at them; correct or remove the rows.",
			s.Symbols[n].Symbol, strings.Join(rows, "; ")))
	}
	if len(out) > mostSymbols {
		out = append(out[:mostSymbols], fmt.Sprintf("Other symbols whose prices look wrong: %d.", len(out)-mostSymbols))
	}
	return out
}
