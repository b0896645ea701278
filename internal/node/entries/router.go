package entries

import (
	"bytes"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
)

// Router divides the changes of one run among its accounts. Its first result also moves the entries
// to where they belong. It is not safe for concurrent use.
type Router struct {
	accounts []destination
	// mayCopy is nil once copies are allowed. An older release would take the copies for a sign
	// that the state is outdated.
	mayCopy func() bool
}

type destination struct {
	venue  market.Venue
	next   set // goes with the next write
	copies set // waits for mayCopy
}

// NewRouter returns the Router of a run that starts from gathered, the result of Gather(parts).
func NewRouter(parts []Part, gathered commit.Entries, mayCopy func() bool) *Router {
	r := &Router{mayCopy: mayCopy}
	r.accounts = []destination{{next: changesTo(parts[0].Entries, ofFirstAccount(parts, gathered))}}
	for _, p := range parts[1:] {
		copies := set{snapshots.ElsewhereKey: []byte(parts[0].Account)}
		copies.replaceWaiting(Part{Venue: p.Venue, Entries: gathered})
		r.accounts = append(r.accounts, destination{p.Venue, changesTo(p.Entries, set{}), copies})
	}
	if slices.ContainsFunc(parts, func(p Part) bool { return p.Entries.Get(snapshots.ElsewhereKey) != nil }) {
		r.mayCopy = nil // the upgrade is over, even if a new member has yet to register
	}
	return r
}

// ofFirstAccount returns what a run's first account stores before the run changes anything.
func ofFirstAccount(parts []Part, gathered commit.Entries) set {
	all, first := setOf(gathered), parts[0].Account
	if all[snapshots.ElsewhereKey] != nil {
		all[snapshots.ElsewhereKey] = []byte(first) // a shell keeps it, but its entries are no copies
	}
	if base := baseOf(parts); base.Account != first {
		all[movedKey] = base.digest()
	}
	if len(parts) > 1 || all[accountsKey] != nil {
		var names []string
		for _, p := range parts {
			names = append(names, string(p.Account))
		}
		all[accountsKey] = []byte(strings.Join(names, "\n"))
	}
	return all
}

// changesTo returns the changes that turn stored into wanted. It modifies wanted.
func changesTo(stored commit.Entries, wanted set) set {
	for _, e := range stored {
		switch value, keeps := wanted[e.Key]; {
		case !keeps:
			wanted[e.Key] = nil
		case bytes.Equal(value, e.Value):
			delete(wanted, e.Key)
		}
	}
	return wanted
}

// Route sets the Changes of batches, which has one element for each account. The others must wait
// for the first.
func (r *Router) Route(changes []commit.Entry, batches []commit.Batch) {
	if len(batches) > 1 && r.mayCopy != nil && r.mayCopy() {
		r.mayCopy = nil
	}
	batches[0].Changes = r.accounts[0].write(changes)
	for n := 1; n < len(batches); n++ {
		d := &r.accounts[n]
		for _, e := range changes {
			if waitsAt(e.Key, d.venue) {
				d.copies[e.Key] = e.Value
			}
		}
		var copies []commit.Entry
		if r.mayCopy == nil && len(d.copies) > 0 {
			copies = snapshots.Sorted(d.copies)
			clear(d.copies)
		}
		batches[n].Changes = d.write(copies)
	}
}

// write returns what to write in place of changes.
func (d *destination) write(changes []commit.Entry) []commit.Entry {
	if len(d.next) == 0 {
		return changes
	}
	all := d.next
	d.next = nil
	for _, e := range changes {
		all[e.Key] = e.Value
	}
	return snapshots.Sorted(all)
}
