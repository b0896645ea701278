package risk

import "github.com/failshut/failshut/market"

// limitCache memoizes limitTable.resolve for many leaves, which share five of their six scopes and
// mostly the rows of the sixth. The table must not change while it is in use.
type limitCache struct {
	table  limitTable
	named  map[string]bool // the strategies and instruments in rows for leaves
	anyRow map[string]bool // the strategies and instruments in any row
	scopes map[Scope]*cachedLimits
	lacks  []Missing   // the result of missing, reused
	recent [8]struct { // by the pattern of * in a scope; saves hashing it for each measure
		scope  Scope
		limits *cachedLimits
	}
}

// cachedLimits holds the results of resolve for one scope.
type cachedLimits [measureEnd]struct {
	value      market.Notional
	set, known bool
}

func newLimitCache(t limitTable) *limitCache {
	c := &limitCache{table: t, named: map[string]bool{}, anyRow: map[string]bool{}, scopes: map[Scope]*cachedLimits{}}
	for r := range t {
		c.anyRow[r.scope.Strategy], c.anyRow[r.scope.Instrument] = true, true
		if starPattern(r.scope) == 0 {
			c.named[r.scope.Strategy], c.named[r.scope.Instrument] = true, true
		}
	}
	return c
}

// starPattern has one bit for each part of k that is All. It is 0 for a leaf.
func starPattern(k Scope) (bits int) {
	for i, part := range [3]string{k.Account, k.Strategy, k.Instrument} {
		if part == All {
			bits |= 1 << i
		}
	}
	return bits
}

// value returns the limit that holds for a scope, and whether there is one.
func (c *limitCache) value(k Scope, m Measure) (market.Notional, bool) {
	recent := &c.recent[starPattern(k)]
	if recent.limits == nil || recent.scope != k {
		recent.scope, recent.limits = k, c.limitsOf(k)
	}
	x := &recent.limits[m]
	if !x.known {
		x.value, _, x.set = c.table.resolve(k, m)
		x.known = true
	}
	return x.value, x.set
}

// limitsOf returns the entry of a scope. Leaves that no row tells apart share one.
func (c *limitCache) limitsOf(k Scope) *cachedLimits {
	if starPattern(k) == 0 {
		k = k.generalize(c.named)
	}
	limits := c.scopes[k]
	if limits == nil {
		limits = &cachedLimits{}
		c.scopes[k] = limits
	}
	return limits
}

// class returns a key for the leaf k. Leaves with the same key have the same limits in all six
// scopes.
func (c *limitCache) class(k Scope) Scope { return k.generalize(c.anyRow) }

// generalize replaces a leaf's strategy and instrument with Each, unless they are named.
func (k Scope) generalize(named map[string]bool) Scope {
	if !named[k.Strategy] {
		k.Strategy = Each
	}
	if !named[k.Instrument] && !named[symbolOf(k.Instrument)] {
		k.Instrument = Each
	}
	return k
}
