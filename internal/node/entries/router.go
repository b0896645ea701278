package entries

import (
	"bytes"

	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
)

// Router divides the changes of one run among its accounts. Its first result also moves the entries
// to where they belong. It is not safe for concurrent use.
type Router struct {
	accounts []destination
	// mayCopy is nil once it has returned true. An older release would take the copies for a sign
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
	first := []byte(parts[0].Account)
	for n, p := range parts {
		d := destination{venue: p.Venue}
		if n == 0 {
			wanted := setOf(gathered)
			if wanted[snapshots.ElsewhereKey] != nil {
				wanted[snapshots.ElsewhereKey] = first // a shell keeps it, but its entries are no copies
			}
			d.next = changesTo(p.Entries, wanted)
		} else {
			d.next = changesTo(p.Entries, set{})
			d.copies = set{snapshots.ElsewhereKey: first}
			d.copies.replaceWaiting(Part{Venue: p.Venue, Entries: gathered})
		}
		r.accounts = append(r.accounts, d)
	}
	return r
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
