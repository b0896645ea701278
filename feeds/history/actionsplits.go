package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/failshut/failshut/market"
)

// maxMisfit is the largest factor by which a price is taken to move on an ex-date, besides the split.
const maxMisfit = 1.45

const (
	noteAdjustedClose = "the adjusted close is used, which includes them"
	noteNoJump        = "the prices are already adjusted for splits"
	noteNotShown      = "the price on the ex-date does not show it"
	noteShown         = "the prices were taken as raw, because they show a split"
	statePrices       = "set --price-basis raw, split-adjusted or adjusted"
)

// distance measures how far apart two ratios are.
func distance(a, b float64) float64 { return math.Abs(math.Log(a / b)) }

// splitCase is the splits before one row, and the falls of the price that they predict together
// with the dividends of that row. Prices that are adjusted for both have a fall of 1.
type splitCase struct {
	*placedAction                 // the first of splits, which holds the verdict
	splits        []*placedAction // not duplicates
	ratio         float64
	ifRaw         float64
	ifAdjusted    float64 // for splits only
}

// splitCases returns the cases from the last to the first.
func (y *symbolActions) splitCases() (out []splitCase) {
	later := y.beyond
	for row := range y.rowsBackward() {
		c := splitCase{ratio: 1}
		for n := range row {
			if a := &row[n]; a.split != 0 && a.status == "" {
				c.splits = append(c.splits, a)
				c.ratio *= float64(a.split) / 1e9
			}
		}
		if c.splits == nil {
			continue
		}
		later *= c.ratio
		c.placedAction, c.ifRaw, c.ifAdjusted = c.splits[0], c.ratio, 1
		if paid := payments(row); len(paid) > 0 && paid[0].comparable() {
			raw := paid[0].amount() / float64(c.before)
			adjusted := raw
			switch y.dividendBasis(paid[0][0].from, 0) {
			case Raw:
				adjusted /= later
			case SplitAdjusted:
				raw *= later
			default:
			}
			c.ifRaw, c.ifAdjusted = c.ratio*fallBy(raw), fallBy(adjusted)
		}
		out = append(out, c)
	}
	return out
}

// fallBy returns the fall that a dividend causes, given as a share of the price.
func fallBy(yield float64) float64 {
	if yield >= 1 {
		return 1
	}
	return 1 / (1 - yield)
}

// without returns the fall of adjusted prices that is nearest to move.
func (c *splitCase) without(move float64) float64 {
	if distance(move, c.ifAdjusted) < distance(move, 1) {
		return c.ifAdjusted
	}
	return 1
}

// shows reports whether move is nearer to the fall of raw prices than to that of adjusted ones.
func (c *splitCase) shows(move float64) bool {
	return distance(move, c.ifRaw) < distance(move, c.without(move))
}

// near reports whether two falls differ by little, compared with the split.
func (c *splitCase) near(a, b float64) bool { return distance(a, b) < distance(c.ratio, 1)/4 }

// cancelled reports whether a dividend hides the split, as when capital is returned and the shares
// are consolidated to keep their price. Raw and fully adjusted prices then give the same return.
func (c *splitCase) cancelled() bool {
	return distance(c.ifRaw, 1) < distance(c.ratio, 1)/2 && c.without(c.fall()) == 1 && !isLarge(c.fall()/c.ifRaw)
}

func (c *splitCase) describe(to market.Price) string {
	return fmt.Sprintf("at %s, the price goes from %s to %s (%+.1f%%, where the split implies %+.1f%%)",
		c.row(), c.before, to, 100/c.fallTo(to)-100, 100/c.ifRaw-100)
}

// judgeSplits marks the splits that the prices already include.
func (y *symbolActions) judgeSplits() {
	cases := y.splitCases()
	y.splitRows = make(map[market.Timestamp]bool, len(cases))
	for _, c := range cases {
		y.splitRows[c.time] = true
	}
	var unclear []splitCase
	for _, c := range slices.Backward(cases) {
		if y.layout == forAll && y.stated == "" {
			c.status, c.note = ActionInPrices, noteAdjustedClose
		} else if c.before == 0 || !y.judgeSplit(c) {
			unclear = append(unclear, c)
		}
	}
	for _, c := range unclear {
		y.judgeUnclear(c)
	}
	clear(y.splitRows)
	for _, c := range cases {
		if y.stated == "" && y.raw != nil && c.placedAction == y.flat && c.doubt == "" {
			c.doubt = fmt.Sprintf("%s, although another split shows at %s; check the ex-date, or %s", c.describe(c.fresh), y.raw.row(), statePrices)
		}
		for _, a := range c.splits[1:] {
			a.opening, a.status, a.note = c.opening, c.status, c.note
		}
		y.splitRows[c.time] = c.status != ActionInPrices || c.doubt != ""
	}
}

// judgeSplit compares a split with the prices, and reports whether they settle it.
func (y *symbolActions) judgeSplit(c splitCase) bool {
	var price market.Price
	switch {
	case c.cancelled():
		return false
	case !isLarge(c.ratio):
		if c.adjustedStep == 0 || c.adjustedStep == 1 || !c.shows(c.adjustedStep) {
			return false
		}
	case !c.shows(c.fallTo(c.close)) && y.moveToGap(c):
		price = c.fresh
		y.checkFit(c, price, c.ifRaw)
	case c.long && !c.shows(c.fall()) && c.shows(float64(c.open)/float64(c.close)) && cmp.Or(y.stated, Raw) == Raw:
		c.status, c.note = ActionConflict, "it falls inside a bar, whose prices mix old and new shares; use daily bars"
		return true
	default:
		price = y.decidingPrice(c)
		if move := c.fallTo(price); !c.shows(move) {
			c.status, c.note = ActionInPrices, noteNotShown
			if y.checkFit(c, price, c.without(move)) {
				c.note, y.flat = noteNoJump, c.placedAction
			}
			y.obey(c, false)
			return true
		}
		y.checkFit(c, price, c.ifRaw)
	}
	if y.raw = c.placedAction; y.stated == "" {
		c.note = cmp.Or(c.note, noteShown)
	}
	y.obey(c, true)
	return true
}

// decidingPrice returns the first price of the ex-date, or the last if that shows the first to be
// stale or wrong.
func (y *symbolActions) decidingPrice(c splitCase) market.Price {
	last := c.fallTo(c.settled)
	if c.long || c.shows(c.fallTo(c.open)) == c.shows(last) {
		return c.open
	}
	c.doubt = fmt.Sprintf("%s, but ends the day at %s; orders can fill at both prices, so check that row", c.describe(c.open), c.settled)
	if y.stated == "" {
		c.doubt += ", and " + statePrices
	}
	if c.near(last, c.ifRaw) || c.near(last, c.without(last)) {
		return c.settled
	}
	return c.open
}

// obey replaces the verdict of the prices with the stated basis, if there is one.
func (y *symbolActions) obey(c splitCase, shown bool) {
	switch {
	case y.stated == "":
		return
	case y.stated != Raw:
		c.status, c.note = ActionInPrices, y.statedNote()
	case !shown:
		c.status, c.note = "", ""
	}
	if shown != (y.stated == Raw) {
		c.doubt = fmt.Sprintf("%s, which contradicts --price-basis %s", c.describe(c.fresh), y.stated)
	}
}

func (y *symbolActions) statedNote() string { return "the prices are stated to be " + string(y.stated) }

// rawPrices reports whether splits show in the prices, and whether that is more than a default.
func (y *symbolActions) rawPrices() (raw, known bool) {
	switch {
	case y.stated != "":
		return y.stated == Raw, true
	case y.raw != nil || y.flat != nil:
		return y.raw != nil, true
	}
	return y.layout == maybeRaw || y.layout == forNone, y.layout != maybeRaw
}

// judgeUnclear lets a split that the prices do not settle follow the stated basis, or else the
// symbol's other splits, or else the layout, or else the open if that is clear.
func (y *symbolActions) judgeUnclear(c splitCase) {
	applies, known := y.rawPrices()
	note, shown := noteNoJump, applies
	if c.before != 0 && !c.cancelled() {
		with, without := distance(c.fall(), c.ifRaw), distance(c.fall(), c.without(c.fall()))
		near, far := min(with, without), max(with, without)
		certain := !c.inside && far > 2*near && far*far-near*near > 9*c.noise()*c.noise()
		if certain {
			shown = with < without
		}
		switch {
		case y.stated != "":
		case certain && !known:
			applies, note = shown, noteNotShown
		case !known, shown != applies, near >= math.Log(minGap):
			c.doubt = c.describe(c.fresh) + ", which does not settle whether the prices are adjusted for it; " + statePrices
		}
	} else if c.before != 0 && !known {
		y.cancelled = append(y.cancelled, c.opening)
		c.note = "the prices were taken as raw, because the dividend of that day offsets the split"
	}
	if !applies {
		c.status, c.note = ActionInPrices, note
	}
	y.obey(c, shown)
}

// checkFit puts a split in doubt if price is far from the expected fall, and reports whether it
// fits. A larger misfit is a conflict, unless the basis is stated or the split comes from the same
// file as the prices.
func (y *symbolActions) checkFit(c splitCase, price market.Price, fall float64) bool {
	move := c.fallTo(price)
	inverse := c.near(move, 1/c.ratio) && !c.near(move, fall)
	confirmed := fall == c.ifRaw && c.adjustedStep != 0 && !isLarge(c.adjustedStep/fall)
	if !inverse && (confirmed || !isLarge(move/fall)) {
		return true
	}
	text := c.describe(price) + ", which fits neither this ratio nor adjusted prices; check the ratio and the ex-date"
	if inverse {
		text = c.describe(price) + ", the other way; write new shares for old ones"
	}
	switch {
	case y.stated != "":
		c.doubt = text
	case inverse, c.from != nil && distance(move, fall) > math.Log(maxMisfit):
		c.status, c.note = ActionConflict, text+", or "+statePrices
	default:
		c.doubt = text + ", or " + statePrices
	}
	return false
}

// moveToGap moves a split to a lasting gap of its size within a week, and reports whether there is
// one that no other split has.
func (y *symbolActions) moveToGap(c splitCase) bool {
	from, _ := slices.BinarySearchFunc(y.gaps, c.opening.date-week, func(o *opening, date int64) int { return cmp.Compare(o.date, date) })
	for _, gap := range y.gaps[from:] {
		if gap.date > c.opening.date+week {
			break
		}
		if !c.near(gap.fall(), c.ratio) || !c.shows(gap.fallTo(gap.settled)) || y.splitRows[gap.time] {
			continue
		}
		c.note = "the ex-date was moved to the day on which the prices change"
		if gap.date == c.opening.date {
			c.note = "the ex-date begins with old prices, so the split was moved to the row at which they change"
		}
		c.opening, c.listedAction.date, y.splitRows[gap.time] = gap, gap.date, true
		return true
	}
	return false
}
