// Package commit defines how a strategy's runtime stores its state in the order journal. The journal
// keeps a set of entries for each strategy, and does not interpret them.
package commit

import (
	"cmp"
	"slices"
	"strings"
)

// Keys and key prefixes that both the strategy's runtime and the node know.
const (
	// State holds one byte, which is not interpreted, and then the result of Snapshot.
	State = "state"
	// Behind exists while State is older than the strategy's orders.
	Behind = "behind"

	Targets = "target/"
	Timers  = "timer/"
	Bars    = "bars/"
	Node    = "node/" // the node's own entries

	// ExitKeys is followed by the idempotency key of an exit. An earlier release keeps these entries unread.
	ExitKeys = "once/"
	// OtherKeys is the same for any other order.
	OtherKeys = "spent/"
	// LostTimers is followed by the key of a timer that an earlier release has dropped in a restart.
	LostTimers = "lost/"
	// SentExits exists while a plain exit is on its way to the venue.
	SentExits = Targets + "sent exits"
	// BarLogs is followed by a bar length and a slash.
	BarLogs = Bars + "log/"
	// BarCursor tells which of the stored bars State reflects. A strategy without bars has it too.
	BarCursor = Bars + "cursor"
	// Recovered is never stored. The node adds it if a suspended strategy has its lost state back.
	Recovered = Node + "recovered"
	// Lost is never stored either. The node adds it if a suspended strategy runs without that state.
	Lost = Node + "lost"
)

// IsTimer reports whether key is that of a pending or lost timer.
func IsTimer(key string) bool {
	return strings.HasPrefix(key, Timers) || strings.HasPrefix(key, LostTimers)
}

// IsSpentKey reports whether key is that of a spent idempotency key.
func IsSpentKey(key string) bool {
	return strings.HasPrefix(key, ExitKeys) || strings.HasPrefix(key, OtherKeys)
}

// BadBars begins the reason for a suspension if indicators lack bars or mix prices from both sides of a
// split. It applies only on a live venue, and there also to a strategy without a position.
const BadBars = "unusable bars: "

// Entry is a stored value, or a change to one. An empty Value deletes the key.
type Entry struct {
	Key   string
	Value []byte // never modified
}

// Entries is sorted by key.
type Entries []Entry

func (es Entries) search(key string) (int, bool) {
	return slices.BinarySearchFunc(es, key, func(e Entry, key string) int { return cmp.Compare(e.Key, key) })
}

// Get returns the value of key, or nil.
func (es Entries) Get(key string) []byte {
	if n, found := es.search(key); found {
		return es[n].Value
	}
	return nil
}

// Under returns the entries whose keys begin with prefix.
func (es Entries) Under(prefix string) Entries {
	from, _ := es.search(prefix)
	to := from
	for to < len(es) && strings.HasPrefix(es[to].Key, prefix) {
		to++
	}
	return es[from:to:to]
}

// Log stores the entries of one run of a strategy. The run's orders, replaces and exit levels are held
// until Commit or Send, and dropped if the run ends first. Cancels are held only on request.
//
// Only the strategy's actor calls the methods. They do not block, take effect in order, own the slices
// that they are given, and do nothing once the run has ended. A call that has returned survives the end
// of the run. An order that cannot be submitted is reported by an order event.
type Log interface {
	// Commit applies changes atomically, acknowledges every order event whose handlers have returned,
	// and submits the held orders after that. If done is not nil, it is called once, on any goroutine:
	// with nil when the commit is on disk here and on the standbys, or else with why that is not known.
	Commit(changes []Entry, done func(error))
	// Send submits the held orders without a commit.
	Send()
	// HoldCancel holds the run's next cancel like an order. If that is a cancel of all orders, only the
	// part that would end protective stops and exits is held.
	HoldCancel()
	// Put applies changes atomically. It acknowledges and submits nothing.
	Put(changes []Entry)
	// Suspend reports that the strategy's state does not reflect what has happened. If the strategy has a
	// position, it may only reduce it from now on. With discard, the next run starts without State.
	Suspend(why string, discard bool)
}
