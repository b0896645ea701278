package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/fitness"
	"github.com/failshut/failshut/market"
)

// Bounds on the delay after a failed attempt to yield. Each attempt may restart the strategies.
const (
	firstYieldRetry   = time.Second
	longestYieldRetry = 30 * time.Second
)

// yielder hands an account that this node cannot trade to a standby that can. Of accounts that move
// together, the first acts for all. Its times are monotonic.
type yielder struct {
	m       *fitnessMonitor
	bar     fitness.Bar
	tenure  tenure
	attempt *yieldAttempt // nil if there is none
}

// tenure is the state that ends when the account leaves this node.
type tenure struct {
	leads                     map[string]fitness.Lead // by standby
	settling                  time.Duration           // time with a lease in an open market
	settled                   bool                    // the node has been fit since
	unreachable               bool                    // at the last update
	redialAt, retryAt, waited time.Duration
}

type yieldAttempt struct {
	to       string
	why      fitness.Report
	deadline time.Duration
	handover *Handover // nil until the log has the reason
}

func (y *yielder) active() bool { return y.attempt != nil }

// mark returns the report to publish.
func (y *yielder) mark(r fitness.Report, now time.Duration) fitness.Report {
	if y.attempt != nil {
		return y.attempt.why
	}
	r.Barred = y.bar.Active(now)
	return r
}

func (y *yielder) update(now, elapsed time.Duration, group []market.Account) {
	a, n, t := y.m.a, y.m.a.n, &y.tenure
	var own fitness.Report
	open, unreachable := false, false
	for _, name := range group {
		m := n.AccountOf(name).fitness
		own, open, unreachable = own.With(m.report), open || m.open(), unreachable || m.report.Offline() && m.probe.failed.Load()
	}
	if y.attempt != nil {
		y.advance(now, own.Rank() == 0 && !y.attempt.why.NoCopy && a.granted())
		return
	}
	if to := y.returningCopy(own, group); to != "" && group[0] == a.ID() {
		if now >= t.retryAt {
			y.attempt = &yieldAttempt{to: to, why: own.With(fitness.Report{NoCopy: true, Yielding: true}), deadline: now + HandoverWait}
		}
		return
	}
	lasting := own.Config || len(own.Strategies) > 0 // a closed market explains neither
	if group[0] != a.ID() || !n.Risk.Here(a.ID()) || !open && !lasting || n.Stopper.stopping() {
		*t = tenure{}
		y.m.stuck.Store(nil)
		return
	}
	if !a.mayLogOn() && !own.Disk && !own.Paused { // neither a logon nor a move is possible, unless the lease is only late
		clear(t.leads)
		return
	}
	t.settling += elapsed
	t.settled = t.settled || own.Fit() || t.settling >= fitness.SettleFor
	to, theirs, recent := y.successor(own, unreachable || !own.Offline(), elapsed, group)
	// The previous owner's session may block the logon, unless that node was refused too.
	blocked := !t.settled && a.venue.Link.SingleLogon && y.m.leastRedial() == 0
	// Once the venue is back, only the owner's backoff makes a standby look better.
	retry := now >= t.redialAt && (t.settled && recent || blocked) || t.unreachable && !unreachable
	t.unreachable = unreachable
	if retry && own.Offline() && a.venue.Link.Connect.Base <= time.Second {
		t.redialAt = now + time.Second
		for _, name := range group {
			n.AccountOf(name).RetryLogon()
		}
	}
	switch {
	case own.Rank() == 0:
		t.waited = 0
		y.m.stuck.Store(nil)
	case to == "" || n.Succession.isMoving(group[0]):
	case theirs.Barred:
		y.stays(own, fmt.Sprintf("node %s has yielded it recently; `failshut account move` overrides that", to))
	case now >= t.retryAt && (t.settled || unreachable || own.Disk || own.Paused || lasting):
		if !open { // missing prices would make a rollout at night look like a failure
			own.Feeds = nil
		}
		y.attempt = &yieldAttempt{to: to, why: own.With(fitness.Report{Yielding: true}), deadline: now + HandoverWait}
	}
}

// successor returns the best of the standbys that have been better than this node for long enough, or "".
// recent reports whether one has just become better. Unless verified, the venue refuses this node's logon,
// which no probe would show of a standby.
func (y *yielder) successor(own fitness.Report, verified bool, elapsed time.Duration, group []market.Account) (to string, best fitness.Report, recent bool) {
	a, n, t := y.m.a, y.m.a.n, &y.tenure
	if t.leads == nil {
		t.leads = map[string]fitness.Lead{}
	}
	for _, id := range a.otherNodes() {
		var st Standing
		if own.Rank() > 0 {
			st = n.Succession.StandingOf(id, a.ID())
		}
		r, lead := st.Report, t.leads[id]
		better := st.Known && st.Obstacle == "" && r.Better(own)
		due := lead.Add(better, elapsed) || better && own.Config // a configuration does not flap
		t.leads[id], recent = lead, recent || lead.Recent()
		if !due || slices.ContainsFunc(group, func(name market.Account) bool { return !n.AccountOf(name).fitness.canPassTo(id) }) {
			continue
		}
		if y.keepsStateFrom(id, own.Beyond(r), group) {
			continue
		}
		r.Barred = r.Barred && (!verified || !lead.Steady())
		if to == "" || !r.Barred && (best.Barred || r.Rank() < best.Rank()) {
			to, best = id, r
		}
	}
	return to, best, recent
}

// keepsStateFrom reports whether the accounts are better off here than on a standby that may lose
// the state of a strategy with a position. gain has the problems that the move would end. A
// configuration that allows exits is no reason for that loss, because exits can depend on the state.
func (y *yielder) keepsStateFrom(id string, gain fitness.Report, group []market.Account) bool {
	n := y.m.a.n
	if !gain.Planned() || len(gain.Unmanaged) > 0 || n.ConfigCheck().Blocks(n.plan.Node) {
		return false
	}
	switch n.stateOutlookOn(id, group[0]) {
	case stateKept:
		return false
	case stateLost:
		y.stays(gain, "a move would lose the state of a strategy that holds a position; "+
			"`failshut node drain --strict` says how to keep it")
	case stateUnknown:
	}
	return true
}

// returningCopy returns the node that can undo this node's takeover of the accounts and trade them, or "".
func (y *yielder) returningCopy(own fitness.Report, accounts []market.Account) string {
	n := y.m.a.n
	first := n.AccountOf(accounts[0])
	if !first.mayLogOn() || n.Stopper.stopping() {
		return ""
	}
	for _, id := range first.otherNodes() {
		if !n.Succession.undoesTakeover(id, accounts) {
			continue
		}
		if st := n.Succession.StandingOf(id, accounts[0]); st.Known && st.Obstacle == "" && st.Beyond(own).Fit() {
			return id
		}
	}
	return ""
}

// canPassTo reports whether a standby has all that this node can give it.
func (m *fitnessMonitor) canPassTo(id string) bool {
	s := m.a.n.Risk.Standbys(m.a.ID(), nil)
	return s.Provisional || slices.Contains(m.a.InSync(), id) || m.cannotStream() && slices.Contains(s.InSync, id)
}

// advance polls the attempt. It ends one that has not begun to move if the node has recovered.
func (y *yielder) advance(now time.Duration, recovered bool) {
	n, name, x := y.m.a.n, y.m.a.ID(), y.attempt
	if recovered && x.handover == nil {
		y.attempt = nil
		return
	}
	if x.handover == nil && !n.Stopper.stopping() && !slices.ContainsFunc(n.Risk.MovingTogether(name), func(a market.Account) bool {
		r, _ := fitness.Read(n.Risk.Records(), n.plan.Node, a)
		return !r.Yielding
	}) {
		n.log.Warn("yielding the account to a standby", "event", "duty", "account", name, "to", x.to, "why", x.why.String())
		x.handover = beginHandover(n, name, x.to, true)
	}
	h, why := x.handover, "the replicated log is unavailable"
	continues := h == nil || h.Poll()
	owner, _ := n.Risk.Owner(name)
	pending := h != nil && h.State == movePending // the log entry may still be applied
	if owner == n.plan.Node && continues && (pending || now < x.deadline) {
		return
	}
	y.attempt = nil
	if h != nil {
		h.End()
		why = h.Why
	}
	if owner != n.plan.Node {
		if !x.why.NoCopy && !x.why.Planned() {
			y.bar.Start(now)
		}
		return
	}
	t := &y.tenure
	t.waited = min(longestYieldRetry, max(firstYieldRetry, 2*t.waited))
	t.retryAt = now + t.waited
	delete(t.leads, x.to) // so that another standby comes first
	y.stays(x.why, why)
}

// stays reports why the account cannot leave.
func (y *yielder) stays(own fitness.Report, why string) {
	n := y.m.a.n
	text := fmt.Sprintf("account %s stays on node %s, which has %s: %s", y.m.a.ID(), n.plan.Node, own, why)
	if was := y.m.stuck.Swap(&text); was == nil || *was != text {
		n.log.Error(text, "event", "duty", "account", y.m.a.ID())
	}
}

// leastRedial keeps a change of the owner from restarting the backoff of refused logons, which
// could lock the account out. It is safe for concurrent use.
func (m *fitnessMonitor) leastRedial() time.Duration {
	n, refused := m.a.n, 0
	for _, id := range m.a.otherNodes() {
		r, _ := fitness.Read(n.Risk.Records(), id, m.a.ID())
		if len(r.Refused) > 0 && n.Risk.Machine().Registration(id).Live {
			refused++
		}
	}
	return fitness.LeastRedial(refused, m.a.venue.Link.Connect.Cap)
}
