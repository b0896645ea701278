package bracket

import (
	"testing"
	"time"

	"github.com/failshut/failshut/orders"
)

// A permit can expire while its order waits for a standby that has died.
func TestStopWithExpiredPermitIsRetriedAtOnce(t *testing.T) {
	const now = int64(time.Hour)
	end := func(reason orders.Reason) func(*exitGoal) {
		return func(g *exitGoal) {
			g.ended(endOf(&orders.Event{Kind: orders.EventUnsent, Reason: reason}, classifyOldRefusal), now, false)
		}
	}
	replace := func(outcome orders.EventKind) func(*exitGoal) {
		return func(g *exitGoal) { g.replaceEnded(outcome, now, false) }
	}
	for name, c := range map[string]struct {
		fail  func(*exitGoal)
		first time.Duration
	}{
		"new stop":        {end(orders.ReasonPermit), 0},
		"replace":         {replace(orders.EventUnsent), 0},
		"failed journal":  {end(orders.ReasonJournal), 250 * time.Millisecond},
		"refused replace": {replace(orders.EventRefused), 250 * time.Millisecond},
	} {
		var g exitGoal
		for attempt, want := range []time.Duration{c.first, 500 * time.Millisecond} {
			c.fail(&g)
			if got := time.Duration(g.resting.Until - now); got != want {
				t.Errorf("%s: failure %d delays the next attempt by %v, want %v", name, attempt+1, got, want)
			}
		}
	}
}
