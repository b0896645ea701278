package daemon_test

import (
	"context"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// askThen returns a handler that sets a target when the last of a chain of calls has returned.
func askThen(calls int, qty market.Qty) func(*strategy.Context) {
	return func(c *strategy.Context) {
		if calls == 0 {
			c.Target(stock(0), qty)
			return
		}
		work := func(context.Context) (bool, error) { return true, nil }
		strategy.Call(c, work, func(c *strategy.Context, _ bool, err error) error {
			if err == nil {
				askThen(calls-1, qty)(c)
			}
			return nil
		})
	}
}

// The node is down from before the close until after the open, so the daily bar no longer enters.
func TestCallOfTheLastMissedBarExitsButDoesNotEnter(t *testing.T) {
	tier.Long(t)
	for name, tc := range map[string]struct {
		members []string
		calls   int
		target  market.Qty
		want    string
	}{
		"exit":          {alone, 1, 0, "holds 0"},
		"chained exit":  {alone, 2, 4 * share, "holds 4"},
		"entry":         {alone, 1, 20 * share, "holds 10"},
		"chained entry": {alone, 2, 20 * share, "holds 10"},
		"failover":      {[]string{n1, "n2", "n3"}, 1, 0, "holds 0"},
	} {
		t.Run(name, func(t *testing.T) {
			withNight(t, tc.members, func(r *overnight) {
				r.begin()
				r.manual.Do(r.Cluster, holdTen())
				r.Pass(5 * time.Second)
				r.expect(stock(0), 0, "holds 10")
				r.lastBar = askThen(tc.calls, tc.target)
				r.Kill(n1)
				r.Pass(time.Until(r.opens.Add(time.Second)))
				r.must(r.Move("SAA", 100*dollar))
				if len(tc.members) > 1 {
					r.must(r.Fence("A1", n1))
				} else {
					r.Start(n1)
				}
				r.Pass(30 * time.Second)
				r.expect(stock(0), 0, tc.want)
				if logged := r.Log.Count("too late to add risk"); (logged > 0) != (tc.target > 10*share) {
					t.Errorf("the log has %d lines about late entries", logged)
				}
			}, "bars: 1m", "bars: 1d")
		})
	}
}
