package risk

import "slices"

// The ledger lists the standbys that have a current copy of an account. The owner sends no order until
// each of them has it, so a listed standby can take the account over as if it restarted.

// Standbys is what the local replica records about the copies of an account. It is runtime plumbing.
type Standbys struct {
	Owner      string
	Taken      uint64   // log index of the latest takeover; 0 if there was none
	Rebuilt    uint64   // log index of the latest takeover without a current copy; 0 if there was none
	Revision   uint64   // changes with InSync, and voids the proposals made before
	InSync     []string // the standbys with a current copy, sorted
	Live       []string // the account's other nodes that can receive a copy; nil only while copying is not supported
	Registered bool     // this process has registered, so the replica has all that earlier ones saw

	Continues   bool   // each of the account's nodes last registered with a release that can continue a copy
	Provisional bool   // the owner has no copy and has released nothing; a move to a node of InSync undoes Rebuilt
	Incarnation uint64 // of this process; 0 until it registers, and while it is evicted
}

// journalID identifies one opening of a node's journal.
type journalID = struct {
	Group string
	Epoch uint32
}

// setInSync replaces the list of an account's standbys that are in sync.
type setInSync struct {
	account  string
	inc      uint64 // the owner's incarnation
	taken    uint64
	revision uint64
	nodes    []string
	journals []journalID // of each node; checked for those that are added
}

func (setInSync) kind() kind { return kindInSync }

func (c setInSync) encode(e *encoder) {
	e.string(c.account)
	e.uint(c.inc)
	e.uint(c.taken)
	e.uint(c.revision)
	e.strings(c.nodes)
	for _, j := range c.journals {
		e.string(j.Group)
		e.uint(uint64(j.Epoch))
	}
}

func (c *setInSync) decode(d *decoder) {
	c.account, c.inc, c.taken, c.revision, c.nodes = d.string(), d.uint(), d.uint(), d.uint(), d.strings()
	for range c.nodes {
		c.journals = append(c.journals, journalID{d.string(), d.uint32()})
	}
}

func (l *ledger) setInSync(c *setInSync) code {
	if res := l.maySetInSync(c); res != resOK {
		return res
	}
	a := l.accounts[c.account]
	a.listedBase, a.incomplete = a.base(), false
	a.inSync, a.syncRevision, l.extended = c.nodes, l.index, true
	return resOK
}

// maySetInSync returns the result that c would have.
func (l *ledger) maySetInSync(c *setInSync) code {
	a := l.accounts[c.account]
	switch {
	case a == nil || c.inc == 0 || a.inc != c.inc || a.taken != c.taken:
		return resNotOwner
	case a.syncRevision != c.revision:
		return resStaleRevision
	}
	for i, name := range c.nodes {
		if n := l.nodes[name]; n == nil || name == a.owner || !slices.Contains(a.inSync, name) && c.journals[i] != (journalID{n.group, n.epoch}) {
			return resStaleIncarnation
		}
	}
	return resOK
}

// unlist removes a node from the standbys that are in sync. It leaves the old slice unchanged.
func (l *ledger) unlist(a *account, node string) {
	if i := slices.Index(a.inSync, node); i >= 0 {
		a.inSync, a.syncRevision = slices.Concat(a.inSync[:i], a.inSync[i+1:]), l.index
	}
}

// repairedEpoch is the lowest epoch of a journal that was ever repaired or restored.
const repairedEpoch = 1 << 21

// unlistUnlessWhole removes a restarted node from every list, unless it returns with the same journal and
// that cannot have lost records. A repair or a restore skips epochs, as do starts that do not register.
func (l *ledger) unlistUnlessWhole(before *node, c *hello) {
	if before.group == c.group && (c.epoch < repairedEpoch || c.epoch-before.epoch <= 1) {
		return
	}
	for _, name := range sortedAccounts(l.accounts) {
		a := l.accounts[name]
		if l.unlist(a, c.node); a.owner == c.node && len(a.inSync) > 0 {
			l.passToCopy(name, a)
		} else if a.owner == c.node && l.keepsCopies {
			a.incomplete = true
		}
	}
}

// passToCopy assigns an account to a listed standby, a live one if possible, because the owner's journal
// may lack orders that the copies have. If that standby stays away, an ordinary takeover follows.
func (l *ledger) passToCopy(name string, a *account) {
	l.orphan(name, a)
	next := a.inSync[max(0, slices.IndexFunc(a.inSync, l.isLive))]
	l.own(name, a, next, l.nodes[next])
	a.taken = l.index
	l.passCopies(a, next)
	l.moved++
}

// keepCopies makes all later takeovers keep the complete copies listed. Older releases discard them.
type keepCopies struct{}

func (keepCopies) kind() kind       { return kindKeepCopies }
func (keepCopies) encode(*encoder)  {}
func (*keepCopies) decode(*decoder) {}

// mayKeepCopies reports whether keepCopies is due. members may be nil.
func (l *ledger) mayKeepCopies(members func() []string) bool {
	if l.keepsCopies || members == nil || l.commonVersion() < commitsVersion {
		return false
	}
	return l.allRead(members(), commitsVersion)
}

// base returns the latest takeover without a copy that can no longer be undone.
func (a *account) base() uint64 {
	if len(a.inSync) == 0 {
		return a.rebuilt
	}
	return a.listedBase
}

// provisional reports whether the owner took over without a copy, and has not unlisted the complete ones.
// It has therefore released nothing.
func (a *account) provisional() bool { return a.base() != a.rebuilt }

// listOwner lists an owner that is about to lose the account.
func (l *ledger) listOwner(a *account) {
	if l.keepsCopies && a.owner != "" && !a.incomplete && !a.provisional() {
		a.inSync, a.listedBase = slices.Concat(a.inSync, []string{a.owner}), a.rebuilt
		slices.Sort(a.inSync)
	}
	a.incomplete = false
}

// passCopies updates an account that node has just taken over. A listed node undoes a provisional takeover.
func (l *ledger) passCopies(a *account, node string) {
	switch {
	case slices.Contains(a.inSync, node):
		a.rebuilt = a.listedBase
		l.unlist(a, node)
	case l.keepsCopies:
		a.rebuilt = a.taken
	default:
		a.inSync, a.rebuilt = nil, a.taken
	}
}

// confirmTakeover makes a provisional takeover final when an operator resets its kill switch.
func (l *ledger) confirmTakeover(reset *Latch) {
	if a := l.accounts[reset.Scope.Account]; a != nil && a.provisional() && reset.FromTakeover() {
		a.inSync, a.syncRevision = nil, l.index
	}
}

// mayExtend reports whether commands of standbyVersion may be proposed.
func (l *ledger) mayExtend(members []string) bool {
	return l.commonVersion() >= standbyVersion && (l.extended || l.allRead(members, standbyVersion))
}

func (l *ledger) allRead(members []string, version uint64) bool {
	return len(members) > 0 && !slices.ContainsFunc(members, func(id string) bool { return l.nodes[id] == nil || l.nodes[id].reads < version })
}

// hasStandbyInSync reports whether a live node could continue an account of the given node.
func (l *ledger) hasStandbyInSync(node string) bool {
	for _, a := range l.accounts {
		if a.owner == node && slices.ContainsFunc(a.inSync, l.isLive) {
			return true
		}
	}
	return false
}
