package history

import (
	"cmp"
	"slices"
	"time"
)

const month = int64(Month)

// inferInterval returns the length of the file's bars, or 0 if it has only one time. The time from
// one bar to the next is never less than their length, so a length taken from it cannot deliver a
// bar before its close.
func (f *file) inferInterval(s *sample) int64 {
	switch {
	case len(s.lengths) > 0:
		return calendarLength(median(s.lengths))
	case f.options.Interval > 0:
		return calendarLength(int64(f.options.Interval))
	case len(s.steps) == 0:
		return 0
	}
	if usual := median(s.steps); usual >= week-hour && (calendarLength(usual) == week || calendarLength(usual)%month == 0) {
		return calendarLength(usual)
	}
	// The shortest step that recurs: a download can end in a partial bar with a time of its own.
	steps, length := s.steps, s.steps[0]
	for i := 0; i+1 < len(steps) && len(steps) > 4; i++ {
		if steps[i] == steps[i+1] {
			length = steps[i]
			break
		}
	}
	if length > day+hour && length <= 4*day+hour && len(steps) < 3 { // daily bars around a weekend
		return day
	}
	return calendarLength(length)
}

// median sorts values and returns the lower median.
func median(values []int64) int64 {
	slices.Sort(values)
	return values[(len(values)-1)/2]
}

// calendarLength rounds a length to a day, a week or whole months if it is one of them but for the
// lengths of months, weekends at their ends, or a change of the clocks.
func calendarLength(length int64) int64 {
	for _, c := range []struct{ from, to, length int64 }{
		{day, day, day},
		{week, week, week},
		{28 * day, 33 * day, month},
		{88 * day, 94 * day, 3 * month},
		{179 * day, 186 * day, 6 * month},
		{360 * day, 368 * day, 12 * month},
	} {
		if length >= c.from-hour && length <= c.to+hour {
			return c.length
		}
	}
	return length
}

// checkBarOptions returns an error if an option about bars would have no effect.
func checkBarOptions(files []*file, o Options) error {
	if slices.ContainsFunc(files, func(f *file) bool { return f.empty != nil || f.kind == Bars && !f.statesEnd }) {
		return nil
	}
	switch f := files[0]; {
	case o.Interval != 0 && calendarLength(int64(o.Interval)) != f.interval:
		return f.errorAt(0, ambiguity("--interval is for bars whose file does not state their end; it does not resample or build bars"))
	case o.BarTime == "end":
		return f.errorAt(0, ambiguity("--bar-time is for bars whose file has only one time for each"))
	}
	return nil
}

// completeIntervals finds the bar length of files with only one time: from the file name, from
// another file of the symbol, or a day if the time is a date.
func completeIntervals(files []*file) error {
	for _, f := range files {
		if f.kind != Bars || f.empty != nil || f.interval != 0 {
			continue
		}
		f.interval = intervalFromName(f.format, cmp.Or(f.entry, f.path))
		if i := slices.IndexFunc(files, func(o *file) bool { return o.symbol == f.symbol && o.interval != 0 }); f.interval == 0 && i >= 0 {
			f.interval = files[i].interval
		}
		if f.interval == 0 && f.dateOnly {
			f.interval = day
		}
		if f.interval == 0 {
			return f.errorAt(0, ambiguity("one bar does not show how long it is; set --interval"))
		}
	}
	return nil
}

// span returns the start and end of a bar that does not state both.
func (f *file) span(r *record) (start, end int64) {
	if !f.endStamped {
		return r.key, f.shift(r.key, r.offset, f.interval)
	}
	if f.lastDay {
		return f.spanToLastDay(r)
	}
	if end = roundEnd(r.key, f.interval); f.dateOnly {
		end = f.shift(end, r.offset, day)
	}
	return f.shift(end, r.offset, -f.interval), end
}

// shift adds length to the time t. Days and months follow the calendar.
func (f *file) shift(t int64, offset int32, length int64) int64 {
	zone := f.options.Timezone
	if length%day != 0 || zone == nil && length%month != 0 {
		return t + length
	}
	from := time.Unix(0, t).In(cmp.Or(zone, time.UTC))
	var shifted int64 // from shows the clock of the stamp, shifted by this
	if _, actual := from.Zone(); actual != int(offset) {
		shifted = int64(offset) * second
		from = time.Unix(0, t+shifted).UTC()
	}
	if length%month != 0 {
		return from.AddDate(0, 0, int(length/day)).UnixNano() - shifted
	}
	months := int(length / month)
	first := from.AddDate(0, 0, 1-from.Day())
	to := from.AddDate(0, months, 0)
	switch {
	case from.Day() <= 4: // the first trading day of the month
		to = first.AddDate(0, months, 0)
	case from.Day() >= 25: // the last one
		to = first.AddDate(0, months+1, -1)
	}
	return to.UnixNano() - shifted
}

// slack is how much earlier than the end of the previous bar a bar can start as a matter of course:
// clocks change, and weeks and months start on the first trading day.
func slack(interval int64) int64 {
	switch {
	case interval >= month:
		return 4*day + hour
	case interval >= week:
		return 2*day + hour
	case interval >= day:
		return hour
	}
	return 0
}
