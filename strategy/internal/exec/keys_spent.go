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
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file stores the keys of Once that are spent. A key is spent when its order has been sent, or
// merged into a target.

const (
	maxSpentKeys  = 1024
	spentKeysLast = 7 * 24 * time.Hour // the default of orders.retain_ids
	renewKeyEvery = time.Hour          // each renewal is committed
)

// spentKeys remembers the latest Once keys of one kind of order.
type spentKeys struct {
	of    map[risk.Cause]spentKey
	byAge []risk.Cause // the keys of the map, oldest first

	prefix  string       // of the stored entries, or "" in a run without commits
	changed []risk.Cause // since the last commit
}

// spentKey is the first use of a key, or its latest renewal.
type spentKey struct {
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
func (k *spentKeys) state(d risk.Cause, now time.Time) keyState {
	if key := k.of[d]; now.Sub(key.at.Time()) < spentKeysLast {
		return key.state
	}
	return keyFree
}

// spend records an order with the key d, if that is a key of Once.
func (k *spentKeys) spend(rs *run.State, d risk.Cause, as keyState) {
	// A state only rises here: from free to sent to merged.
	if d[0] != orderkey.OfOnce || k.state(d, rs.Now) >= as {
		return
	}
	k.remove(d)
	k.add(spentKey{d, market.StampOf(rs.Now), as})
	k.noteChange(d)
	for len(k.byAge) > maxSpentKeys {
		k.remove(k.byAge[0])
	}
}

// renew takes a repeat of the key d, so that only an unused key expires.
func (k *spentKeys) renew(d risk.Cause, now time.Time) {
	if key := k.of[d]; k.state(d, now) != keyFree && now.Sub(key.at.Time()) >= renewKeyEvery {
		k.remove(d)
		k.add(spentKey{d, market.StampOf(now), key.state})
	}
}

func (k *spentKeys) add(key spentKey) {
	if k.of == nil {
		k.of = map[risk.Cause]spentKey{}
	}
	k.of[key.key] = key
	k.byAge = append(k.byAge, key.key)
}

func (k *spentKeys) remove(d risk.Cause) {
	if _, ok := k.of[d]; ok {
		delete(k.of, d)
		n := slices.Index(k.byAge, d)
		k.byAge = slices.Delete(k.byAge, n, n+1)
		k.noteChange(d)
	}
}

func (k *spentKeys) noteChange(d risk.Cause) {
	if k.prefix != "" {
		k.changed = append(k.changed, d)
	}
}

func (k *spentKeys) any() bool { return len(k.of) > 0 }

// onOrder frees the key of an order that e shows never to have reached the venue, until it appears
// after all.
func (k *spentKeys) onOrder(e *orders.Event) {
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
	k.noteChange(key.key)
}

// load reads the keys that are stored under prefix, and applies the order events that no handler has seen.
func (k *spentKeys) load(rs *run.State, prefix string, unprocessed []blotter.Unprocessed) {
	k.prefix = prefix
	var keys []spentKey
	for _, entry := range rs.Stored.Under(k.prefix) {
		if key, ok := coding.DecodeEntry(rs.Config.Commits, entry, codeSpentKey); ok {
			keys = append(keys, key)
		}
	}
	slices.SortStableFunc(keys, func(a, b spentKey) int { return cmp.Compare(a.at, b.at) })
	for _, key := range keys {
		k.add(key)
	}
	for n := range unprocessed {
		k.onOrder(&unprocessed[n].Event)
	}
}

// save appends the entries that have changed.
func (k *spentKeys) save(changes []commit.Entry) []commit.Entry {
	slices.SortFunc(k.changed, orderkey.Compare)
	for _, d := range slices.Compact(k.changed) {
		entry := commit.Entry{Key: k.prefix + hex.EncodeToString(d[:])}
		if key, ok := k.of[d]; ok {
			entry = coding.EncodeEntry(entry.Key, &key, codeSpentKey)
		}
		changes = append(changes, entry)
	}
	k.changed = k.changed[:0]
	return changes
}

func codeSpentKey(c *coding.Coder, key *spentKey) {
	c.Cause(&key.key)
	coding.Number(c, &key.at)
	coding.Number(c, &key.state)
}
