package blotter

import (
	"slices"

	"github.com/failshut/failshut/risk"
)

// This file tracks which orders of an earlier run have been taken over, so that two requests cannot
// manage the same order.

// Unclaimed reports whether the order with the given key is from an earlier run, and nothing
// manages it yet.
func (b *Blotter) Unclaimed(key risk.Cause) bool { return slices.Contains(b.unclaimed, key) }

// Claim marks the orders of an earlier run that match as managed by this one.
func (b *Blotter) Claim(match func(risk.Cause) bool) {
	b.unclaimed = slices.DeleteFunc(b.unclaimed, match)
}

// Release makes an order available to the next claim.
func (b *Blotter) Release(key risk.Cause) { b.unclaimed = append(b.unclaimed, key) }
