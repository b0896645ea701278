package risk

import (
	"strings"
	"time"

	"github.com/failshut/failshut/internal/util/fitness"
	"github.com/failshut/failshut/market"
)

// Vacancy reports the time in which an account had no live owner. A vacancy lasts from the owner's last
// lease renewal until a process registers for the account or takes it over. It is runtime plumbing.
type Vacancy struct {
	Account market.Account
	Vacant  bool          // the account has no live owner now
	Latest  time.Duration // length of the current or latest vacancy; 0 if the replica has seen none
	// Counted is the total that passed while this process was the leader. Every log entry has one
	// leader, so no two processes count the same time.
	Counted time.Duration
}

// vacancies measures vacancies as entries are applied. It is not part of the replicated state. All
// times come from the leader's entries, so a follower's clock has no effect.
type vacancies struct {
	leads    uint64 // the latest term in which this process was the leader
	term     uint64
	clock    int64            // time of the leader's latest entry in term
	renewed  map[string]int64 // clock at each node's latest renewal
	accounts map[string]*ownerHistory
	open     []*ownerHistory // the accounts whose vacancy has not ended
}

type ownerHistory struct {
	Vacancy
	owner    string
	inc      uint64
	change   fitness.Change // the latest
	measured int64          // clock up to which the vacancy has been measured
	since    int64          // clock at which the latest vacancy began; 0 if unknown, and after a planned move
}

// applied follows a command that the ledger has accepted.
func (v *vacancies) applied(l *ledger, h header, c body, self string) {
	if v.accounts == nil {
		v.restored(newLedger())
	}
	opened := l.opened == l.term // a node can register before the ledger knows the new term's leader
	if speaker, _, _ := strings.Cut(h.actor, "/"); opened && speaker == l.leader && (h.at > v.clock || v.term != l.opened) {
		v.term, v.clock = l.opened, h.at
	}
	switch c := c.(type) {
	case *syncUp:
		v.renewed[c.node] = v.clock
	case *hello:
		v.followOwners(l, c)
		v.renewed[c.node] = v.clock
	default:
		v.followOwners(l, c)
	}
	if !opened {
		return
	}
	open := v.open[:0]
	for _, a := range v.open {
		elapsed := time.Duration(max(0, v.clock-a.measured))
		a.measured, a.Latest = v.clock, a.Latest+elapsed
		if l.leader == self && l.opened == v.leads {
			a.Counted += elapsed
		}
		a.Vacant = a.inc == 0
		if a.Vacant {
			open = append(open, a)
		}
	}
	v.open = open
}

// followOwners begins a vacancy for each account whose owner's incarnation has ended.
func (v *vacancies) followOwners(l *ledger, c body) {
	for name, now := range l.accounts {
		a := v.history(name)
		if a.inc != 0 && a.inc != now.inc && !a.Vacant {
			a.Latest = 0
			a.since = 0
			if n := l.nodes[a.owner]; n == nil || n.inc != a.inc { // otherwise it was a planned move
				a.Vacant, a.measured, v.open = true, max(a.measured, v.renewed[a.owner]), append(v.open, a)
				a.since = a.measured
			}
		}
		if a.owner != "" && a.owner != now.owner {
			a.change = changeOf(l, c, name, a.owner)
		}
		a.owner, a.inc = now.owner, now.inc
	}
}

func (v *vacancies) history(account string) *ownerHistory {
	if v.accounts[account] == nil {
		v.accounts[account] = &ownerHistory{Vacancy: Vacancy{Account: market.Account(account)}}
	}
	return v.accounts[account]
}

// restored continues from a snapshot, which does not record when each node last renewed its lease.
func (v *vacancies) restored(l *ledger) {
	if v.accounts == nil {
		v.accounts = map[string]*ownerHistory{}
	}
	v.term, v.clock, v.renewed, v.open = l.opened, l.at, map[string]int64{}, nil
	for name := range l.nodes {
		v.renewed[name] = l.at
	}
	for name, now := range l.accounts {
		a := v.history(name)
		a.owner, a.inc, a.measured, a.Latest = now.owner, now.inc, l.at, 0
		a.Vacant = a.inc == 0
		if a.Vacant {
			v.open = append(v.open, a)
		}
	}
}
