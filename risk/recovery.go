package risk

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/failshut/failshut/market"
)

// lostHolder is the incarnation that is orphaned in each account by a recovery: of whoever the lost part of the log gave capacity to. No node has it.
const lostHolder = 0

// Recovery is a replica of no node: it reads what is left of a log whose quorum is lost for good, and gives up whatever may rest on what is gone. The
// zero value is not usable. It is for one goroutine.
type Recovery struct{ ledger *ledger }

// NewRecovery returns an empty replica.
func NewRecovery() *Recovery { return &Recovery{newLedger()} }

// Apply takes one entry, as Machine.Apply does.
func (r *Recovery) Apply(index, term uint64, cmd []byte) []byte {
	res, _, _ := r.ledger.apply(index, term, cmd)
	return []byte(res.String())
}

// Freeze returns the encoding of the state as it is now.
func (r *Recovery) Freeze() (encode func(io.Writer) error) { return r.ledger.image().write }

// Restore replaces the state by a snapshot, or returns ErrSnapshot and changes nothing.
func (r *Recovery) Restore(from io.Reader) error {
	l, err := readSnapshot(from)
	if err == nil {
		r.ledger = l
	}
	return err
}

// Distrust shuts everything, whatever the policy of reopening is. The firm's scope is latched, which two persons reset. No account has an owner; what it held
// stays charged, and nothing at all opens before each of them, and each of those given, has been taken, fenced and reconciled: capacity that only the lost
// nodes knew of may be at work in any. It returns the accounts. The same replica comes to the same state, so that each node that is left can do it. The error is ErrFrozen.
func (r *Recovery) Distrust(accounts []string) ([]string, error) {
	l := r.ledger
	if l.frozen != "" {
		return nil, fmt.Errorf("%w: %s", ErrFrozen, l.frozen)
	}
	l.touched.reset()
	for _, name := range accounts {
		if l.accounts[name] == nil {
			l.accounts[name] = &account{}
		}
	}
	for _, n := range l.nodes {
		n.inc = 0
	}
	for _, name := range sortedAccounts(l.accounts) {
		a := l.accounts[name]
		l.orphan(name, a)
		if !a.unseen() {
			a.orphans = slices.Insert(a.orphans, 0, lostHolder)
		}
		a.owner, a.fenced, a.reconciled, a.matched = "", 0, 0, ""
		a.taken = l.index + 1 // a standby may have had it by an entry that is lost: not even its home believes its own journal
		l.phase(Scope{name, All, All})
	}
	l.phase(Firm)
	l.trip(&trip{Latch{
		ID: l.recoveryID(), Scope: Firm, Mode: Closed, By: byControl, At: market.Timestamp(l.at),
		Reason: "the quorum was lost for good: what the lost nodes alone knew is gone",
	}})
	for _, k := range sortedScopes(l.phases) {
		l.setMode(k, Closed)
		l.phases[k].wasOpen = false
	}
	if err := l.check(l.everything()); err != nil {
		return nil, errors.Join(ErrFrozen, err)
	}
	return sortedAccounts(l.accounts), nil
}

// recoveryID names the latch of a recovery. Nodes that are recovered each for itself are not equally far, and mean the same one: else the latch of who was behind would shut them all once more.
func (l *ledger) recoveryID() string {
	for i := 1; ; i++ {
		if id := "t-recovered-" + strconv.Itoa(i); !slices.Contains(l.cleared, id) {
			return id
		}
	}
}

// unseen reports whether capacity that nobody knows of may be at work in an account.
func (a *account) unseen() bool { return slices.Contains(a.orphans, lostHolder) }
