package risk

import (
	"maps"
	"sync"

	"github.com/failshut/failshut/market"
)

// LimitUse is how much of a limit one account uses. Exposure includes live orders.
type LimitUse struct {
	Limit
	Used market.Notional // negative for a gain, or a position on the opposite side
}

// dayFigures is an account's result for the trading day.
type dayFigures struct {
	pnl, drawdown market.Notional
	known         bool
}

// publishedDay passes dayFigures from the gate to readers without allocating.
type publishedDay struct {
	mu      sync.Mutex
	figures dayFigures
}

// store never waits for a reader. The next valuation makes up for a skipped update.
func (p *publishedDay) store(f dayFigures) {
	if p.mu.TryLock() {
		p.figures = f
		p.mu.Unlock()
	}
}

func (p *publishedDay) load() dayFigures {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.figures
}

// figures returns the day's result at the cumulative PnL worth.
func (d *dayMark) figures(worth market.Notional) dayFigures {
	pnl, pnlFits := worth.Minus(d.From)
	drawdown, drawdownFits := d.Peak.Minus(worth)
	return dayFigures{pnl, drawdown, pnlFits && drawdownFits}
}

// DailyPnL returns an account's realized and unrealized PnL for the trading day in the base
// currency, as last checked against the loss limits. known is false while the account cannot be
// valued. It is safe for concurrent use.
func (e *Engine) DailyPnL(a market.Account) (pnl market.Notional, known bool) {
	g := e.gates[a]
	if g == nil {
		return pnl, false
	}
	day := g.pnl.published.load()
	return day.pnl, day.known
}

// Usage returns an account's use of its exposure, loss and drawdown limits. Instruments without
// exposure may be left out. It returns nil if the account is unknown or its figures are changing
// too quickly to read consistently. It is safe for concurrent use and does not wait for the
// cluster.
func (e *Engine) Usage(a market.Account) []LimitUse {
	g := e.gates[a]
	if g == nil {
		return nil
	}
	all, ok := g.snapshotLeaves()
	if !ok {
		return nil
	}
	var out []LimitUse
	limits := newLimitCache(e.recentLimits())
	add := func(k Scope, m Measure, used market.Notional) {
		if value, set := limits.value(k, m); set {
			out = append(out, LimitUse{Limit{k, m, value}, used})
		}
	}
	leaves := make([]*leaf, len(all))
	for i := range all {
		leaves[i] = all[i].leaf
	}
	var y layout
	y.extend(leaves)
	use := make([]market.Notional, len(y.keys))
	for i := range all {
		y.spread(int32(i), all[i].worst(), func(at int32, n market.Notional) { use[at] = plus(use[at], n) })
	}
	for i, key := range y.keys {
		add(*key.scope, key.measure, use[i])
	}
	if day := g.pnl.published.load(); day.known {
		loss := minusSigned(market.Notional{}, day.pnl)
		add(g.scope, DailyLossReduce, loss)
		add(g.scope, DailyLossClose, loss)
		add(g.scope, DrawdownReduce, day.drawdown)
		add(g.scope, DrawdownClose, day.drawdown)
	}
	return out
}

// recentLimits returns a copy of the limit table, or the previous copy while the ledger is locked.
func (e *Engine) recentLimits() limitTable {
	if m := e.machine; m.mu.TryRLock() {
		table := maps.Clone(m.ledger.table)
		m.mu.RUnlock()
		e.limitsCopy.Store(&table)
	}
	if table := e.limitsCopy.Load(); table != nil {
		return *table
	}
	return nil
}
