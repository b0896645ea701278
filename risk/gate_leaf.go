package risk

import (
	"math"
	"math/bits"
	"slices"
	"sync/atomic"

	"github.com/failshut/failshut/market"
)

// leaf is the state of the narrowest scope: one strategy in one instrument of an account. The gate
// writes it, and other goroutines read the copy in out.
type leaf struct {
	line       *instrumentState
	trader     *trader
	flags      *leafFlags
	contract   *market.Contract // the line's
	instrument market.Instrument
	strategy   string
	own        Scope

	at         int32 // index in Gate.leaves
	listed     bool  // in the catalogue
	entitled   bool
	restricted bool
	unpriced   bool
	marked     bool // listed in pnlState.marked
	filled     bool // last is the price of a fill
	exposed    bool // the leaf's bit in flags.exposed

	book
	now   exposure     // worst-case exposure currently included in the totals
	last  market.Price // latest mark or fill price; 0 if none since startup
	trade market.Price // the market's last trade at the latest mark
	out   published
	exit  marketExit
	share *leafShare // nil without Gate.sharing
}

// scopeRef returns the nth of the leaf's scopes, in the order that six returns them. It must not be
// changed.
func (l *leaf) scopeRef(n int) *Scope {
	switch {
	case n < firstBookScope:
		return &l.trader.scopes[n]
	case n < leafScope:
		return &l.line.scopes[n-firstBookScope]
	}
	return &l.own
}

func (l *leaf) scope(n int) Scope { return *l.scopeRef(n) }

func (l *leaf) scopes() [scopeCount]Scope {
	return six(l.own.Account, l.own.Strategy, l.own.Instrument)
}

// leafFlags holds one bit in each word for 64 consecutive leaves, so that other goroutines need not
// read the many leaves that are idle.
type leafFlags struct {
	exposed atomic.Uint64 // has a position or live orders; written under Gate.turn
	first   atomic.Uint64 // is the first leaf of its strategy
	wanting atomic.Uint64 // had an order refused for lack of capacity; cleared by the holder
}

// bit returns the leaf's bit in its leafFlags.
func (l *leaf) bit() uint64 { return 1 << (l.at & 63) }

// flagged calls visit for each leaf whose bit is set in the word that pick returns for its group.
func (g *Gate) flagged(pick func(*leafFlags) uint64, visit func(*leaf)) {
	leaves := *g.leaves.Load()
	for i, flags := range (*g.flags.Load())[:(len(leaves)+63)/64] {
		for word := pick(flags); word != 0; word &= word - 1 {
			at := 64*i + bits.TrailingZeros64(word)
			if at >= len(leaves) { // added meanwhile
				leaves = *g.leaves.Load()
			}
			visit(leaves[at])
		}
	}
}

// instrumentState is an account's state in one instrument, across all strategies.
type instrumentState struct {
	sum       exposure
	unknown   int // orders of unknown state
	touch     touch
	live      *slot // the first of its live orders, which slot.next links
	window    collarWindow
	located   market.Qty // quantity located for short sales
	rate      *venueRate
	leaves    []*leaf    // one per strategy or manual trader
	firstLeaf [1]*leaf   // backs leaves while there is only one, which saves a cache miss
	closing   closingQty // of the strategies; zero without Gate.sharing

	// These fields never change, so any goroutine may read them.
	contract market.Contract
	listed   bool
	scopes   [2]Scope // the firm's and the account's in this instrument
}

// trader holds the exposure and activity counters of one strategy or manual trader.
type trader struct {
	sum exposure
	schedules
	fills, rejects windowCounter
	shown          traderUsage
	share          *traderShare // nil without Gate.sharing
	first          *leaf
	scopes         [levelCount]Scope // firm, account and strategy; never changed
}

// published is the copy of a leaf for other goroutines. A read is consistent if the seqlock
// Gate.turn has the same even value before and after it.
type published struct {
	pos, buys, sells                    atomic.Int64
	longCost, shortCost, long, short    [2]atomic.Uint64
	wantLong, wantShort                 atomic.Int64
	turns                               atomic.Uint64 // counts busts and order increases that bypassed Check
	wantLongNotional, wantShortNotional [2]atomic.Uint64
	mark                                atomic.Int64 // not covered by the seqlock
}

// leafSnapshot is a consistent copy of a leaf's position and exposure.
type leafSnapshot struct {
	leaf                *leaf
	pos, buys, sells    market.Qty
	longCost, shortCost market.Notional // notional charged for the position
	long, short         market.Notional // worst-case notional, including live orders
}

func (l *leaf) publish() {
	store(&l.out.pos, int64(l.pos))
	store(&l.out.buys, int64(l.buys.qty))
	store(&l.out.sells, int64(l.sells.qty))
	put(&l.out.longCost, l.longCost)
	put(&l.out.shortCost, l.shortCost)
	put(&l.out.long, l.now.long.cost)
	put(&l.out.short, l.now.short.cost)
	if exposed := l.pos|l.buys.qty|l.sells.qty != 0 || l.now != (exposure{}); exposed != l.exposed {
		l.exposed = exposed
		l.flags.exposed.Store(l.flags.exposed.Load() ^ l.bit())
	}
	if l.share != nil {
		l.recount()
	}
}

// store skips unchanged values, because an atomic load is much cheaper than an atomic store.
func store(w *atomic.Int64, v int64) {
	if w.Load() != v {
		w.Store(v)
	}
}

// Indexes of the two words in which a notional is published.
const (
	highWord = iota
	lowWord
)

func put(w *[2]atomic.Uint64, n market.Notional) {
	hi, lo := n.Words()
	if w[highWord].Load() != uint64(hi) {
		w[highWord].Store(uint64(hi))
	}
	if w[lowWord].Load() != lo {
		w[lowWord].Store(lo)
	}
}

func get(w *[2]atomic.Uint64) market.Notional {
	return market.NotionalFromWords(int64(w[highWord].Load()), w[lowWord].Load())
}

// snapshotLeaves returns a consistent copy of the leaves with a position or live orders, and of each
// strategy's first leaf. It returns false if every attempt raced with an update.
func (g *Gate) snapshotLeaves() ([]leafSnapshot, bool) {
	return g.snapshot(func(f *leafFlags) uint64 { return f.exposed.Load() | f.first.Load() })
}

// snapshotExposed is like snapshotLeaves, but leaves out first leaves without exposure.
func (g *Gate) snapshotExposed() ([]leafSnapshot, bool) {
	return g.snapshot(func(f *leafFlags) uint64 { return f.exposed.Load() })
}

func (g *Gate) snapshot(pick func(*leafFlags) uint64) (out []leafSnapshot, ok bool) {
	for range 64 {
		before := g.turn.Load()
		if before&1 == 1 {
			continue
		}
		out = out[:0]
		g.flagged(pick, func(l *leaf) {
			out = append(out, leafSnapshot{
				l, market.Qty(l.out.pos.Load()), market.Qty(l.out.buys.Load()), market.Qty(l.out.sells.Load()),
				get(&l.out.longCost), get(&l.out.shortCost), get(&l.out.long), get(&l.out.short),
			})
		})
		if g.turn.Load() == before {
			return out, true
		}
	}
	return nil, false
}

// maxLeafScan is the number of strategies in an instrument up to which a scan beats a map lookup.
const maxLeafScan = 4

// find returns the leaf of a strategy in an instrument, or nil.
func (g *Gate) find(strategy string, i market.Instrument) *leaf {
	if l := g.rule.leaf; l != nil && l.instrument == i && l.strategy == strategy {
		return l
	}
	at := g.lines[i]
	if at == nil {
		return nil
	}
	if len(at.leaves) > maxLeafScan {
		return g.lookUp(strategy, i)
	}
	for _, l := range at.leaves {
		if l.strategy == strategy {
			return l
		}
	}
	return nil
}

// lookUp is like find, but slower and safe for concurrent use.
func (g *Gate) lookUp(strategy string, i market.Instrument) *leaf {
	if l := g.entitled[entitledLeaf{strategy, i}]; l != nil {
		return l
	}
	for _, l := range (*g.leaves.Load())[len(g.entitled):] {
		if l.instrument == i && l.strategy == strategy {
			return l
		}
	}
	return nil
}

// leaf returns the leaf of a strategy in an instrument. If there is none, it creates one without
// entitlement, so that unexpected orders and positions still count toward limits.
func (g *Gate) leaf(strategy string, i market.Instrument) *leaf {
	if l := g.find(strategy, i); l != nil {
		return l
	}
	l, leaves := &leaf{}, *g.leaves.Load()
	g.initLeaf(l, len(leaves), strategy, i)
	leaves = append(leaves, l) // readers of the shorter slice never see the new element
	g.leaves.Store(&leaves)
	l.flagIfFirst()
	g.engine.wake()
	return l
}

// entitle adds the leaves of the account's entitlements. The gate must not be in use yet.
func (g *Gate) entitle(all []Entitlement) {
	all = slices.DeleteFunc(slices.Clone(all), func(e Entitlement) bool { return e.Account != g.account })
	most := 0
	for _, e := range all {
		most += (len(e.Strategies) + len(e.Traders)) * len(e.Instruments)
	}
	// One block is much cheaper for the garbage collector to mark than as many objects.
	block, leaves := make([]leaf, most), make([]*leaf, 0, most)
	g.entitled = make(map[entitledLeaf]*leaf, most)
	for _, e := range all {
		for key := range e.leaves() {
			if g.entitled[key] == nil {
				l := &block[len(leaves)]
				g.initLeaf(l, len(leaves), key.strategy, key.instrument)
				l.entitled, g.entitled[key], leaves = true, l, append(leaves, l)
				l.flagIfFirst()
			}
		}
	}
	g.leaves.Store(&leaves)
	g.layout.extend(leaves) // too slow for a step of the holder
}

// initLeaf sets up a new leaf for an index in g.leaves. The caller publishes it there, and then
// calls flagIfFirst.
func (g *Gate) initLeaf(l *leaf, at int, strategy string, i market.Instrument) {
	l.own = Scope{string(g.account), strategyPart(strategy), i.String()}
	l.line, l.trader, l.at = g.lines[i], g.traders[strategy], int32(at)
	l.strategy, l.instrument, l.restricted = strategy, i, g.engine.restricted[i]
	if l.trader == nil {
		window, scopes := g.engine.cfg.Controls.RepeatWindow, l.scopes()
		l.trader = &trader{
			fills: newWindowCounter(window), rejects: newWindowCounter(window),
			first: l, scopes: [levelCount]Scope(scopes[:firstBookScope]),
		}
		g.traders[strategy] = l.trader
	}
	if g.sharing != nil {
		g.sharing.join(l, g.engine.cfg.Controls.OrderToTradeWindow)
	}
	if l.line == nil {
		scopes := l.scopes()
		l.line = &instrumentState{
			touch: noTouch, located: g.engine.located[locateKey{g.account, i}], rate: g.engine.venueRates.of(i),
			scopes: [2]Scope(scopes[firstBookScope:leafScope]),
		}
		l.line.leaves = l.line.firstLeaf[:0]
		l.line.contract, l.line.listed = g.engine.catalogue.Contract(i)
		g.lines[i] = l.line
	}
	l.contract, l.listed = &l.line.contract, l.line.listed
	l.multiplier = l.contract.Multiplier
	if !l.listed {
		l.multiplier = market.Factor(market.Unit)
	}
	l.line.leaves = append(l.line.leaves, l)
	if l.at%64 == 0 {
		flags := append(*g.flags.Load(), &leafFlags{})
		g.flags.Store(&flags)
	}
	l.flags = (*g.flags.Load())[l.at/64]
}

// flagIfFirst sets the leaf's bit in flags.first if it is its strategy's first.
func (l *leaf) flagIfFirst() {
	if l.trader.first == l {
		l.flags.first.Or(l.bit())
	}
}

// strategyPart returns a strategy's name for use in a Scope, with "-" for no strategy.
func strategyPart(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// wantCapacity asks the holder for the capacity that a refused order needed.
func (g *Gate) wantCapacity(l *leaf, s market.Side, q market.Qty, n market.Notional) {
	if s == market.Buy {
		store(&l.out.wantLong, int64(q))
		put(&l.out.wantLongNotional, n)
	} else {
		store(&l.out.wantShort, int64(q))
		put(&l.out.wantShortNotional, n)
	}
	l.flags.wanting.Or(l.bit())
	g.runsShort()
}

// runsShort signals low capacity to the holder, unless a signal is already pending.
func (g *Gate) runsShort() {
	if !g.short.Load() && g.short.CompareAndSwap(false, true) {
		g.engine.wake()
	}
}

// distance returns n ticks as a price, saturating on overflow.
func distance(n int64, tick market.Price) market.Price {
	if tick <= 0 || n > math.MaxInt64/int64(tick) {
		return math.MaxInt64
	}
	return market.Price(n) * tick
}

// traderOf returns the state of a strategy, or nil. It is usually that of the latest check.
func (g *Gate) traderOf(strategy string) *trader {
	if l := g.rule.leaf; l != nil && l.strategy == strategy {
		return l.trader
	}
	return g.traders[strategy]
}
