package simulator

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/ops/slo"
)

// Needs returns why the run has ended in need of an operator, in alphabetical order. A run can need
// one and still pass, if the cause pages.
func (r *Record) Needs() (reasons []string) {
	j := &judge{Record: r}
	j.collectDecisions()
	last := r.view(r.End)
	for _, p := range r.Programs {
		for _, symbol := range p.Symbols {
			reasons = append(reasons, j.needsIn(p, symbol)...)
		}
	}
	for _, a := range last.Alerts {
		if reason := needOf(a); reason != "" {
			reasons = append(reasons, reason)
		}
	}
	if len(reasons) == 0 { // otherwise the run has not waited for the pages about past events to end
		for _, a := range last.Alerts {
			if a.Pages() && slices.Contains(last.stale(), a.Name) {
				reasons = append(reasons, a.Name)
			}
		}
	}
	slices.Sort(reasons)
	return slices.Compact(reasons)
}

// needsIn returns the reasons that the orders and the position in a symbol give.
func (j *judge) needsIn(p Program, symbol int) (reasons []string) {
	b := &j.Books[symbol]
	for _, o := range j.view(j.End).Unknown {
		switch {
		case !b.has(o.Symbol, o.ID):
		case o.Stop:
			reasons = append(reasons, "UNKNOWN order", "UNKNOWN stop")
		case o.Side == b.exit():
			reasons = append(reasons, "UNKNOWN order", "UNKNOWN exit")
		default:
			reasons = append(reasons, "UNKNOWN order", "UNKNOWN entry")
		}
	}
	if b.position(j.End) < 0 {
		reasons = append(reasons, "reversed position")
	}
	if p.protects() && j.unprotected(symbol, j.End) {
		reasons = append(reasons, needsStop)
	}
	all := j.orders(symbol)
	if _, owed := j.owedOrder(all, j.End); owed || j.owesTarget(all, j.End) && !j.orphaned(symbol, j.End) {
		reasons = append(reasons, "incomplete exit")
	}
	return reasons
}

const needsStop = "unprotected position"

// needOf returns the reason that an alert gives, or "" if it can end without an operator.
func needOf(a slo.Alert) string {
	switch a.Name {
	case alertUnprotected:
		return needsStop
	case alertTripped:
		return "kill switch"
	case alertRemoved:
		return "position without a strategy"
	}
	return ""
}

// NeedsReport collects the seeds that ended in need of an operator. The zero value is empty.
type NeedsReport struct {
	byVenue map[Traits]*venueNeeds
}

type venueNeeds struct {
	runs     int
	seeds    []uint64
	byReason map[string][]uint64
}

// Add counts a run.
func (n *NeedsReport) Add(r *Record) {
	if n.byVenue == nil {
		n.byVenue = map[Traits]*venueNeeds{}
	}
	if n.byVenue[r.Venue] == nil {
		n.byVenue[r.Venue] = &venueNeeds{byReason: map[string][]uint64{}}
	}
	v, reasons := n.byVenue[r.Venue], r.Needs()
	v.runs++
	if len(reasons) > 0 {
		v.seeds = append(v.seeds, r.Seed)
	}
	for _, reason := range reasons {
		v.byReason[reason] = append(v.byReason[reason], r.Seed)
	}
}

// String returns a line for each venue, and below it the count and the seeds of each reason.
func (n *NeedsReport) String() string {
	var text strings.Builder
	for _, venue := range slices.Sorted(maps.Keys(n.byVenue)) {
		v := n.byVenue[venue]
		fmt.Fprintf(&text, "%d of %d %s runs ended in need of an operator\n", len(v.seeds), v.runs, venue)
		for _, reason := range slices.Sorted(maps.Keys(v.byReason)) {
			seeds := slices.Sorted(slices.Values(v.byReason[reason]))
			fmt.Fprintf(&text, "  %s: %d, seeds %v\n", reason, len(seeds), seeds)
		}
	}
	return text.String()
}
