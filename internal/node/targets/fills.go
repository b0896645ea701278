package targets

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// This file ends the page of an unreached target when its missing quantity has traded. It follows
// the fills of the order manager, because the strategy may be stopped or down.

// Fill is an execution that belongs to a strategy's position.
type Fill struct {
	Strategy   string // its name
	Account    market.Account
	Instrument market.Instrument
	Qty        market.Qty // negative for a sale
}

// AwaitsFills reports whether Filled can have an effect. It takes no lock.
func (t *Tracker) AwaitsFills() bool { return t.awaitsFills.Load() }

// Filled counts f towards the unreached exits and hedges in its instrument. lotOf returns the lot of
// an instrument, below which a rest cannot trade.
func (t *Tracker) Filled(f Fill, lotOf func(market.Instrument) market.Qty) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, kind := range [...]string{Exit, Hedge} {
		group := t.unreached[groupKey{f.Strategy, f.Account, kind}]
		for _, bracket := range [...]bool{false, true} {
			of := subject{instrument: f.Instrument, bracket: bracket}
			if x, ok := group[of]; ok && endsWithFills(x.TargetStatus) && (f.Qty < 0) == (x.Remainder < 0) {
				x.traded += max(f.Qty, -f.Qty)
				x.madeUp = max(x.Remainder, -x.Remainder)-x.traded < max(1, lotOf(f.Instrument))
				group[of] = x
			}
		}
	}
}

// endsWithFills reports whether later fills can make up for the unreached target s. A merged exit
// and a purchase that the cash has cut still have an order, whose fills are not the missing ones.
func endsWithFills(s strategy.TargetStatus) bool {
	return kindOf(s) != Entry && s.Remainder != 0 && s.Reason != "merged" && s.Reason != strategy.ReasonCash
}

// addUnreached replaces the latest unreached target of the same subject and kind by x.
func (t *Tracker) addUnreached(r *run, x record) {
	t.unreached[r.keyOf(x.TargetStatus)][subjectOf(x.TargetStatus)] = x
	if endsWithFills(x.TargetStatus) {
		t.awaitsFills.Store(true)
	}
}
