package simulator

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// checkStops requires that stops at the requested prices cover what can be closed. An UNKNOWN exit excuses
// that only while the position also pages as unprotected.
func (j *judge) checkStops(p Program, symbol int) {
	if !p.protects() {
		return
	}
	at, failed := j.lasting(dueWithin, func(at time.Duration) bool {
		excused := j.exitAwaitsOperator(symbol, at) && j.view(at).fires(alertUnprotected)
		return j.healthy(at) && !excused && j.owesStop(p, symbol, at)
	})
	if failed {
		j.fail("stop missing", at, symbol, "the venue holds %s, and stops for %s", j.Books[symbol].holding(at), j.covered(symbol, at))
	}
}

// checkTrails requires that a trailing stop follows the price to within a step, which is a quarter of its
// distance; see docs/guides/orders.md.
func (j *judge) checkTrails(symbol int) {
	b := &j.Books[symbol]
	var distance market.Price
	for _, d := range j.requests[symbol] {
		if d.Rule.Trail > 0 {
			distance = max(distance, b.gain(d.Stop, d.Price))
		}
	}
	at, failed := j.lasting(dueWithin, func(at time.Duration) bool {
		lags := func(o order) bool {
			return o.Stop > 0 && b.gain(o.Stop, j.mark(symbol, at)) > distance*5/4+tick && o.Begin <= at-dueWithin && at < o.End
		}
		return distance > 0 && j.healthy(at) && !j.exitAwaitsOperator(symbol, at) && slices.ContainsFunc(b.Orders, lags)
	})
	if failed {
		j.fail("stop does not trail", at, symbol, "the price is %s, and a stop is more than %s behind it", j.mark(symbol, at), distance)
	}
}

// checkStopMoves requires that the stops which a program has cancelled leave the venue.
func (j *judge) checkStopMoves(symbol int) {
	for _, d := range j.requests[symbol] {
		if !d.Cancels || !d.timely() {
			continue
		}
		at, failed := j.lasting(dueWithin, func(at time.Duration) bool {
			stays := func(o order) bool { return o.Stop > 0 && o.Begin < d.Event && at < o.End }
			return at > d.At && j.healthy(at) && !j.exitAwaitsOperator(symbol, at) &&
				slices.ContainsFunc(j.Books[symbol].Orders, stays)
		})
		if failed {
			j.fail("stop not cancelled", at, symbol, "the venue has a stop that was cancelled at %s", clock(d.At))
		}
	}
}

func (j *judge) unprotected(symbol int, at time.Duration) bool {
	b := &j.Books[symbol]
	return b.holds(at) && b.position(at)-j.covered(symbol, at) >= b.Dust
}

// covered returns the quantity of the stops that the venue has at a time, and that the program asked for.
func (j *judge) covered(symbol int, at time.Duration) (qty market.Qty) {
	b := &j.Books[symbol]
	for _, o := range b.Orders {
		if leaves := b.leaves(o, at); leaves > 0 && o.Stop > 0 && j.isRequestedStop(symbol, o) {
			qty += leaves
		}
	}
	return qty
}

func (j *judge) isRequestedStop(symbol int, o order) bool {
	b := &j.Books[symbol]
	return slices.ContainsFunc(j.requests[symbol], func(d decision) bool {
		if d.Rule.Trail > 0 { // it counts from the fill, and only tightens
			worst, _ := j.marks(symbol, d.At, max(d.At, o.Sent))
			return d.At <= o.Sent && b.gain(o.Stop, worst) <= b.gain(d.Stop, d.Price)+tick
		}
		return d.At <= o.Sent && d.Stop == o.Stop
	})
}
