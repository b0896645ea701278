package strategy

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/timers"
)

// After schedules one OnTimer call after d. It replaces any pending timer with the same key.
//
// Timers survive a restart; see Timer.Late. With saved state, a pending one keeps its time even if
// OnStart sets it again. Without, it can only reduce positions until another handler sets it again.
// A repeating timer that OnStart set must be set by every OnStart.
//
// A strategy may have 10,000 pending timers of all kinds, or ten for each instrument if that is more.
// A handler that sets another fails, so none of its orders is sent.
func (c *Context) After(key string, d time.Duration) {
	if c.setsTimers() {
		c.shell().timers.After(key, d)
		c.shell().exec.NoteTimer(c.shell().timers.Pending(key))
	}
}

// Every schedules an OnTimer call every d, until the timer is stopped or its key is reused. Ticks
// that fall due while one is undelivered are skipped and counted in Timer.Missed. Every does
// nothing if d <= 0.
func (c *Context) Every(key string, d time.Duration) {
	if c.setsTimers() && d > 0 {
		c.shell().timers.Every(key, d)
	}
}

// At is like After, but takes an absolute time. A time in the past fires immediately, unless
// OnStart repeats a call that the restored state reflects.
func (c *Context) At(key string, at time.Time) {
	if c.setsTimers() {
		c.shell().timers.At(key, at)
		c.shell().exec.NoteTimer(c.shell().timers.Pending(key))
	}
}

// Stop cancels the timer with the given key.
func (c *Context) Stop(key string) {
	if c.setsTimers() {
		c.shell().timers.Stop(key)
	}
}

// AtOpen schedules an OnTimer call at the open of every session plus offset, until the timer is
// stopped or its key is reused. The offset must be less than a day, and is negative for a time
// before the open. The call follows any bars that end at the same time. Warm-up includes these calls,
// in sequence with its data.
//
// During the session, the call waits while an election, a disconnect or another failure prevents
// trading, at the latest until the close. Its targets can then only reduce positions. A call that was due
// while the strategy was down follows the restart; see Timer.Late.
//
// The sessions are those of the given instruments, by default all of the strategy's. The strategy
// exits with an error if their calendars differ.
func (c *Context) AtOpen(key string, offset time.Duration, of ...market.Instrument) {
	if c.setsTimers() {
		c.shell().timers.SetSession(timers.SessionRule{Key: key, Offset: offset}, of)
	}
}

// AtClose is like [Context.AtOpen] for the end of trading, which is earlier on a half day. If a break
// follows, as on CMES, a timer without a negative offset still waits for a bar that spans it.
//
// If a restart keeps one of its orders from the venue and OnOrder places no other, a target makes the
// reduction instead, so that no position stays open overnight.
func (c *Context) AtClose(key string, offset time.Duration, of ...market.Instrument) {
	if c.setsTimers() {
		c.shell().timers.SetSession(timers.SessionRule{Key: key, Offset: offset, AtClose: true}, of)
	}
}

// setsTimers reports whether the handler may change timers.
func (c *Context) setsTimers() bool { return c.valid() && !c.shell().run.Startup.Rebuilding() }
