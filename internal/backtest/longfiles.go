package backtest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
)

// surveyFiles surveys history files. If they cannot be read together, it sets aside as warm-up those
// that have longer bars of the same symbols, such as a daily file beside an hourly one.
func (d *Data) surveyFiles(ctx context.Context, progress func(int64)) error {
	before := *d
	err := d.surveyHistory(ctx, progress)
	if err == nil || len(d.source.Files) < 2 || d.source.Venues != nil {
		return err
	}
	played, long := splitByLength(ctx, d.source.Files, d.source.Reader)
	if len(long) == 0 {
		return err
	}
	*d = before
	d.source.Files, d.longFiles = played, long
	if err := d.surveyHistory(ctx, progress); err != nil {
		return err
	}
	for _, name := range long {
		d.Notices = append(d.Notices, fmt.Sprintf("%s has longer bars than another file of its symbols, so only its rows before %s are used, as warm-up",
			name, d.Start.Time().In(d.Zone).Format("2006-01-02 15:04")))
	}
	return nil
}

// splitByLength returns as long the files whose symbols all have shorter bars in another file. It
// returns none if a file cannot be read.
func splitByLength(ctx context.Context, files []string, o history.Options) (played, long []string) {
	series := make([][]history.Series, len(files))
	shortest := map[market.Symbol]time.Duration{}
	for n, name := range files {
		summary, err := history.Inspect(ctx, []string{name}, o)
		if err != nil {
			return files, nil
		}
		series[n] = summary.Symbols
		for _, y := range summary.Symbols {
			if y.Interval != 0 {
				shortest[y.Symbol] = min(cmp.Or(shortest[y.Symbol], y.Interval), y.Interval)
			}
		}
	}
	for n, name := range files {
		if slices.ContainsFunc(series[n], func(y history.Series) bool { return y.Interval <= shortest[y.Symbol] }) {
			played = append(played, name)
		} else {
			long = append(long, name)
		}
	}
	return played, long
}
