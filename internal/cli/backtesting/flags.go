package backtesting

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/market"
)

// DefaultCash is the equity that ratios refer to without --cash. It does not limit orders.
const DefaultCash = "100000"

// ParseCash parses the value of --cash. Empty text gives DefaultCash.
func ParseCash(text string) (market.Notional, error) {
	cash, err := market.ParseNotional(strings.ReplaceAll(cmp.Or(text, DefaultCash), "_", ""))
	if err != nil || cash.Sign() <= 0 {
		return cash, fmt.Errorf("--cash is %q, want a positive amount such as 25000", text)
	}
	return cash, nil
}

// ParsePeriodFlag parses a date, a time or Unix nanoseconds. Empty text gives zero. It
// accepts times before 1970, and does not take 2020 or 20200131 for nanoseconds.
// Text without a zone is read in zone, and is also returned as a LocalTime.
func ParsePeriodFlag(flag, text string, zone *time.Location) (market.Timestamp, *backtest.LocalTime, error) {
	if text == "" {
		return 0, nil, nil
	}
	if ns, err := strconv.ParseInt(text, 10, 64); err == nil && ns >= 1e13 {
		return market.Timestamp(ns), nil, nil
	}
	for _, layout := range []string{time.DateOnly, time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04"} {
		t, err := time.Parse(layout, strings.Replace(text, " ", "T", 1))
		if local := (backtest.LocalTime{Wall: t, Date: layout == time.DateOnly}); err == nil && layout != time.RFC3339 {
			return local.In(zone), &local, nil
		} else if err == nil {
			return cmp.Or(market.StampOf(t), -1), nil, nil // zero would mean no limit
		}
	}
	return 0, nil, fmt.Errorf("%s is %q, want a date such as 2024-01-31 or a time such as 2024-01-31T14:30:00Z", flag, text)
}
