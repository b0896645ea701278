package strategy_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// besideSaved is a watcher in unsaved fields.
type besideSaved struct {
	*watcher
	strategy.Saved[struct{ Bars int }]
	counter   *strategy.Counter
	gauge     *strategy.Gauge
	histogram *strategy.Histogram
}

func (u *besideSaved) OnStart(c *strategy.Context, start strategy.Start) error {
	u.counter = c.Metrics().Counter("counter", "")
	u.gauge = c.Metrics().Gauge("gauge", "")
	u.histogram = c.Metrics().Histogram("histogram", "")
	return u.watcher.OnStart(c, start)
}

func (u *besideSaved) OnBar(c *strategy.Context, b feeds.Bar) error {
	u.State.Bars++
	u.counter.Add(1)
	u.gauge.Set(float64(u.State.Bars))
	u.histogram.Observe(1)
	return u.watcher.OnBar(c, b)
}

func TestRebuildRepeatsTheCallsOfAllLengths(t *testing.T) {
	r := newRestartRig(t, time.Minute, false)
	r.lengths = []time.Duration{5 * time.Minute}
	r.cfg.Meters = &strategy.Meters{}
	var runs []*besideSaved
	r.wrap = func(u *watcher) any {
		runs = append(runs, &besideSaved{watcher: u})
		return runs[len(runs)-1]
	}
	r.up(0)
	for n := range 100 {
		r.print(60*n+1, bolt, market.Price(200+n))
		r.print(60*n+2, acme, market.Price(100+n))
	}
	r.kill(6010)
	metrics := fmt.Sprint(r.cfg.Meters.Read())
	r.up(6011)
	r.until(6012)
	first, second := runs[0], runs[1]
	if len(first.Calls) != 360 || !slices.Equal(second.Calls, first.Calls) {
		t.Errorf("the rebuild made the calls %q, want the 360 of the first run: %q", second.Calls, first.Calls)
	}
	if second.State.Bars != 240 {
		t.Errorf("State has %d bars, want 240", second.State.Bars)
	}
	if got := fmt.Sprint(r.cfg.Meters.Read()); got != metrics {
		t.Errorf("the rebuild changed the metrics from %s to %s", metrics, got)
	}
	r.print(6020, acme, 100)
	r.until(6070)
	for _, m := range r.cfg.Meters.Read() {
		if m.Value != 241 {
			t.Errorf("%s is %v after a live bar, want 241", m.Name, m.Value)
		}
	}
}
