package backtesting

import "github.com/failshut/failshut/internal/backtest"

// callRows returns a row of the text summary for each name of background calls.
func callRows(all []backtest.CallSummary) (rows [][]string) {
	for _, c := range all[:min(len(all), maxTextRows)] {
		note := c.Strategy + "/" + c.Name + ": " + formatCount(c.Failed) + " failed"
		if c.Unfinished > 0 {
			note += ", " + formatCount(c.Unfinished) + " unfinished"
		}
		if c.Delay != nil && *c.Delay > 0 {
			note += ", delay " + c.Delay.String()
		}
		rows = append(rows, []string{"Calls", formatCount(c.Calls), note})
	}
	return rows
}
