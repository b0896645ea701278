// Package backfill defines how a strategy gets the past bars that it lacks at a start or after a feed outage.
package backfill

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// Request asks for the finished bars of one instrument and length, up to the present.
type Request struct {
	Instrument market.Instrument
	Length     time.Duration
	// After is the end of the last complete bar that the strategy has. If it is 0, the latest Count bars
	// are wanted.
	After market.Timestamp
	Count int
}

// Series answers a Request.
type Series struct {
	// Bars is oldest first, on the strategy's grid, and adjusted for all splits up to the present. It
	// begins with the bar that ends at After, if the source has it, so that a split can be detected.
	Bars []feeds.Bar
	// Open is the unfinished bar as far as the source knows it, or zero.
	Open feeds.Bar
	// At is when the source returned the latest bar, which may include the trades until then.
	At market.Timestamp
	// Failure says why Bars may be incomplete. It is empty if the source has returned all that it has.
	Failure string
}

// Source loads past bars for one run of a strategy. Its methods do not block.
type Source interface {
	// Load starts to answer requests, and abandons any earlier ones.
	Load(requests []Request)
	// Result returns a Series for each request, once all have succeeded or failed for good. Temporary
	// failures are retried without end. It returns them only once.
	Result() (series []Series, done bool)
}

// Monitor is implemented by a Source that can tell an outage from a long download.
type Monitor interface {
	// Overdue reports whether the unfinished load has been failing, or has taken too long.
	Overdue() bool
}
