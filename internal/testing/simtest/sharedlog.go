package simtest

import (
	"slices"
	"time"

	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/risktest"
)

// sharedLog simulates the Raft log. It commits only while a majority is connected. Proposals can be
// lost, delayed or duplicated, and the proposer may not learn the outcome.
type sharedLog struct {
	f         *fleet
	entries   []entry
	term      uint64
	leader    *member // nil during an election
	election  int64   // when the election ends
	late      []straggler
	reference *risk.Engine // an up-to-date replica that does not trade
}

type entry struct {
	term uint64
	cmd  []byte
}

// straggler is a command that commits after its proposer has given up.
type straggler struct {
	proposal
	at int64
}

// proposal is a command on its way to the log.
type proposal struct {
	risk.Proposal
	asked bool // requested by an operator, so it may change limits or latches
}

func newSharedLog(f *fleet) (*sharedLog, error) {
	c, err := fleetRules(f.members[0])
	if err != nil {
		return nil, err
	}
	c.Node = "witness"
	l := &sharedLog{f: f, election: 1}
	l.reference, err = risk.NewEngine(c, risk.Deps{Nonce: 1, Catalogue: f.catalogue, Prices: risktest.Quotes{}, Trips: &risk.MemTrips{}, Events: risk.Events{
		Fatal: func(err error) { f.find("reference replica: %v", err) },
	}})
	return l, err
}

// quorum reports whether a majority of the nodes is connected.
func (l *sharedLog) quorum() bool {
	n := 0
	for _, m := range l.f.members {
		if m.connected() {
			n++
		}
	}
	return n > fleetSize/2
}

// run holds elections and commits delayed proposals.
func (l *sharedLog) run() {
	f := l.f
	if l.leader != nil && (!l.leader.connected() || !l.quorum()) {
		l.depose()
	}
	if l.leader == nil && f.now >= l.election && l.quorum() {
		l.elect()
	}
	if l.leader == nil {
		return
	}
	for i := 0; i < len(l.late); i++ {
		if x := l.late[i]; x.at <= f.now {
			l.late = slices.Delete(l.late, i, i+1)
			l.commit(x.proposal)
			i--
		}
	}
}

// depose leaves the log without a leader for as long as an election takes.
func (l *sharedLog) depose() {
	l.leader, l.election = nil, l.f.within(400*time.Millisecond)+int64(200*time.Millisecond)
}

func (l *sharedLog) elect() {
	at := l.f.rng.IntN(fleetSize)
	for !l.f.members[at].connected() {
		at = (at + 1) % fleetSize
	}
	l.term++
	l.leader = l.f.members[at]
	l.f.seen["terms"]++
}

// propose picks a random outcome for a command and returns the result that the proposer sees.
func (l *sharedLog) propose(m *member, x proposal) risk.Message {
	f := l.f
	k := f.rng.IntN(100)
	if l.leader == nil || !m.connected() { // the command is lost, but the proposer may not know that
		if k < 50 {
			return x.Done(0, risk.ErrNotAppended)
		}
		f.seen["unknown fates"]++
		return x.Done(0, risk.ErrFateUnknown)
	}
	if f.calm {
		k = 99
	}
	switch {
	case k < 3:
		f.seen["not appended"]++
		return x.Done(0, risk.ErrNotAppended)
	case k < 6:
		f.seen["unknown fates"]++
		l.late = append(l.late, straggler{x, f.within(time.Second)})
		return x.Done(0, risk.ErrFateUnknown)
	case k < 9:
		f.seen["unknown fates"]++
		l.commit(x)
		return x.Done(0, risk.ErrFateUnknown)
	case k < 11:
		f.seen["committed twice"]++
		l.commit(x)
	}
	l.commit(x)
	return x.Done(uint64(len(l.entries)), nil)
}

func (l *sharedLog) commit(x proposal) {
	l.entries = append(l.entries, entry{l.term, x.Command})
	answer := l.reference.Machine().Apply(uint64(len(l.entries)), l.term, x.Command)
	l.f.trace("entry %d of term %d: %q, %s", len(l.entries), l.term, x.Command, answer)
	l.f.oracle.committed(x.asked)
}
