package risk

import (
	"errors"
	"strings"

	"github.com/failshut/failshut/market"
)

// StopPolicy says what a CLOSED kill switch does with protective stops, which are stop orders that
// can only reduce a position. See [Engine.ExemptStop] for those that the venue ends meanwhile.
type StopPolicy uint8

// Values of [TripRequest.Stops].
const (
	StopsAsConfigured StopPolicy = iota // each node follows its own configuration
	StopsKept
	StopsCancelled
	StopsKeptAfterFailure // like StopsKept, but the configuration decides whether stops are placed again
)

// idSuffix returns the end of the ID of a latch with this policy. The ID is in every stored and
// replicated form of a latch, and a release that does not know the suffix still accepts it.
func (p StopPolicy) idSuffix() string {
	switch p {
	case StopsKept:
		return ".keep-stops"
	case StopsKeptAfterFailure:
		return ".failure" + StopsKept.idSuffix()
	case StopsCancelled:
		return ".cancel-stops"
	default:
		return ""
	}
}

// KeepsStops reports whether protective stops stay at the venue while l is active. They do if a
// failure or a limit activated l. For an operator's kill switch, the result is configured unless the
// [TripRequest] chose a policy.
func (l Latch) KeepsStops(configured bool) bool {
	switch {
	case l.Mode != Closed, strings.HasSuffix(l.ID, StopsKept.idSuffix()), doubtsState(l):
		return true
	case strings.HasSuffix(l.ID, StopsCancelled.idSuffix()):
		return false
	}
	return configured
}

// passesStops reports whether l lets a protective stop be placed again, because keeping stops was
// requested. CANCEL_ONLY cancels no stop, so the configuration says nothing about it.
func (l Latch) passesStops(configured bool) bool {
	switch {
	case strings.HasSuffix(l.ID, StopsKeptAfterFailure.idSuffix()):
		return configured
	case l.Mode == Closed:
		return l.KeepsStops(configured)
	}
	return strings.HasSuffix(l.ID, StopsKept.idSuffix())
}

// ExemptStop returns the [Exemption] with which a position's protective stop is placed again under
// kill switches. It covers those that were requested to keep stops, with the same exceptions as
// [Engine.Exempt]; configured is as for [Latch.KeepsStops]. If a flatten has cancelled the stop,
// liftedAt is the time of that, and the kill switches that were active then are covered too.
// Otherwise it is 0.
//
// The error is a [Refusal] that says what keeps the gate closed. It is safe for concurrent use.
func (e *Engine) ExemptStop(a market.Account, strategy string, i market.Instrument, configured bool, liftedAt market.Timestamp, now Reading) (*Exemption, error) {
	x, k, lifted := &Exemption{engine: e}, Scope{string(a), strategy, i.String()}, liftedAt != 0
	for _, l := range e.Latches() {
		requested := l.passesStops(configured) || lifted && l.At <= liftedAt
		if l.Scope.Covers(k) && requested && !doubtsState(l) {
			x.latches = append(x.latches, l)
		}
	}
	err := x.Obstacle(a, strategy, i, now)
	switch {
	case errors.Is(err, ErrShut), errors.Is(err, ErrNoPermission), errors.Is(err, ErrNotEntitled):
		return nil, err
	case lifted:
	case len(x.latches) == 0:
		return nil, Refusal{Code: CodeShut, Scope: AccountScope(a)}
	case !e.gates[a].lookUp(strategy, i).entitled: // a kill switch must not allow more than an open gate
		return nil, Refusal{Code: CodeNotEntitled, Value: strategy + " " + k.Instrument}
	}
	return x, nil
}
