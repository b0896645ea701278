package twin

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// coverage counts what the runs have used. It is safe for concurrent use.
type coverage struct {
	mu     sync.Mutex
	counts map[string]count
}

type count struct{ used, effective int }

func (c *coverage) note(name string, effective bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil {
		c.counts = map[string]count{}
	}
	n := c.counts[name]
	n.used++
	if effective {
		n.effective++
	}
	c.counts[name] = n
}

// add counts a live run.
func (c *coverage) add(r *Run) {
	traded := false
	r.got.eachCall(func(name string, changed bool) {
		c.note(name, changed)
		traded = traded || changed
	})
	for _, t := range r.Troubles {
		c.note("trouble: "+string(t.Kind), slices.Contains(r.met, t.Kind))
	}
	for _, p := range r.Programs {
		c.note("family: "+p.Family, traded)
		c.note("form: "+string(p.Form), traded)
	}
	if r.hasSplit() {
		c.note("split: "+r.Split.ratio(), r.beforeSplit.Qty != 0)
		c.note("split: of a short position", r.beforeSplit.Qty < 0)
		c.note("split: with an open stop", slices.ContainsFunc(r.beforeSplit.orders, func(o Order) bool { return o.Level != 0 }))
		c.note("split: with a resting order", slices.ContainsFunc(r.beforeSplit.orders, func(o Order) bool { return o.Level == 0 }))
	}
	if len(r.handedOver) > 0 {
		c.note("seeds that needed an operator", true)
	}
	c.note(fmt.Sprintf("venue: %s, %d accounts, %d bars a day", r.Venue, len(r.venues()), r.PerDay), traded)
}

func (c *coverage) all() map[string]count {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.counts)
}

// String returns the table that DESIGN.md explains.
func (c *coverage) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%-44s %7s %12s\n", "", "used", "took effect")
	counts := c.all()
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(&text, "%-44s %7d %12d\n", name, counts[name].used, counts[name].effective)
	}
	return text.String()
}
