package backtest_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// The node file allows a loss of 500 a day. The strategy adds a share at each bar, and each day's
// second bar loses more than that.
func TestLossLimitEndsWithItsDay(t *testing.T) {
	for _, sign := range []int{1, -1} {
		for _, reopen := range []string{"auto", "operator"} {
			t.Run(fmt.Sprint(reopen, sign), func(t *testing.T) {
				lines, price := []string{"time,open,close"}, 190
				for day := 2; day <= 4; day++ {
					for hour := 10; hour <= 12; hour++ {
						open := price
						if hour == 11 {
							price -= 60 * sign
						}
						lines = append(lines, fmt.Sprintf("2024-01-%02dT%d:00:00Z,%d,%d", day, hour, open, price))
					}
				}
				s := withNodeFile(t, barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error {
					c.Target(b.Instrument, market.Qty((10+n)*sign)*market.Unit)
					return nil
				}), "risk.reopen="+reopen)
				var log strings.Builder
				s.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
				result, p := run(t, file(t, lines...), s)
				if strings.Count(log.String(), "\n") != strings.Count(log.String(), `msg="kill switch`) {
					t.Errorf("the log has more than the trips and resets:\n%.2000s", &log)
				}
				fill := func(day, qty int) string {
					return fmt.Sprintf("2024-01-%02dT11:00 %s %d at %d", day, map[int]string{1: "buy", -1: "sell"}[sign], qty, 190-60*sign*(day-2))
				}
				scenario.Want(t, p.texts(), fill(2, 10), fill(3, 3), fill(4, 3))
				days := map[int]bool{}
				for _, trip := range result.Trips {
					days[trip.Time.Time().UTC().Day()] = true
				}
				if len(days) != 3 {
					t.Errorf("trips = %v, want some on each day", result.Trips)
				}
			})
		}
	}
}
