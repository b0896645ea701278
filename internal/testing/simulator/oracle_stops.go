package simulator

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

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
		// CancelAll ends a bracket. If the exit after it fails, the stop returns as a plain one.
		trails := func(d decision) bool { return d.Rule.Trail > 0 && d.At <= at && !j.isCancelled(d, at) }
		return distance > 0 && j.healthy(at) && !j.exitAwaitsOperator(symbol, at) &&
			b.open(at, lags) > j.bracketsLostInTakeover(symbol, at) &&
			!j.hindersStops(symbol, at, at) && !j.nearsBand(symbol, j.mark(symbol, at)-distance, at, at) &&
			slices.ContainsFunc(j.requests[symbol], trails)
	})
	if failed {
		j.fail("stop does not trail", at, symbol, "the price is %s, and a stop is more than %s behind it", j.mark(symbol, at), distance)
	}
}

// checkStopMoves requires that the stops which a program has cancelled leave the venue.
func (j *judge) checkStopMoves(symbol int) {
	for _, d := range j.requests[symbol] {
		if !d.Cancels || !d.timely() || j.takenOver(d.At, j.End) && j.troubled(d.At, d.At+dueWithin) {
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

// checkStopReplaces requires that a healthy node moves the stops at the venue to the level of a Replace
// or of Protect, unless a later request has changed it. In trouble a refusal may leave the
// old stop.
func (j *judge) checkStopReplaces(symbol int) {
	all := j.requests[symbol]
	for n, d := range all {
		due := d.At + promptly
		moves := d.Rule.Do == ReplaceStops || d.Rule.setsLevel()
		if !moves || !d.timely() || due > j.End || j.troubled(d.At, due) || j.listingAwaitsOperator(symbol, due) ||
			!j.isOpen(d.Event-tradeEvery) || !j.isOpen(due) || j.hindersStops(symbol, d.At, due) || j.nearsBand(symbol, d.Stop, d.At, due) {
			continue
		}
		stays := func(o order) bool {
			requested := slices.ContainsFunc(all[n:latest(all, due)+1], func(x decision) bool { return j.Level.fits(x.Stop, o.Stop) })
			return o.Stop > 0 && !requested && o.Begin < d.Event && due < o.End
		}
		if slices.ContainsFunc(j.Books[symbol].Orders, stays) {
			j.fail("stop not moved", due, symbol, "the venue has a stop that was moved to %s at %s", d.Stop, clock(d.At))
		}
	}
}
