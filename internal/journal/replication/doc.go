// Package replication copies an account's journal records and files from its owner to its standbys,
// so that a standby can take the account over as if it restarted.
//
// An [Owner] sends one stream to each standby. A stream starts with what the standby lacks and
// continues with each record that the owner appends. A [Standby] appends them to its own journal and
// acknowledges them once they are durable. A stream that loses a message is replaced by a new one.
//
// Each node keeps the position of its copy and the latest records in memory. A stream continues
// from the standby's position if the owner retains the records since then. A new owner first
// fetches the records that only other standbys received, so that none of them is ahead. A standby
// gets a whole copy if it or the owner has restarted, if it is far behind or has diverged, and
// beside an older release.
//
// The invariant is that every standby which the Raft log lists as in sync has every order that was
// released to the venue. Seven rules keep it:
//
//  1. The owner releases an order only when each standby that it waits for has acknowledged it.
//  2. It waits for a standby, and the standby catches up, before it proposes to list that standby.
//  3. It stops waiting only when its replica shows that the standby is not listed and that no
//     proposal which names it can still be applied.
//  4. A standby acknowledges nothing of the previous owner once it has claimed the account.
//  5. A node whose journal may have lost records is unlisted when it registers. If it is the owner,
//     the account passes to a listed standby, whose copy a new stream would overwrite.
//  6. An owner that took over without a copy opens no stream until the earlier copies are unlisted.
//  7. A node appends the records of another only after a whole copy, or at the position that they
//     follow.
//
// A copy stays listed for as long as the invariant allows: through a change of owner, and while no order
// or reply waits for it.
//
// `make prove` model-checks these rules together with the ledger's.
//
// The package reads no clock, starts no goroutines and blocks only in [Standby.StoreFiles].
package replication

import "github.com/failshut/failshut/internal/journal"

// Journal is the part of a *journal.Log that replication uses.
type Journal interface {
	Append(k journal.Kind, version uint8, body []byte) (journal.LSN, error)
	Epoch() uint32
	Group() string
	Low() bool
	State() journal.State
	Watermark() journal.LSN
}

// JournalID identifies one opening of a journal. The epoch alone does not, because the journal that
// replaces a lost one starts at epoch 1 again, in a new group.
type JournalID = struct {
	Group string
	Epoch uint32
}

// View is what a node's Raft replica says about an account.
type View struct {
	Taken    uint64   // log index of the latest takeover
	Revision uint64   // increases with each change of InSync
	InSync   []string // sorted
	Live     []string // the standbys that are registered and can receive a stream
	Standbys []string // if not nil, replaces OwnerConfig.Standbys

	Continues   bool   // all of the account's nodes read messages with positions
	Provisional bool   // the listed copies predate a takeover without one, and a stream would overwrite them
	Incarnation uint64 // of this process, or 0; it increases with each registration
}
