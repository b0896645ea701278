package orders

import (
	"time"

	"github.com/failshut/failshut/market"
)

// The Manager checks the time of an execution before journalling it, so a replay depends on no clock.

const (
	// maxVenueSkew is how far a venue's clock may differ from ours before its times are discarded.
	maxVenueSkew = market.Timestamp(time.Minute)
	// maxFillAge bounds the time of an execution whose order has no known creation time.
	maxFillAge = market.Timestamp(30 * 24 * time.Hour)
)

// settleTime replaces the venue's time in r with the one to journal, and reports whether r changed.
func (m *Manager) settleTime(r *Report) bool {
	stated := r.Time
	switch {
	case stated == 0:
	case r.Type != ExecTrade && r.Type != ExecCorrect && r.Type != ExecBust:
		r.Time = 0
	case m.holdsBackNewFormat():
		r.Time = 0
	default:
		live := m.machine.session == sessionOpen && !r.PossDup && !r.PossResend
		r.Time = plausibleTime(stated, m.earliestExecution(r), market.Timestamp(m.now.Wall), live)
	}
	return r.Time != stated
}

// earliestExecution returns the time before which the order of r cannot have executed.
func (m *Manager) earliestExecution(r *Report) market.Timestamp {
	if o := m.machine.byID(r.ID); o != nil && o.opened.wall != 0 && !o.foreign && !o.recovered {
		return market.Timestamp(o.opened.wall)
	}
	return max(1, market.Timestamp(m.now.Wall)-maxFillAge)
}

// plausibleTime returns the stated time, moved into the range from earliest to now. If it is further
// outside than a skewed clock explains, a live report counts as just executed, and any other as undated.
func plausibleTime(stated, earliest, now market.Timestamp, live bool) market.Timestamp {
	switch {
	case stated >= earliest-maxVenueSkew && stated <= now+maxVenueSkew:
		return min(max(stated, earliest), now)
	case live:
		return now
	default:
		return 0
	}
}
