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
	maxExitKeys  = 1024
	exitKeysLast = 7 * 24 * time.Hour // the default of orders.retain_ids
)

// exitKeys remembers the Once keys of stops, and of the other orders that reduce a position.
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
	state    keyState
}

// keyState says who knows that a key is spent. Its values are stored.
type keyState uint8

const (
	keyFree   keyState = iota // its order was refused, or is taken not to have reached the venue
	keySent                   // the order manager has its order
	keyMerged                 // only the strategy knows it, because the exit became part of a target
)

// state returns that of d. An unknown or expired key is free.
func (k *exitKeys) state(d Decision, now time.Time) keyState {
	if key := k.of[d]; now.Sub(key.at.Time()) < exitKeysLast {
		return key.state
	}
	return keyFree
}

// spend records an exit with the key d, if that is a key of Once.
func (k *exitKeys) spend(run *runState, d Decision, as keyState) {
	if d.cause[0] != ofOnce || !run.ordersByTime() || k.state(d, run.now) >= as {
		return
	}
	k.remove(d)
	k.add(exitKey{d, market.StampOf(run.now), as})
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

// onOrder frees the key of an order that e shows never to have reached the venue, until it appears after all.
func (k *exitKeys) onOrder(e *orders.Event) {
	if len(k.of) == 0 {
		return
	}
	key, ok := k.of[DecisionOf(e.Cause)]
	switch {
	case !ok, key.state == keyMerged:
		return
	case e.Kind == orders.EventRefused && !aboutRequest(e), neverArrived(e):
		key.state = keyFree
	case key.state == keyFree && (e.Kind == orders.EventReopened || e.Kind == orders.EventFill):
		key.state = keySent
	default:
		return
	}
	k.of[key.decision] = key
	k.changed = append(k.changed, key.decision)
}

// load reads the stored keys, and applies the order events that no handler has seen.
func (k *exitKeys) load(run *runState, untold []Untold) {
	var keys []exitKey
	for _, entry := range run.stored.Under(commit.ExitKeys) {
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
		entry := commit.Entry{Key: commit.ExitKeys + hex.EncodeToString(d.cause[:])}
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
	number(c, &key.state)
}

// mergeKey notes that the order with the key d has become part of a target.
func (x *exec) mergeKey(d Decision) { x.exitKeys.spend(x.runState, d, keyMerged) }

// spendKey takes an order that the order manager has been given.
func (x *exec) spendKey(e *effect) {
	if e.decision.cause[0] != ofOnce || e.ofBracket {
		return
	}
	in := &e.intent
	if in.Type == market.Stop || x.blotter.position(in.Instrument)*market.Qty(in.Side.Sign()) < 0 {
		x.exitKeys.spend(x.runState, e.decision, keySent)
	}
}

// keyState is exitKeys.state, but also knows the keys that the order manager had at the start. An
// earlier release has stored none.
func (x *exec) keyState(d Decision) keyState {
	state := x.exitKeys.state(d, x.now)
	if state == keyFree && d.cause[0] == ofOnce && x.ordersByTime() && x.usedKeys.recovered[d] != "" {
		return keySent
	}
	return state
}

// repeatsExit reports whether the key of e is spent, and the order manager would not drop the order.
func (x *exec) repeatsExit(e *effect) bool {
	if !x.ordersByTime() {
		return false
	}
	d := e.decision
	state := x.keyState(d)
	if x.source == sourceMissed {
		return state != keyFree || x.blotter.live.Get(d) != nil || x.opening.find(d) != nil
	}
	return state == keyMerged || state == keySent && x.downtime.exits(e.intent.Instrument)
}
