package strategy

import (
	"time"

	"github.com/failshut/failshut/strategy/internal/goroutine"
	"github.com/failshut/failshut/strategy/internal/run"
)

// relay dates the messages that a handler sends to the strategy's own inboxes, so that passing an old
// event on does not make it new. Only the goroutine of that handler uses the other fields.
type relay struct {
	handler callerMark
	at      int64         // monotonic time of a late event, or 0
	delay   time.Duration // see LateDelay
	warmup  bool
}

// beginRelay precedes a handler call.
func (x *async) beginRelay() {
	if x.box != nil && x.run.BoundsLateEntries() {
		x.markRelay(&x.box.relay)
	}
}

func (x *async) markRelay(r *relay) {
	at, late := x.run.LateEventInstant()
	warmup := x.run.Warming() && x.run.Source != run.SourceMissed && !x.run.Startup.InOnStart()
	delay := x.run.LateDelay()
	if !late && !warmup && delay == 0 {
		return
	}
	r.at = at
	r.delay = delay
	r.warmup = warmup
	r.handler.id.Store(goroutine.ID())
}

// endRelay follows the call, after which a shared goroutine may run other actors.
func (x *async) endRelay() {
	if x.box != nil {
		x.box.relay.handler.id.Store(0)
	}
}

// date applies the relay to a message that the calling goroutine sends.
func (r *relay) date(a *arrival) {
	if r.handler.matchesCaller() {
		a.at = r.at
		a.delay = r.delay
		a.warmup = r.warmup
	}
}
