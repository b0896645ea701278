package exec

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file recognizes a repeated key of Once before the order manager does, for two reasons.
//
// An exit must not trade twice, once from a live event and once from a missed bar. The exits of
// missed bars are merged into a target, whose orders have keys of their own. The catch-up must
// therefore know which keys are spent, and later handlers which ones it has spent. exitKeys holds
// those of stops, and of the other orders that reduce a position.
//
// A repeat trades nothing, so it must not end a target or replace a waiting order. otherKeys holds
// the remaining keys for that alone: the order manager still decides whether their orders are sent.

// mergeKey notes that the order with the key d has become part of a target.
func (x *Executor) mergeKey(d risk.Cause) {
	if x.run.OrdersByTime() {
		x.exitKeys.spend(x.run, d, keyMerged)
	}
}

// spendKey marks the key of e as spent. e has just been submitted.
func (x *Executor) spendKey(e *request.Order) {
	if e.Key[0] != orderkey.OfOnce || e.FromBracket {
		return
	}
	in := &e.Intent
	exits := in.Type == market.Stop || x.run.Blotter.Position(in.Instrument)*market.Qty(in.Side.Sign()) < 0
	switch {
	case exits && x.run.OrdersByTime():
		x.exitKeys.spend(x.run, e.Key, keySent)
	case x.run.KeepsExits():
		x.otherKeys.spend(x.run, e.Key, keySent)
	}
}

// freeSpentKey frees the key of an order that e shows never to have reached the venue.
func (x *Executor) freeSpentKey(e *orders.Event) {
	if x.exitKeys.any() || x.otherKeys.any() {
		x.exitKeys.onOrder(e)
		x.otherKeys.onOrder(e)
	}
}

// repeatsKey reports whether an earlier order has spent the key of e, and then renews the key.
func (x *Executor) repeatsKey(e *request.Order) bool {
	if e.Key[0] != orderkey.OfOnce {
		return false
	}
	x.exitKeys.renew(e.Key, x.run.Now)
	x.otherKeys.renew(e.Key, x.run.Now)
	return x.isSpent(e) || x.otherKeys.state(e.Key, x.run.Now) != keyFree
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
