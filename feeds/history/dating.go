package history

import (
	"slices"
	"time"
)

// datingSample is the number of times from which inferDating decides.
const datingSample = 32

// inferDating recognises bars that are stamped with their last second, and weeks and months that are
// dated by their last day. Read as starting then, they would have the time of the next bar.
func (f *file) inferDating() {
	if f.kind != Bars || f.statesEnd || f.options.BarTime == "start" {
		return
	}
	most := func(holds func(time.Time) bool) bool {
		others := slices.DeleteFunc(slices.Clone(f.walls), func(wall int64) bool { return holds(time.Unix(0, wall).UTC()) })
		return 2*len(others) < len(f.walls)
	}
	if most(func(t time.Time) bool { return roundEnd(t.UnixNano(), f.interval) != t.UnixNano() }) {
		f.endStamped = true
	}
	if f.interval < day {
		return
	}
	midnight := most(func(t time.Time) bool { return t.UnixNano()%day == 0 })
	weekly, monthly := f.interval == week, f.interval%month == 0
	friday := weekly && most(func(t time.Time) bool { return t.Weekday() == time.Friday })
	monday := most(func(t time.Time) bool { return t.Weekday() == time.Monday })
	last := friday || monthly && midnight && most(func(t time.Time) bool { return t.Day() >= 25 })
	switch {
	case f.endStamped:
	case f.format != "csv" && f.format != "parquet" && f.format != "yahoo": // known to date a bar by its start
	case last && (f.format != "yahoo" || monthly || slices.ContainsFunc(f.walls, isThursday)):
		// Yahoo starts weeks on any weekday, but only a week's end moves to Thursday for a holiday.
		f.endStamped = true
		f.assumed = append(f.assumed, noteDatedAtEnd)
	case weekly && midnight && !monday:
		f.assumed = append(f.assumed, noteWeekStart)
	case f.interval == day && f.localTimes && most(func(t time.Time) bool { return t.Hour() >= 15 && t.Hour() <= 17 }):
		f.assumed = append(f.assumed, noteDayStart)
	}
	f.lastDay = f.endStamped && midnight && (last || weekly && !monday)
	f.workWeek = f.lastDay && friday
}

func isThursday(wall int64) bool { return sinceFriday(wall) >= 6*day }

// spanToLastDay returns the start and end of a week or of months that are dated by their last day.
func (f *file) spanToLastDay(r *record) (start, end int64) {
	date := timeAt(r.key, r.offset)
	if zone := f.options.Timezone; zone != nil {
		if _, offset := date.In(zone).Zone(); offset == int(r.offset) {
			date = date.In(zone)
		}
	}
	first := date.AddDate(0, 0, -6)
	switch {
	case f.workWeek:
		first = date.AddDate(0, 0, -int(date.Weekday()+6)%7)
	case f.interval != week:
		first = date.AddDate(0, 1-int(f.interval/month), 1-date.Day())
	}
	return first.UnixNano(), date.AddDate(0, 0, 1).UnixNano()
}
