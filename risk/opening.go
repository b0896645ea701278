package risk

import "slices"

// consent is the authorization to open a scope.
type consent struct {
	auto  bool   // policy allows reopening
	first bool   // policy allows the first opening
	by    string // the operator who consented, if any
}

// opens reports whether c is enough to open a scope.
func (c consent) opens(p *phaseEntry) bool { return c.by != "" || c.auto && (p.wasOpen || c.first) }

// openingBlocker returns the first reason why the firm or an account cannot open, or "" if it can.
// Market data is not a condition, because it is checked for each order.
func (l *ledger) openingBlocker(k Scope, c consent) Code {
	if l.opened == 0 || l.opened != l.term || !l.seeded {
		return CodeTermOpening
	}
	if k.Account != All {
		if why := l.accountReady(k.Account); why != "" {
			return why
		}
	} else if why := l.othersReady(); why != "" {
		return why
	}
	if l.frozen != "" {
		return CodeDigest
	}
	if l.latched(k) != Open {
		return CodeTripped
	}
	p := l.phases[k]
	if p == nil {
		return CodeTermOpening
	}
	if !c.opens(p) {
		return CodeNeedsOperator
	}
	return ""
}

// accountReady returns "" if the account's owner has synced and reconciled in this term and no
// orphaned capacity remains. Otherwise it returns the reason.
func (l *ledger) accountReady(name string) Code {
	a := l.accounts[name]
	if a == nil || a.inc == 0 {
		return CodeHolderSilent
	}
	if n := l.nodes[a.owner]; n == nil || n.term != l.opened {
		return CodeHolderSilent
	}
	switch a.reconcileErr {
	case resUnknownOrders:
		return CodeUnknownOrders
	case resDifference:
		return CodeDifference
	default:
	}
	if len(a.orphans) > 0 {
		return CodeOrphaned
	}
	if a.reconciled != l.opened {
		return CodeReconciling
	}
	return ""
}

// othersReady returns "" if the firm scope can open: every live account owner must have synced in
// this term. Evicted nodes do not block it, because their capacity stays charged, except after a
// quorum recovery, when the amount is unknown.
func (l *ledger) othersReady() Code {
	living := false
	for _, name := range sortedAccounts(l.accounts) {
		a := l.accounts[name]
		if a.unseen() {
			return CodeOrphaned
		}
		if a.inc == 0 {
			continue
		}
		living = true
		if n := l.nodes[a.owner]; n == nil || n.term != l.opened {
			return CodeHolderSilent
		}
	}
	if !living {
		return CodeHolderSilent
	}
	return ""
}

// unopened returns the firm and account scopes that are not OPEN, the firm first.
func (l *ledger) unopened() []Scope {
	return slices.DeleteFunc(sortedScopes(l.phases), func(k Scope) bool { return l.phases[k].mode == Open })
}
