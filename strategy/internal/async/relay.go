package async

import (
	"time"

	"github.com/failshut/failshut/strategy/internal/goroutine"
	"github.com/failshut/failshut/strategy/internal/run"
)

// relay dates the messages that a handler sends to the strategy's own inboxes, so that passing an old
// event on does not make it new. Only the goroutine of that handler uses the other fields.
type relay struct {
	handler goroutine.Mark
	at      int64         // monotonic time of a late event, or 0
	delay   time.Duration // its feed delay, if that makes it late; see run.State.LateDelay
	warmup  bool          // the handler has warm-up data
}

// BeginRelay precedes a handler call.
func (x *Dispatcher) BeginRelay() {
	if x.box != nil && x.run.BoundsLateEntries() {
		x.markRelay(&x.box.relay)
	}
}

// markRelay fills in r if the current event is late, delayed or warm-up data. Otherwise r stays
// inactive, and messages count from when they are queued.
func (x *Dispatcher) markRelay(r *relay) {
	at, late := x.run.LateEventInstant()
	warmup := x.run.Warming() && x.run.Source != run.SourceMissed && !x.run.Startup.InOnStart()
	delay := x.run.LateDelay()
	if !late && !warmup && delay == 0 {
		return
	}
	r.at = at
	r.delay = delay
	r.warmup = warmup
	r.handler.Set(goroutine.ID())
}

// EndRelay follows the call, after which a shared goroutine may run other actors.
func (x *Dispatcher) EndRelay() {
	if x.box != nil {
		x.box.relay.handler.Set(0)
	}
}

// date applies the relay to a message that the calling goroutine sends.
func (r *relay) date(a *Arrival) {
	if r.handler.MatchesCaller() {
		a.at = r.at
		a.delay = r.delay
		a.warmup = r.warmup
	}
}
