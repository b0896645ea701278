package simulator

import (
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/market"
)

// This file has what docs/operations/takeover.md promises for a takeover without a copy, and what it
// says is lost. Such a trouble begins with the kill, is answered when a standby has rebuilt the account,
// and ends with the reset.

// takeover returns the run's, if its owner was killed.
func (r *Record) takeover() (trouble, bool) {
	i := slices.IndexFunc(r.Troubles, func(t trouble) bool { return t.Incident == Takeover && t.Hits > 0 })
	if i < 0 {
		return trouble{}, false
	}
	return r.Troubles[i], true
}

// takenOver reports whether a period touches the time from the kill until the reset.
func (r *Record) takenOver(from, to time.Duration) bool {
	t, ok := r.takeover()
	return ok && from <= t.End && to >= t.Begin
}

func (j *judge) checkTakeover() {
	t, ok := j.takeover()
	if !ok {
		return
	}
	if t.Phase != over {
		j.fail("takeover not recovered", j.End, noSymbol, "the last error is: %v", t.Err)
		return
	}
	at, failed := j.lasting(pageWithin, func(at time.Duration) bool {
		return at > t.Answered && at < t.End && !j.view(at).fires(alertTripped)
	})
	if failed {
		j.fail("no page for a takeover", at, noSymbol, "the account was rebuilt at %s", clock(t.Answered))
	}
	for _, symbol := range j.symbols() {
		j.checkOrdersInTakeover(t, symbol)
		j.checkFinalPosition(symbol, "a takeover")
	}
	if h := j.History.History; h != nil && !slices.ContainsFunc(h.Gaps, isTakeoverGap) {
		j.fail("history hides a takeover", j.End, noSymbol, "its gaps are %v", h.Gaps)
	}
}

func isTakeoverGap(g tradelog.Gap) bool {
	return strings.Contains(g.Reason, "taken over") || strings.Contains(g.Reason, "this history lacks")
}

// checkOrdersInTakeover requires that no entry leaves until the reset, and that the failed owner's
// orders end, and that no stop is doubled. checkProtection requires that its stops stay.
func (j *judge) checkOrdersInTakeover(t trouble, symbol int) {
	for _, o := range j.entriesSent(symbol) {
		if o.Sent > t.Begin && o.Sent < t.End-commandTimeout {
			j.fail("entry before the reset", o.Sent, symbol, "order %s is for %s", o.ID, o.Qty)
		}
	}
	at, failed := j.lasting(dueWithin, func(at time.Duration) bool {
		stays := func(o order) bool { return o.Stop == 0 && o.Sent <= t.Begin && at < o.End }
		return at > t.Answered && j.unhindered(symbol, at) && slices.ContainsFunc(j.Books[symbol].Orders, stays)
	})
	if failed {
		j.fail("order outlasts a takeover", at, symbol, "the venue has an order of the failed owner that is no stop")
	}
	b := &j.Books[symbol]
	at, failed = j.lasting(dueWithin, func(at time.Duration) bool {
		return at > t.Answered && at < t.End+recovery && j.unhindered(symbol, at) && j.covered(symbol, at)-b.position(at) >= b.Dust
	})
	if failed {
		j.fail("stop doubled in a takeover", at, symbol, "the venue holds %s, and stops for %s", b.holding(at), j.covered(symbol, at))
	}
}

// checkFinalPosition requires that the program ends with the venue's position.
func (j *judge) checkFinalPosition(symbol int, after string) {
	if j.History.History == nil || j.listingAwaitsOperator(symbol, j.End) {
		return
	}
	b := &j.Books[symbol]
	var own, others market.Qty
	for _, p := range j.History.Positions {
		switch {
		case p.Instrument.Symbol() != b.Symbol:
		case j.programOf(symbol).isNamed(p.Strategy):
			own += p.Inventory.Qty()
		case !j.shares() || p.Strategy == "":
			others += p.Inventory.Qty()
		}
	}
	if held := b.holding(j.End); max(own-held, held-own, others, -others) >= b.Dust {
		j.fail("position differs after "+after, j.End, symbol, "the venue holds %s, the strategy %s, and no strategy %s", held, own, others)
	}
}

// endedByTakeover reports whether d has no effect at a time: the failed owner's targets, brackets and
// orders are lost, and the new owner refuses entries and does not act on missed events. The operator's
// adjustment of a position ends the target in its symbol.
func (j *judge) endedByTakeover(d decision, at time.Duration) bool {
	t, ok := j.takeover()
	if d.Rule.Do.stands() && t.Assigned[d.Symbol] > 0 && d.At < t.End && at >= t.End {
		return true
	}
	return ok && at >= t.Begin && (d.At <= t.Begin || min(d.At, d.Event) <= t.End && (d.Missed || d.Rule.Do.enters()))
}

// bracketsLostInTakeover returns the units that are held at a time, and have been since a takeover. Their
// bracket is lost, so they have only a plain stop, also beside a later bracket.
func (j *judge) bracketsLostInTakeover(symbol int, at time.Duration) market.Qty {
	t, ok := j.takeover()
	if !ok || at < t.End {
		return 0
	}
	b := &j.Books[symbol]
	left := b.position(t.End)
	for _, f := range b.Fills {
		if o, _ := b.order(f.Order); f.Side == b.exit() && o.Sent <= t.End && f.At > t.End && f.At <= at {
			left -= f.Qty
		}
	}
	return max(0, min(left, slices.Min(b.positions(t.End, at))))
}

// stopsLostInTakeover returns the units at a time whose stop no member can know: they were entered too
// shortly before the kill, or after it. They must page until the reset.
func (j *judge) stopsLostInTakeover(symbol int, at time.Duration) market.Qty {
	t, ok := j.takeover()
	if !ok || at < t.Begin {
		return 0
	}
	b := &j.Books[symbol]
	recent := b.filled(b.entry(), j.lastCalm(t.Begin-commitLag), t.Begin)
	lost := max(0, min(recent, b.position(t.Begin)-j.covered(symbol, t.Begin)))
	for _, f := range b.Fills {
		switch o, _ := b.order(f.Order); {
		case f.At <= t.Begin || f.At > at:
		case f.Side == b.entry() && o.Sent <= t.Begin:
			lost += f.Qty
		default:
			lost = min(lost, f.Position)
		}
	}
	return lost
}
