package risk

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"math"
	"slices"

	"github.com/failshut/failshut/market"
)

// seenState records the versions of the holder's inputs, so that it rebuilds views only after a
// change.
type seenState struct {
	moved uint64 // ledger.moved when capacity changes were last planned
	keys  uint64
	hash  string
	views map[market.Account]seenView
}

type seenView struct {
	moved  uint64
	leaves int
	ledger *ledger
	limits uint64
	terms  []terms
}

// LimitsHash returns a hash of limits that does not depend on their order.
func LimitsHash(limits []Limit) string {
	sorted := slices.Clone(limits)
	slices.SortFunc(sorted, func(a, b Limit) int {
		return cmp.Or(a.Scope.compare(b.Scope), cmp.Compare(a.Measure, b.Measure), a.Value.Cmp(b.Value))
	})
	e := &encoder{}
	for _, l := range sorted {
		e.limit(l)
	}
	sum := sha256.Sum256(e.Buf)
	return hex.EncodeToString(sum[:])
}

// refresh updates each gate's mode, limits and capacity, and publishes the node's status.
func (h *Holder) refresh(l *ledger) {
	if h.seen.views == nil {
		h.seen.views = map[market.Account]seenView{}
	}
	for _, name := range h.engine.accounts {
		g := h.engine.gates[name]
		if w := packLocal(h.localMode(l, name)); g.local.Load() != w {
			g.local.Store(w)
		}
		leaves := *g.leaves.Load()
		seen := h.seen.views[name]
		if g.view.Load() != nil && seen.moved == l.moved && seen.leaves == len(leaves) && seen.ledger == l {
			continue
		}
		if seen.ledger != l || seen.limits != l.limitsAt || seen.leaves != len(leaves) {
			seen.terms = termsOf(l, leaves)
		}
		seen.moved, seen.leaves, seen.ledger, seen.limits = l.moved, len(leaves), l, l.limitsAt
		g.view.Store(h.viewOf(l, name, leaves, seen.terms))
		h.seen.views[name] = seen
		if f := h.engine.events.Capacity; f != nil && g.lacked.Swap(false) {
			f(name)
		}
	}
	h.publish(l)
}

// remake rebuilds one gate's view, reusing the resolved limits if they are current.
func (h *Holder) remake(l *ledger, name market.Account) {
	if seen, ok := h.seen.views[name]; ok && seen.ledger == l && seen.limits == l.limitsAt {
		g := h.engine.gates[name]
		if leaves := *g.leaves.Load(); len(leaves) == seen.leaves {
			g.view.Store(h.viewOf(l, name, leaves, seen.terms))
			return
		}
	}
	delete(h.seen.views, name)
	h.refresh(l)
}

// localMode returns an account's mode according to node-local conditions. Cases are ordered by
// strictness, then by how informative the reason is.
func (h *Holder) localMode(l *ledger, name market.Account) (Mode, int) {
	switch {
	case h.engine.stopping.Load():
		return Closed, localStopping
	case h.ended:
		return Closed, localNoHolder
	case l.frozen != "":
		return Closed, localFatal
	case !h.engine.Here(name):
		return Closed, localElsewhere
	case h.journal.State == JournalDead:
		return Closed, localJournalDead
	case h.journal.State == JournalCorrupt:
		return Closed, localJournalCorrupt
	case h.journal.State != JournalOK:
		return Closed, localUnknown
	case h.journal.Full:
		return Closed, localDiskFull
	case h.journal.Stall == StallStuck:
		return Closed, localDiskStuck
	case h.rejected:
		return Closed, localStale
	case h.config.undecided:
		return Closed, localNoHolder
	case h.config.differs(h.engine.cfg.Node):
		return Closed, localConfigDiffers
	case h.lostAt != 0 && h.now.Mono-h.lostAt >= int64(h.engine.cfg.Permission.CancelAfter):
		return Closed, localPermission
	case h.journal.Stall != StallNone:
		return CancelOnly, localDiskSlow
	case h.clock.jumped:
		return CancelOnly, localClockJump
	}
	s, a := h.sessions[name], l.accounts[string(name)]
	switch {
	case s == nil || !s.up:
		return CancelOnly, localSessionDown
	case s.report != nil && len(s.report.Differences) > 0:
		return CancelOnly, localDifference
	case a == nil || a.matched != s.reference: // unknown orders block opening; once open, they block only their instrument
		if s.report != nil && s.report.Unknown > 0 {
			return CancelOnly, localUnknownOrders
		}
		return CancelOnly, localReconciling
	case h.lostAt != 0:
		return CancelOnly, localPermission
	}
	return Open, localNone
}

// termsOf resolves the per-order limits of each leaf.
func termsOf(l *ledger, leaves []*leaf) []terms {
	out, limits := make([]terms, len(leaves)), newLimitCache(l.table)
	for i, f := range leaves {
		if !f.entitled {
			continue
		}
		t := &out[i]
		if lacks := limits.missing(f.scopes); len(lacks) > 0 {
			t.missing = lacks[0]
			continue
		}
		maxQty, _ := limits.tightest(f.scopes, MaxOrderQty)
		soft, hasSoft := limits.tightest(f.scopes, SoftOrderQty)
		maxNotional, _ := limits.tightest(f.scopes, MaxOrderNotional)
		bps, _ := limits.tightest(f.scopes, CollarBps)
		ticks, _ := limits.tightest(f.scopes, CollarTicks)
		t.bps, t.complete = count(bps)
		n, whole := count(ticks)
		t.complete = t.complete && whole
		same, _ := limits.tightest(f.scopes, MaxDuplicates)
		t.same, _ = count(same)
		t.share = wholeOr(l.table, f.scopes[3], MaxConcentrationBps)
		t.paces, t.paced = rateLimitsOf(l.table, f.scopes[2])
		t.maxQty, t.softQty, t.soft, t.maxNotional, t.ticks = narrow(maxQty), narrow(soft), hasSoft, maxNotional, distance(n, f.contract.Tick)
	}
	return out
}

// viewOf builds an account's view from the ledger.
func (h *Holder) viewOf(l *ledger, name market.Account, leaves []*leaf, ts []terms) *view {
	account := AccountScope(name)
	v := &view{rules: make([]rule, len(leaves)), limits: l.limitsAt, breached: map[entitledLeaf]Scope{}}
	v.mode, v.why, v.scope = h.phaseMode(l, account)
	v.maxOpen = wholeOr(l.table, account, MaxOpenOrders)
	v.maxUnknown = wholeOr(l.table, account, MaxUnknownOrders)
	v.maxLive, _, _ = l.table.resolve(account, MaxLiveNotional)
	v.credit, _, _ = l.table.resolve(account, Credit)
	v.paces, _ = rateLimitsOf(l.table, account)
	v.orderToTrade, _, _ = l.table.resolve(account, MaxOrderToTrade)
	v.repeatFills, v.repeatRejects = wholeOr(l.table, account, MaxRepeatExecutions), wholeOr(l.table, account, MaxRepeatRejects)
	v.dailyLoss, v.hasLossLimits = lossOf(l.table, account, DailyLossReduce, DailyLossClose)
	v.drawdown, _ = lossOf(l.table, account, DrawdownReduce, DrawdownClose)
	p := h.layout(name, leaves)
	p.resolve(l)
	back := h.returning(string(name))
	groups, books := make([]groupBound, len(p.groups)), make([]bookBound, len(p.books))
	for i, at := range p.groups {
		groups[i] = groupBound{h.bound(p, at, string(name), back), h.bound(p, at+1, string(name), back), h.bound(p, at+2, string(name), back)}
	}
	for i, at := range p.books {
		books[i] = bookBound{inQty(h.bound(p, at, string(name), back)), inQty(h.bound(p, at+1, string(name), back))}
	}
	for i, f := range leaves {
		r := &v.rules[i]
		r.terms = ts[i]
		for j := range 3 {
			r.groups[j], r.books[j] = &groups[p.groupsOf[i][j]], &books[p.booksOf[i][j]]
		}
		r.mergeFastBounds()
		for j, k := range f.scopes {
			if p.over(i, j) {
				r.over, r.scope = true, k
				v.breached[entitledLeaf{f.strategy, f.instrument}] = k
				break
			}
		}
	}
	return v
}

// rateLimitsOf returns a scope's rate limits and whether any is set. An unset rate is unlimited; a
// rate without a burst size allows nothing.
func rateLimitsOf(t limitTable, k Scope) (p rateLimits, own bool) {
	for _, m := range [2]struct {
		rate, burst Measure
		into        *rateLimit
	}{{SubmitRate, SubmitBurst, &p.submit}, {ModifyRate, ModifyBurst, &p.modify}} {
		*m.into = rateLimit{every: 1, early: math.MaxInt64 / 4}
		if rate, _, set := t.resolve(k, m.rate); set {
			*m.into, own = rateLimitOf(rate, wholeOr(t, k, m.burst)), true
		}
	}
	return p, own
}

// lossOf returns a pair of loss limits and whether both are set.
func lossOf(t limitTable, k Scope, reduce, shut Measure) (lossLimits, bool) {
	first, _, ok1 := t.resolve(k, reduce)
	last, _, ok2 := t.resolve(k, shut)
	return lossLimits{first, last}, ok1 && ok2
}

func wholeOr(t limitTable, k Scope, m Measure) int64 {
	v, _, ok := t.resolve(k, m)
	if !ok {
		return 0
	}
	n, _ := count(v)
	return n
}

// phaseMode returns the stricter of the account's and the firm's mode in the ledger, with its
// reason and scope.
func (h *Holder) phaseMode(l *ledger, account Scope) (Mode, Code, Scope) {
	if l.opened == 0 || l.opened != l.term {
		return Closed, CodeTermOpening, Firm
	}
	worst, scope := Open, Scope{}
	for _, k := range [2]Scope{Firm, account} {
		mode := Closed
		if p := l.phases[k]; p != nil {
			mode = p.mode
		}
		if mode.Severity() > worst.Severity() {
			worst, scope = mode, k
		}
	}
	if worst == Open {
		return Open, "", Scope{}
	}
	why := l.openingBlocker(scope, h.consent(scope))
	if why == "" {
		why = CodeTermOpening // ready, but the entry that opens it has not been applied yet
	}
	return worst, why, scope
}

func inQty(b bound[market.Notional]) bound[market.Qty] {
	return bound[market.Qty]{narrow(b.limit), narrow(b.allow), narrow(b.low), narrow(b.fast)}
}

// bound returns an account's bounds in one cell. It may use its granted and posted amounts less
// pending returns, up to the limit.
func (h *Holder) bound(p *plan, at int32, account string, back map[int32]market.Notional) bound[market.Notional] {
	c := p.cells[at]
	if c == nil {
		return boundOf(p.limits[at], market.Notional{}, market.Notional{})
	}
	own := c.part(account)
	allow := minusSigned(plus(own.granted, own.posted), back[at]).Min(c.limit)
	low := market.NotionalFromWords(math.MaxInt64, math.MaxUint64)
	if p.keys[at].scope.Account == All && allow.Cmp(c.limit) < 0 {
		low = minusSigned(allow, fraction(h.engine.cfg.Escrow.headroom(c.limit, c.free()), 5_000))
	}
	return boundOf(c.limit, allow, low)
}
