package risk

import (
	"sort"
	"sync/atomic"

	"github.com/failshut/failshut/market"
)

// Throttle is a limit on a number of orders, and how much of it is in use.
type Throttle struct{ Limit, Used int64 }

// Throttles holds the limits that a burst of a strategy's orders can reach. A limit that does not
// apply is very large.
type Throttles struct {
	Rates      [3]Throttle // the bursts of the account and the strategy, and one second at the venue
	OpenOrders Throttle    // of the account
	Executions Throttle    // max_repeat_executions
	Rejects    Throttle    // max_repeat_rejects
}

// noThrottle is the Throttle of a limit that is not set.
var noThrottle = Throttle{Limit: 1 << 60}

// Throttles returns the limits on a strategy's orders in i at the monotonic time now, so that the
// caller can pace its orders. It is runtime plumbing, and safe for concurrent use. The usage is an
// estimate that reserves nothing; in the first call, it may be as old as the last [Gate.Watch].
//
// ok is false if the limits are not known yet or the strategy may not trade i.
func (e *Engine) Throttles(a market.Account, strategy string, i market.Instrument, now int64) (t Throttles, ok bool) {
	g := e.gates[a]
	if g == nil {
		return t, false
	}
	v, l := g.view.Load(), g.entitled[entitledLeaf{strategy, i}]
	if v == nil || l == nil || !v.terms[l.at].complete {
		return t, false
	}
	g.shown.read.Store(true)
	own := &l.trader.shown
	t = Throttles{
		Rates:      [3]Throttle{v.paces.submit.throttle(g.shown.submit.Load(), now), noThrottle, l.line.rate.throttle(now)},
		OpenOrders: Throttle{min(v.maxOpen, int64(e.cfg.MaxOrders)), g.shown.open.Load()},
		Executions: Throttle{v.repeatFills, own.fills.load(now)},
		Rejects:    Throttle{v.repeatRejects, own.rejects.load(now)},
	}
	if r := v.terms[l.at]; r.paced {
		t.Rates[1] = r.paces.submit.throttle(own.submit.Load(), now)
	}
	return t, true
}

// accountUsage and traderUsage are copies of a gate's counters for Engine.Throttles.
type accountUsage struct {
	read         atomic.Bool // until it is set, orders do not pay for keeping the copies current
	open, submit atomic.Int64
}

type traderUsage struct {
	submit         atomic.Int64
	fills, rejects expiringCount
}

func (g *Gate) showUsage() {
	g.shown.open.Store(g.open)
	g.shown.submit.Store(int64(g.activity.account.submit))
}

// expiringCount is an upper bound on a windowCounter: its last count, until all of that has expired.
// The low countBits hold the count, and the others the expiry in units of about a millisecond.
type expiringCount struct{ packed atomic.Int64 }

const (
	countBits = 20
	countMask = 1<<countBits - 1
)

func (c *expiringCount) store(of *windowCounter) {
	expiry := (of.at+steps+1)*of.step + countMask
	c.packed.Store(expiry&^countMask | min(of.sum, countMask))
}

func (c *expiringCount) load(now int64) int64 {
	if packed := c.packed.Load(); now < packed&^countMask {
		return packed & countMask
	}
	return 0
}

// throttle returns the burst of p, and how much of it the schedule next uses at now.
func (p rateLimit) throttle(next, now int64) Throttle {
	if p.every == 0 {
		return Throttle{}
	}
	burst := p.early/p.every + 1
	return Throttle{burst, min(burst, (max(0, next-now)+p.every-1)/p.every)}
}

// throttle returns the slots of the window, and how many are taken at now.
func (v *venueRate) throttle(now int64) Throttle {
	if v == nil {
		return noThrottle
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	n := len(v.freeAt)
	free := sort.Search(n, func(k int) bool { return v.freeAt[(v.oldest+k)%n] > now })
	return Throttle{int64(n), int64(n - free)}
}
