package bars

import (
	"math"
	"slices"
	"testing"

	"github.com/failshut/failshut/market"
)

func split(newShares, oldShares int64) storedAction {
	return storedAction{CorporateAction: market.CorporateAction{NewShares: newShares, OldShares: oldShares}}
}

// days returns one bar a day, from pairs of an open and a close, with a volume of 10.
func days(prices ...market.Price) (bars []seriesBar) {
	for p := range slices.Chunk(prices, 2) {
		bars = append(bars, dayBar(market.Timestamp(len(bars)+1), p[0], slices.Max(p), slices.Min(p), p[1], 10))
	}
	return bars
}

func TestSplitIsLocatedAtJumpInPrices(t *testing.T) {
	for _, c := range []struct {
		name    string
		split   storedAction
		bars    []seriesBar
		current market.Price
		want    market.Timestamp
	}{
		{"between two bars", split(2, 1), days(100, 102, 51, 52, 52, 53), 53, day},
		{"after the last bar", split(2, 1), days(100, 102, 102, 104), 52, 2 * day},
		{"within a bar", split(2, 1), days(100, 102, 102, 51, 51, 52), 52, day + 1},
		{"a reverse split", split(1, 10), days(3, 3, 3, 2, 21, 22), 22, 2 * day},
		{"the better of two jumps", split(2, 1), days(200, 200, 100, 100, 60, 60), 60, day},
		{"no jump", split(2, 1), days(100, 90, 85, 80), 80, 0},
		{"no jump, and no quote", split(2, 1), days(100, 102), 0, 0},
		{"a small split within a bar is an ordinary move", split(5, 4), days(100, 100, 100, 80), 80, 0},
	} {
		s := mergedSeries{bars: c.bars, covered: c.bars[len(c.bars)-1].end}
		if got := s.locate(&c.split, 0, c.current*dollar); got != c.want {
			t.Errorf("%s: located at %d, want %d", c.name, got, c.want)
		}
	}
}

func TestSuppliedBarsGetPricesOfTheirTime(t *testing.T) {
	// The first day traded at 100, and the second at 51 after a two-for-one split.
	splits := []storedAction{split(2, 1)}
	splits[0].at = day
	for _, c := range []struct {
		name     string
		supplied []seriesBar
		want     []string
	}{
		{"an adjusted source", days(50, 50, 51, 51), []string{"100/100/100/100 x5", "51/51/51/51 x10"}},
		{"an unadjusted source", days(100, 100, 51, 51), []string{"100/100/100/100 x10", "51/51/51/51 x10"}},
		{"a source in the old prices", days(100, 100, 102, 102), []string{"100/100/100/100 x10", "51/51/51/51 x20"}},
	} {
		s := mergedSeries{bars: days(100, 100)}
		count, unexplained := s.adjustedFor(c.supplied, splits, 2*day)
		unadjust(c.supplied, splits, count)
		if got := describeAll(c.supplied); unexplained != 0 || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q and a ratio of %v, want %q and 0", c.name, got, unexplained, c.want)
		}
	}
}

func TestOnlyUsualRatiosAreTakenForSplits(t *testing.T) {
	for oldByNewPrice, want := range map[float64][2]int64{
		2: {2, 1}, 2.01: {2, 1}, 1.5: {3, 2}, 1.25: {5, 4}, 30: {30, 1}, 0.1: {1, 10},
		1: {}, 1.1: {}, 2.1: {}, 3.5: {}, 40: {},
	} {
		a, ok := usualSplit(market.Instrument{}, math.Log(oldByNewPrice))
		if got := [2]int64{a.NewShares, a.OldShares}; got != want || ok != (want[0] != 0) {
			t.Errorf("a ratio of %v gives %v, %t, want %v", oldByNewPrice, got, ok, want)
		}
	}
}
