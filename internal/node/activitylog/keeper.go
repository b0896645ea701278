// Package activitylog journals an account's lapsed requests and its time without trading, as package
// activity defines them.
//
// A process that dies can write nothing, so the next owner writes that outage. It begins at the
// previous owner's last lease if the cluster knows that, and otherwise at the last mark, which a
// running account journals once a minute.
//
// Nothing waits for these entries. The order manager takes them at its next tick.
package activitylog

import (
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/holdings"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

const (
	// markKey holds the last time at which a node ran the account, in decimal.
	markKey = commit.Node + "running"

	markEvery  = market.Timestamp(time.Minute)
	writeEvery = market.Timestamp(time.Second) // at most, however often the gate changes
	// outageLag keeps the journal's length of an outage that lasts within one part in so many.
	outageLag = 10
	// pausedAfter is the time between two observations above which the process must have been paused.
	pausedAfter = market.Timestamp(5 * time.Second)
)

// Observation is the state of an account on this node.
type Observation struct {
	At         market.Timestamp
	Granted    bool // this node owns the account
	Registered bool // the cluster knows this process
	Mode       risk.Mode
	Reason     risk.Code        // the strictest, unless Mode is Open
	LastLease  market.Timestamp // of the previous owner, or 0
}

// Keeper journals the activity of one account. It is safe for concurrent use, and its methods do
// not block.
type Keeper struct {
	// Queue belongs in the order manager's Deps.Commits.
	Queue *commit.Queue

	mu     sync.Mutex
	tenure *tenure // nil until an order manager has opened the account here
	lapses lapseLimiter
}

// tenure is the state of a Keeper for as long as this node owns the account.
type tenure struct {
	lapses, outages storedKeys
	lastLapse       market.Timestamp
	lastOutage      activity.Outage // the one that began last
	mark            market.Timestamp

	observed market.Timestamp  // 0 before the first observation
	lasts    bool              // lastOutage has not ended
	ended    []activity.Outage // not written yet
	changed  bool              // an outage has begun or ended since mark
}

// NewKeeper returns the Keeper of one account.
func NewKeeper() *Keeper {
	k := &Keeper{}
	k.Queue = &commit.Queue{Strategy: activity.Owner, Holdings: k.load}
	return k
}

// load reads what earlier owners have journalled.
func (k *Keeper) load(a holdings.Account) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.tenure != nil { // only the order manager has restarted
		return
	}
	t := &tenure{}
	k.tenure = t
	n := slices.IndexFunc(a.Strategies, func(s holdings.Strategy) bool { return s.Name == activity.Owner })
	if n < 0 {
		return
	}
	entries := a.Strategies[n].Entries
	if !a.Strategies[n].Missed { // otherwise an older release has run the account since the mark
		mark, _ := strconv.ParseInt(string(entries[markKey]), 10, 64)
		t.mark = market.Timestamp(mark)
	}
	lapses, outages := activity.Read(entries)
	for _, l := range lapses {
		t.lapses = append(t.lapses, l.Entry().Key)
		t.lastLapse = l.At
	}
	for _, o := range outages {
		t.outages = append(t.outages, o.Entry().Key)
		t.lastOutage = o
	}
}

// Lapsed takes a lapse, which a later Observe writes.
func (k *Keeper) Lapsed(l activity.Lapse) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lapses.add(l)
}

// Observe must be called at each change of the gate's mode, and about once a second.
func (k *Keeper) Observe(o Observation) {
	k.mu.Lock()
	defer k.mu.Unlock()
	t := k.tenure
	switch {
	case t == nil:
		return
	case !o.Granted: // the next owner accounts for the time since the last mark
		k.tenure = nil
		k.Queue.Clear(nil)
		return
	case t.observed == 0 && !o.Registered:
		return
	case t.observed == 0:
		t.resume(o.LastLease, o.At)
	}
	t.follow(o)
	since := max(o.At-t.mark, t.mark-o.At) // the clock may have been set back
	outdated := t.changed || k.lapses.due() || t.lasts && since*outageLag >= o.At-t.lastOutage.From
	if k.Queue.Len() == 0 && (since >= markEvery || since >= writeEvery && outdated) {
		k.Queue.Push(&commit.Batch{Changes: t.changes(o.At, k.lapses.take())})
	}
}

// resume adds the outage from the end of the previous owner until now.
func (t *tenure) resume(lastLease, now market.Timestamp) {
	from := t.mark
	wasClosed := t.lastOutage.To == t.mark && lastLease-t.mark <= 2*markEvery
	if lastLease > from && lastLease <= now && !wasClosed {
		from = lastLease
	}
	if from != 0 {
		t.begin(from, risk.Closed, activity.NoOwner)
		t.end(now)
	}
}

// follow begins, extends or ends the current outage.
func (t *tenure) follow(o Observation) {
	at := o.At
	if t.observed != 0 && o.Mode != risk.Open && at-t.observed > pausedAfter {
		at = t.observed
	}
	t.observed = o.At
	if t.lasts && (t.lastOutage.Mode != o.Mode.String() || t.lastOutage.Reason != string(o.Reason)) {
		t.end(at)
	}
	if !t.lasts && o.Mode != risk.Open {
		t.begin(at, o.Mode, string(o.Reason))
	}
}

// begin starts an outage. Outages never overlap, even if two clocks disagree.
func (t *tenure) begin(at market.Timestamp, mode risk.Mode, reason string) {
	at = max(at, t.lastOutage.To)
	t.lastOutage = activity.Outage{From: at, To: at, Mode: mode.String(), Reason: reason}
	t.lasts = true
	t.changed = true
}

func (t *tenure) end(at market.Timestamp) {
	o := &t.lastOutage
	o.To = max(o.To, at)
	t.lasts = false
	t.changed = true
	switch n := len(t.ended); {
	case o.To == o.From:
	case n == activity.Kept-1: // the journal takes nothing, so the account cannot trade in between either
		t.ended[n-1].To = o.To
	default:
		t.ended = append(t.ended, *o)
	}
}

// changes returns what is to be written at now.
func (t *tenure) changes(now market.Timestamp, lapses []activity.Lapse) []commit.Entry {
	out := []commit.Entry{{Key: markKey, Value: strconv.AppendInt(nil, int64(now), 10)}}
	for _, l := range lapses {
		l.At = max(l.At, t.lastLapse+1)
		t.lastLapse = l.At
		out = t.lapses.store(out, l.Entry())
	}
	if o := &t.lastOutage; t.lasts {
		o.To = max(o.To, now)
		if o.To > o.From {
			t.ended = append(t.ended, *o)
		}
	}
	for _, o := range t.ended {
		out = t.outages.store(out, o.Entry())
	}
	t.mark = now
	t.ended = nil
	t.changed = false
	return out
}

// storedKeys lists the keys of one kind that the journal holds, oldest first.
type storedKeys []string

// store appends e to changes, with the deletion that keeps the number of entries bounded.
func (s *storedKeys) store(changes []commit.Entry, e commit.Entry) []commit.Entry {
	if n := len(*s); n == 0 || (*s)[n-1] != e.Key {
		*s = append(*s, e.Key)
	}
	if len(*s) > activity.Kept {
		changes = append(changes, commit.Entry{Key: (*s)[0]})
		*s = slices.Delete(*s, 0, 1)
	}
	return append(changes, e)
}
