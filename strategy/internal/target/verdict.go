package target

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

// Verdict is what the event that set a target may do in one instrument, given how late it is
// handled. The zero value belongs to a run that does not check this, and restricts nothing.
type Verdict struct {
	Judged bool           // the event was checked
	May    run.Permission // from nothing, through reducing and entering near Price, to entering freely
	At     int64          // monotonic time of the event
	Age    time.Duration  // from that time to its handler
	Delay  time.Duration  // of its feed, before that time
	Price  market.Price   // bounds an entry in place of the current quote, or 0
	Newer  market.Qty     // part of the position that was added later, which the event cannot reduce
}

// EntryAge returns the age that bounds an entry.
func (v *Verdict) EntryAge() time.Duration { return v.Age + v.Delay }

// ReducesOnly reports whether the event may not add risk.
func (v *Verdict) ReducesOnly() bool { return v.Judged && v.May <= run.MayReduce }
