package control

import (
	"cmp"
	"net/http"
	"strconv"
	"time"
)

// MemberRequest adds a node to the cluster or changes whether it votes.
type MemberRequest struct {
	ID     string `json:"id"`
	Addr   string `json:"addr"`
	Voter  bool   `json:"voter"`
	Reason string `json:"reason"`
	By     string `json:"by"`
	Expect string `json:"expect"` // expected config_index; empty skips the check
}

func (r *MemberRequest) bind(mutation) error { return needReason(r.Reason, "a cluster change") }

// LeaveRequest permanently removes a node from the cluster.
type LeaveRequest struct {
	Reason string `json:"reason"`
	By     string `json:"by"`
	Expect string `json:"expect"`

	ID string `json:"-"` // from the URL path
}

func (r *LeaveRequest) bind(m mutation) error {
	r.ID = m.pathID
	return needReason(r.Reason, "a cluster change")
}

// TransferRequest transfers Raft leadership.
type TransferRequest struct {
	To     string `json:"to"` // empty selects the most up-to-date member
	Reason string `json:"reason"`
	By     string `json:"by"`
}

func (r *TransferRequest) bind(mutation) error { return needReason(r.Reason, "a cluster change") }

// ReplaceSchema identifies the response to a ReplaceRequest.
const ReplaceSchema = "failshut.cluster.replace/1"

// StepNeedsFence is the step of a replacement that cannot go on without operators.
const StepNeedsFence = "needs_fence"

// ReplaceRequest puts a new node in the place of a dead member.
type ReplaceRequest struct {
	ID     string `json:"id"` // of the new node
	Addr   string `json:"addr"`
	Reason string `json:"reason"`
	By     string `json:"by"`

	Old string `json:"-"` // from the URL path
}

func (r *ReplaceRequest) bind(m mutation) error {
	r.Old = m.pathID
	return needReason(r.Reason, "a cluster change")
}

// Schemas of the responses to a MoveRequest and a DrainRequest.
const (
	MoveSchema  = "failshut.account.move/1"
	DrainSchema = "failshut.node.drain/1"
)

// MoveRequest asks an account's owner to hand the account over to another node.
type MoveRequest struct {
	Account string `json:"account"`
	To      string `json:"to"`
	Reason  string `json:"reason"`
	By      string `json:"by"`

	Wait time.Duration `json:"-"` // see bindMove
}

func (r *MoveRequest) bind(m mutation) (err error) {
	r.Wait, err = bindMove(m, r.Reason)
	return err
}

// DrainRequest asks a node to hand over all its accounts and its Raft leadership.
type DrainRequest struct {
	Reason string `json:"reason"`
	By     string `json:"by"`

	Wait        time.Duration `json:"-"` // see bindMove
	KeepStandby bool          `json:"-"` // from the query: also wait for another standby in sync
}

func (r *DrainRequest) bind(m mutation) (err error) {
	keep := m.query.Get("keep_standby")
	r.KeepStandby, err = strconv.ParseBool(cmp.Or(keep, "false"))
	if err != nil {
		return usage("keep_standby is %q, want true or false", keep)
	}
	r.Wait, err = bindMove(m, r.Reason)
	return err
}

// LongestMoveWait is the maximum time that a move or a drain waits. It is also the longest
// --timeout.
const LongestMoveWait = time.Hour

// waitsForMove replaces the server's write timeout, which a move or a drain may outlast.
func (s *Server) waitsForMove(next slotHandler) slotHandler {
	return func(w http.ResponseWriter, r *http.Request, p *slot) {
		deadline := s.cfg.Now().Add(LongestMoveWait + writeTimeout)
		_ = http.NewResponseController(w).SetWriteDeadline(deadline) // a forwarded request has none
		next(w, r, p)
	}
}

// bindMove validates a move or a drain, and returns how long it may wait for the new owners, or 0
// for the default. That is a query parameter, because a node of an older release would reject it in
// the body.
func bindMove(m mutation, reason string) (time.Duration, error) {
	wait := m.query.Get("wait_ms")
	ms, err := strconv.ParseInt(cmp.Or(wait, "0"), 10, 64)
	if err != nil || ms < 0 || ms > LongestMoveWait.Milliseconds() {
		return 0, usage("wait_ms is %q, want 0 to %d", wait, LongestMoveWait.Milliseconds())
	}
	return time.Duration(ms) * time.Millisecond, needReason(reason, "moving an account")
}

// FenceSchema identifies the response to a FenceRequest.
const FenceSchema = "failshut.account.fence/1"

// FenceRequest attests that a node can no longer send orders for an account, so that the node that
// receives the request may take the account over.
type FenceRequest struct {
	Account string `json:"account"`
	Node    string `json:"node"` // the account's failed owner
	Reason  string `json:"reason"`
	By      string `json:"by"`

	Who    string `json:"-"`
	Person string `json:"-"` // identity for four-eyes approval
}

func (r *FenceRequest) bind(m mutation) error {
	r.Who, r.Person = m.id.name, m.id.person
	return needReason(r.Reason, "fencing a node")
}
