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
	Venues     []string `json:"venues,omitempty"`     // where the owner has no session, or a standby would get none
	Refused    []string `json:"refused,omitempty"`    // those of Venues that accept a connection, but no logon
	Config     bool     `json:"config,omitempty"`     // its configuration differs from the cluster's
	Mismatch   bool     `json:"mismatch,omitempty"`   // its file leads to another venue account than the journal's
	Disk       bool     `json:"disk,omitempty"`       // the journal is slow, full or has failed
	Paused     bool     `json:"paused,omitempty"`     // the process has just been paused for as long as a lease
	Feeds      []string `json:"feeds,omitempty"`      // those without any current price
	Strategies []string `json:"strategies,omitempty"` // those that fail to start
	Unmanaged  []string `json:"unmanaged,omitempty"`  // strategies with a leftover whose exits it cannot run
	Restricts  bool     `json:"restricts,omitempty"`  // its binary or file would restrict a held position; it only ranks
	Scarce     bool     `json:"scarce,omitempty"`     // free space is too low to request risk capacity
	NoCopy     bool     `json:"no_copy,omitempty"`    // it took over without a copy, and a complete one has returned
	Yielding   bool     `json:"yielding,omitempty"`   // it is handing the account over for these reasons
	Barred     bool     `json:"barred,omitempty"`     // it has yielded recently
	Pending    bool     `json:"pending,omitempty"`    // it has not started all strategies, as on any standby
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
	return Report{
		Venues: union(r.Venues, o.Venues), Refused: union(r.Refused, o.Refused), Feeds: union(r.Feeds, o.Feeds),
		Strategies: union(r.Strategies, o.Strategies), Config: r.Config || o.Config, Disk: r.Disk || o.Disk,
		Paused: r.Paused || o.Paused, Scarce: r.Scarce || o.Scarce, NoCopy: r.NoCopy || o.NoCopy,
		Yielding: r.Yielding || o.Yielding, Barred: r.Barred || o.Barred, Pending: r.Pending || o.Pending,
		Restricts: r.Restricts || o.Restricts, Mismatch: r.Mismatch || o.Mismatch,
		Unmanaged: union(r.Unmanaged, o.Unmanaged),
	}
}

// Beyond returns the problems of r that o does not have. A venue that cannot be reached is worse
// than one that refuses the logon, because only a node that reaches it can find out when that ends.
func (r Report) Beyond(o Report) Report {
	return Report{
		Venues:  union(minus(r.Venues, o.Venues), minus(r.unreachable(), o.unreachable())),
		Refused: minus(r.Refused, o.Venues), Feeds: minus(r.Feeds, o.Feeds), Strategies: minus(r.Strategies, o.Strategies),
		Config: r.Config && !o.Config, Disk: r.Disk && !o.Disk, Paused: r.Paused && !o.Paused, Scarce: r.Scarce && !o.Scarce,
		Mismatch: r.Mismatch && !o.Mismatch, Unmanaged: minus(r.Unmanaged, o.Unmanaged),
	}
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func minus(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
}

// Legacy returns the part of r by which nodes of older releases rank.
func (r Report) Legacy() Report {
	return Report{Venues: r.Venues, Disk: r.Disk, Paused: r.Paused, Feeds: r.Feeds, Scarce: r.Scarce, Barred: r.Barred}
}

// Offline reports whether the node lacks a venue.
func (r Report) Offline() bool { return len(r.Venues) > 0 }

func (r Report) unreachable() []string { return minus(r.Venues, r.Refused) }

// halted reports whether a problem keeps the whole account from trading.
func (r Report) halted() bool {
	return r.Offline() || r.Config || r.Mismatch || r.Disk || r.Paused || len(r.Feeds) > 0
}

// Fit reports whether the node has its venue, configuration, disk, CPU time, feeds and strategies.
func (r Report) Fit() bool { return !r.halted() && len(r.Strategies)+len(r.Unmanaged) == 0 }

// Planned reports whether the configuration is the only problem, as it is for one node in each
// rolling change. Leftovers that it has not loaded are part of that.
func (r Report) Planned() bool {
	return r.Config && r.Beyond(Report{Config: true, Unmanaged: r.Unmanaged}).Fit()
}

// Better reports whether r lacks a problem of the owner, and adds none that is as bad. A venue and
// the configuration outweigh feeds, because exits need no prices. All of them outweigh a strategy.
func (r Report) Better(owner Report) bool {
	gain, loss := owner.Beyond(r), r.Beyond(owner)
	if gain.Offline() || gain.Config {
		loss.Feeds = nil
	}
	if gain.halted() {
		loss.Strategies = nil
		loss.Unmanaged = nil
	}
	return loss.Fit() && (!gain.Fit() || gain.Scarce)
}

// Rank orders the successors of an owner: the lowest comes first.
func (r Report) Rank() (rank int) {
	for _, problem := range []bool{
		r.Mismatch, r.Config, len(r.unreachable()) > 0, r.Offline(), r.Disk, r.Paused, len(r.Feeds) > 0,
		len(r.Strategies) > 0, len(r.Unmanaged) > 0, r.Restricts, r.Scarce, r.Barred,
	} {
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
	if len(r.unreachable()) > 0 {
		all = append(all, "no connection to the venue")
	}
	if len(r.Refused) > 0 {
		all = append(all, "a refused or unanswered logon")
	}
	if r.Config {
		all = append(all, "a configuration that differs from the cluster's")
	}
	if r.Mismatch {
		all = append(all, "a configuration for another account at the venue")
	}
	for _, f := range r.Feeds {
		all = append(all, "no prices from feed "+f)
	}
	for _, s := range r.Strategies {
		all = append(all, "a failed start of strategy "+s)
	}
	for _, s := range r.Unmanaged {
		all = append(all, "no way to run the exits of strategy "+s+" without a restart")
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
	Moved   = "move"     // an operator's move, drain or change of the configuration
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

// WhySeparated is Change.Why for a move that the cluster makes after crashes. It is stored.
const WhySeparated = "its owners kept dying together with those of another account"

// ForConfig reports whether the owner has yielded only because its configuration differed.
func (c *Change) ForConfig() bool { return c.Kind == Moved && strings.HasPrefix(c.Why, c.From+" had ") }

// ByOperator reports whether an operator has asked for c, by a move or a drain.
func (c *Change) ByOperator() bool {
	return c.Kind == Moved && !c.ForConfig() && !strings.HasPrefix(c.Why, WhySeparated)
}

// ChangeKey returns the key of the record that keeps an account's latest Change beyond log compaction.
func ChangeKey(account string) string { return "owner/" + account }
