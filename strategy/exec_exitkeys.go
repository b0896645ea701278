package strategy

import (
	"cmp"
	"encoding/hex"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

const (
	// exitKeyEntries is followed by an idempotency key. An earlier release keeps these entries unread.
	exitKeyEntries = "once/"

	maxExitKeys  = 1024
	exitKeysLast = 7 * 24 * time.Hour // the default of orders.retain_ids
)

// exitKeys remembers the Once keys of the orders that have reduced a position.
//
// The order manager normally drops a repeated key. But the exits of missed bars are merged into a target,
// whose orders have keys of their own. The catch-up must therefore know which keys are spent, and later
// handlers which ones it has spent.
type exitKeys struct {
	of      map[Decision]exitKey
	byAge   []Decision // the keys of the map, oldest first
	changed []Decision // since the last commit
}

// exitKey is the first use of a key.
type exitKey struct {
	decision Decision
	at       market.Timestamp
	merged   bool // into a target, so the order manager does not know it
}

// find returns the use of d, unless it has expired.
func (k *exitKeys) find(d Decision, now time.Time) (exitKey, bool) {
	key, ok := k.of[d]
	return key, ok && now.Sub(key.at.Time()) < exitKeysLast
}

// spend records an exit with the key d, if that is a key of Once.
func (k *exitKeys) spend(run *runState, d Decision, merged bool) {
	if d.cause[0] != ofOnce || !run.ordersByTime() {
		return
	}
	if key, ok := k.find(d, run.now); ok && (key.merged || !merged) {
		return
	}
	k.remove(d)
	k.add(exitKey{d, market.StampOf(run.now), merged})
	k.changed = append(k.changed, d)
	for len(k.byAge) > maxExitKeys {
		k.remove(k.byAge[0])
	}
}

func (k *exitKeys) add(key exitKey) {
	if k.of == nil {
		k.of = map[Decision]exitKey{}
	}
	k.of[key.decision] = key
	k.byAge = append(k.byAge, key.decision)
}

func (k *exitKeys) remove(d Decision) {
	if _, ok := k.of[d]; ok {
		delete(k.of, d)
		n := slices.Index(k.byAge, d)
		k.byAge = slices.Delete(k.byAge, n, n+1)
		k.changed = append(k.changed, d)
	}
}

// onOrder frees the key of an order that e shows never to have reached the venue.
func (k *exitKeys) onOrder(e *orders.Event) {
	if len(k.of) == 0 {
		return
	}
	d := DecisionOf(e.Cause)
	if refused := e.Kind == orders.EventRefused && !aboutRequest(e); (refused || neverArrived(e)) && !k.of[d].merged {
		k.remove(d)
	}
}

// load reads the stored keys, and applies the order events that no handler has seen.
func (k *exitKeys) load(run *runState, untold []Untold) {
	var keys []exitKey
	for _, entry := range run.stored.Under(exitKeyEntries) {
		if key, ok := decodeEntry(run, entry, (*coder).exitKey); ok {
			keys = append(keys, key)
		}
	}
	slices.SortStableFunc(keys, func(a, b exitKey) int { return cmp.Compare(a.at, b.at) })
	for _, key := range keys {
		k.add(key)
	}
	for n := range untold {
		k.onOrder(&untold[n].Event)
	}
}

// save appends the entries that have changed.
func (k *exitKeys) save(changes []commit.Entry) []commit.Entry {
	slices.SortFunc(k.changed, compareDecisions)
	for _, d := range slices.Compact(k.changed) {
		entry := commit.Entry{Key: exitKeyEntries + hex.EncodeToString(d.cause[:])}
		if key, ok := k.of[d]; ok {
			entry = encodeEntry(entry.Key, &key, (*coder).exitKey)
		}
		changes = append(changes, entry)
	}
	k.changed = k.changed[:0]
	return changes
}

func (c *coder) exitKey(key *exitKey) {
	c.decision(&key.decision)
	number(c, &key.at)
	c.Bool(&key.merged)
}

// mergeKey notes that the order with the key d has become part of a target.
func (x *exec) mergeKey(d Decision) { x.exitKeys.spend(x.runState, d, true) }

// spendKey takes an order that is being submitted, and reports whether an earlier exit had its key.
func (x *exec) spendKey(e *effect) (repeated bool) {
	if e.decision.cause[0] != ofOnce || e.ofBracket {
		return false
	}
	_, repeated = x.exitKeys.find(e.decision, x.now)
	if in := &e.intent; isImmediate(e) && x.blotter.position(in.Instrument)*market.Qty(in.Side.Sign()) < 0 {
		x.exitKeys.spend(x.runState, e.decision, false)
	}
	return repeated
}

// repeatsExit reports whether the key of e is spent, and the order manager would not drop the order.
func (x *exec) repeatsExit(e *effect) bool {
	if !x.ordersByTime() {
		return false
	}
	d := e.decision
	key, spent := x.exitKeys.find(d, x.now)
	if x.source == sourceMissed {
		return spent || x.blotter.live.Get(d) != nil || x.opening.find(d) != nil
	}
	return spent && (key.merged || x.downtime.exits(e.intent.Instrument))
}
