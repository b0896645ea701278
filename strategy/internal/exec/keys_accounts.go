package exec

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file tracks which keys are in use, across the accounts of a strategy. A key is freed if its
// order turns out never to have reached the venue, so that a handler can use it again.

// maxUsedKeys is the number of recent Once keys that a strategy with several accounts remembers at
// least, in addition to those that it recovered.
const maxUsedKeys = 1 << 16

// usedKeys holds the account at which each idempotency key was used. An order manager detects only
// its own duplicates, so without it, an event that is handled again could place its order a second
// time at another venue.
type usedKeys struct {
	// recovered comes from the journal at the start. recent replaces older when it is full, which
	// bounds the memory.
	recovered, older, recent map[risk.Cause]market.Account

	freed map[market.ClOrdID]bool // orders that have freed their keys, until they are reported as closed
}

func (k *usedKeys) account(d risk.Cause) market.Account {
	for _, keys := range [...]map[risk.Cause]market.Account{k.recent, k.older, k.recovered} {
		if len(keys) > 0 && keys[d] != "" {
			return keys[d]
		}
	}
	return ""
}

// add records the key of a submitted order. Only a key of Once can recur without a restart.
func (k *usedKeys) add(e *request.Order, a market.Account) {
	if e.Key[0] != orderkey.OfOnce || e.Intent.Parent != (risk.Cause{}) {
		return
	}
	if k.recent == nil || len(k.recent) == maxUsedKeys {
		k.older, k.recent = k.recent, map[risk.Cause]market.Account{}
	}
	k.recent[e.Key] = a
}

// forget frees the key of a request that placed no order.
func (k *usedKeys) forget(d risk.Cause) {
	delete(k.recent, d)
	delete(k.older, d)
}

// isStale reports whether e is a later event of an order that has freed its key. Another order may
// have that key by now, so e must change nothing.
func (k *usedKeys) isStale(e *orders.Event) bool {
	if len(k.freed) == 0 || !k.freed[e.Order] {
		return false
	}
	if e.Kind == orders.EventClosed || e.Kind == orders.EventFill {
		delete(k.freed, e.Order)
	}
	return e.Kind != orders.EventFill
}

// neverArrived reports whether e shows that its journalled order has not reached the venue.
func neverArrived(e *orders.Event) bool {
	return e.Kind == orders.EventUnsent && !blotter.AboutRequest(e) ||
		e.Kind == orders.EventRejected && (e.Reason == orders.ReasonAbsent || e.Reason == orders.ReasonOperator) &&
			e.Cum == 0
}

// trackKey frees the key of an order that e shows never to have reached the venue, so that a
// handler can use it again at once. It reports whether that ended the order.
func (x *Executor) trackKey(e *orders.Event) (ended bool) {
	k, d := &x.usedKeys, e.Cause
	switch {
	case !reusesUnsentKeys(x.run), e.Order == "":
	case neverArrived(e):
		if x.goalOf(e.Instrument, d) != nil { // its next order has a new key
			return false
		}
		k.forget(d)
		delete(k.recovered, d)
		if k.freed == nil {
			k.freed = map[market.ClOrdID]bool{}
		}
		k.freed[e.Order], ended = true, x.run.Blotter.Order(d) != nil
		x.run.Blotter.Remove(d)
		delete(x.reversalEntries, d)
		x.refuseDependents(d)
		x.brackets.EndByEntry(d)
	// Config.Others is empty unless the strategy has several accounts.
	case len(x.run.Config.Others) > 0 && (e.Kind == orders.EventReopened || e.Kind == orders.EventFill) &&
		k.account(d) == "":
		k.add(&request.Order{Key: d}, x.run.Route(e.Instrument).Account) // it was not absent after all
	}
	return ended
}
