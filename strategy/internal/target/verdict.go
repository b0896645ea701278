package target

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

// Verdict is what the current event may do in one instrument. The zero value stands for a run that does not
// judge events, and restricts nothing.
type Verdict struct {
	Judged bool
	May    run.Permission
	At     int64 // monotonic time of the event
	Age    time.Duration
	Delay  time.Duration // of its feed, before that time
	Price  market.Price  // that bounds an entry in place of the current quote, or 0
	Newer  market.Qty    // of the position; it was added after the event, which cannot reduce it
}

// EntryAge returns the age that bounds an entry.
func (v *Verdict) EntryAge() time.Duration { return v.Age + v.Delay }

// ReducesOnly reports whether the event may not add risk.
func (v *Verdict) ReducesOnly() bool { return v.Judged && v.May <= run.MayReduce }
