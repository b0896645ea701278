// Package grace provides a flag that stays set for a second after it is cleared.
//
// The node uses it for each reason to keep a strategy's resting exits. The order manager may act on
// a request, or on a list of closed scopes, from just before the reason ended.
package grace

import (
	"math"
	"sync/atomic"
	"time"
)

const period = time.Second

// Flag is such a flag. Times are monotonic nanoseconds. The zero value is not set. It is safe for
// concurrent use.
type Flag struct {
	until atomic.Int64
}

// Set sets the flag.
func (f *Flag) Set() { f.until.Store(math.MaxInt64) }

// Clear starts the grace period, unless the flag has already been cleared.
func (f *Flag) Clear(now int64) { f.until.CompareAndSwap(math.MaxInt64, now+int64(period)) }

// IsSet reports whether the flag is set or within its grace period.
func (f *Flag) IsSet(now int64) bool {
	until := f.until.Load()
	return until != 0 && now < until
}
