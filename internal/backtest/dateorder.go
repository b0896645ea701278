package backtest

import (
	"slices"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
)

// dateOrder relates the daily bars of several time zones by their dates. Without a calendar a daily
// bar runs from midnight to midnight, so New York's Monday ends five hours into London's Tuesday,
// although it closed long before London opened. An order that is sent at the end of a bar is
// therefore in time for every bar of a later date. That needs all data to be daily or longer, or the
// order could rest on prices from inside that bar.
type dateOrder struct {
	ends []barEnd      // oldest first
	keep time.Duration // more than the longest bar
}

type barEnd struct {
	at    market.Timestamp
	date  int64 // of the bar's last instant
	timed bool  // at is the close of a session
}

// newDateOrder returns nil if the times of the bars already are in the order of their dates.
func newDateOrder(d *Data, all []series) *dateOrder {
	var first *series
	for n := range all {
		switch s := &all[n]; {
		case !s.instrument.Valid():
		case d.summary.Symbols[n].Kind != history.Bars || d.summary.Symbols[n].Interval < 24*time.Hour:
			return nil
		case first == nil:
			first = s
		}
	}
	if !slices.ContainsFunc(all, func(s series) bool { return s.instrument.Valid() && (s.zone != first.zone || s.timed != first.timed) }) {
		return nil
	}
	return &dateOrder{keep: d.longest + 7*24*time.Hour}
}

// follow takes bars that end together, before the venues do. working is false if those have no
// orders.
func (o *dateOrder) follow(bars []closedBar, working bool) {
	if o == nil {
		return
	}
	for i := 0; working && i < len(bars); i++ {
		b := &bars[i]
		date := dateOf(b.Start, b.series.zone)
		for _, e := range o.ends {
			if e.at > b.Start && e.at < b.End && e.date < date && (!e.timed || !b.series.timed) {
				b.series.venue.OpensAfter(b.Instrument, e.at)
			}
		}
	}
	end := barEnd{at: bars[0].End, date: dateOf(bars[0].End-1, bars[0].series.zone), timed: true}
	for i := range bars {
		end.date, end.timed = max(end.date, dateOf(end.at-1, bars[i].series.zone)), end.timed && bars[i].series.timed
	}
	o.ends = append(slices.DeleteFunc(o.ends, func(e barEnd) bool { return time.Duration(end.at-e.at) > o.keep }), end)
}

// dateOf returns the number of the date of t in zone.
func dateOf(t market.Timestamp, zone *time.Location) int64 {
	y, m, d := t.Time().In(zone).Date()
	return int64(y)*512 + int64(m)*32 + int64(d)
}
