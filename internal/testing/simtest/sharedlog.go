package simtest

import (
	"slices"
	"time"

	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/risktest"
)

// sharedLog is the replicated log as its nodes see it: entries that stand once a majority has them, each replica behind by as much as it
// is, and leaders that come and go. What is proposed may be lost, come late or twice, and whoever proposed it may hear nothing of that.
type sharedLog struct {
	f        *fleet
	entries  []entry
	term     uint64
	leader   *member // nil: there is none
	election int64   // when there is one again
	late     []straggler
	witness  *risk.Desk // a replica that is never behind, and trades nothing
}

type entry struct {
	term uint64
	cmd  []byte
}

// straggler is a command that nobody waits for any more, and that is committed all the same.
type straggler struct {
	proposal
	at int64
}

// proposal is a command on its way to the log.
type proposal struct {
	risk.Proposal
	asked bool // by a person: it may change limits or latches
}

func newSharedLog(f *fleet) (*sharedLog, error) {
	c, err := fleetRules(f.members[0])
	if err != nil {
		return nil, err
	}
	c.Node = "witness"
	l := &sharedLog{f: f, election: 1}
	l.witness, err = risk.NewDesk(c, risk.Parts{Nonce: 1, Catalogue: f.catalogue, Prices: risktest.Quotes{}, Trips: &risk.MemTrips{}, Events: risk.Events{
		Fatal: func(err error) { f.find("the log itself: %v", err) },
	}})
	return l, err
}

// quorum reports whether a majority of the nodes hear each other.
func (l *sharedLog) quorum() bool {
	n := 0
	for _, m := range l.f.members {
		if m.talks() {
			n++
		}
	}
	return n > fleetSize/2
}

// run has leaders elected, and takes what was proposed.
func (l *sharedLog) run() {
	f := l.f
	if l.leader != nil && (!l.leader.talks() || !l.quorum()) {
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
	for !l.f.members[at].talks() {
		at = (at + 1) % fleetSize
	}
	l.term++
	l.leader = l.f.members[at]
	l.f.seen["terms"]++
}

// propose decides what becomes of a command, and returns what its node hears of it.
func (l *sharedLog) propose(m *member, x proposal) risk.Message {
	f := l.f
	k := f.rng.IntN(100)
	if l.leader == nil || !m.talks() { // nobody takes it, which its node may not know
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
	answer := l.witness.Machine().Apply(uint64(len(l.entries)), l.term, x.Command)
	l.f.tell("entry %d of term %d: %q, %s", len(l.entries), l.term, x.Command, answer)
	l.f.truth.committed(x.asked)
}
