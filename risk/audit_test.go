package risk

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/failshut/failshut/market"
)

// Visits returns how often the holder has planned a cell or built its bounds.
func (h *Holder) Visits() (n int) {
	for _, p := range h.plans {
		n += p.visits
	}
	return n
}

// Audit compares what the holder keeps up to date incrementally with the same built from scratch.
func (h *Holder) Audit() error {
	l := h.engine.machine.ledger
	for _, name := range h.engine.accounts {
		g := h.engine.gates[name]
		kept, _ := h.planOf(l, name)
		h.publishView(l, kept)
		fresh := newPlan(g.layout, string(name))
		fresh.resolve(l)
		h.publishView(l, fresh)
		g.view.Store(kept.view)
		if !reflect.DeepEqual(kept.view, fresh.view) {
			return fmt.Errorf("account %s: the view differs from a new one", name)
		}
		if err := auditLeaves(l, g, kept); err != nil {
			return err
		}
		if err := g.AuditChildren(); err != nil {
			return err
		}
		if a := l.accounts[string(name)]; a == nil || a.matched == "" || kept.conditions != h.conditions(l, a) {
			continue // every cell becomes pending before the next sync
		}
		pending := slices.Collect(kept.pending.all())
		for i, key := range kept.keys {
			var s syncUp
			if slices.Contains(pending, int32(i)) {
				continue
			}
			if h.moveCell(l, kept, int32(i), &s); s.moves() > 0 || kept.idle[i] != 0 {
				return fmt.Errorf("account %s: %v is not pending, but needs %+v", name, key.row(), s)
			}
		}
	}
	return nil
}

// auditLeaves checks the terms that leaves share, and the usage summed over the exposed leaves only.
func auditLeaves(l *ledger, g *Gate, p *plan) error {
	use, limits := map[row]market.Notional{}, newLimitCache(l.table)
	for _, f := range *g.leaves.Load() {
		if got := p.view.terms[f.at]; f.entitled && *got != *limits.terms(f) {
			return fmt.Errorf("%s has terms %+v, want %+v", f.scope(5), got, limits.terms(f))
		}
		for _, k := range f.scopes() {
			for m, n := range map[Measure]market.Notional{
				MaxLongNotional: f.now.long.cost, MaxShortNotional: f.now.short.cost, MaxGross: plus(f.now.long.cost, f.now.short.cost),
				MaxLongQty: amount(f.now.long.qty), MaxShortQty: amount(f.now.short.qty),
			} {
				use[row{k, m}] = plus(use[row{k, m}], n)
			}
		}
	}
	for i, key := range p.keys {
		if p.use[i] != use[key.row()] || p.cells[i] != l.scopes.cell(key.row()) {
			return fmt.Errorf("%v: usage is %s, want %s, or the cell is stale", key.row(), p.use[i], use[key.row()])
		}
	}
	return nil
}

// AuditChildren compares the index of child orders with a scan of the live orders.
func (g *Gate) AuditChildren() error {
	scanned, indexed := map[*slot]parentKey{}, map[*slot]parentKey{}
	for _, n := range g.working {
		if s := &g.slots[n]; s.parent != (Cause{}) {
			scanned[s] = s.parentKey()
		}
	}
	for key, s := range g.children {
		if s == nil {
			return fmt.Errorf("parent %v is indexed without a child", key)
		}
		for prev := (*slot)(nil); s != nil; prev, s = s, s.nextSibling {
			if s.prevSibling != prev {
				return fmt.Errorf("order %s has the wrong previous sibling", s.id)
			}
			indexed[s] = key
		}
	}
	if !maps.Equal(scanned, indexed) {
		return fmt.Errorf("the index has the child orders %v, want %v", indexed, scanned)
	}
	return nil
}
