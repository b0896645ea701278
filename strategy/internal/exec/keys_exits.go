package exec

import (
	"cmp"
	"encoding/hex"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file keeps an exit with a key of Once from trading twice, once from a live event and once
// from a missed bar. A key is spent when its order has been sent, or merged into a target.

const (
	maxExitKeys  = 1024
	exitKeysLast = 7 * 24 * time.Hour // the default of orders.retain_ids
)

// exitKeys remembers the Once keys of stops, and of the other orders that reduce a position.
//
// The order manager normally drops a repeated key. But the exits of missed bars are merged into a
// target, whose orders have keys of their own. The catch-up must therefore know which keys are
// spent, and later handlers which ones it has spent.
type exitKeys struct {
	of      map[risk.Cause]exitKey
	byAge   []risk.Cause // the keys of the map, oldest first
	changed []risk.Cause // since the last commit
}

// exitKey is the first use of a key.
type exitKey struct {
	key   risk.Cause
	at    market.Timestamp
	state keyState
}

// keyState says whether a key is spent, and which component knows that. Its values are stored.
type keyState uint8

const (
	keyFree   keyState = iota // its order was refused, or is taken not to have reached the venue
	keySent                   // the order manager has its order
	keyMerged                 // only the strategy knows it, because the exit became part of a target
)

// state returns the state of the key d. An unknown or expired key is free.
func (k *exitKeys) state(d risk.Cause, now time.Time) keyState {
	if key := k.of[d]; now.Sub(key.at.Time()) < exitKeysLast {
		return key.state
	}
	return keyFree
}

// spend records an exit with the key d, if that is a key of Once.
func (k *exitKeys) spend(rs *run.State, d risk.Cause, as keyState) {
	// A state only rises here: from free to sent to merged.
	if d[0] != orderkey.OfOnce || !rs.OrdersByTime() || k.state(d, rs.Now) >= as {
		return
	}
	k.remove(d)
	k.add(exitKey{d, market.StampOf(rs.Now), as})
	k.changed = append(k.changed, d)
	for len(k.byAge) > maxExitKeys {
		k.remove(k.byAge[0])
	}
}

func (k *exitKeys) add(key exitKey) {
	if k.of == nil {
		k.of = map[risk.Cause]exitKey{}
	}
	k.of[key.key] = key
	k.byAge = append(k.byAge, key.key)
}

func (k *exitKeys) remove(d risk.Cause) {
	if _, ok := k.of[d]; ok {
		delete(k.of, d)
		n := slices.Index(k.byAge, d)
		k.byAge = slices.Delete(k.byAge, n, n+1)
		k.changed = append(k.changed, d)
	}
}

// onOrder frees the key of an order that e shows never to have reached the venue, until it appears
// after all.
func (k *exitKeys) onOrder(e *orders.Event) {
	if len(k.of) == 0 {
		return
	}
	key, ok := k.of[e.Cause]
	switch {
	case !ok, key.state == keyMerged:
		return
	case e.Kind == orders.EventRefused && !blotter.AboutRequest(e), neverArrived(e):
		key.state = keyFree
	case key.state == keyFree && (e.Kind == orders.EventReopened || e.Kind == orders.EventFill):
		key.state = keySent
	default:
		return
	}
	k.of[key.key] = key
	k.changed = append(k.changed, key.key)
}

// load reads the stored keys, and applies the order events that no handler has seen.
func (k *exitKeys) load(rs *run.State, unprocessed []blotter.Unprocessed) {
	var keys []exitKey
	for _, entry := range rs.Stored.Under(commit.ExitKeys) {
		if key, ok := coding.DecodeEntry(rs.Config.Commits, entry, codeExitKey); ok {
			keys = append(keys, key)
		}
	}
	slices.SortStableFunc(keys, func(a, b exitKey) int { return cmp.Compare(a.at, b.at) })
	for _, key := range keys {
		k.add(key)
	}
	for n := range unprocessed {
		k.onOrder(&unprocessed[n].Event)
	}
}

// save appends the entries that have changed.
func (k *exitKeys) save(changes []commit.Entry) []commit.Entry {
	slices.SortFunc(k.changed, orderkey.Compare)
	for _, d := range slices.Compact(k.changed) {
		entry := commit.Entry{Key: commit.ExitKeys + hex.EncodeToString(d[:])}
		if key, ok := k.of[d]; ok {
			entry = coding.EncodeEntry(entry.Key, &key, codeExitKey)
		}
		changes = append(changes, entry)
	}
	k.changed = k.changed[:0]
	return changes
}

func codeExitKey(c *coding.Coder, key *exitKey) {
	c.Cause(&key.key)
	coding.Number(c, &key.at)
	coding.Number(c, &key.state)
}

// mergeKey notes that the order with the key d has become part of a target.
func (x *Executor) mergeKey(d risk.Cause) { x.exitKeys.spend(x.run, d, keyMerged) }

// spendKey marks the key of e as spent, if e is a stop or an exit that has just been submitted.
func (x *Executor) spendKey(e *request.Order) {
	if e.Key[0] != orderkey.OfOnce || e.FromBracket {
		return
	}
	in := &e.Intent
	if in.Type == market.Stop || x.run.Blotter.Position(in.Instrument)*market.Qty(in.Side.Sign()) < 0 {
		x.exitKeys.spend(x.run, e.Key, keySent)
	}
}

// keyState is exitKeys.state, but also knows the keys that the order manager had at the start. An
// earlier release has stored none.
func (x *Executor) keyState(d risk.Cause) keyState {
	state := x.exitKeys.state(d, x.run.Now)
	if state == keyFree && d[0] == orderkey.OfOnce && x.run.OrdersByTime() && x.usedKeys.recovered[d] != "" {
		return keySent
	}
	return state
}

// repeatsExit reports whether the key of e is spent, and the order manager would not drop the
// order. A missed bar repeats neither a key in exitKeys nor one that the journal retains.
func (x *Executor) repeatsExit(e *request.Order) bool {
	if !x.run.OrdersByTime() {
		return false
	}
	d := e.Key
	state := x.keyState(d)
	if x.run.Source == run.SourceMissed {
		return state != keyFree || x.run.Blotter.Order(d) != nil || x.opening.find(d) != nil
	}
	// The order manager does not know a merged key. It would not see a sent one either if the order
	// were merged into a missed exit.
	return state == keyMerged || state == keySent && x.downtime.exits(e.Intent.Instrument)
}
