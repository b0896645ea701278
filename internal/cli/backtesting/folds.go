package backtesting

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
)

// maxFolds bounds the time of a walk-forward test.
const maxFolds = 1000

// foldLength is a length of time. Months and days follow the wall clock.
type foldLength struct {
	months, days int
	clock        time.Duration
}

var foldLengthSyntax = regexp.MustCompile(`^([1-9]\d{0,4})(s|m|h|d|w|mo|y)$`)

func parseFoldLength(text string) (p foldLength, ok bool) {
	m := foldLengthSyntax.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return p, false
	}
	n, _ := strconv.Atoi(m[1]) // at most five digits
	units := map[string]foldLength{
		"s": {clock: time.Second}, "m": {clock: time.Minute}, "h": {clock: time.Hour},
		"d": {days: 1}, "w": {days: 7}, "mo": {months: 1}, "y": {months: 12},
	}
	return p.plus(n, units[m[2]]), true
}

// plus returns p plus n times o.
func (p foldLength) plus(n int, o foldLength) foldLength {
	return foldLength{p.months + n*o.months, p.days + n*o.days, p.clock + time.Duration(n)*o.clock}
}

// after returns the time p after t. One month after January 31 is the last day of February.
func (p foldLength) after(t time.Time) time.Time {
	later := t.AddDate(0, p.months, 0)
	if later.Day() != t.Day() {
		later = later.AddDate(0, 0, -later.Day())
	}
	return later.AddDate(0, 0, p.days).Add(p.clock)
}

// walkPlan is a parsed --walk-forward.
type walkPlan struct {
	train, test foldLength
	anchored    bool
}

func parseWalkPlan(text string, anchored bool) (*walkPlan, error) {
	first, second, _ := strings.Cut(text, ",")
	train, trainOK := parseFoldLength(first)
	test, testOK := parseFoldLength(second)
	if !trainOK || !testOK {
		return nil, usagef("--walk-forward is %q, want a training and a test length, such as 2y,6mo; the units are y, mo, w, d, h, m and s", text)
	}
	return &walkPlan{train, test, anchored}, nil
}

// window holds the limits of one fold. Training ends where the test begins.
type window struct {
	TrainFrom market.Timestamp `json:"train_from"`
	TestFrom  market.Timestamp `json:"test_from"`
	TestUntil market.Timestamp `json:"test_until"`
}

// windows divides the time from start until end. The test windows touch, and end cuts the last short.
func (w *walkPlan) windows(start, end time.Time) (out []window, err error) {
	origin := start
	if y, m, d := start.Date(); w.train.clock+w.test.clock == 0 {
		origin = time.Date(y, m, d, 0, 0, 0, 0, start.Location())
	}
	stamp := func(p foldLength) market.Timestamp {
		t := p.after(origin)
		if t.Before(start) {
			t = start
		} else if t.After(end) {
			t = end
		}
		return cmp.Or(market.StampOf(t), -1) // zero would mean no limit
	}
	for n := 0; w.train.plus(n, w.test).after(origin).Before(end); n++ {
		if n == maxFolds {
			return nil, usagef("--walk-forward gives more than %s; use a longer test window (a month is 1mo)", plural(maxFolds, "fold"))
		}
		var skipped foldLength
		if !w.anchored {
			skipped = skipped.plus(n, w.test)
		}
		out = append(out, window{stamp(skipped), stamp(w.train.plus(n, w.test)), stamp(w.train.plus(n+1, w.test))})
	}
	if out == nil {
		return nil, usagef("--walk-forward leaves no data to test: the first training window covers all of %s to %s",
			start.Format(time.DateTime), end.Format(time.DateTime))
	}
	return out, nil
}
