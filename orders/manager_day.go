package orders

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/market/calendar"
)

// Calendar defines when a venue's trading days start. With the zero Calendar, a trading day starts
// only on a [Day] message.
type Calendar struct {
	Zone         *time.Location // nil disables the calendar
	Hour, Minute int            // start of the day in Zone
	Civil        bool           // not the venue's real schedule: use it only to retire old orders
	// Sessions, if not nil, replaces Hour and Minute: a day starts when the previous session closes.
	Sessions *calendar.Calendar
}

// Begun returns the start of the trading day that contains the given wall-clock time. Both times
// are Unix nanoseconds.
func (c Calendar) Begun(wall int64) int64 {
	if c.Sessions != nil {
		return c.Sessions.Previous(time.Unix(0, wall)).Close.UnixNano()
	}
	t := time.Unix(0, wall).In(c.Zone)
	begun := time.Date(t.Year(), t.Month(), t.Day(), c.Hour, c.Minute, 0, 0, c.Zone)
	if begun.After(t) {
		begun = time.Date(t.Year(), t.Month(), t.Day()-1, c.Hour, c.Minute, 0, 0, c.Zone)
	}
	return begun.UnixNano()
}

// next returns the start of the trading day that follows the given wall-clock time.
func (c Calendar) next(wall int64) int64 {
	if c.Sessions != nil {
		return c.Sessions.Next(time.Unix(0, wall)).Close.UnixNano()
	}
	for later := wall; ; {
		later += int64(12 * time.Hour) // shorter than any day, so that none is skipped
		if begun := c.Begun(later); begun > wall {
			return begun
		}
	}
}

// turnDay starts a trading day if the last one has ended, or if the clock was set back by more than
// a day.
func (m *Manager) turnDay() {
	if m.deps.Calendar.Zone == nil {
		return
	}
	if last := m.machine.dayStart; last < m.deps.Calendar.Begun(m.now.Wall) || last > m.now.Wall+int64(24*time.Hour) {
		m.newDay()
	}
}

func (m *Manager) newDay() { m.newDayAt(m.now.Wall) }

// newDayAt starts a trading day, but only if that can be journalled: a replay must retire the same
// orders.
func (m *Manager) newDayAt(wall int64) {
	v := NewDay{At: wall, Keep: m.deps.RetainIDs, Civil: m.deps.Calendar.Civil}
	if m.partial != nil || m.hasBacklog() {
		return
	}
	if _, err := m.append(v); err == nil {
		m.rows.count() // spares recomputing the positions after orders have been retired
		m.step(v)
		for n := range m.blocks {
			m.blocks[n].abandonIfRetired(m.machine)
		}
	}
}

// startMissedDays starts each day that has begun since a backtest's last message. Its ticks can be
// years apart, so closed orders and their idempotency keys would outlast those of a live node.
func (m *Manager) startMissedDays() {
	if m.now.Wall < m.nextDay || !m.deps.Calendar.Civil || m.deps.Calendar.Zone == nil {
		return
	}
	m.nextDay = m.deps.Calendar.next(cmp.Or(m.machine.dayStart, m.now.Wall))
	for ; m.nextDay <= m.now.Wall; m.nextDay = m.deps.Calendar.next(m.nextDay) {
		m.newDayAt(m.nextDay)
	}
}
