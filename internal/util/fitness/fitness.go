// Package fitness holds the rules by which an account goes to a node that can trade it. Each node
// publishes a [Report] for each of its accounts as a replicated record. Reports only rank the nodes:
// the risk ledger alone decides which of them owns an account.
package fitness

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/util/records"
)

// Report lists what keeps a node from trading an account. The zero value is a fit node.
type Report struct {
	Venues   []string `json:"venues,omitempty"`   // where the owner has no session, or a standby cannot connect
	Disk     bool     `json:"disk,omitempty"`     // the journal is slow, full or has failed
	Paused   bool     `json:"paused,omitempty"`   // the process has just been paused for as long as a lease
	Feeds    []string `json:"feeds,omitempty"`    // those without any current price
	Scarce   bool     `json:"scarce,omitempty"`   // free space is too low to request risk capacity
	NoCopy   bool     `json:"no_copy,omitempty"`  // it took over without a copy, and a complete one has returned
	Yielding bool     `json:"yielding,omitempty"` // it is handing the account over for these reasons
	Barred   bool     `json:"barred,omitempty"`   // it has yielded recently
}

// Records is the read side of the replicated records.
type Records interface {
	Get(key string) records.Record
}

// Key returns the key of a node's report on an account.
func Key(node, account string) string { return "fitness/" + node + "/" + account }

// Read returns a node's combined report on accounts. known is false if one is missing, as for a node of an
// older release.
func Read[A ~string](from Records, node string, accounts ...A) (all Report, known bool) {
	known = true
	for _, a := range accounts {
		var r Report
		known = json.Unmarshal([]byte(from.Get(Key(node, string(a))).Value), &r) == nil && known
		all = all.With(r)
	}
	return all, known
}

// Encode returns the value of a record.
func Encode[T Report | Change](v T) string {
	b, _ := json.Marshal(v) // neither type fails to encode
	return string(b)
}

// With returns the problems of both reports.
func (r Report) With(o Report) Report {
	union := func(a, b []string) []string { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	return Report{
		Venues: union(r.Venues, o.Venues), Disk: r.Disk || o.Disk, Paused: r.Paused || o.Paused, Feeds: union(r.Feeds, o.Feeds),
		Scarce: r.Scarce || o.Scarce, NoCopy: r.NoCopy || o.NoCopy, Yielding: r.Yielding || o.Yielding, Barred: r.Barred || o.Barred,
	}
}

// Beyond returns the problems of r that o does not have.
func (r Report) Beyond(o Report) Report {
	minus := func(a, b []string) []string {
		return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
	}
	return Report{
		Venues: minus(r.Venues, o.Venues), Disk: r.Disk && !o.Disk, Paused: r.Paused && !o.Paused,
		Feeds: minus(r.Feeds, o.Feeds), Scarce: r.Scarce && !o.Scarce,
	}
}

// Offline reports whether the node lacks a venue.
func (r Report) Offline() bool { return len(r.Venues) > 0 }

// Fit reports whether the node has its venue, disk, CPU time and feeds.
func (r Report) Fit() bool { return !r.Offline() && !r.Disk && !r.Paused && len(r.Feeds) == 0 }

// Better reports whether r lacks a problem of the owner, and adds none that stops trading. A venue
// outweighs feeds, because orders can be cancelled without prices.
func (r Report) Better(owner Report) bool {
	gain, loss := owner.Beyond(r), r.Beyond(owner)
	if gain.Offline() {
		loss.Feeds = nil
	}
	return loss.Fit() && (!gain.Fit() || gain.Scarce)
}

// Rank orders the successors of an owner: the lowest comes first.
func (r Report) Rank() (rank int) {
	for _, problem := range []bool{r.Offline(), r.Disk, r.Paused, len(r.Feeds) > 0, r.Scarce, r.Barred} {
		rank *= 2
		if problem {
			rank++
		}
	}
	return rank
}

// String lists the problems as the object of "has". It is empty if there are none.
func (r Report) String() string {
	var all []string
	if r.Offline() {
		all = append(all, "no connection to the venue")
	}
	for _, f := range r.Feeds {
		all = append(all, "no prices from feed "+f)
	}
	switch {
	case r.Paused: // a write that spans a pause looks slow too
		all = append(all, "pauses or too little CPU time")
	case r.Disk:
		all = append(all, "a slow, full or failed disk")
	case r.Scarce:
		all = append(all, "little free disk space")
	}
	if r.NoCopy {
		all = append(all, "no current copy")
	}
	return strings.Join(all, " and ")
}

// Kinds of a Change.
const (
	Moved   = "move"     // an operator's move or drain
	Yielded = "yield"    // the owner could not trade
	Failed  = "failover" // the owner was evicted, or had lost records
)

// Change is a change of an account's owner.
type Change struct {
	From  string `json:"from"`
	To    string `json:"to"`
	Kind  string `json:"kind"`
	Why   string `json:"detail"`
	At    string `json:"at"`
	Index uint64 `json:"index"` // of its Raft log entry
}

// ChangeKey returns the key of the record that keeps an account's latest Change beyond log compaction.
func ChangeKey(account string) string { return "owner/" + account }
