package api

import (
	"slices"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Gate is the body of /gatez.
type Gate struct {
	Schema string `json:"schema"`
	risk.GatezBody
	Approvals   []PendingApproval `json:"approvals"`
	Conditions  []Condition       `json:"conditions"`
	Standby     *StandbyState     `json:"standby"`               // null unless the node is only a standby
	Unreachable []string          `json:"unreachable,omitempty"` // for a scope on several nodes: why one gave no answer
}

// StandsBy reports whether the node is a healthy standby for accounts that are trading.
func (a Gate) StandsBy() bool {
	return a.Standby != nil && a.Standby.Healthy && a.Standby.Trading
}

// Redacted returns the answer without operator names and free text, for unauthenticated callers.
func (a Gate) Redacted() Gate {
	a.Latches, a.Approvals = slices.Clone(a.Latches), redactApprovals(a.Approvals)
	a.Conditions = redactConditions(a.Conditions)
	for i := range a.Latches {
		a.Latches[i].By, a.Latches[i].Reason = "", ""
	}
	return a
}

// StandbyState describes a node that owns no account, but could take some over.
type StandbyState struct {
	For     []market.Account `json:"for"`
	Healthy bool             `json:"healthy"` // it has a current copy of each, and their owners respond
	Trading bool             `json:"trading"` // each is open on its owner
	Detail  string           `json:"detail"`  // why either is false
}

// PendingApproval is a request that waits for a second operator.
type PendingApproval struct {
	ID          string     `json:"id"`
	Kind        string     `json:"kind"`
	Scope       risk.Scope `json:"scope"`
	What        string     `json:"what"`
	By          string     `json:"by"`
	RequestedAt string     `json:"requested_at"`
	ExpiresAt   string     `json:"expires_at"`
	Path        string     `json:"path"`      // the second operator posts Request there, with a reason
	Request     Values     `json:"request"`   // null for unauthenticated callers
	Temporary   bool       `json:"temporary"` // Request needs for_ms, and lacks it if an older release took the request
	Reason      string     `json:"reason"`    // of the first operator; may be empty
	Old         string     `json:"old"`       // the limit's current value, if it has one
}

// Trip is the result of a trip.
type Trip struct {
	Schema      string          `json:"schema"`
	TripID      string          `json:"trip_id"`
	Scope       risk.Scope      `json:"scope"`
	Mode        risk.Mode       `json:"mode"`
	By          string          `json:"by"`
	Reason      string          `json:"reason"`
	RequestedAt string          `json:"requested_at"`
	State       string          `json:"state"`
	ConfirmedAt *string         `json:"confirmed_at"`
	LiveOrders  int             `json:"live_orders"`
	KeepStops   bool            `json:"keep_stops"` // protective stops stay at the venue
	Logged      *struct{}       `json:"logged"`
	Nodes       []node.TripNode `json:"nodes"`
	Audit
}

// Reset is the result of a reset.
type Reset struct {
	Schema     string             `json:"schema"`
	Scope      risk.Scope         `json:"scope"`
	Cleared    []string           `json:"cleared"`
	Remaining  []string           `json:"remaining"`
	Approval   *Approval          `json:"approval"` // null unless an approval is outstanding
	Mode       risk.Mode          `json:"mode"`
	WaitingFor []risk.GatezReason `json:"waiting_for"`
	Revision   uint64             `json:"revision"`
	Index      uint64             `json:"index"`

	Suspended []SuspendedStrategy `json:"suspended_strategies,omitempty"` // only with release_suspended
	Audit
}

// Unfinished reports whether the release of a strategy has failed.
func (a Reset) Unfinished() bool {
	return slices.ContainsFunc(a.Suspended, func(s SuspendedStrategy) bool { return s.Failure != "" })
}

// Waits reports whether the reset needs a second operator's approval before it takes effect.
func (a Reset) Waits() bool { return a.Approval != nil }

// Approval describes a pending four-eyes approval. A second operator gives it by sending the same
// command.
type Approval struct {
	Needed int    `json:"needed"`
	Have   int    `json:"have"`
	ID     string `json:"id"` // identifies the pending change; empty in a dry run
}

// SuspendedStrategy is a strategy that a restore or a takeover has suspended in one account.
type SuspendedStrategy struct {
	Strategy string `json:"strategy"`
	Account  string `json:"account"`
	Released bool   `json:"released"`
	Risk     string `json:"risk"`
	Failure  string `json:"error"` // why its reset has failed

	Latch risk.Latch `json:"-"` // set only on the server
}

// redactApprovals returns a copy without the operators' names and the requested values.
func redactApprovals(all []PendingApproval) []PendingApproval {
	all = slices.Clone(all)
	for i := range all {
		all[i].By, all[i].What, all[i].Request = "", "", nil
		all[i].Reason, all[i].Old = "", ""
	}
	return all
}

// redactConditions removes the texts, which can hold addresses and account numbers.
func redactConditions(all []Condition) []Condition {
	all = slices.Clone(all)
	for i := range all {
		all[i].Text = ""
	}
	return all
}
