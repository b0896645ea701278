package history

import (
	"cmp"
	"math"
	"time"

	"github.com/failshut/failshut/market"
)

// opening describes the first row of a symbol on one day.
type opening struct {
	file         *file
	line         int64
	date         int64            // see listedAction
	start, time  market.Timestamp // of the row
	before       market.Price     // the previous close; 0 for the first row
	open, close  market.Price
	high, low    market.Price
	daysSince    int64   // since the previous row
	noise        float64 // the usual size of a gap between two days, as a ratio
	adjustedStep float64 // the factor by which adjusted close / close changed; 0 if unknown
	long         bool    // the bar spans several days
}

// fall returns the previous close divided by the open, which a split makes equal to its ratio.
func (o *opening) fall() float64 { return float64(o.before) / float64(o.open) }

// placedAction is an action and the row at which the prices should first reflect it.
type placedAction struct {
	listedAction
	opening      // zero if the action is after the last row
	inside  bool // its ex-date is in the bar, and may be after the open
	status  ActionStatus
	note    string
	doubt   string
}

// actionTally places the actions of one symbol among its rows, and collects the large gaps.
type actionTally struct {
	pending []listedAction
	placed  []placedAction
	gaps    []opening

	today    opening
	tomorrow int64 // rows that are stamped before this belong to today
	close    market.Price
	end      market.Timestamp
	factor   float64 // adjusted close / close of the last row; 0 if unknown
	variance float64 // of recent gaps
	days     int64
	paid     int64 // rows with a dividend
	sessions bool  // today began after a break, so midnight in UTC may be inside the session
}

const (
	// minGap is the smallest ratio of two prices that shows a split beyond doubt.
	minGap = 1.2
	// minNoise keeps a quiet series from making a small move significant.
	minNoise = 0.007
)

func (t *actionTally) add(c *cursor) {
	open, last := c.Open, c.Close
	if c.Kind != Bars {
		open = cmp.Or(c.Price, c.Bid, c.Ask)
		last = open
	}
	if open <= 0 || last <= 0 {
		return
	}
	factor := 0.0
	if c.actions.adjusted > 0 {
		factor = float64(c.actions.adjusted) / float64(last)
	}
	if t.close == 0 || c.stamp >= t.tomorrow {
		t.openDay(c, open, last, factor)
	}
	if a := &c.actions; a.dividend != 0 || a.split != 0 {
		own := listedAction{line: c.line, symbol: c.series[c.symbol].symbol, date: t.today.date, dividend: a.dividend, split: a.split}
		for _, part := range own.appendParts(nil) {
			t.place(part, t.today.long)
		}
		if a.dividend != 0 && c.file.interval == day {
			t.paid++
		}
	}
	t.close, t.end, t.factor = last, c.Time, factor
}

// localTimes returns the wall clock times of the first and last day of the row of c.
func localTimes(c *cursor) (first, last int64) {
	f, offset := c.file, int64(c.offset)*second
	switch {
	case f.interval > day+hour:
		return int64(c.Start) + offset + hour, int64(c.Time) + offset - 2*hour
	case f.interval >= day-hour && (f.dateOnly || !f.endStamped):
		return c.stamp + offset, c.stamp + offset
	}
	at := int64(c.Time)
	if c.Kind == Bars {
		at--
	}
	if zone := f.options.Timezone; zone != nil {
		_, east := time.Unix(0, at).In(zone).Zone()
		offset = int64(east) * second
	}
	return at + offset, at + offset
}

// openDay starts a day with the row of c, unless the row continues the previous one.
func (t *actionTally) openDay(c *cursor, open, last market.Price, factor float64) {
	first, through := localTimes(c)
	date, start := midnight(first), c.Time
	if c.Kind == Bars {
		start = c.Start
	}
	pause, begun := int64(start-t.end), t.close != 0
	afterHours := t.sessions && pause < hour && first-date < 2*hour && c.offset == 0 && c.file.options.Timezone == nil
	if begun && c.file.interval < day-hour && (date == t.today.date || afterHours) {
		return
	}
	t.sessions = begun && pause >= 4*hour || !begun && first-date >= 4*hour
	t.tomorrow = c.stamp + date + day - first - 2*hour // early enough for a change of the clocks
	o := &t.today                                      // filled in place, which saves a copy for each daily bar
	o.file, o.line, o.date, o.start, o.time = c.file, c.line, date, start, c.Time
	o.before, o.open, o.close, o.high, o.low = t.close, open, last, max(c.High, open), cmp.Or(c.Low, open)
	o.daysSince, o.noise, o.adjustedStep, o.long = pause/day, max(minNoise, math.Sqrt(t.variance)), 0, through >= date+day
	if factor > 0 && t.factor > 0 {
		t.today.adjustedStep = factor / t.factor
	}
	for len(t.pending) > 0 && t.pending[0].date <= through {
		t.place(t.pending[0], t.pending[0].date > date)
		t.pending = t.pending[1:]
	}
	if begun {
		t.noteGap()
	}
}

func (t *actionTally) place(a listedAction, inside bool) {
	t.placed = append(t.placed, placedAction{listedAction: a, opening: t.today, inside: inside})
}

// noteGap keeps today's opening if its gap is large, and updates the usual size of a gap.
func (t *actionTally) noteGap() {
	fall, step := t.today.fall(), t.today.adjustedStep
	if isLarge(fall) || step != 0 && isLarge(step) {
		t.gaps = append(t.gaps, t.today)
		return
	}
	const memory = 30 // days
	t.days++
	t.variance += ((fall-1)*(fall-1) - t.variance) / float64(min(t.days, memory))
}

func isLarge(ratio float64) bool { return ratio >= minGap || ratio*minGap <= 1 }
