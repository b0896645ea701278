package pair

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file holds the pure rules: which entries form a pair, and its verdict.

// legTolerance is the share of a leg that may be missing, as after fees or rounding.
const legTolerance = 0.1

// Leg is one entry of a pair. Its quantities are positions, and are positive on its side.
type Leg struct {
	Instrument market.Instrument
	Side       market.Side
	Order      risk.Cause // zero for a target
	From, To   market.Qty // before and after the entry; To is 0 until a weight has been sized
	Rests      bool       // its order may rest at the venue
	Settled    bool       // it has filled, been withdrawn or paged
	Reason     string     // of its failure, or ""

	// Not stored.
	text     string           // of the venue's rejection
	reported market.Timestamp // when this run paged for it, or 0
	MissedBy uint64           // the number of the handler call, if that was for a missed bar
	Repeats  bool             // its target was active already
}

// IsTarget reports whether l is a target, and not a plain order.
func (l *Leg) IsTarget() bool { return orderkey.IsZero(l.Order) }

// has reports whether d is an order of l, or zero and l a target. A reversal can have two orders.
func (l *Leg) has(d risk.Cause) bool {
	return l.Order == d || !l.IsTarget() && d[0] == orderkey.OfOnce && request.ReversalKey(l.Order) == d
}

// OnSide converts between a signed quantity and one that is positive on the side of l.
func (l *Leg) OnSide(qty market.Qty) market.Qty { return qty * market.Qty(l.Side.Sign()) }

// filled returns the share of l that the signed position includes, from 0 to 1.
func (l *Leg) filled(position market.Qty) float64 {
	if l.To <= l.From {
		return 0
	}
	return min(1, max(0, float64(l.OnSide(position)-l.From)/float64(l.To-l.From)))
}

// IsAdjustment reports whether l, if it is a weight, adds too little to count as a leg.
func (l *Leg) IsAdjustment() bool { return float64(l.To-l.From) <= legTolerance*float64(l.To) }

// legState is how close a leg is to trading. A higher value is closer.
type legState uint8

// The states of a leg.
const (
	LegWithdrawn legState = iota // the strategy no longer wants it
	LegFailed                    // it has ended unreached
	LegAway                      // its calendar has no session now
	LegBlocked                   // by its quote, its price bound or the gate
	LegReady                     // it could be sent now
	LegSent                      // an order has been sent for it
)

// LegView is the present state of a leg.
type LegView struct {
	State    legState
	Reason   string // why it has failed or waits; may be ""
	Buffered bool   // its order leaves at the end of the current handler call
}

// EndedLeg returns the view of a leg that sends no further order.
func EndedLeg(reason string) LegView {
	switch reason {
	case request.EndedCancelled, request.EndedReplaced, request.EndedByOrder, request.EndedRepeated:
		return LegView{State: LegWithdrawn}
	}
	return LegView{State: LegFailed, Reason: reason}
}

// Phase is what a pair allows its entries. The values are stored.
type Phase uint8

// The phases of a pair.
const (
	Unpaired    Phase = iota // there is no pair, or it has ended
	Waits                    // no entry may be sent
	pairTrades               // entries may be sent, until the next review
	pairStarted              // one has been sent, so the others are its hedge
)

// pairView sums up the legs of a pair.
type pairView struct {
	best     [market.Sell + 1]legState // the highest state on each side
	late     bool                      // a leg has ended because its event was late
	gapped   bool                      // the market has opened beyond a leg's stop-loss or take-profit
	buffered bool                      // a leg's order leaves at the end of the handler call
	plain    bool                      // such a leg is a plain order, not a target
}

func (p *pairView) add(l *Leg, v LegView) {
	p.best[l.Side] = max(p.best[l.Side], v.State)
	p.late = p.late || v.State == LegFailed && v.Reason == request.EndedLate
	p.gapped = p.gapped || v.State == LegFailed && v.Reason == request.EndedGap
	p.buffered = p.buffered || v.Buffered
	p.plain = p.plain || v.Buffered && !l.IsTarget()
}

// verdict returns the next phase of a pair that has not started, or why all its entries end. One
// ready leg on each side is enough, or else a single halted stock would stop a whole portfolio.
func (p *pairView) verdict() (_ Phase, end string) {
	long, short := p.best[market.Buy], p.best[market.Sell]
	switch ahead, behind := max(long, short), min(long, short); {
	case ahead == LegSent:
		return pairStarted, ""
	case behind == LegWithdrawn:
		return Unpaired, ""
	case p.late:
		return Unpaired, request.EndedLate
	case p.gapped, behind == LegFailed:
		return Unpaired, request.HeldPair
	case ahead == LegReady && behind != LegBlocked: // two markets may never be open together
		return pairTrades, ""
	}
	return Waits, ""
}

// firstVerdict is verdict at the end of the handler call. The orders of a timely event never wait.
func (p *pairView) firstVerdict(timely bool) (_ Phase, end string) {
	phase, end := p.verdict()
	switch {
	case p.late:
		return Unpaired, request.EndedLate
	case p.buffered && (timely || phase == pairTrades):
		return pairStarted, ""
	case p.plain && phase == Waits: // a plain order cannot wait in an open market
		return Unpaired, request.EndedLate
	}
	return phase, end
}

// pairOf returns the legs among the entries of one call, or nil if they are no pair. It reuses
// entries. A resting order against another entry in its instrument is a quote or a take-profit.
func pairOf(entries []Leg) []Leg {
	// Settled marks the entries that are no legs.
	for n := range entries {
		l := &entries[n]
		l.Settled = l.Rests && slices.ContainsFunc(entries, func(o Leg) bool {
			return o.Instrument == l.Instrument && o.Side != l.Side
		})
	}
	legs := slices.DeleteFunc(entries, func(l Leg) bool { return l.Settled })
	if slices.ContainsFunc(legs, func(l Leg) bool { return l.Side != legs[0].Side }) &&
		slices.ContainsFunc(legs, func(l Leg) bool { return l.Instrument != legs[0].Instrument }) {
		return legs
	}
	return nil
}
