package risk

import (
	"fmt"

	"github.com/failshut/failshut/market"
)

// Permit is proof that one order has passed the pre-trade checks and may be sent. Only [Gate.Check]
// and [Gate.Renew] create a valid one, and it can be used once, even if copied. It becomes invalid
// if the node's right to trade expires, the Raft term or any limit changes, or the trading mode no
// longer allows the order.
type Permit struct {
	gate    *Gate
	intent  Intent
	ticket  uint64 // identifies the reservation; unlike slots, tickets are never reused
	slot    int32
	leaf    *leaf            // only immutable and published fields may be read
	limits  uint64           // version of the limits at the check
	asked   market.OrderType // the order type before market orders were converted
	lowers  bool             // a replace that only lowers the order's risk
	reduces bool             // the side's live orders, including this one, could only reduce the position
	renewed bool             // the order has been sent before
	turns   uint64           // published.turns at the check
	term    uint64
	inc     uint64
	until   Reading
	charge  market.Notional
}

// Intent returns the order to send. It may differ from the request: a market order becomes a limit
// order inside the price collar; see Controls.MarketBps.
func (p Permit) Intent() Intent { return p.intent }

// Reduces reports whether the order, together with the other live orders of its strategy and side,
// could only reduce the position when it was checked.
func (p Permit) Reduces() bool { return p.reduces }

// Renewed reports whether the permit is from [Gate.Renew], so that the order may have been sent before.
// It is runtime plumbing.
func (p Permit) Renewed() bool { return p.renewed }

// AllowsMarket reports whether the order may be sent as a market order if the venue would reject its
// limit price. That holds for a market or Marketable order that can only reduce the position, where
// the controls allow market orders. It is safe for concurrent use.
func (p Permit) AllowsMarket() bool {
	if p.gate == nil || !p.reduces || p.asked != market.Market && (p.asked != market.Limit || !p.intent.Marketable) {
		return false
	}
	e := p.gate.engine
	q, _ := e.prices.Price(p.intent.Instrument)
	return e.marketAtCollar && e.phases.allow(q.Status, market.Market)
}

// Charge returns the notional reserved for the order: quantity × valuation price × multiplier,
// rounded up. For a replace it returns the increase, which is never negative.
func (p Permit) Charge() market.Notional { return p.charge }

// Test returns nil if p still authorizes sending its order. Call it immediately before sending. It
// is safe for concurrent use. The errors are:
//   - ErrNoPermit for the zero Permit
//   - ErrPermitUsed if it was spent or withdrawn
//   - ErrPermitExpired if its deadline passed or the Raft term, the node's registration or the
//     limits changed
//   - a Refusal with CodePhase if the trading status no longer allows the order type
//   - a Refusal matching ErrShut if the mode no longer allows the order
//
// In REDUCE_ONLY, and for reduce-only orders, the order must still reduce the position. A replace
// that only lowers an order's risk remains valid in CANCEL_ONLY.
func (p Permit) Test(now Reading) error { return p.test(now) }

func (p *Permit) test(now Reading) error {
	if p.gate == nil {
		return ErrNoPermit
	}
	if p.gate.slots[p.slot].ticket.Load() != p.ticket {
		return fmt.Errorf("%w: %s", ErrPermitUsed, p.intent.ID)
	}
	if p.expired(now) {
		return fmt.Errorf("%w: %s", ErrPermitExpired, p.intent.ID)
	}
	v := p.gate.view.Load()
	if v == nil || int(p.leaf.at) >= len(v.terms) {
		return Refusal{Code: CodeShut, Why: CodeTermOpening, Scope: AccountScope(p.gate.account)}
	}
	if q, _ := p.gate.engine.prices.Price(p.intent.Instrument); !p.gate.engine.phases.allow(q.Status, p.asked) && !p.waitsForOpen(q.Status) {
		return phaseRefusal(q.Status, p.asked)
	}
	mode, err := p.gate.mode(v, p.leaf, p.gate.exemptionOf(&p.intent))
	if p.lowers && mode.Severity() <= CancelOnly.Severity() {
		return nil
	}
	if err == nil && (mode == ReduceOnly || p.intent.ReduceOnly) && !p.stillReduces() {
		err = p.leaf.notReducing(mode, p.intent.Qty)
	}
	return err
}

// stillReduces reports whether the order can still only reduce the position. Fills and checked
// orders do not affect this, but after a bust or a newly discovered order, all live orders on the
// side must fit within the current position.
func (p *Permit) stillReduces() bool {
	return p.reduces && (p.leaf.out.turns.Load() == p.turns || p.leaf.reducesNow(p.intent.Side))
}

// expired reports whether the deadline has passed or the term, incarnation or limits have changed.
// Raising a limit also counts: limits change rarely, and only a full check can tell whether the
// order still fits.
func (p *Permit) expired(now Reading) bool {
	engine := p.gate.engine
	held := engine.permission.Load()
	return now.Mono >= p.until.Mono || now.Wall >= p.until.Wall || held == nil || held.Term != p.term || held.Incarnation != p.inc ||
		engine.logTerm.Load() != p.term || engine.limits.Load() != p.limits
}

// Spend marks the permit as used, after making the same checks as [Permit.Test]. It succeeds at
// most once across all copies of the permit. The venue gateway calls it as it sends the order.
func (p Permit) Spend(now Reading) error {
	if err := p.test(now); err != nil {
		return err
	}
	if !p.gate.slots[p.slot].ticket.CompareAndSwap(p.ticket, p.ticket|1) {
		return fmt.Errorf("%w: %s", ErrPermitUsed, p.intent.ID)
	}
	return nil
}

// waitsForOpen is like Gate.waitsForOpen, for an accepted order that is about to be sent in status s.
func (p *Permit) waitsForOpen(s market.TradingStatus) bool {
	return p.asked == market.Stop && p.gate.engine.phases.holdsStops(s) && p.stillReduces()
}
