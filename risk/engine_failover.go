package risk

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// ownership records whether this node owns an account.
type ownership struct {
	here    bool    // the account is believed to be here; initially true on its home node
	granted bool    // the log confirmed ownership, or the account has no standby
	taken   uint64  // log index of the takeover; 0 if there was none
	rebuilt uint64  // log index of the latest takeover without a current copy; 0 if there was none
	since   Reading // when it was granted
	copied  bool    // a standby is in sync, and would take over sooner
}

// Here reports whether this node believes that it is the cluster member currently assigned to trade
// account a. It is safe for concurrent use.
func (e *Engine) Here(a market.Account) bool {
	g := e.gates[a]
	return g != nil && g.ownership.Load().here
}

// Granted reports whether this process owns the account: either the cluster has assigned it here,
// or no other node can trade it. Do not log on to the venue otherwise, because that would
// disconnect the real owner. Ownership lasts until the cluster reassigns the account, so the owner
// can still cancel orders without a quorum.
//
// The first result identifies the account's latest failover to a node without a current copy, or is 0.
// If it changes, another node may have traded the account in between, and the journal lacks those
// records. Granted is safe for concurrent use.
func (e *Engine) Granted(a market.Account) (taken uint64, granted bool) {
	g := e.gates[a]
	if g == nil {
		return 0, false
	}
	o := g.ownership.Load()
	return o.rebuilt, o.granted
}

// MayLogOn reports whether this node may log on to the venue for the account. A logon disconnects
// any other node's session. For an account with standby nodes, the result is therefore true only if
// this node has heard from the cluster recently enough to rule out a failover. It is safe for
// concurrent use.
func (e *Engine) MayLogOn(a market.Account, now Reading) bool {
	if _, granted := e.Granted(a); !granted {
		return false
	}
	o, p := e.gates[a].ownership.Load(), e.permission.Load()
	// No takeover can happen this soon after the grant, or after the lease's start. A standby that this
	// node has proposed may be listed although the replica does not show it.
	delay := e.cfg.adoptAfter(o.copied || e.gates[a].inSync.Load() != nil)
	within := func(last Reading, d time.Duration) bool {
		return now.Mono-last.Mono < int64(d) && now.Wall-last.Wall < int64(d)
	}
	return e.cfg.shared(a) == nil || within(o.since, max(delay-e.cfg.Permission.TTL, e.cfg.adoptAfter(true))) || p != nil && within(p.Until, delay-e.cfg.Permission.TTL)
}

// here returns this node's accounts, sorted.
func (e *Engine) here() []market.Account {
	return slices.DeleteFunc(e.Accounts(), func(a market.Account) bool { return !e.Here(a) })
}

// Owned returns the accounts that the given node is assigned to trade, according to the local copy
// of the replicated risk state. A node that the cluster has evicted is still listed as an account's
// owner until a standby node takes the account over.
func (e *Engine) Owned(node string) (accounts []string) {
	m := e.machine
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, name := range sortedAccounts(m.ledger.accounts) {
		if a := m.ledger.accounts[name]; a.owner == node {
			accounts = append(accounts, name)
		}
	}
	return accounts
}

// FailoverOrder returns the home and standby nodes of an account, or nil if it has no standby or
// this node is not among them.
func (e *Engine) FailoverOrder(a market.Account) []string {
	d := e.cfg.shared(a)
	if d == nil {
		return nil
	}
	before, after := e.others(d)
	return slices.Concat(before, []string{e.cfg.Node}, after)
}

// Owner returns the node to which the local replica assigns an account, or "" if there is none.
// blocked is why that node cannot trade it, as far as the replica shows, or "" if it is OPEN.
func (e *Engine) Owner(a market.Account) (node string, blocked Code) {
	e.machine.mu.RLock()
	defer e.machine.mu.RUnlock()
	l, k := e.machine.ledger, AccountScope(a)
	if l.accounts[string(a)] == nil {
		return "", CodeNoAccount
	}
	c := l.withConsent(k, consent{auto: e.cfg.Reopen == PolicyAuto, first: e.cfg.FirstOpen == PolicyAuto})
	open := l.phases[k] != nil && l.phases[k].mode == Open
	if open {
		c = consent{auto: true, first: true} // it has been given
	}
	if blocked = l.openingBlocker(k, c); blocked == "" && !open {
		blocked = CodeTermOpening
	}
	return l.accounts[string(a)].owner, blocked
}

// MovingTogether returns, sorted, account a and the accounts that would change their owner with it. Those
// are the accounts of [Duty.With] that have the same owner, which is all of them unless they were
// apart when the configuration joined them.
func (e *Engine) MovingTogether(a market.Account) []market.Account {
	e.machine.mu.RLock()
	defer e.machine.mu.RUnlock()
	return e.cfg.movingTogether(e.machine.ledger, a)
}

// Standbys returns the state of an account's copies. members must list every member of the cluster:
// copying begins only once each has run a release that can read the list.
func (e *Engine) Standbys(name market.Account, members []string) (s Standbys) {
	e.machine.mu.RLock()
	defer e.machine.mu.RUnlock()
	l, d := e.machine.ledger, e.cfg.shared(name)
	a, self := l.accounts[string(name)], l.nodes[e.cfg.Node]
	if a == nil || d == nil {
		return s
	}
	s = Standbys{
		Owner: a.owner, Taken: a.taken, Rebuilt: a.rebuilt, Revision: a.syncRevision, InSync: a.inSync, Registered: self != nil && self.nonce == e.nonce,
		Provisional: a.provisional(),
	}
	if s.Registered {
		s.Incarnation = self.inc
	}
	if l.mayExtend(members) {
		others := slices.Concat(e.others(d))
		s.Continues = l.allRead(others, fillTimesVersion)
		s.Live = slices.DeleteFunc(others, func(node string) bool { return !l.isLive(node) })
	}
	return s
}

// ProposeInSync asks the replicated log to list exactly the given standbys of an account that this node
// owns, each with the journal that holds its copy. The node repeats the request until the
// account's Taken or Revision differs from was. ProposeInSync does not block.
func (e *Engine) ProposeInSync(name market.Account, was Standbys, journals map[string]journalID) {
	c := &setInSync{account: string(name), taken: was.Taken, revision: was.Revision, nodes: slices.Sorted(maps.Keys(journals))}
	for _, node := range c.nodes {
		c.journals = append(c.journals, journals[node])
	}
	e.gates[name].inSync.Store(c)
	e.wake()
}

// A node that replaces a member takes its place in every failover order, whatever the configuration says.
// The order only ranks the nodes: the ledger alone decides which of them owns an account.

// successorPrefix, followed by a member's ID, is the key of the record that names its successor.
const successorPrefix = "member/replaced/"

// successors maps replaced members to the nodes that replaced them. It is immutable.
type successors struct {
	of      map[string]string
	version uint64 // of the records that it was read from
}

// SetSuccessor records that node replaces the member old. It fails with the errors of records.Store, also
// if old already has a successor. It is runtime plumbing.
func (e *Engine) SetSuccessor(ctx context.Context, old, node string) error {
	_, err := e.Records().Set(ctx, successorPrefix+old, node, 0)
	return err
}

// Successor returns the node that now has the place of the given one, which is that node unless it was
// replaced. It takes no lock.
func (e *Engine) Successor(node string) string {
	if s := e.successors.Load(); s != nil {
		for range len(s.of) { // bounds a cycle
			next, replaced := s.of[node]
			if !replaced {
				break
			}
			node = next
		}
	}
	return node
}

// others returns the nodes before and after this one in an account's present failover order.
func (e *Engine) others(d *Duty) (before, after []string) {
	if s := e.successors.Load(); s == nil || len(s.of) == 0 {
		return d.Before, d.After
	}
	var order []string
	for _, node := range slices.Concat(d.Before, []string{e.cfg.Node}, d.After) {
		if node != e.cfg.Node {
			node = e.Successor(node)
		}
		if !slices.Contains(order, node) {
			order = append(order, node)
		}
	}
	self := slices.Index(order, e.cfg.Node)
	return order[:self], order[self+1:]
}

// MayHaveSuccessor reports whether another node may have taken the account over, as far as this node can
// tell from its last trading lease. It is safe for concurrent use.
func (e *Engine) MayHaveSuccessor(a market.Account, now Reading) bool {
	if e.MayLogOn(a, now) {
		return false
	}
	_, granted := e.Granted(a)
	d, p, delay := e.cfg.shared(a), e.permission.Load(), int64(e.cfg.fenceDelay())
	return !granted || d == nil || !d.OperatorFence || p == nil || now.Mono-p.Until.Mono >= delay || now.Wall-p.Until.Wall >= delay
}

// AwaitingFence returns the accounts that this node can take over with a [FenceRequest], each with
// the evicted node that owns it. It is safe for concurrent use.
func (e *Engine) AwaitingFence() map[market.Account]string {
	e.machine.mu.RLock()
	defer e.machine.mu.RUnlock()
	out := map[market.Account]string{}
	for _, d := range e.cfg.Duties {
		a := e.machine.ledger.accounts[string(d.Account)]
		if d.OperatorFence && a != nil && a.inc == 0 && a.owner != "" && a.owner != e.cfg.Node {
			out[d.Account] = a.owner
		}
	}
	return out
}

// Vacancies returns the state of every account in the local replica, in no particular order. It is
// safe for concurrent use.
func (e *Engine) Vacancies() []Vacancy {
	e.machine.mu.RLock()
	defer e.machine.mu.RUnlock()
	out := make([]Vacancy, 0, len(e.machine.vacancies.accounts))
	for _, a := range e.machine.vacancies.accounts {
		out = append(out, a.Vacancy)
	}
	return out
}

// CodeMoving means that the account is being handed over to another node.
const CodeMoving Code = "MOVING"

// Move is a planned handover of an account from this node to another, together with the accounts that
// move with it. The caller drives it, for each of [Move.Accounts]:
//
//  1. Wait until [Move.State] reports that the account takes no new orders.
//  2. Once no request is unanswered, call [Move.Leave], and stop the account's venue session.
//  3. Once that has stopped, call [Move.Commit], and wait until the move has ended.
//
// The other node then takes the account over as in a failover. A move is kept only in memory: if
// the process exits before the commit is applied, the account stays with this node. The methods of
// Move are safe for concurrent use.
type Move struct {
	engine   *Engine
	members  []string
	accounts []market.Account
	to       string

	// Guarded by the machine's lock.
	stage    moveStage
	command  together
	lastSync uint64 // the last sync that may name the account
	proposed bool   // the command has been submitted at least once
	err      error
}

type moveStage uint8

const (
	moveRequested moveStage = iota
	moveClosed              // the gate is CANCEL_ONLY
	moveLeaving             // the account is no longer granted
	moveCommitted           // the command may be in the log
	moveEnded
)

// BeginMove starts to hand account a over to the node named to. members must list every member of
// the cluster, running or not, because each must be able to read the move's log entry. If the move
// is not possible, it ends with an error and trading is unaffected.
func (e *Engine) BeginMove(a market.Account, to string, members []string) *Move {
	m := &Move{engine: e, members: slices.Clone(members), to: to}
	m.update(func() {
		m.accounts = e.cfg.movingTogether(e.machine.ledger, a)
		for _, name := range m.accounts {
			switch other := e.moving[name]; {
			case e.gates[name] == nil:
				m.end(fmt.Sprintf("node %s does not trade account %q", e.cfg.Node, clip(string(name))))
				return
			case other != nil:
				m.end(fmt.Sprintf("account %s is already moving to node %s", name, clip(other.to)))
				return
			}
			e.moving[name] = m
		}
	})
	return m
}

// Accounts returns the accounts that move, sorted.
func (m *Move) Accounts() []market.Account { return slices.Clone(m.accounts) }

// State reports whether the move has closed the account and whether it has ended. After the end,
// err is nil if the account was handed over, and otherwise matches [ErrPrecondition]. If its cause
// may end without an operator, as a lost lease does, err has a method Temporary that returns true.
func (m *Move) State() (closed, ended bool, err error) {
	m.engine.machine.mu.RLock()
	defer m.engine.machine.mu.RUnlock()
	return m.stage >= moveClosed && m.stage < moveEnded, m.stage == moveEnded, m.err
}

// Leave withdraws this node's right to log on for the account; see [Engine.Granted].
func (m *Move) Leave() {
	m.update(func() {
		if m.stage == moveClosed {
			m.stage = moveLeaving
		}
	})
}

// Commit proposes the handover. The caller asserts that this process can send nothing more for the
// account, which replaces an operator fence.
func (m *Move) Commit() {
	m.update(func() {
		if m.stage != moveLeaving {
			return
		}
		m.stage = moveCommitted
		if sent := m.engine.machine.sent; sent.inc == m.command.moves[0].inc {
			m.lastSync = sent.seq
		}
	})
}

// Abort ends the move with the given reason, so that this node resumes trading the account. It has
// no effect after Commit, because the log entry may still be applied.
func (m *Move) Abort(why string) {
	m.update(func() {
		if m.stage < moveCommitted {
			m.end(why)
		}
	})
}

func (m *Move) update(change func()) {
	m.engine.machine.mu.Lock()
	change()
	m.engine.machine.mu.Unlock()
	m.engine.wake()
}

// end ends the move. why is empty if it succeeded.
func (m *Move) end(why string) {
	m.stage = moveEnded
	if why != "" {
		m.err = fmt.Errorf("%w: %s", ErrPrecondition, why)
	}
	for _, a := range m.accounts {
		if m.engine.moving[a] == m {
			delete(m.engine.moving, a)
		}
	}
}

// temporaryError is the error of a move that may succeed if it is repeated.
type temporaryError struct{ error }

func (e temporaryError) Unwrap() error { return e.error }
func (temporaryError) Temporary() bool { return true }

// endForNow ends the move for a cause that may pass.
func (m *Move) endForNow(why string) {
	m.end(why)
	m.err = temporaryError{m.err}
}

// reached reports whether the move has got as far as stage. m may be nil.
func (m *Move) reached(stage moveStage) bool { return m != nil && m.stage >= stage }
