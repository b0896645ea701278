package bars

import (
	"slices"
	"testing"

	"github.com/failshut/failshut/market"
)

// dayBar returns the complete bar of the n-th day, which ends at n*day.
func dayBar(n market.Timestamp, open, high, low, last market.Price, volume market.Qty) seriesBar {
	return seriesBar{compactBar: compactBar{
		start: (n - 1) * day, end: n * day, volume: volume * market.Unit,
		open: open * dollar, high: high * dollar, low: low * dollar, close: last * dollar,
	}}
}

func partial(b seriesBar) seriesBar {
	b.partial = true
	return b
}

func supplied(b seriesBar) seriesBar {
	b.supplied = true
	return b
}

func describeAll(bars []seriesBar) (all []string) {
	for _, b := range bars {
		all = append(all, describe(b.compactBar))
	}
	return all
}

func TestMergeOfStoredAndSuppliedBars(t *testing.T) {
	built := dayBar(2, 100, 104, 99, 101, 10)
	other := supplied(dayBar(2, 98, 103, 97, 102, 30))
	withClose := partial(built)
	withClose.hasClose = true
	shifted := other
	shifted.start += 5 * hour
	shifted.end += 5 * hour
	for _, c := range []struct {
		name              string
		stored, supplied  seriesBar
		handled, fromFile bool
		want              []string
	}{
		{
			name: "a hole is filled", stored: built, supplied: supplied(dayBar(1, 90, 90, 90, 90, 5)), handled: true,
			want: []string{"90/90/90/90 x5", "100/104/99/101 x10"},
		},
		{name: "a complete bar stays", stored: built, supplied: other, want: []string{"100/104/99/101 x10"}},
		{
			name: "a handled bar stays, even if partial", stored: partial(built), supplied: other, handled: true,
			fromFile: true, want: []string{"100/104/99/101 x10 partial"},
		},
		{
			name: "an unhandled partial bar is replaced", stored: partial(built), supplied: other,
			want: []string{"98/103/97/102 x30"},
		},
		{
			name: "a day in another time zone is the same bar", stored: partial(built), supplied: shifted,
			want: []string{"98/103/97/102 x30"},
		},
		{
			name: "a file corrects a supplied bar", stored: supplied(built), supplied: other, handled: true,
			fromFile: true, want: []string{"98/103/97/102 x30"},
		},
		{
			name: "the venue does not", stored: supplied(built), supplied: other, handled: true,
			want: []string{"100/104/99/101 x10"},
		},
		{
			name: "of two partial bars, the larger volume counts", stored: partial(built), supplied: partial(other),
			want: []string{"98/104/97/102 x30 partial"},
		},
		{
			name: "the feed's last trade remains the close", stored: withClose, supplied: partial(other),
			want: []string{"98/104/97/101 x30 partial"},
		},
	} {
		s := mergedSeries{bars: []seriesBar{c.stored}}
		if c.handled {
			s.handledTo = c.stored.end
		}
		s.merge([]seriesBar{c.supplied}, c.fromFile)
		if got := describeAll(s.bars); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		if end := s.last().end; end != c.stored.end {
			t.Errorf("%s: the last bar ends at %s, want %s", c.name, end, c.stored.end)
		}
	}
}
