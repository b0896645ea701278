package api

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Limits lists the risk limits in this node's replica of the ledger.
type Limits struct {
	Schema   string  `json:"schema"`
	Revision uint64  `json:"revision"`
	Term     uint64  `json:"term"`
	Index    uint64  `json:"index"`
	Limits   []Limit `json:"limits"`
}

// Limit is one risk limit.
type Limit struct {
	Scope     risk.Scope      `json:"scope"`
	Measure   string          `json:"measure"`
	Value     market.Notional `json:"value"`
	By        string          `json:"by"`
	Reason    string          `json:"reason"`
	ChangedAt string          `json:"changed_at"`
	Revision  uint64          `json:"revision"`
	ExpiresAt *string         `json:"expires_at"` // null if it never expires
	Charges   []Charge        `json:"charges"`
}

// Charge is what a scope has reserved of a limit.
type Charge struct {
	Scope   risk.Scope      `json:"scope"`
	Granted market.Notional `json:"granted"`
	Posted  market.Notional `json:"posted"`
	Orphan  market.Notional `json:"orphan"`
	Free    market.Notional `json:"free"`
}

// Usage lists the limits of which this node's accounts use the largest share.
type Usage struct {
	Schema  string           `json:"schema"`
	Limits  []LimitUse       `json:"limits"`
	Omitted int              `json:"omitted"` // limits with a smaller share
	Unknown []market.Account `json:"unknown"` // accounts without figures

	Unreachable []string `json:"unreachable,omitempty"` // with firm=true: why a node gave no answer
}

// LimitUse is how much of a limit an account uses.
type LimitUse struct {
	Account market.Account  `json:"account"`
	Scope   risk.Scope      `json:"scope"`
	Measure string          `json:"measure"`
	Limit   market.Notional `json:"limit"`
	Used    market.Notional `json:"used"` // includes live orders; negative for a gain
	Ratio   float64         `json:"ratio"`
}

// LimitSet is the result of a limit change.
type LimitSet struct {
	Schema    string           `json:"schema"`
	State     string           `json:"state"`     // applied, pending_approval, or dry_run
	Direction string           `json:"direction"` // tighten, loosen or same; loosen if any of Limits does
	Scope     risk.Scope       `json:"scope"`
	Measure   string           `json:"measure"`
	Old       *market.Notional `json:"old"` // null if the limit is new
	New       market.Notional  `json:"new"`
	Revision  uint64           `json:"revision"`
	Index     uint64           `json:"index"`
	Approval  *Approval        `json:"approval"`
	Limits    []LimitChange    `json:"limits"` // those that an amount of the preset stands for
	Warnings  []string         `json:"warnings"`
}

// Change implements control.Audited.
func (a LimitSet) Change() (before, after any) {
	old := Values{"value": a.Old}
	if a.State != "applied" {
		return old, old
	}
	return old, Values{"value": a.New}
}

// Waits reports whether the change needs a second operator's approval before it takes effect.
func (a LimitSet) Waits() bool { return a.State == "pending_approval" }

// LimitChange is the old and the new value of one limit.
type LimitChange struct {
	Scope     risk.Scope       `json:"scope"`
	Measure   string           `json:"measure"`
	Old       *market.Notional `json:"old"`
	New       market.Notional  `json:"new"`
	Direction string           `json:"direction"`
}
