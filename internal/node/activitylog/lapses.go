package activitylog

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/market"
)

// A strategy gets an entry each for its first lapsesPerWindow lapses in a lapseWindow.
const (
	lapsesPerWindow = 64
	lapseWindow     = market.Timestamp(10 * time.Minute)
)

// lapseLimiter holds the lapses that are not written yet. Those beyond a strategy's share are counted
// by reason, and cause no write of their own. The zero value is ready to use.
type lapseLimiter struct {
	windowEnd market.Timestamp
	used      map[string]int // by strategy, in this window
	single    []activity.Lapse
	counted   []activity.Lapse
}

func (m *lapseLimiter) add(l activity.Lapse) {
	if m.used == nil || l.At >= m.windowEnd {
		m.used = map[string]int{}
		m.windowEnd = l.At + lapseWindow
	}
	if m.used[l.Strategy] < lapsesPerWindow && len(m.single) < activity.Kept/2 {
		m.used[l.Strategy]++
		m.single = append(m.single, l)
		return
	}
	for n := range m.counted {
		if c := &m.counted[n]; c.Strategy == l.Strategy && c.Reason == l.Reason {
			l.Count += c.Count
			*c = l
			return
		}
	}
	m.counted = append(m.counted, l)
}

// due reports whether a lapse is to be written before the next mark.
func (m *lapseLimiter) due() bool { return len(m.single) > 0 }

// take removes and returns all lapses, oldest first.
func (m *lapseLimiter) take() []activity.Lapse {
	all := slices.Concat(m.single, m.counted)
	slices.SortStableFunc(all, func(a, b activity.Lapse) int { return cmp.Compare(a.At, b.At) })
	m.single = nil
	m.counted = nil
	return all
}
