package signals

import "github.com/failshut/failshut/actors"

// CurrentTrace returns the trace of the signal that the strategy is handling, or the zero Trace.
// Only the strategy's actor may call it.
func (e *Endpoint) CurrentTrace() actors.Trace { return e.trace }
