package fix

import (
	"fmt"
	"time"

	"github.com/failshut/failshut/orders"
)

// lost logs why an inbound message will not be delivered and starts a reconciliation, because the
// message may have been a fill.
func (e *Engine) lost(cause string) {
	e.cfg.Log.Warn("inbound FIX message lost; reconciling", "event", "malformed", "session", e.Session(), "cause", cause)
	e.notify(orders.Missed{Origin: orders.Origin{Session: e.Session()}, Why: cause})
}

// gapTimer measures how long the expected sequence number has not moved while later messages
// arrive. Only the goroutine that reads from the venue uses it.
type gapTimer struct {
	expected int
	since    int64 // monotonic nanoseconds
}

// stalled records a received sequence number and returns the age of the gap before it, or 0.
func (g *gapTimer) stalled(received, expected int, now int64) time.Duration {
	switch {
	case received <= expected:
		*g = gapTimer{}
		return 0
	case expected != g.expected:
		*g = gapTimer{expected, now}
	}
	return time.Duration(now - g.since)
}

// watchGap disconnects when a gap does not close. quickfixgo would hold back every later message
// forever, while the venue's heartbeats keep the session alive.
func (e *Engine) watchGap(received int) {
	_, expected := e.store.counters()
	if e.gap.stalled(received, expected, e.cfg.Now().Mono) <= e.cfg.LogonWithin {
		return
	}
	e.gap = gapTimer{}
	why := fmt.Sprintf("sequence gap does not close: no readable message %d within %v", expected, e.cfg.LogonWithin)
	e.logoutReason.Store(&why)
	e.report("sequence", why+"; "+resetRemedy)
	e.cut()
}
