package risk

import (
	"time"

	"github.com/failshut/failshut/market"
)

// parentKey identifies a parent order. A Cause alone does not, because strategies that react to the
// same event derive the same one.
type parentKey struct {
	strategy string
	cause    Cause
}

// parentKey returns the key of the order's parent.
func (s *slot) parentKey() parentKey { return parentKey{s.leaf.strategy, s.parent} }

// parentOrder tracks the total executed quantity of a parent's child orders.
type parentOrder struct {
	done market.Qty
	at   int64 // when the latest child was permitted; 0 if none since startup
}

// parentRetention is the minimum time that a parent with fills is tracked after its last child.
// Parents are pruned only when the table is full.
const parentRetention = int64(24 * time.Hour)

// checkParent refuses a child order if the executed and open quantity of all children would exceed
// the parent's quantity.
func (g *Gate) checkParent(l *leaf, in *Intent, now int64) error {
	if in.Whole <= 0 {
		return Refusal{Code: CodeInvalid, Value: "parent order quantity " + in.Whole.String()}
	}
	key := parentKey{in.Strategy, in.Parent}
	f, known := g.parents[key]
	if !known && len(g.parents) >= len(g.slots) && !g.pruneParents(now) {
		return Refusal{Code: CodeOverParent, Scope: l.scope(strategyScope), Value: "too many parent orders"}
	}
	sum, err := f.done, error(nil)
	for s := g.children[key]; s != nil && err == nil; s = s.nextSibling {
		if s.id != in.Amends.Order {
			sum, err = sum.Add(s.leaves)
		}
	}
	if err == nil {
		sum, err = sum.Add(in.Qty - in.Amends.Done)
	}
	if err != nil || sum > in.Whole {
		return Refusal{Code: CodeOverParent, Scope: l.scope(strategyScope), Value: sum.String(), Limit: in.Whole.String()}
	}
	return nil
}

// addChild adds s to the live orders of its parent.
func (g *Gate) addChild(s *slot) {
	key := s.parentKey()
	if s.prevSibling, s.nextSibling = nil, g.children[key]; s.nextSibling != nil {
		s.nextSibling.prevSibling = s
	}
	g.children[key] = s
}

// removeChild undoes addChild.
func (g *Gate) removeChild(s *slot) {
	switch {
	case s.prevSibling != nil:
		s.prevSibling.nextSibling = s.nextSibling
	case s.nextSibling != nil:
		g.children[s.parentKey()] = s.nextSibling
	default:
		delete(g.children, s.parentKey())
	}
	if s.nextSibling != nil {
		s.nextSibling.prevSibling = s.prevSibling
	}
}

// touchParent records when a parent's latest child order was permitted.
func (g *Gate) touchParent(of parentKey, now int64) {
	f := g.parents[of]
	f.at = now
	g.parents[of] = f
}

// pruneParents removes inactive parents and reports whether there is room for another.
func (g *Gate) pruneParents(now int64) bool {
	for c, f := range g.parents {
		switch {
		case g.children[c] != nil:
		case f.done == 0:
			delete(g.parents, c)
		case f.at == 0: // restored from the journal; start its retention period now
			f.at = now
			g.parents[c] = f
		case now-f.at >= parentRetention:
			delete(g.parents, c)
		}
	}
	return len(g.parents) < len(g.slots)
}

// addParentFill adds a child's fill, or a negative bust, to its parent's executed quantity.
func (g *Gate) addParentFill(of parentKey, by market.Qty) {
	if of.cause == (Cause{}) || by == 0 {
		return
	}
	f := g.parents[of]
	if sum, err := f.done.Add(by); err == nil {
		f.done = max(0, sum)
	}
	g.parents[of] = f
}
