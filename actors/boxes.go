package actors

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/mailbox"
)

// BoxStats holds the mailbox counters of one actor name, summed across restarts.
type BoxStats struct {
	Name Name
	// Epoch and Class describe the actor's latest run.
	Epoch Epoch
	Class Class
	// Live reports whether the name has a mailbox, including one awaiting a restart. Ended counts
	// its closed mailboxes.
	Live  bool
	Ended int
	mailbox.Stats
}

// Boxes returns a copy of every actor's mailbox counters, sorted by actor name. Each entry is a
// consistent total over all runs of that actor. After Stop, the counters show no queued messages.
//
// Of the actors that have ended and will not restart, the latest 256 are listed by name. Older ones
// are summed into one unnamed entry per [Class].
func (s *System) Boxes() []BoxStats {
	entries, forgotten := s.allEntries()
	slices.SortFunc(entries, func(a, b *entry) int { return cmp.Compare(a.name, b.name) })
	slices.SortFunc(forgotten, func(a, b BoxStats) int { return cmp.Compare(a.Class, b.Class) })
	out := forgotten
	for _, e := range entries {
		if b, ok := e.count(); ok {
			out = append(out, b)
		}
	}
	return out
}

func (e *entry) count() (BoxStats, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	b := BoxStats{Name: e.name, Epoch: e.last, Class: e.class, Live: len(e.boxes) > 0, Ended: e.ended}
	if e.past != nil {
		b.Stats = *e.past
	}
	for _, box := range e.boxes {
		b.Stats = addStats(b.Stats, box.Stats())
	}
	return b, b.Live || b.Ended > 0
}
