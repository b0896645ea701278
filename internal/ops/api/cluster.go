package api

import (
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
)

// Cluster lists the cluster members as seen by this node. Only the leader knows their
// replication lag.
type Cluster struct {
	Schema      string   `json:"schema"`
	Cluster     string   `json:"cluster"`
	Node        string   `json:"node"`
	Term        uint64   `json:"term"`
	Leader      *string  `json:"leader"`
	CommitIndex uint64   `json:"commit_index"`
	ConfigIndex uint64   `json:"config_index"`
	Nodes       []Member `json:"nodes"`
	Warnings    []string `json:"warnings"` // about accounts that lack a standby, and changed addresses
}

// Member is a member of the cluster.
type Member struct {
	ID            string  `json:"id"`
	Addr          string  `json:"addr"`
	Role          string  `json:"role"`
	State         string  `json:"state"` // leader, follower or down
	Healthy       bool    `json:"healthy"`
	LastContactMS *int64  `json:"last_contact_ms"` // since its last response to the leader; null if unknown
	Lag           *uint64 `json:"lag"`             // log entries behind the leader; null if unknown
	Version       *string `json:"version"`         // build reported at its last connection
	CertDaysLeft  *int    `json:"cert_days_left"`  // set only for this node
	node.PeerHealth

	Owns       []market.Account `json:"owns"`
	StandbyFor []market.Account `json:"standby_for"`
}

// MemberChange reports the progress of a membership change.
type MemberChange struct {
	Schema string `json:"schema"`
	ID     string `json:"id"`
	Step   string `json:"step"` // done, or catching_up if the request must be repeated
	Lag    uint64 `json:"lag"`
	Audit
}

// Transfer is the result of a leadership transfer.
type Transfer struct {
	Schema string `json:"schema"`
	From   string `json:"from"`
	To     string `json:"to"`
	Term   uint64 `json:"term"`
	TookMS int64  `json:"took_ms"`
}

// Change implements control.Audited.
func (a Transfer) Change() (before, after any) {
	return Values{"leader": a.From}, Values{"leader": a.To}
}

// Replacement reports the progress of a replacement.
type Replacement struct {
	Schema   string           `json:"schema"`
	Old      string           `json:"old"`
	ID       string           `json:"id"`
	Step     string           `json:"step"`
	Why      string           `json:"why"`      // what it waits for; empty when it is done
	Accounts []market.Account `json:"accounts"` // those of which the new node is the home or a standby
	Audit
}

// Move is the result of moving one account.
type Move struct {
	Schema string `json:"schema"`
	node.MoveResult
	With []market.Account `json:"with"` // the other accounts that moved in the same step
	Audit
}

// Drain is the result of draining a node.
type Drain struct {
	Schema     string            `json:"schema"`
	Node       string            `json:"node"`
	Drained    bool              `json:"drained"`
	Leadership string            `json:"leadership"` // not_leader, transferred or kept
	Why        string            `json:"why"`        // why leadership was kept, or a standby is missing
	Accounts   []node.MoveResult `json:"accounts"`
	TookMS     int64             `json:"took_ms"`
	StopEffect
	Audit
}

// Fence is the result of an operator's attestation.
type Fence struct {
	Schema   string    `json:"schema"`
	Account  string    `json:"account"`
	Fenced   string    `json:"fenced"`   // the failed node
	Owner    string    `json:"owner"`    // the failed node until the second approval, then the standby
	Approval *Approval `json:"approval"` // null unless an approval is outstanding

	With []market.Account `json:"with"` // the other accounts that the attestation and the takeover include
}

// Waits reports whether the takeover needs a second operator's approval.
func (a Fence) Waits() bool { return a.Approval != nil }

// Change implements control.Audited.
func (a Fence) Change() (before, after any) {
	return Values{"owner": a.Fenced}, Values{"owner": a.Owner}
}
