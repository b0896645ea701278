package simulator

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// Effects returns the traits that took effect in the run. A feature does if an order followed one of its
// requests, and a fault if it met a request, a fill or a process.
func (r *Record) Effects() (t Traits) {
	for _, c := range r.Calls {
		p := r.Programs[slices.IndexFunc(r.Programs, func(p Program) bool { return p.Name == c.Strategy })]
		for _, q := range c.Requests {
			if !c.Warmup && r.orderFollows(q.Symbol, c.At) {
				t |= r.venueTraits() | q.Rule.traits() | p.traits()&(SlowHandlers|ShortPositions|LongShort)
			}
			for _, x := range r.restrictionsOf(q.Symbol) {
				if !c.Warmup && x.inForce(c.At) {
					t |= x.Kind.trait()
				}
			}
			if !c.Warmup && q.Rule.Do.movesStops() && r.stopFollows(q) {
				t |= q.Rule.traits() & (nightMoves | DayStopMoves | StopReplaces)
			}
			if !c.Warmup && !r.isOpen(c.At) {
				t |= Nights
			}
		}
	}
	for _, x := range r.Troubles {
		if r.tookEffect(x) {
			t |= r.traitsOf(x.Fault)
		}
	}
	if r.has(CoinFees) && slices.ContainsFunc(r.Books[:], func(b book) bool { return len(b.Fills) > 0 }) {
		t |= CoinFees
	}
	return t
}

func (r *Record) orderFollows(symbol int, at time.Duration) bool {
	return slices.ContainsFunc(r.Books[symbol].Orders, func(o order) bool { return o.Sent >= at && o.Sent <= at+inFlight })
}

// stopFollows reports whether the venue got the stop of q, which may have waited for the open.
func (r *Record) stopFollows(q request) bool {
	return q.Stop > 0 && slices.ContainsFunc(r.Books[q.Symbol].Orders, func(o order) bool { return r.Level.fits(q.Stop, o.Stop) })
}

func (r *Record) tookEffect(x trouble) bool {
	if x.Incident != NoIncident { // it must have met a position, and a loss limit must have been exceeded
		held := slices.ContainsFunc(r.Books[:], func(b book) bool { return slices.Max(b.positions(x.Begin-1, x.End)) > 0 })
		return x.Hits > 0 && x.Err == nil && held && (x.Incident != LossLimit || r.lossMetPosition())
	}
	if x.Kind.Has(redeploys) { // it must have met a position
		return r.view(r.End).Deployed && slices.ContainsFunc(r.Programs[0].Symbols, func(symbol int) bool {
			return r.Books[symbol].holds(r.deployedAt())
		})
	}
	switch x.Kind {
	case Bursts:
		return slices.ContainsFunc(r.Calls, func(c call) bool { return c.Trigger == OnTrade && c.Event >= x.Begin && c.Event < x.End })
	case PartialFills:
		return slices.ContainsFunc(r.Books[:], func(b book) bool {
			return slices.ContainsFunc(b.Fills, func(f fill) bool { return f.At >= x.Begin && f.Qty == largestPart })
		})
	case Failovers: // another member must have run the strategies meanwhile
		return x.Hits > 0 && slices.ContainsFunc(r.Starts, func(s start) bool {
			return s.At > x.FirstHit && !r.view(s.At).AllUp && r.view(s.At+time.Second).Owned
		})
	default:
		return x.Hits > 0
	}
}

// accountEffects returns the features of a used account, and whether each took effect. One does if a program
// has traded beside it. A maintenance must have met a start, and a withdrawal a stop.
func (r *Record) accountEffects() map[string]bool {
	effects := map[string]bool{}
	for _, name := range r.Account.features() {
		effects[name] = slices.ContainsFunc(r.Books[:], func(b book) bool { return len(b.Fills) > 0 })
	}
	for _, t := range r.Troubles {
		switch {
		case t.Incident == Withdrawal:
			effects["withdrawal beside a stop"] = slices.ContainsFunc(r.Books[r.Programs[0].Symbols[0]].Orders, func(o order) bool {
				return o.Stop > 0 && o.Begin < t.Declared && o.End > t.Begin
			})
		case t.Incident == Maintenance && t.At == 0:
			effects["first start in maintenance"] = t.Hits > 0
		case t.Incident == Maintenance:
			name := "restart in maintenance"
			if r.Account.OmitsTerms {
				name += ", from saved terms"
			}
			effects[name] = slices.ContainsFunc(r.Troubles, func(x trouble) bool {
				return x.Kind.Has(processFaults) && x.Hits > 0 && x.End > t.Begin && x.End < t.End
			})
		}
	}
	return effects
}

// Coverage counts in how many runs each trait occurred and took effect. The zero value is empty.
type Coverage struct {
	Runs                int
	generated, effected map[Traits]int
	incidents           [incidentCount]struct{ generated, effected int }
	accounts            map[string]struct{ generated, effected int } // see accountEffects
}

// Add counts a run.
func (c *Coverage) Add(r *Record) {
	if c.Runs == 0 {
		c.generated = map[Traits]int{}
		c.effected = map[Traits]int{}
		c.accounts = map[string]struct{ generated, effected int }{}
	}
	c.Runs++
	for _, t := range r.Troubles {
		c.incidents[t.Incident].generated++
		if r.tookEffect(t) {
			c.incidents[t.Incident].effected++
		}
	}
	for row, effective := range r.accountEffects() {
		counts := c.accounts[row]
		counts.generated++
		if effective {
			counts.effected++
		}
		c.accounts[row] = counts
	}
	for t := range r.Traits().All() {
		c.generated[t]++
	}
	for t := range (r.Effects() & r.Traits()).All() {
		c.effected[t]++
	}
}

// Idle returns the traits that never took effect, although no known fault excludes them by themselves.
func (c *Coverage) Idle(known []KnownFault) (idle Traits) {
	for t := range allTraits.All() {
		if c.effected[t] == 0 && !slices.ContainsFunc(known, func(k KnownFault) bool { return k.Incident == NoIncident && k.metBy(t) }) {
			idle |= t
		}
	}
	return idle
}

// IdleIncidents returns those that never took effect.
func (c *Coverage) IdleIncidents() (idle []Incident) {
	for x := NoIncident + 1; x < incidentCount; x++ {
		if c.incidents[x].effected == 0 {
			idle = append(idle, x)
		}
	}
	return idle
}

// String returns the counts as a table.
func (c *Coverage) String() string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(w, "of %d seeds\tgenerated\ttook effect\n", c.Runs) // a strings.Builder cannot fail
	for t := range allTraits.All() {
		_, _ = fmt.Fprintf(w, "%s\t%d\t%d\n", t, c.generated[t], c.effected[t])
	}
	for x := NoIncident + 1; x < incidentCount; x++ {
		_, _ = fmt.Fprintf(w, "%s\t%d\t%d\n", x, c.incidents[x].generated, c.incidents[x].effected)
	}
	for _, row := range slices.Sorted(maps.Keys(c.accounts)) {
		_, _ = fmt.Fprintf(w, "%s\t%d\t%d\n", row, c.accounts[row].generated, c.accounts[row].effected)
	}
	_ = w.Flush()
	return text.String()
}
