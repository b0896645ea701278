package node

import (
	"slices"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// For a strategy that commits, the journals decide which events with a fingerprint are unhandled. The
// backlog adds the other kinds, the order among accounts, and the quarantine.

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
	losses    []eventKey // acknowledged by the next commit
}

func (x *pendingEvent) key() eventKey { return eventKey{x.account, x.Event.Fingerprint()} }

// beginRun forgets what the previous run has handled since its last commit.
func (u *eventBacklog) beginRun() {
	u.mu.Lock()
	defer u.mu.Unlock()
	for i := range u.all {
		u.all[i].heard = false
	}
	u.heard = 0
}

// commit passes the handled events to acknowledge, and removes them if push succeeds. The lock keeps
// an abandoned run from committing once its successor has begun.
func (u *eventBacklog) commit(ended func() bool, acknowledge func(market.Account, uint64), push func() bool) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if ended() {
		return false
	}
	for _, k := range slices.Concat(u.skipped, u.losses) {
		acknowledge(k.account, k.fingerprint)
	}
	end, plain := 0, true // plain: the events before end are all handled, and none was quarantined
	for left := u.heard; left > 0 && end < len(u.all); end++ {
		x := &u.all[end]
		if plain = plain && x.heard && x.id == 0; !x.heard {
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
		clear(u.all[:end])
		u.all = u.all[end:]
	} else {
		u.forget(func(x *pendingEvent) bool { return x.heard })
	}
	u.skipped, u.losses, u.heard = nil, nil, 0
	return true
}

// reload makes the backlog agree with the journals. handled is the value of handledKey.
func (u *eventBacklog) reload(accounts []accountEvents, handled []uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.losses = nil
	reflected := map[uint64]bool{}
	for _, fingerprint := range handled {
		reflected[fingerprint] = true
	}
	for _, a := range slices.Backward(accounts) {
		if a.Loss != 0 {
			u.losses = append(u.losses, eventKey{a.account, a.Losses})
		}
		u.merge(a.account, a.Unhandled, reflected)
	}
}

// merge removes the events of an account that are not in stored, and inserts each missing one after
// its predecessor.
func (u *eventBacklog) merge(a market.Account, stored []orders.Event, reflected map[uint64]bool) {
	known := map[eventKey][]uint64{}
	for i := range u.all {
		k := u.all[i].key()
		known[k] = append(known[k], u.all[i].N)
	}
	var last uint64
	following := map[uint64][]pendingEvent{} // has the number of each event that stays, and 0
	for i := range stored {
		x := pendingEvent{Event: new(stored[i]), account: a}
		switch k := x.key(); {
		case slices.Contains(u.skipped, k):
		case reflected[k.fingerprint] || Flattens(x.Event.Cause):
			u.skipped = append(u.skipped, k)
		case len(known[k]) > 0:
			last, known[k] = known[k][0], known[k][1:]
			following[last] = nil
		default:
			x.N = firstRecovered + u.recovered
			u.recovered++
			following[last] = append(following[last], x)
		}
	}
	u.forget(func(x *pendingEvent) bool {
		_, stays := following[x.N]
		return !stays && x.account == a && x.Event.Fingerprint() != 0
	})
	all := following[0]
	for i := range u.all {
		all = append(append(all, u.all[i]), following[u.all[i].N]...)
	}
	u.all, u.room = all, nil
}

// skip makes the run's next commit acknowledge those of all that are not delivered.
func (u *eventBacklog) skip(all, delivered []strategy.Untold) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for i := range all {
		if len(delivered) > 0 && delivered[0].N == all[i].N {
			delivered = delivered[1:]
		} else if x := u.find(all[i].N); x != nil {
			u.markHeard(x)
		}
	}
}

func (u *eventBacklog) markHeard(x *pendingEvent) {
	if !x.heard {
		x.heard = true
		u.heard++
	}
}

// dropTransient removes the events that no journal stores, because another node may have run the
// strategy since.
func (u *eventBacklog) dropTransient() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.forget(func(x *pendingEvent) bool { return x.Event.Fingerprint() == 0 })
}
