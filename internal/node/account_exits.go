package node

import (
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// keepGrace is how long a reason to keep exits outlasts its end. The order manager may act on a request,
// or on a list of closed scopes, from just before that.
const keepGrace = time.Second

// keepReason is such a reason. The zero value does not hold. It is safe for concurrent use.
type keepReason struct {
	until atomic.Int64 // monotonic
}

func (k *keepReason) begin() { k.until.Store(math.MaxInt64) }

func (k *keepReason) end(now int64) { k.until.CompareAndSwap(math.MaxInt64, now+int64(keepGrace)) }

func (k *keepReason) holds(now int64) bool {
	until := k.until.Load()
	return until != 0 && now < until
}

// keepsExits implements orders.Deps.KeepsExits. Resting exits stay while no strategy could place them
// again: from a shutdown that keeps stops until the account trades again, and while a stand-in has
// them. A kill switch still cancels them, unless it is the node's own stop of a strategy.
func (a *Account) keepsExits(strategy string, i market.Instrument) bool {
	n := a.n
	switch {
	case n.env.Backtest:
		return false
	case n.Stopper.stopping():
		if !n.shutdownKeepsStops() {
			return false
		}
	case !a.unopened.holds(n.Now().Mono) && !n.strategies.attendsExits(a.ID(), strategy):
		return false
	}
	k := risk.Scope{Account: string(a.ID()), Strategy: strategy, Instrument: i.String()}
	return !slices.ContainsFunc(n.Risk.Latches(), func(l risk.Latch) bool {
		return l.Mode == risk.Closed && !isCrashStop(l) && l.Scope.Covers(k)
	})
}

// holdsPosition reports whether a strategy has a position in the account.
func (a *Account) holdsPosition(strategy string) bool {
	b := a.Blotter()
	return b != nil && slices.ContainsFunc(b.Positions, func(p orders.PositionRow) bool {
		return p.Strategy == strategy && p.Inventory.Qty() != 0
	})
}
