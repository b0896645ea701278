package simulator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/node/redeploy"
)

// resumesIn is how long an account may pause after a drain has begun, or after a member's start.
const resumesIn = 10 * time.Second

// checkPlans holds each step of a deploy to its plans: if the strict checks pass, it causes no order,
// cancel, loss of state or pause that they did not name. What they call kept is kept in any case.
func (j *judge) checkPlans() {
	for n, s := range j.Steps {
		until := s.Started + recovery
		if n+1 < len(j.Steps) {
			until = j.Steps[n+1].At - j.Steps[n+1].Failed
		}
		for _, symbol := range j.symbols() {
			j.checkCancelsPlanned(s, symbol, until)
			j.checkOrdersPlanned(s, symbol, until)
		}
		j.checkStatePlanned(n, until)
		for _, e := range j.edits() {
			if refused, checked := s.Refused[e.set]; checked && !refused && j.mustKnowPosition(s.At) {
				j.fail("harmful change passes", s.At, 0, "the strict check accepts %s", e.set)
			}
		}
	}
	if slices.ContainsFunc(j.Steps, j.promises) {
		j.checkPauses()
	}
}

// followsGuide reports whether the operator drains each member of a cluster, as the plans assume.
func (s Scenario) followsGuide() bool { return !s.clustered() || s.has(Drains) }

// promises reports whether the promise applies to a step.
func (r *Record) promises(s plannedStep) bool { return r.followsGuide() && s.passes() }

// mustKnowPosition reports whether every member must know of a position in the first symbol at a time.
func (j *judge) mustKnowPosition(at time.Duration) bool {
	return j.Programs[0].Symbols[0] == 0 && !j.Books[0].wasFlat(at-commitLag/4, at) && !j.otherTrouble(at, at)
}

// undisturbed reports whether only the deploy can have changed the orders in the listing of a symbol
// in a period, or shortly before it.
func (j *judge) undisturbed(symbol int, from, to time.Duration) bool {
	if j.otherTrouble(from, to) || j.openTime(from-promptly, to+time.Second) < to-from+promptly || !j.isOpen(to) {
		return false
	}
	from -= inFlight
	return !slices.ContainsFunc(j.sharers(symbol), func(sharer int) bool {
		b := &j.Books[sharer]
		_, best := j.marks(sharer, from, to)
		acts := func(d decision) bool { // a slow handler cancels before it returns
			return j.Calls[d.Call].Began <= to && (d.At >= from || b.profits(best, d.Profit))
		}
		return slices.ContainsFunc(j.requests[sharer], acts) || len(b.positions(from, to)) > 1 ||
			j.stopPrevented(sharer, from) || j.stopPrevented(sharer, to) || j.exitPrevented(sharer, from)
	})
}

// rests reports whether o is a stop, or has the limit of a request. The node itself ends any other order.
func (j *judge) rests(symbol int, o order) bool {
	return o.Stop > 0 || slices.ContainsFunc(j.requests[symbol], func(d decision) bool {
		return d.Limit > 0 && j.Level.fits(d.Limit, o.Limit) && j.Books[symbol].sideOf(d.Rule.Do) == o.Side
	})
}

// trails reports whether a trailing stop is tightened at a time.
func (j *judge) trails(symbol int, at time.Duration) bool {
	b := &j.Books[symbol]
	near := func(t time.Duration) bool { return (t - at).Abs() <= inFlight }
	return j.programOf(symbol).Rules[0].Trail > 0 && slices.ContainsFunc(b.Orders, func(old order) bool {
		return old.Stop > 0 && near(old.End) && slices.ContainsFunc(b.Orders, func(o order) bool {
			return o.Side == old.Side && near(o.Sent) && (o.Stop == 0 || b.gain(old.Stop, o.Stop) > 0)
		})
	})
}

// plannedCancel returns the line of the plan for an order with the side and price of o.
func (j *judge) plannedCancel(s plannedStep, symbol int, o order) (redeploy.Cancel, bool) {
	terms := fmt.Sprintf(" %s limit %s ", j.Books[symbol].Symbol, o.Limit)
	if o.Stop > 0 {
		terms = fmt.Sprintf(" %s stop %s ", j.Books[symbol].Symbol, o.Stop)
	}
	for _, c := range s.Plans[0].Cancels {
		if j.programOf(symbol).isNamed(c.Strategy) && strings.HasPrefix(c.Order, o.Side.String()) && strings.Contains(c.Order+" ", terms) {
			return c, true
		}
	}
	return redeploy.Cancel{}, false
}

// checkCancelsPlanned requires that each order which rests at the time of the plan stays, or is named.
func (j *judge) checkCancelsPlanned(s plannedStep, symbol int, until time.Duration) {
	stopsKept := s.says(func(r redeploy.Row) bool {
		return j.programOf(symbol).isNamed(r.Strategy) && strings.HasPrefix(r.Stops, "kept")
	})
	for _, o := range j.Books[symbol].Orders {
		cancelled := o.Begin < s.At && o.End >= s.At && o.End < until && o.Filled < o.Qty
		vouched := j.promises(s) || stopsKept && o.Stop > 0
		if !cancelled || !vouched || !j.rests(symbol, o) || j.expiresAt(symbol, o.End) || j.trails(symbol, o.End) {
			continue
		}
		// A request or a fill that the plan has seen excuses nothing that it should have foreseen.
		if _, named := j.plannedCancel(s, symbol, o); !named && j.undisturbed(symbol, max(s.At, o.Begin+inFlight+1), o.End) {
			j.fail("cancel not in the plan", o.End, symbol, "order %s has ended after the step of %s", o.ID, s.Member)
		}
	}
}

// checkOrdersPlanned requires that a step places no stop or resting order, except those that the plan
// restores and stops that are missing. Other orders need a request at any time.
func (j *judge) checkOrdersPlanned(s plannedStep, symbol int, until time.Duration) {
	for _, o := range j.Books[symbol].Orders {
		if !j.promises(s) || o.Sent < s.At || o.Sent >= until || !j.rests(symbol, o) || j.trails(symbol, o.Sent) {
			continue
		}
		c, _ := j.plannedCancel(s, symbol, o)
		missing := o.Stop > 0 && j.unprotected(symbol, s.At-1)
		if !c.Restored && !missing && j.undisturbed(symbol, s.At, o.Sent) {
			j.fail("order not in the plan", o.Sent, symbol, "order %s follows the step of %s", o.ID, s.Member)
		}
	}
}

// checkStatePlanned requires that a strategy whose state the step with an index calls kept starts with
// it, including its last entry. In a cluster, a loss that an earlier step has named can happen now.
func (j *judge) checkStatePlanned(n int, until time.Duration) {
	s, named := j.Steps[n], j.Steps[n:n+1]
	if j.clustered() {
		named = j.Steps[:n+1]
	}
	for _, p := range append(slices.Clone(j.Programs), Program{Name: bystanderName, Saved: true}) {
		kept := func(r redeploy.Row) bool { return p.isNamed(r.Strategy) && r.State == redeploy.Kept }
		other := func(r redeploy.Row) bool { return p.isNamed(r.Strategy) && r.State != redeploy.Kept }
		if !p.Saved || !s.says(kept) || slices.ContainsFunc(named, func(x plannedStep) bool { return x.says(other) }) {
			continue
		}
		for _, begun := range j.Starts {
			if begun.Strategy == p.Name && begun.At >= s.At && begun.At < until && (!begun.Restored || j.forgetsEntry(p, begun)) {
				j.fail("state loss not in the plan", begun.At, noSymbol, "%s starts without its latest state", p.Name)
			}
		}
	}
}

// forgetsEntry reports whether a program starts with a state from before an entry that was committed.
func (j *judge) forgetsEntry(p Program, s start) bool {
	return slices.ContainsFunc(p.Symbols, func(symbol int) bool {
		return slices.ContainsFunc(j.requests[symbol], func(d decision) bool {
			saved := d.Rule.Do.enters() && !d.Missed && !d.Uncertain && j.Calls[d.Call].Symbol == symbol && !j.takenOver(d.At, s.At)
			return saved && d.At < s.At && d.Event > s.Entered[symbol] && j.orderFollows(symbol, d.At)
		})
	})
}

// checkPauses applies the oracles of progress again. The deploy now excuses only its named pauses, and
// not its whole length and a recovery.
func (j *judge) checkPauses() {
	strict := *j
	strict.byPlan = true
	strict.found = nil
	for _, symbol := range j.symbols() {
		strict.checkEntriesComplete(symbol)
		strict.checkPlainOrders(symbol)
		strict.checkReductions(symbol)
		strict.checkTakeProfits(symbol)
		strict.checkProtection(symbol)
	}
	strict.checkGateOpen()
	for _, v := range strict.found {
		if !slices.ContainsFunc(j.found, func(x Violation) bool { return x.Kind == v.Kind }) {
			j.fail("pause not in the plan", v.At, v.Symbol, "%s: %s", v.Kind, v.Detail)
		}
	}
}

// checkGateOpen finds a pause during which no program happens to make a request.
func (j *judge) checkGateOpen() {
	t, _ := j.redeploy()
	at, failed := j.lasting(settleFor, func(at time.Duration) bool {
		v := j.view(at)
		return at >= t.Begin && at < t.End+recovery && j.healthy(at) && (!v.Owned || v.Paused != "")
	})
	if failed && j.view(t.Begin-1).Paused == "" {
		j.fail("account not trading", at, noSymbol, "it has an owner: %t; its gate: %q", j.view(at).Owned, j.view(at).Paused)
	}
}

// pausePlanned reports whether the plans allow a pause in a period. A single node pauses while it is
// down, and a cluster during each drain. A step with a warning excuses the rest of the deploy.
func (j *judge) pausePlanned(from, to time.Duration) bool {
	return slices.ContainsFunc(j.Steps, func(s plannedStep) bool {
		switch {
		case to < s.At-s.Failed:
			return false
		case !j.promises(s):
			return true
		case j.clustered() && to < s.Started:
			return from < s.At+resumesIn
		}
		return from < s.Started+resumesIn
	})
}
