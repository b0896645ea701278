package risk

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// Exemption lets an operator close positions while trading is stopped. A new reduce-only order that
// carries one (see [Intent]) passes the kill switches that were active when it was created, and
// needs no entitlement. Later kill switches and all other controls apply. The zero value exempts
// nothing.
type Exemption struct {
	// engine is the *Engine that issued the exemption. With that type, every package that uses an
	// Intent would compile the engine's generic types; see actors/DESIGN.md on build time.
	engine  any
	latches []Latch
}

// issuingGate returns the gate of account a in the engine that issued x, or nil.
func issuingGate(x *Exemption, a market.Account) *Gate {
	if e, _ := x.engine.(*Engine); e != nil {
		return e.gates[a]
	}
	return nil
}

// Exempt returns an [Exemption] from the kill switches that are active now. It leaves out those set
// by a restore, and those that the engine set because its state is in doubt. It is safe for
// concurrent use.
func (e *Engine) Exempt() *Exemption { return e.ExemptFrom(e.Latches()...) }

// ExemptFrom is like [Engine.Exempt], for only the given kill switches. It is runtime plumbing.
func (e *Engine) ExemptFrom(latches ...Latch) *Exemption {
	return (&Exemption{engine: e}).With(latches...)
}

// With returns a copy of x that also covers the given kill switches, with the same exceptions as
// [Engine.Exempt].
func (x *Exemption) With(latches ...Latch) *Exemption {
	return &Exemption{x.engine, slices.DeleteFunc(slices.Concat(x.latches, latches), doubtsState)}
}

// OrderSizeLimit is like [Engine.OrderSizeLimit], but also covers positions without an entitlement.
func (x *Exemption) OrderSizeLimit(a market.Account, strategy string, i market.Instrument) (most market.Qty, ok bool) {
	g := issuingGate(x, a)
	if g == nil {
		return 0, false
	}
	v, l := g.view.Load(), g.lookUp(strategy, i)
	if v == nil || l == nil || int(l.at) >= len(v.terms) || !v.terms[l.at].complete {
		return 0, false
	}
	return g.sizeLimit(l, v.terms[l.at]), true
}

// lifts reports whether x, which may be nil, exempts an order from l.
func (x *Exemption) lifts(l *Latch) bool {
	return x != nil && slices.ContainsFunc(x.latches, func(old Latch) bool { return old.ID == l.ID })
}

// exemptionOf returns the intent's Exemption if it applies to such an order, and otherwise nil.
func (g *Gate) exemptionOf(in *Intent) *Exemption {
	if x := in.Exemption; x != nil && x.engine == g.engine && in.ReduceOnly && in.Amends.Order == "" {
		return x
	}
	return nil
}
