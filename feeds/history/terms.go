package history

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/currency"

	"github.com/failshut/failshut/market"
)

// This file has what a file shows about the instrument of a symbol: whether it is a derivative, its
// multiplier, and whether its volumes are quantities that traded.

// listsDerivatives reports whether a publisher ID of Databento is that of a venue for futures or options.
func listsDerivatives(publisher int) bool {
	within := func(first, last int) bool { return first <= publisher && publisher <= last }
	return within(20, 37) || within(97, 106) || slices.Contains([]int{1, 57, 58, 61, 84, 85, 108, 109, 145, 155, 157}, publisher)
}

// isDerivative reports whether the rows of a symbol in f are known to be of a future or an option.
func (f *file) isDerivative(s *symbolState) bool {
	return f.derivatives || s.derivative || strings.HasSuffix(string(s.name), "=F") // as Yahoo names futures
}

// decodeMultiplier reads the multiplier of the row's symbol, which must be the same in all its rows.
func (t *tableSource) decodeMultiplier(g *group, r *record) {
	s := &t.pass.symbols[r.symbol]
	v, err := parseAmount(t.cells[g.columns[colMultiplier]], t.mark)
	switch {
	case err != nil:
		t.fail(g, colMultiplier, fmt.Errorf("%w; to ignore the column, set --columns multiplier=-", err))
	case v == 0:
	case s.multiplier == 0:
		s.multiplier = market.Factor(v)
	case s.multiplier != market.Factor(v):
		t.fail(g, colMultiplier, ambiguousf("differs from %s in earlier rows; set --columns multiplier=- and --multiplier", s.multiplier))
	}
}

// countsTicks reports whether the volume of f is a number of price changes, as in MetaTrader's files.
func (f *file) countsTicks() bool {
	return f.format == formatMT4 || strings.HasPrefix(normalize(f.columns["volume"]), "tick")
}

// hasNoMarketVolume reports whether a symbol names an index, as ^GSPC does, or a pair of currencies.
// What a file gives as their volume is not a quantity of the symbol, or is that of one dealer.
func hasNoMarketVolume(symbol market.Symbol) bool {
	name := strings.ToUpper(string(symbol))
	if strings.HasPrefix(name, "^") || strings.HasSuffix(name, "=X") {
		return true
	}
	name = strings.NewReplacer("/", "", "_", "", "-", "", ".", "").Replace(strings.TrimRight(name, "0123456789"))
	if len(name) != len("EURUSD") {
		return false
	}
	_, errBase := currency.ParseISO(name[:3])
	_, errQuote := currency.ParseISO(name[3:])
	return errBase == nil && errQuote == nil
}

// volumeTally finds the bars of one symbol whose volume is a traded quantity.
type volumeTally struct {
	none    bool
	missing []market.Timestamp // the ends of the bars whose volume is unknown, and of the last moving ones
	moving  int                // the last bars that have a range, and a volume of 0
}

// unrecordedRun is the number of bars in a row that show that a vendor writes 0 for an unknown volume,
// as in the early years of many files, by having a range and a volume of 0.
const unrecordedRun = 20

// add takes a bar with a volume of 0, or the bar after one.
func (v *volumeTally) add(c *cursor) {
	switch zero := c.volume.IsZero(); {
	case zero && !c.blank && (c.High != c.Low || v.moving >= unrecordedRun):
		v.moving++
		v.missing = append(v.missing, c.Time)
	case c.blank:
		v.endRun()
		v.missing = append(v.missing, c.Time)
	case !zero || v.moving > 0:
		v.endRun()
	}
}

func (v *volumeTally) endRun() {
	if v.moving < unrecordedRun {
		v.missing = v.missing[:len(v.missing)-v.moving]
	}
	v.moving = 0
}

// HasTradedVolume reports whether the volume of a bar, given by its Row.Series and Row.Time, is the
// quantity that traded in it. That is false if the cell is empty or counts ticks, if all volumes of the
// symbol are zero or those of a long run of bars with a range, and for indices and currency pairs.
func (s *Summary) HasTradedVolume(series int, end market.Timestamp) bool {
	v := &s.volumes[series]
	if v.none || len(v.missing) == 0 {
		return !v.none
	}
	_, missing := slices.BinarySearch(v.missing, end)
	return !missing
}
