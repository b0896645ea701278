package history

import (
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"github.com/failshut/failshut/market"
)

// opening describes the first row of a symbol on one day, or a later row at which its price jumps.
type opening struct {
	file         *file
	line         int64
	date         int64            // see listedAction
	start, time  market.Timestamp // of the row
	before       market.Price     // the previous close; 0 for the first row
	open, close  market.Price
	high, low    market.Price
	fresh        market.Price // the open or, if that only repeats before, the next price of a shorter bar
	settled      market.Price // the last price of the day
	adjusted     market.Price // the adjusted close of the previous row; 0 if unknown
	variance     float64      // of recent gaps between two days
	adjustedStep float64      // the factor by which adjusted close / close changed; 0 if unknown
	daysSince    int32        // since the previous row
	long         bool         // the bar spans several days
}

// fall returns the previous close divided by the first new price, which a split makes equal to its
// ratio.
func (o *opening) fall() float64 { return o.fallTo(o.fresh) }

func (o *opening) fallTo(p market.Price) float64 { return float64(o.before) / float64(p) }

// noise returns the usual size of a gap between two days, as a ratio.
func (o *opening) noise() float64 { return max(minNoise, math.Sqrt(o.variance)) }

// row names the row in its file.
func (o *opening) row() string { return filepath.Base(o.file.name) + ", " + o.file.place(o.line) }

// placedAction is an action and the row at which the prices should first reflect it.
type placedAction struct {
	*opening // shared by the actions of a row; zero if the action is after the last row
	listedAction
	inside bool // its ex-date is in the bar, and may be after the open
	status ActionStatus
	note   string
	doubt  string
}

// actionTally places the actions of one symbol among its rows, and collects the large gaps.
type actionTally struct {
	earlier []listedAction // before the day of first
	pending []listedAction
	placed  []placedAction
	gaps    []*opening
	first   *opening // nil without earlier actions
	factors factorTally
	err     error

	today    opening
	kept     *opening         // the copy of today that actions and gaps refer to, or nil
	jump     *opening         // the last row of today that left the level of the previous day, or nil
	tomorrow market.Timestamp // rows that end before this belong to today
	close    market.Price
	adjusted market.Price // the adjusted close of the last row; 0 if unknown
	end      market.Timestamp
	variance float64 // of recent gaps
	days     int64
	paid     int64 // rows with a dividend
	sessions bool  // today began after a break, so midnight in UTC may be inside the session
	distinct bool  // the adjusted close is not a copy of the close
}

const (
	// minGap is the smallest ratio of two prices that shows a split beyond doubt.
	minGap = 1.2
	// minNoise keeps a quiet series from making a small move significant.
	minNoise = 0.007
	// maxActionsADay bounds the actions of a symbol that are compared with each other.
	maxActionsADay = 100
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
	if t.close == 0 || c.Time >= t.tomorrow {
		t.openDay(c, open, last)
	}
	if c.file.interval < day-hour {
		if t.today.fresh == t.today.before {
			t.today.fresh = last
		}
		if max(last-t.close, t.close-last) > last>>3 { // cheaper than isLarge, which implies it
			t.noteJump(c, open, last)
		}
	}
	if a := &c.actions; a.dividend != 0 || a.split != 0 {
		own := listedAction{line: uint32(c.line), date: t.today.date, dividend: a.dividend, split: a.split}
		for _, part := range own.appendParts(nil) {
			t.placed = append(t.placed, placedAction{listedAction: part, opening: t.keep(), inside: t.today.long})
		}
		if a.dividend != 0 && c.file.interval == day {
			t.paid++
		}
	}
	t.close, t.end, t.adjusted = last, c.Time, c.actions.adjusted
}

func rowStart(c *cursor) market.Timestamp {
	if c.Kind == Bars {
		return c.Start
	}
	return c.Time
}

// openDay starts a day with the row of c, unless the row continues the previous one.
func (t *actionTally) openDay(c *cursor, open, last market.Price) {
	date, through := c.tradingDays()
	if c.file.interval >= day-hour {
		t.tomorrow = c.Time
	} else if t.continues(c, date) {
		return
	}
	t.closeDay()
	t.describe(&t.today, c, open, last) // in place, which saves a copy for each daily bar
	t.today.date, t.today.long = date, through > date
	t.distinct = t.distinct || c.actions.adjusted > 0 && max(c.actions.adjusted-last, last-c.actions.adjusted) > last/1000
	if c.actions.adjusted > 0 {
		if begun := t.factors.add(c.actions.adjusted, last); begun != nil {
			begun.opening = t.keep()
		}
	}
	if len(t.pending) > 0 {
		t.placePending(date, through)
	}
}

// continues reports whether a row that is shorter than a day belongs to today, and sets tomorrow.
func (t *actionTally) continues(c *cursor, date int64) bool {
	rule, at := c.dayRule(), int64(c.Time)
	if c.Kind == Bars {
		at--
	}
	clock, pause, begun := floorMod(rule.wall(at, c.offset), day), int64(rowStart(c)-t.end), t.close != 0
	unknownZone := c.offset == 0 && rule.zone == nil && rule.sessions == nil
	if unknownZone && t.sessions && pause < hour && clock < 2*hour { // after hours in America
		return true
	}
	t.tomorrow = market.Timestamp(at + day - clock - 2*hour) // early enough for a change of the clocks
	if rule.sessions != nil {
		s := rule.sessions.Next(time.Unix(0, at))
		change := s.Open
		if change.UnixNano() <= at {
			change = s.Close
		}
		t.tomorrow = min(t.tomorrow, market.StampOf(change))
	}
	if begun && date <= t.today.date {
		return true
	}
	t.sessions = begun && pause >= 4*hour || !begun && clock >= 4*hour
	return false
}

// describe sets what o says about the row of c.
func (t *actionTally) describe(o *opening, c *cursor, open, last market.Price) {
	o.file, o.line, o.start, o.time = c.file, c.line, rowStart(c), c.Time
	o.before, o.open, o.fresh, o.close, o.high, o.low = t.close, open, open, last, max(c.High, open), cmp.Or(c.Low, open)
	o.daysSince, o.variance = int32(int64(o.start-t.end)/day), t.variance
	o.adjusted, o.adjustedStep = t.adjusted, 0
	if c.actions.adjusted > 0 && t.adjusted > 0 {
		o.adjustedStep = float64(c.actions.adjusted) / float64(last) / (float64(t.adjusted) / float64(t.close))
	}
}

// keep returns a copy of today that closeDay completes.
func (t *actionTally) keep() *opening {
	if t.kept == nil {
		t.kept = &opening{}
	}
	return t.kept
}

// placePending places the listed actions up to the last day of today's row.
func (t *actionTally) placePending(date, through int64) {
	if t.close == 0 {
		n := 0
		for n < len(t.pending) && t.pending[n].date < date {
			n++
		}
		t.earlier, t.pending, t.first = t.pending[:n], t.pending[n:], t.keep()
	}
	for ; len(t.pending) > 0 && t.pending[0].date <= through; t.pending = t.pending[1:] {
		a := t.pending[0]
		if len(t.pending) > maxActionsADay && t.pending[maxActionsADay].date == a.date {
			err := fmt.Errorf("the symbol has more than %d actions on this ex-date; check the symbols and dates", maxActionsADay)
			t.pending, t.err = nil, &Error{File: a.from.name, Err: fmt.Errorf("line %d: %w", a.line, err)}
			return
		}
		if a.from.factors && t.today.daysSince < 5 {
			a.date = max(a.date, date) // after a holiday
		}
		t.placed = append(t.placed, placedAction{listedAction: a, opening: t.keep(), inside: a.date > date})
	}
}

// noteJump keeps the row of c if it leaves the level of the previous day in one step.
func (t *actionTally) noteJump(c *cursor, open, last market.Price) {
	level := float64(cmp.Or(t.today.before, t.today.open))
	if t.close != 0 && isLarge(float64(t.close)/float64(last)) && !isLarge(level/float64(t.close)) {
		if t.jump == nil {
			t.jump = &opening{date: t.today.date}
		}
		t.describe(t.jump, c, open, last)
		t.jump.fresh = last
	}
}

// closeDay keeps today's gap if it is large, and updates the usual size of a gap.
func (t *actionTally) closeDay() {
	o := &t.today
	o.settled = t.close
	switch fall := o.fall(); {
	case t.jump != nil && (t.jump.time != o.time || !isLarge(fall)) && isLarge(t.jump.fallTo(t.close)):
		t.jump.settled = t.close
		t.gaps = append(t.gaps, t.jump)
	case o.before == 0:
	case isLarge(fall), o.adjustedStep != 0 && isLarge(o.adjustedStep):
		t.gaps = append(t.gaps, t.keep())
	case t.kept == nil: // the gap of an ex-date is not a usual one
		const memory = 30 // days
		t.days++
		weight := 1.0 / memory
		if t.days < memory {
			weight = 1 / float64(t.days)
		}
		t.variance += ((fall-1)*(fall-1) - t.variance) * weight
	}
	if t.kept != nil {
		*t.kept = *o
	}
	t.kept, t.jump = nil, nil
}

func isLarge(ratio float64) bool { return ratio >= minGap || ratio*minGap <= 1 }
