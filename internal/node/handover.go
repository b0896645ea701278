package node

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/journal/replication"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// The default time limit of a Handover, and the interval of its polls.
const (
	HandoverWait = 7 * time.Second // leaves a drain time to transfer leadership
	HandoverPoll = 5 * time.Millisecond
)

// unpricedStartWait is how long a Handover waits for the strategies of a node without prices. It
// covers two failed starts.
const unpricedStartWait = 4 * time.Second

// Outcomes of a handover.
const (
	moveTrading   = "trading"   // the new owner has opened the account, and started its strategies
	moveScheduled = "scheduled" // it owns the account, whose session is outside its hours
	moveStopped   = "stopped"   // it has reconciled, and trading waits for an operator
	moveOpening   = "opening"   // it owns the account, but has not opened it in time
	movePending   = "pending"   // the log entry was proposed, and may still be applied
	NotMoved      = "not_moved" // the owner has not changed
)

// MoveResult is the outcome of one account's handover.
type MoveResult struct {
	Account string `json:"account"`
	From    string `json:"from"`
	To      string `json:"to"`
	State   string `json:"state"`
	Why     string `json:"why"` // empty if the account trades
	TookMS  int64  `json:"took_ms"`
}

// Done reports whether the new owner has done all that it can do now.
func (r MoveResult) Done() bool {
	return r.State == moveTrading || r.State == moveStopped || r.State == moveScheduled
}

// Handover drives one risk.Move, for an account and those that move with it. Its MoveResult is always
// the outcome to report if time runs out.
type Handover struct {
	MoveResult
	Draining bool // this node is about to stop, so any node that reaches the venue will do
	// Temporary means that it has ended without a move, for a cause that may pass. See Retry.
	Temporary bool

	n        *Node
	names    []market.Account // of all accounts that move
	accounts []*Account       // the same, if this node owns them
	move     *risk.Move
	pause    *hosting.Pause
	began    int64
	copied   bool   // the new owner gets a copy of the accounts, and keeps their orders
	undoes   bool   // its copies predate this node's takeover without one
	yield    bool   // this node cannot trade them
	closed   int64  // when new orders were stopped
	opened   int64  // when the new owner had reconciled
	step     func() // polls the current stage; nil after the last
}

// BeginHandover starts to move an account. to is empty if no node is available.
func BeginHandover(n *Node, name market.Account, to string) *Handover {
	return beginHandover(n, name, to, false)
}

func beginHandover(n *Node, name market.Account, to string, yield bool) *Handover {
	owner, _ := n.Risk.Owner(name)
	h := &Handover{MoveResult: MoveResult{Account: string(name), From: owner, To: to, State: NotMoved}, n: n, began: n.Now().Mono}
	h.yield = yield
	h.begin()
	return h
}

// Retry begins a handover again that has ended for a temporary cause.
func (h *Handover) Retry(to string) {
	*h = Handover{MoveResult: h.MoveResult, Draining: h.Draining, n: h.n, began: h.began}
	h.To = to
	if owner, _ := h.n.Risk.Owner(market.Account(h.Account)); h.Draining && owner != h.From {
		h.To = owner // it has failed over meanwhile
	}
	h.begin()
}

func (h *Handover) begin() {
	n, name, to := h.n, market.Account(h.Account), h.To
	owner, _ := n.Risk.Owner(name)
	h.names = n.Risk.MovingTogether(name)
	h.accounts = slices.DeleteFunc(n.OwnedAccounts(), func(a *Account) bool { return !slices.Contains(h.names, a.ID()) })
	order := n.Risk.FailoverOrder(name)
	switch {
	case owner == "":
		h.Why = "no node has registered it"
	case owner == to:
		h.step = h.awaitOpen
	case owner != n.Plan().Node || len(h.accounts) < len(h.names):
		h.Why = fmt.Sprintf("it belongs to node %s; send the request there", owner)
	case order == nil:
		h.Why = "it has no standby"
	case to == "":
		h.Why = "no other node among its home and standbys is running"
		h.Temporary = true
	case !slices.Contains(order, to):
		h.Why = fmt.Sprintf("node %q is not among its home and standbys (%s)", to, strings.Join(order, ", "))
	case !n.Responds(to):
		h.Why = fmt.Sprintf("node %s does not respond", to)
		h.Temporary = true
	default:
		h.undoes = n.Succession.undoesTakeover(to, h.names)
		h.copied = h.accounts[0].Replicates(to) && (h.undoes || !n.Succession.anyProvisional(h.names))
		h.Why = h.firstProblem(func(a *Account) string {
			if unknown := a.Status().Unknown; h.yield && unknown > 0 && a.needsOperatorFence() {
				return fmt.Sprintf("%d UNKNOWN orders may still reach the venue; stop this node and run `failshut account fence`", unknown)
			}
			if _, blocked := n.Risk.Owner(a.ID()); h.yield && blocked == risk.CodeOrphaned && a.needsOperatorFence() {
				// The risk engine would refuse too, but only after the strategies had been stopped.
				return fmt.Sprintf("it has not been reconciled on node %s, and its venue allows several sessions", h.From)
			}
			if h.abandons(a) {
				return ""
			}
			return h.whyUnfitToMove(a.Status())
		})
		if h.Why != "" {
			break
		}
		h.step = h.awaitInSync
	}
}

// firstProblem returns the first result of check that is not empty.
func (h *Handover) firstProblem(check func(*Account) string) string {
	for _, a := range h.accounts {
		if why := check(a); why != "" {
			return h.about(a.ID(), why)
		}
	}
	return ""
}

// about adds an account's name to a reason, if several move.
func (h *Handover) about(a market.Account, why string) string {
	if len(h.names) == 1 {
		return why
	}
	return fmt.Sprintf("account %s: %s", a, why)
}

// standby returns the state of the new owner's copy of a.
func (h *Handover) standby(a *Account) replication.Status {
	if s := h.n.Risk.Standbys(a.ID(), nil); (s.Provisional || h.abandons(a)) && slices.Contains(s.InSync, h.To) {
		return replication.Status{InSync: true, Drained: true} // it has every order, and gets no more records
	}
	for _, s := range a.Standbys() {
		if s.Node != h.To {
			continue
		}
		if s.InSync && !slices.Contains(h.n.Risk.Standbys(a.ID(), nil).InSync, h.To) { // s lags behind the replica
			s.InSync, s.Why = false, "it has just been dropped"
		}
		return s
	}
	return replication.Status{Why: "the account is not running"}
}

// awaitInSync stops the strategies once the new owner is fit and has current copies. Beside older nodes it
// gets none.
func (h *Handover) awaitInSync() {
	if owner, _ := h.n.Risk.Owner(h.names[0]); owner != h.From { // as after a yield that began first
		if h.Draining {
			h.To = owner
		}
		h.step = h.awaitOpen
		return
	}
	h.Why = h.firstProblem(func(a *Account) string {
		if s := h.standby(a); h.copied && !s.InSync {
			return fmt.Sprintf("node %s is not in sync: %s", h.To, s.Why)
		}
		return ""
	})
	h.Why = cmp.Or(h.whyNoLease(), h.whyCannotTrade(), h.Why)
	if h.Why == "" && !h.n.Succession.claim(h) {
		h.Why = "it is already moving"
	}
	if h.Why != "" {
		return
	}
	h.pause, h.step = h.n.PauseStrategies(h.names), h.awaitPaused
	h.awaitPaused()
}

// whyNoLease keeps the strategies running while the risk engine would refuse the move, as it does
// during an election. A yield may do without a lease.
func (h *Handover) whyNoLease() string {
	_, reasons := h.n.Risk.Mode(h.names[0], h.n.Now())
	if h.yield || !slices.ContainsFunc(reasons, func(r risk.Reason) bool { return r.Code == risk.CodeNoPermission }) {
		return ""
	}
	return fmt.Sprintf("node %s has no trading lease; check that the cluster has a leader", h.From)
}

// whyCannotTrade returns why the new owner cannot take the accounts, or would only yield them
// again, or "".
func (h *Handover) whyCannotTrade() string {
	st := h.n.Succession.StandingOf(h.To, h.names[0])
	if st.Obstacle == "" && (h.yield || h.Draining && !st.Lacks.Offline()) {
		return ""
	}
	return h.n.Succession.WhyUnfit(h.To, h.names[0])
}

// awaitPaused stops new orders once the strategies' last ones have left.
func (h *Handover) awaitPaused() {
	if !h.pause.Settled() {
		h.Why = "its strategies did not stop in time"
		return
	}
	h.move, h.step = h.n.Risk.BeginMove(market.Account(h.Account), h.To, h.n.MemberIDs()), h.awaitClosed
	if !slices.Equal(h.move.Accounts(), h.names) {
		h.move.Abort("an account that moves with it has just changed its owner; try again")
	}
}

// whyUnfitToMove returns why an account must stay where it is, or "". A move must not hide a
// dispute, and without a copy the new owner needs the venue's positions.
func (h *Handover) whyUnfitToMove(s orders.AccountStatus) string {
	check := s.PositionCheck
	switch {
	case h.undoes && s.Partial == nil: // the complete journal may settle the dispute
	case s.Partial != nil:
		return "its journal is not fully loaded: " + s.Partial.Error()
	case len(s.Differing) > 0 || check.State == orders.PositionsMismatch:
		return "its orders or positions differ from the venue's; resolve that first"
	case h.copied || h.yield:
	case s.Heir: // this node could not complete a takeover, so let another try
	case check.State != orders.PositionsVerified && (check.At == 0 || s.Session == "open"):
		return "the new owner needs the venue's positions, and they are unverified: " + check.Why
	}
	return ""
}

// End aborts the handover, unless it has been proposed, and lets the strategies run again.
func (h *Handover) End() {
	if h.move != nil {
		h.move.Abort(h.Why)
	}
	h.release()
}

func (h *Handover) release() {
	h.pause.Resume()
	h.n.Succession.release(h)
}

// Accounts returns all accounts that move.
func (h *Handover) Accounts() []market.Account { return h.names }

// Poll runs the current stage once, and reports whether the handover continues.
func (h *Handover) Poll() bool {
	if h.move != nil {
		switch _, ended, err := h.move.State(); {
		case err != nil:
			h.State, h.Why, h.step = NotMoved, strings.TrimPrefix(err.Error(), risk.ErrPrecondition.Error()+": "), nil
			var cause interface{ Temporary() bool }
			h.Temporary = errors.As(err, &cause) && cause.Temporary()
		case ended:
			h.move, h.step = nil, h.awaitOpen
			h.release() // the accounts may return while it waits
		}
	}
	if h.step != nil {
		h.step()
	}
	if h.step == nil {
		h.release()
	}
	h.TookMS = time.Duration(h.n.Now().Mono - h.began).Milliseconds()
	return h.step != nil
}

func (h *Handover) awaitClosed() {
	h.Why = "the risk engine or the order manager did not respond"
	if closed, _, _ := h.move.State(); !closed {
		return
	}
	h.closed = h.n.Now().Mono
	if !slices.ContainsFunc(h.accounts, func(a *Account) bool { return a.Tell(h.settle()) != nil }) {
		h.step = h.awaitSettled
	}
}

// settle returns the order manager's part of the move. Without a copy, the new owner could not tell whose
// fill an order gets meanwhile, so only protective stops stay.
func (h *Handover) settle() orders.Message {
	if h.yield {
		return orders.CancelAll{Why: "move", OnlyUnsent: true} // the new owner would have to prove them absent
	}
	if h.copied {
		return orders.Tick{} // publishes the status
	}
	return orders.CancelAll{Why: "move", KeepStops: true}
}

func (h *Handover) awaitSettled() {
	for _, a := range h.accounts {
		if !h.settled(a) {
			return
		}
	}
	h.move.Leave()
	h.Why, h.step = "its venue session did not stop in time", h.awaitLogout
}

// settled reports whether an account may leave. It aborts the move if waiting would not help.
func (h *Handover) settled(a *Account) bool {
	s := a.Status()
	open := s.Live - s.StopsIn(risk.Firm)
	if h.copied {
		open = s.ByStatus[orders.StatusSent] + s.ByStatus[orders.StatusPendingReplace] + s.ByStatus[orders.StatusPendingCancel]
	}
	switch {
	case s.At.Mono < h.closed:
	case (open > 0 || s.Unknown > 0 || s.Waiting > 0) && !h.leavesUnanswered(a):
		h.Why = h.about(a.ID(), fmt.Sprintf("the venue did not answer all requests in time (%d orders open, %d unknown)", open+s.Waiting, s.Unknown))
	case h.abandons(a):
		return true
	case s.Partial != nil || !h.undoes && (len(s.Differing) > 0 || s.PositionCheck.State == orders.PositionsMismatch):
		h.Why, h.step = h.about(a.ID(), h.whyUnfitToMove(s)), nil
		h.move.Abort(h.Why)
	default:
		return true
	}
	return false
}

// abandons reports whether the new owner continues from its listed copy, as after this node's death.
func (h *Handover) abandons(a *Account) bool { return h.yield && a.fitness.cannotStream() }

// leavesUnanswered reports whether the new owner is to resolve the open requests, as after a failover.
func (h *Handover) leavesUnanswered(a *Account) bool {
	return (h.copied || h.yield) && !a.needsOperatorFence() && (!a.connected() || h.yield && h.n.Now().Mono-h.closed >= int64(hosting.MaxPauseWait/2))
}

// UnknownOrdersBlockMove reports whether a move would pause the account to wait for UNKNOWN orders.
func (a *Account) UnknownOrdersBlockMove() bool {
	return a.Status().Unknown > 0 && (a.needsOperatorFence() || a.connected())
}

func (a *Account) needsOperatorFence() bool {
	return slices.ContainsFunc(a.n.plan.Risk.Duties, func(d risk.Duty) bool { return d.Account == a.ID() && d.OperatorFence })
}

// awaitLogout commits the move once the accounts' actors have stopped, and the new owner has all that
// they wrote.
func (h *Handover) awaitLogout() {
	for _, a := range h.accounts {
		if _, granted := h.n.Risk.Granted(a.ID()); granted || a.Running() {
			return
		}
		if s := h.standby(a); h.copied && (!s.InSync || !s.Drained) {
			h.Why = h.about(a.ID(), fmt.Sprintf("node %s did not acknowledge the last records in time", h.To))
			return
		}
	}
	h.move.Commit()
	h.State, h.Why = movePending, "the replicated log has not confirmed the move; the node keeps trying"
	h.step = func() {} // Poll sees the end of the move
}

// awaitOpen waits until the new owner has opened the accounts and started their strategies.
func (h *Handover) awaitOpen() {
	h.State, h.Why = moveOpening, ""
	outcome, why := moveTrading, ""
	for _, name := range h.names {
		switch owner, blocked := h.n.Risk.Owner(name); {
		case owner != h.To:
			h.Why, h.step = fmt.Sprintf("node %s has since taken the account over", owner), nil
			if c := h.n.Risk.OwnerChange(name); c != nil && c.From == h.To {
				h.Why += ": " + c.Why
			}
			return
		case (blocked == "" || AwaitsLogon(blocked)) && h.n.AccountOf(name).OutsideHours():
			outcome, why = moveScheduled, h.about(name, "moved; opens with the session")
		case blocked == risk.CodeTripped || blocked == risk.CodeNeedsOperator:
			if outcome == moveTrading {
				outcome, why = moveStopped, h.about(name, string(blocked))
			}
		case blocked != "":
			h.Why = h.about(name, string(blocked))
			return
		}
	}
	st, mode := h.n.Succession.StandingOf(h.To, h.names[0]), h.n.HealthOf(h.To).Mode
	now := h.n.Now().Mono
	h.opened = cmp.Or(h.opened, now)
	held := len(st.Feeds) > 0 && now-h.opened >= int64(unpricedStartWait) // a start waits for the session and for prices
	switch {
	case len(st.Strategies) > 0:
		h.Why = fmt.Sprintf("node %s has %s", h.To, st.Report)
	case st.Pending && outcome != moveScheduled && !held:
		h.Why = fmt.Sprintf("node %s has not started all strategies", h.To)
	case st.Obstacle != "" && outcome == moveTrading && mode != nil && *mode != risk.Open.String():
		h.Why = st.Obstacle // the replicated log does not show a gate that its own node has closed
	default:
		h.State, h.Why, h.step = outcome, why, nil
	}
}

// AwaitsLogon reports whether an account that is blocked for this reason needs only a venue
// session.
func AwaitsLogon(blocked risk.Code) bool {
	return blocked == risk.CodeOrphaned || blocked == risk.CodeReconciling || blocked == risk.CodeUnknownOrders
}
