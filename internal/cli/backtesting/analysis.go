package backtesting

import (
	"encoding/csv"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

// Analysis holds the flags that select how a run is measured. Each may be empty.
type Analysis struct {
	EquityFile     string
	PeriodsPerYear string
}

// analysis is a validated Analysis.
type analysis struct {
	periodsPerYear float64   // 0 derives it from the data
	equity         io.Writer // may be nil
}

func (j *job) setAnalysis(a Analysis) (err error) {
	if text := a.PeriodsPerYear; text != "" {
		j.periodsPerYear, err = strconv.ParseFloat(text, 64)
		if valid := err == nil && 1 <= j.periodsPerYear && j.periodsPerYear <= 366; !valid {
			return usagef("--periods-per-year is %q, want 1 to 366, such as 252; returns are daily even on shorter bars", text)
		}
	}
	j.equity, err = j.files.create("--equity", a.EquityFile)
	return err
}

// tracking returns the configuration of a run's tracker, without its instruments.
func (j *job) tracking() performance.Config {
	return performance.Config{
		Cash: j.cash, Days: j.dayOf, PeriodsPerYear: j.periodsPerYear, OneBasis: j.periodsPerYear != 0 || j.calendar() != nil,
	}
}

func (j *job) calendar() *calendar.Calendar { return nil }

// zone returns the time zone of the run.
func (j *job) zone() *time.Location {
	if j.data.Zone == nil {
		return time.UTC
	}
	return j.data.Zone
}

// dayOf is the [performance.Days] of the run: the trading date of a session, or else the local date.
// A bar is marked at its end, which belongs to the day that it ends.
func (j *job) dayOf(at market.Timestamp) (performance.Date, market.Timestamp) {
	t, sessions := at.Time().Add(-1).In(j.zone()), j.calendar()
	if j.daily() { // a daily bar ends at a close, or at midnight in a zone that may not be the run's
		t = at.Time().Add(-12 * time.Hour).In(j.zone())
		return performance.DateOf(t), at
	}
	if sessions == nil {
		y, m, d := t.Date()
		return performance.DateOf(t), market.StampOf(time.Date(y, m, d+1, 0, 0, 0, 0, t.Location()))
	}
	if s, open := sessions.At(t); open {
		return performance.DateOf(s.Date), market.StampOf(s.Close)
	}
	return performance.DateOf(t), at
}

// describeMark returns the date of a mark, or its time if the run is short.
func (j *job) describeMark(at market.Timestamp, d dataSummary) string {
	if j.daily() || d.End-d.Start > market.Timestamp(7*24*time.Hour) {
		date, _ := j.dayOf(at)
		return date.String()
	}
	if d.End-d.Start > market.Timestamp(12*time.Hour) {
		return at.Time().In(j.zone()).Format("2006-01-02 15:04")
	}
	return at.Time().In(j.zone()).Format(time.TimeOnly)
}

func writeEquity(w io.Writer, days []performance.Day) error {
	rows := [][]string{{"date", "equity"}}
	for _, d := range days {
		rows = append(rows, []string{d.Date.String(), d.Equity.String()})
	}
	if err := csv.NewWriter(w).WriteAll(rows); err != nil {
		return fmt.Errorf("write --equity: %w", err)
	}
	return nil
}
