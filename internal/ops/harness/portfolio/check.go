package portfolio

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/ops/harness"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// Rule names a kind of violation. It is the Judge of a finding.
type Rule = string

// The rules that Run.Check applies.
const (
	RuleLimits    Rule = "limit breaches in any scope"
	RulePositions Rule = "wrong strategy positions"
	RuleLoss      Rule = "miscounted losses"
	RuleViews     Rule = "wrong positions or brackets seen by strategies"
	RuleCancels   Rule = "orders cancelled by a takeover"
	RuleKeys      Rule = "keys with several orders"
	RuleStops     Rule = "positions that lost their stop"
	RuleReopening Rule = "accounts that reopened late"
)

// Rules lists all rules.
var Rules = []Rule{RuleLimits, RulePositions, RuleViews, RuleLoss, RuleKeys, RuleStops, RuleCancels, RuleReopening}

// Run is a finished run. Its instruments must have a multiplier of 1 and no fees or splits. All
// times are on the exchange's clock.
type Run struct {
	// Ledger must end with the market at rest, so that its last marks are those that the nodes saw.
	Ledger   *ledger.Ledger
	Limits   []risk.Limit
	Accounts map[market.Account]Account
	// Start and End bound the time in which the accounts were meant to trade.
	Start, End time.Time
	// Reopen is how long an account may send no order in Symbol while no fault affects it.
	Reopen time.Duration
	// Grace is how long an account that trades may take to place a stop or to act on a loss limit.
	Grace time.Duration
}

// Account is what is known about an account besides the ledger.
type Account struct {
	Book   *harness.Book // of its last owner; nil if it has none
	Faults []Fault       // only those that may affect this account
	// Views holds what the account's strategies saw on any node, oldest first. It may be empty.
	Views []View
	// Rebuilt is when a node without a current copy first took the account over, or zero. From then on
	// the account's own limits, its total position and its stops are all that is promised. Only the
	// orders that Book.Origins lists count for a strategy.
	Rebuilt time.Time
}

// Fault is the period of a fault.
type Fault struct {
	From, To time.Time
	// Planned marks a trip or a clean shutdown, which cancels stops by design.
	Planned bool
	// KeepsOrders marks a fault that must not cancel any order, such as a takeover with a copy.
	KeepsOrders bool
}

// Result is the outcome of the checks.
type Result struct {
	Findings []ledger.Finding
	// Protected counts the stops that were at the exchange when a fault began. If there were none,
	// the run says little about RuleStops.
	Protected int
	// Resting counts the same for the orders that RuleCancels judges, and the faults that must keep them.
	Resting int
}

// Of returns the findings of one rule.
func (r Result) Of(rule Rule) []ledger.Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f ledger.Finding) bool { return f.Judge != rule })
}

// Check replays the ledger and applies every rule.
func (r *Run) Check() Result {
	c := newChecker(r)
	c.replay()
	for _, a := range c.accounts {
		c.checkReopening(a)
		if a.Book == nil {
			continue
		}
		c.checkGaps(a)
		c.checkViews(a)
		if !a.Rebuilt.IsZero() {
			c.checkTotals(a)
			continue
		}
		c.checkPositions(a)
		c.checkCountedLoss(a)
	}
	return c.Result
}

func (c *checker) find(rule Rule, line uint64, format string, args ...any) {
	c.Findings = append(c.Findings, ledger.Finding{Judge: rule, N: line, What: fmt.Sprintf(format, args...)})
}

// offset formats a time relative to the start of the run.
func (c *checker) offset(t time.Time) time.Duration { return t.Sub(c.Start).Round(time.Millisecond) }

// checkPositions compares the position of each strategy with the fills of its orders.
func (c *checker) checkPositions(a *account) {
	want := map[harness.Holding]market.Qty{}
	for h := range a.Book.Holdings {
		want[h] = 0
	}
	for _, p := range a.positions {
		want[p.Holding] = p.qty
	}
	for _, h := range slices.SortedFunc(maps.Keys(want), func(x, y harness.Holding) int {
		return cmp.Or(cmp.Compare(x.Strategy, y.Strategy), cmp.Compare(x.Symbol, y.Symbol))
	}) {
		switch got := a.Book.Holdings[h]; {
		case h.Strategy == "" && want[h] != 0:
			c.find(RulePositions, 0, "%s holds %v %s from orders of no strategy", a.name, want[h], h.Symbol)
		case got != want[h]:
			c.find(RulePositions, 0, "%s/%s/%s: the node has %v, the ledger %v", a.name, h.Strategy, h.Symbol, got, want[h])
		case a.Book.Costs != nil:
			c.checkCost(a, a.position(h))
		}
	}
}

// checkCost compares the average price and realised PnL of a position. If fills were inferred, their
// order is not known, which can move PnL between the two.
func (c *checker) checkCost(a *account, p *position) {
	got, want := a.Book.Costs[p.Holding], p.latest()
	if a.Book.Partial && math.Abs(got.Realised-value(p.qty, got.Avg)-want.cash()) <= 100*rounding || want.costs(got) {
		return
	}
	c.find(RulePositions, 0, "%s/%s/%s: the node has an average price of %v and a realised PnL of %.6f, the ledger %v",
		a.name, p.Strategy, p.Symbol, got.Avg, got.Realised, want)
}

// checkTotals compares the position of the whole account in each symbol.
func (c *checker) checkTotals(a *account) {
	more := map[market.Symbol]market.Qty{}
	for h, qty := range a.Book.Holdings {
		more[h.Symbol] += qty
	}
	for _, p := range a.positions {
		more[p.Symbol] -= p.qty
	}
	for _, symbol := range slices.Sorted(maps.Keys(more)) {
		if more[symbol] != 0 {
			c.find(RulePositions, 0, "%s/*/%s: the node's position differs from the ledger's by %v", a.name, symbol, more[symbol])
		}
	}
}

// checkReopening finds the pauses between an account's orders that no fault explains.
func (c *checker) checkReopening(a *account) {
	previous, end := c.Start, a.whileWhole(c.End)
	probe := a.position(harness.Holding{Strategy: Probe(a.name), Symbol: Symbol})
	if probe.qty == 0 && !a.reduced.IsZero() && a.reduced.Before(end) {
		end = a.reduced // the probe has nothing to offer in REDUCE_ONLY
	}
	for _, next := range append(slices.Clone(a.traded), c.End) {
		if next.After(end) {
			next = end
		}
		if longestCalm(previous, next, a.Faults) > c.Reopen {
			c.find(RuleReopening, 0, "%s sent no order from %v to %v, want one within %v of a fault's end", a.name, c.offset(previous), c.offset(next), c.Reopen)
		}
		previous = next
	}
}

// longestCalm returns the longest time between from and to that no fault interrupts. The faults
// must be sorted by their start.
func longestCalm(from, to time.Time, faults []Fault) (longest time.Duration) {
	for _, f := range faults {
		if f.To.After(from) && f.From.Before(to) {
			longest, from = max(longest, f.From.Sub(from)), f.To
		}
	}
	return max(longest, to.Sub(from))
}
