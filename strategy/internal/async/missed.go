package async

import "github.com/failshut/failshut/strategy/internal/run"

// missedCause marks the calls of the latest missed bar, and those made in turn from their results.
// They run although that bar counts as warm-up, because no later bar would ask for its exit. Their
// results may do what the bar may: reduce what was held at its end.
type missedCause struct {
	at int64 // monotonic time of the bar's end
}

// missedCause returns the mark for a call by the current handler, or nil.
func (x *Dispatcher) missedCause() *missedCause {
	if x.current != nil {
		return x.current.missed
	}
	kind, at, _ := x.run.EventTime()
	if x.run.Source != run.SourceMissed || kind != run.BarEvent || !x.shell.IsLastMissedBar() {
		return nil
	}
	return &missedCause{at}
}
