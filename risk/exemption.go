package risk

import (
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
)

// Exemption lets an operator close positions while trading is stopped. A new reduce-only order that
// carries one (see [Intent]) passes the kill switches that were active when it was created, and
// needs no entitlement. Later kill switches and all other controls apply. The zero value exempts
// nothing.
type Exemption struct {
	engine  *Engine
	latches []Latch
}

// Exempt returns an [Exemption] from the kill switches that are active now, except those set by a
// restore, a quorum recovery or an unexpected order. It is safe for concurrent use.
func (e *Engine) Exempt() *Exemption {
	return &Exemption{e, slices.DeleteFunc(e.Latches(), doubtsState)}
}

// doubtsState reports whether l means that records may be missing or that another process may be
// trading the account. An operator must rule that out before any order is safe.
func doubtsState(l Latch) bool {
	return l.By == "restore" || l.By == byControl && (strings.HasPrefix(l.ID, "t-recovered-") || strings.HasPrefix(l.Reason, "UNEXPECTED_ORDER:"))
}

// OrderSizeLimit is like [Engine.OrderSizeLimit], but also covers positions without an entitlement.
func (x *Exemption) OrderSizeLimit(a market.Account, strategy string, i market.Instrument) (most market.Qty, ok bool) {
	if x.engine == nil || x.engine.gates[a] == nil {
		return 0, false
	}
	g := x.engine.gates[a]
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

// exemptPhase is phaseMode for orders with an Exemption. A scope that meets every opening condition
// except that it is latched counts as REDUCE_ONLY. The gate checks the latches themselves.
func (h *Holder) exemptPhase(l *ledger, account Scope) CaseMode {
	if l.opened == 0 || l.opened != l.term {
		return CaseMode{Closed, CodeTermOpening, Firm}
	}
	worst := CaseMode{Mode: Open}
	for _, k := range [2]Scope{Firm, account} {
		p := l.phases[k]
		if p == nil {
			return CaseMode{Closed, CodeTermOpening, k}
		}
		if p.mode == Open {
			continue
		}
		m := CaseMode{p.mode, l.openingBlocker(k, h.consent(k)), k}
		switch m.Code {
		case CodeTripped:
			m.Mode = ReduceOnly
		case "":
			m.Code = CodeTermOpening
		default:
		}
		if m.Mode.Severity() > worst.Mode.Severity() {
			worst = m
		}
	}
	return worst
}
