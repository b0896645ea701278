package hosting

import (
	"testing"
	"time"
)

func TestOutagesAddUpUntilARunIsStable(t *testing.T) {
	const second = int64(time.Second)
	var runs runTracker
	runs.expect(true)
	outage := func(start, crash int64) runStatus {
		runs.started(start * second)
		runs.ready(start * second)
		runs.failed("planted", crash*second)
		return runs.get()
	}
	outage(1, 2)
	if got := outage(9, 10).downFor(13 * second); got != 10*second {
		t.Errorf("down for %v after outages of 7 and 3 seconds, want 10s", time.Duration(got))
	}
	if got := outage(14, 80).downFor(81 * second); got != second {
		t.Errorf("down for %v one second after a stable run, want 1s", time.Duration(got))
	}
}
