package hosting

import (
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/node/flatten"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// For a strategy that commits, the journals record which events are unhandled. They identify an
// event by its fingerprint, which is the same on every node. The backlog adds what they lack: the
// kinds of event that have no fingerprint, such as refusals, the order among accounts, and the
// quarantine.

const (
	// maxCommitBacklog exceeds the strategy's mailbox, because a dropped event is never acknowledged.
	maxCommitBacklog = 1 << 18
	// firstRecovered is the number of the first event that was loaded from a journal. It is above
	// every number of an eventStream.
	firstRecovered = 1 << 62
)

// accountEvents is what one account has stored for a strategy.
type accountEvents struct {
	account market.Account
	commit.Stored[orders.Event]
}

type eventKey struct {
	account     market.Account
	fingerprint uint64
}

// commitBacklog is the part of an eventBacklog that only commits need.
type commitBacklog struct {
	recovered uint64     // events loaded from journals
	skipped   []eventKey // not delivered, and acknowledged by the next commit
	losses    []eventKey // notices of lost records, acknowledged by the next commit
}

func (x *pendingEvent) key() eventKey { return eventKey{x.account, x.Event.Fingerprint()} }

// beginRun marks all events as unhandled, because the previous run has not committed them.
func (b *eventBacklog) beginRun() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.events {
		b.events[i].handled = false
	}
	b.handled = 0
}

// commit passes the handled events to acknowledge, and removes them if push succeeds. The lock
// keeps an abandoned run from committing once its successor has begun.
func (b *eventBacklog) commit(ended func() bool, acknowledge func(market.Account, uint64), push func() bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if ended() {
		return false
	}
	for _, k := range slices.Concat(b.skipped, b.losses) {
		acknowledge(k.account, k.fingerprint)
	}
	// Usually the handled events are a prefix of the backlog, and none was quarantined. plain
	// tracks that case, in which they can be removed without moving the rest.
	end, plain := 0, true
	for left := b.handled; left > 0 && end < len(b.events); end++ {
		x := &b.events[end]
		if plain = plain && x.handled && x.quarantineID == 0; !x.handled {
			continue
		}
		left--
		if k := x.key(); k.fingerprint != 0 {
			acknowledge(k.account, k.fingerprint)
		}
	}
	if !push() {
		return false
	}
	if plain {
		clear(b.events[:end])
		b.events = b.events[end:]
	} else {
		b.removeIf(func(x *pendingEvent) bool { return x.handled })
	}
	b.skipped, b.losses, b.handled = nil, nil, 0
	return true
}

// reload makes the backlog agree with the journals at the start of a run. handled lists the events
// that the saved state already reflects; see handledKey.
func (b *eventBacklog) reload(accounts []accountEvents, handled []uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.losses = nil
	reflected := map[uint64]bool{}
	for _, fingerprint := range handled {
		reflected[fingerprint] = true
	}
	for _, a := range slices.Backward(accounts) {
		if a.Loss != 0 {
			b.losses = append(b.losses, eventKey{a.account, a.Losses})
		}
		b.merge(a.account, a.Unhandled, reflected)
	}
}

// merge makes an account's events match stored, the unhandled events in its journal. It removes
// those that are not in stored, and inserts each missing one after its predecessor, so that the
// order among accounts is preserved.
func (b *eventBacklog) merge(a market.Account, stored []orders.Event, reflected map[uint64]bool) {
	// Index the numbers of the backlog's events. Several events can have the same fingerprint.
	known := map[eventKey][]uint64{}
	for i := range b.events {
		k := b.events[i].key()
		known[k] = append(known[k], b.events[i].N)
	}
	// Match each stored event with one in the backlog. following has a key for each match, and
	// holds the missing events to insert after it. Key 0 is the front of the backlog.
	var last uint64
	following := map[uint64][]pendingEvent{}
	for i := range stored {
		x := pendingEvent{Event: new(stored[i]), account: a}
		switch k := x.key(); {
		case slices.Contains(b.skipped, k):
		case reflected[k.fingerprint] || flatten.Owns(x.Event.Cause):
			b.skipped = append(b.skipped, k)
		case len(known[k]) > 0:
			last, known[k] = known[k][0], known[k][1:]
			following[last] = nil
		default:
			x.N = firstRecovered + b.recovered
			b.recovered++
			following[last] = append(following[last], x)
		}
	}
	// An event without a match has been acknowledged, unless it is of a kind that is never stored.
	b.removeIf(func(x *pendingEvent) bool {
		_, stays := following[x.N]
		return !stays && x.account == a && x.Event.Fingerprint() != 0
	})
	all := following[0]
	for i := range b.events {
		all = append(append(all, b.events[i]), following[b.events[i].N]...)
	}
	b.events, b.buf = all, nil
}

// skip marks the events that are in all but not in delivered as handled, so that the run's next
// commit acknowledges them. delivered must be a subsequence of all.
func (b *eventBacklog) skip(all, delivered []strategy.Untold) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range all {
		if len(delivered) > 0 && delivered[0].N == all[i].N {
			delivered = delivered[1:]
		} else if x := b.find(all[i].N); x != nil {
			b.markHandled(x)
		}
	}
}

func (b *eventBacklog) markHandled(x *pendingEvent) {
	if !x.handled {
		x.handled = true
		b.handled++
	}
}

// dropTransient removes the events that no journal stores, because another node may have run the
// strategy since.
func (b *eventBacklog) dropTransient() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.removeIf(func(x *pendingEvent) bool { return x.Event.Fingerprint() == 0 })
}

// withFlattened returns entries with a commit.Flattened key for each instrument in which an
// operator's flatten has an unacknowledged fill. No handler receives such a fill, and the run's
// first commit acknowledges it.
func withFlattened(entries commit.Entries, accounts []accountEvents) commit.Entries {
	keys := map[string]bool{}
	for _, a := range accounts {
		for n := range a.Unhandled {
			if e := &a.Unhandled[n]; e.Kind == orders.EventFill && flatten.Owns(e.Cause) {
				keys[commit.Flattened+e.Instrument.String()] = true
			}
		}
	}
	entries = slices.Clone(entries)
	for key := range keys {
		entries = append(entries, commit.Entry{Key: key, Value: []byte{1}})
	}
	slices.SortFunc(entries, func(a, b commit.Entry) int { return strings.Compare(a.Key, b.Key) })
	return entries
}
