package timers

import (
	"slices"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
)

// This file keeps the replay of bars from reviving a timer that has fired or was stopped, by
// storing a tombstone for it. A missing entry would not show that, because new code may set one
// that no run has had.

// maxEndedTimers bounds endedTimers, because a strategy may never use a key twice.
const maxEndedTimers = 1024

// endedEarlier is the end time of a timer that has ended before every bar that is yet to be
// handled.
const endedEarlier market.Timestamp = 1

// isEnded reports whether t is a tombstone, which has only the timer's end time, in fired. An
// earlier release ignores and deletes it.
func (t *storedTimer) isEnded() bool { return t.fired != 0 && *t == storedTimer{fired: t.fired} }

// endedTimers holds the keys of the tombstones, oldest first.
type endedTimers []string

// add returns changes with the entry for key, and the deletion of the oldest if there are too many.
func (e *endedTimers) add(key string, at market.Timestamp, changes []commit.Entry) []commit.Entry {
	if !slices.Contains(*e, key) {
		*e = append(*e, key)
	}
	tombstone := &storedTimer{fired: max(at, endedEarlier)}
	changes = append(changes, coding.EncodeEntry(commit.Timers+key, tombstone, codeStoredTimer))
	if len(*e) > maxEndedTimers {
		changes = append(changes, commit.Entry{Key: commit.Timers + (*e)[0]})
		*e = (*e)[1:]
	}
	return changes
}

func (e *endedTimers) remove(key string) {
	*e = slices.DeleteFunc(*e, func(other string) bool { return other == key })
}

// marksEnded reports whether an ended timer needs a tombstone, because the next run's replay can
// set timers.
func (ts *Set) marksEnded() bool {
	return keepsTimers(ts.run) && !ts.run.SavesState && ts.bars.Wanted()
}

// revives reports whether the handler has past data, and sets a timer that has ended since.
func (ts *Set) revives(key string) bool {
	return ts.run.Repeating() && slices.Contains(ts.ended, key)
}
