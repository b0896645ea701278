package simulator

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/slo"
)

func TestPageForALostTimerNeedsAnIdleTimerFromBeforeARestart(t *testing.T) {
	const fires = 4 * time.Minute
	set := func(run int, at time.Duration) timerEvent { return timerEvent{At: at, Run: run, After: time.Minute} }
	fire := func(run int, at time.Duration) timerEvent { return timerEvent{At: at, Run: run} }
	kept := []timerEvent{set(0, entered), fire(1, fires)}
	for name, c := range map[string]struct {
		timers   []timerEvent
		requests []request
		saved    bool
		caused   bool
	}{
		"kept":             {timers: kept, caused: true},
		"set again":        {timers: []timerEvent{set(0, entered), set(1, 3*time.Minute), fire(1, fires)}, caused: true},
		"reached target":   {timers: kept, requests: []request{{Rule: Rule{Do: TrimTarget}, Qty: entryQty}}, caused: true},
		"exit":             {timers: kept, requests: []request{{Rule: Rule{Do: TrimTarget}, Qty: trimQty}}},
		"saved state":      {timers: kept, saved: true},
		"no restart":       {timers: []timerEvent{set(0, entered), fire(0, fires)}},
		"ended before one": {timers: []timerEvent{set(0, entered), fire(0, 2*time.Minute), set(1, 3*time.Minute), fire(1, fires)}},
	} {
		r := cleanRecord()
		loseExit(r)
		r.Programs[0].Saved = c.saved
		r.Programs[0].Rules[0] = Rule{On: OnHoldTimer, Do: TrimTarget}
		r.Deliveries = &deliveries{Timers: c.timers}
		held := r.callAt(fires, OnBar).Position
		r.Calls = append(r.Calls, call{At: fires, Trigger: OnHoldTimer, Position: held, Requests: c.requests})
		page := slo.Alert{
			Name: alertExit, Severity: "page", Summary: lostTimerCode, Labels: map[string]string{"strategy": "s1", "instrument": "SAA@ALPACA"},
		}
		r.Views = append(r.Views, view{At: fires + time.Second, Alerts: []slo.Alert{page}})

		j := &judge{Record: r}
		j.checkTimerPagesAreTrue()
		isTrue := len(j.found) == 0
		mayStay := !slices.Contains(j.uncaused(r.Views[1]), alertExit)
		if isTrue != c.caused || mayStay != c.caused {
			t.Errorf("%s: the page is true: %t, and may stay: %t; want %t", name, isTrue, mayStay, c.caused)
		}
	}
}
