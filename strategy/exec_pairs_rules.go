package strategy

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file holds the pure rules for a pair: the entries of a handler call that opens both a long
// and a short position. docs/reference/late-events.md describes them.

// heldPair is the reason of an entry that waits for the other side of its pair, or ends with it.
const heldPair = "pair"

// legTolerance is the share of a leg that may be missing, as after fees or rounding.
const legTolerance = 0.1

// pairLeg is one entry of a pair. Its quantities are positions, and are positive on its side.
type pairLeg struct {
	instrument market.Instrument
	side       market.Side
	order      risk.Cause // zero for a target
	from, to   market.Qty // to is 0 until a weight has been sized
	rests      bool
	settled    bool   // it has filled, been withdrawn or paged
	reason     string // of its failure, or ""

	// Not stored.
	text     string           // the venue's own words
	reported market.Timestamp // by this run, or 0
	missedBy uint64           // the call of a missed bar, or 0
	repeats  bool             // its target was active already
}

func (l *pairLeg) isTarget() bool { return orderkey.IsZero(l.order) }

// has reports whether d is an order of l, or zero and l a target.
func (l *pairLeg) has(d risk.Cause) bool {
	return l.order == d || !l.isTarget() && d[0] == orderkey.OfOnce && reversalKey(l.order) == d
}

// onSide converts between a signed quantity and one that is positive on the side of l.
func (l *pairLeg) onSide(qty market.Qty) market.Qty { return qty * market.Qty(l.side.Sign()) }

// filled returns the share of l that the signed position includes, from 0 to 1.
func (l *pairLeg) filled(position market.Qty) float64 {
	if l.to <= l.from {
		return 0
	}
	return min(1, max(0, float64(l.onSide(position)-l.from)/float64(l.to-l.from)))
}

// isAdjustment reports whether l, if it is a weight, adds too little to count as a leg.
func (l *pairLeg) isAdjustment() bool { return float64(l.to-l.from) <= legTolerance*float64(l.to) }

// legState is how close a leg is to trading. A higher value is closer.
type legState uint8

const (
	legWithdrawn legState = iota // the strategy no longer wants it
	legFailed
	legAway    // its calendar has no session now
	legBlocked // by its quote, its price bound or the gate
	legReady
	legSent
)

// legView is the present state of a leg.
type legView struct {
	state    legState
	reason   string // why it has failed or waits; may be ""
	buffered bool   // its order leaves at the end of the current handler call
}

// endedLeg returns the view of a leg that sends no further order.
func endedLeg(reason string) legView {
	switch reason {
	case endedCancelled, endedReplaced, endedByOrder, endedRepeated:
		return legView{state: legWithdrawn}
	}
	return legView{state: legFailed, reason: reason}
}

// pairPhase is what a pair allows its entries. The values are stored.
type pairPhase uint8

const (
	unpaired    pairPhase = iota
	pairWaits             // no entry may be sent
	pairTrades            // entries may be sent, until the next review
	pairStarted           // one has been sent, so the others are its hedge
)

// pairView sums up the legs of a pair.
type pairView struct {
	best            [market.Sell + 1]legState // by side
	late, gapped    bool                      // some leg is
	buffered, plain bool                      // some leg is buffered; that is a plain order
}

func (p *pairView) add(l *pairLeg, v legView) {
	p.best[l.side] = max(p.best[l.side], v.state)
	p.late = p.late || v.state == legFailed && v.reason == endedLate
	p.gapped = p.gapped || v.state == legFailed && v.reason == endedGap
	p.buffered = p.buffered || v.buffered
	p.plain = p.plain || v.buffered && !l.isTarget()
}

// verdict returns the next phase of a pair that has not started, or why all its entries end. One
// ready leg on each side is enough, or else a single halted stock would stop a whole portfolio.
func (p *pairView) verdict() (_ pairPhase, end string) {
	long, short := p.best[market.Buy], p.best[market.Sell]
	switch ahead, behind := max(long, short), min(long, short); {
	case ahead == legSent:
		return pairStarted, ""
	case behind == legWithdrawn:
		return unpaired, ""
	case p.late:
		return unpaired, endedLate
	case p.gapped, behind == legFailed:
		return unpaired, heldPair
	case ahead == legReady && behind != legBlocked: // two markets may never be open together
		return pairTrades, ""
	}
	return pairWaits, ""
}

// firstVerdict is verdict at the end of the handler call. The orders of a timely event never wait.
func (p *pairView) firstVerdict(timely bool) (_ pairPhase, end string) {
	phase, end := p.verdict()
	switch {
	case p.late:
		return unpaired, endedLate
	case p.buffered && (timely || phase == pairTrades):
		return pairStarted, ""
	case p.plain && phase == pairWaits: // it gets one attempt
		return unpaired, endedLate
	}
	return phase, end
}

// pairOf returns the legs among the entries of one call, or nil if they are no pair. It reuses
// entries. A resting order against another entry in its instrument is a quote or a take-profit.
func pairOf(entries []pairLeg) []pairLeg {
	for n := range entries {
		l := &entries[n]
		l.settled = l.rests && slices.ContainsFunc(entries, func(o pairLeg) bool {
			return o.instrument == l.instrument && o.side != l.side
		})
	}
	legs := slices.DeleteFunc(entries, func(l pairLeg) bool { return l.settled })
	if slices.ContainsFunc(legs, func(l pairLeg) bool { return l.side != legs[0].side }) &&
		slices.ContainsFunc(legs, func(l pairLeg) bool { return l.instrument != legs[0].instrument }) {
		return legs
	}
	return nil
}
