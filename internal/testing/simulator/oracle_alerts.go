package simulator

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/ops/slo"
	"github.com/failshut/failshut/strategy"
)

const (
	// pageWithin is how long a fault may last before it pages.
	pageWithin = time.Minute

	alertOverloaded = "FailshutStrategyOverloaded"
	alertExit       = "FailshutExitUnreached"
	alertWaiting    = "FailshutExitWaiting"
	alertHedge      = "FailshutHedgeUnreached"

	// alertStays is the kind of violation that more time can end.
	alertStays = "alert stays"
)

// causeWords holds the words, one of which a page must use to name a fault.
var causeWords = map[Traits][]string{RefusedKey: {"key"}, Ban: {"ban", "rate limit"}, MissingBars: {"bars"}}

// incidentWords is causeWords for incidents.
var incidentWords = map[Incident][]string{
	LostConnection: {"session"}, LostFeed: {"feed", "book"}, RaftStall: {"quorum", "leader"}, KillSwitch: {"kill switch"},
	ReadOnlyKey: {"key"}, Maintenance: {"session"},
}

// watched reports whether a node can page for the account at a time.
func (j *judge) watched(at time.Duration) bool { return j.isOpen(at) && j.view(at).Owned }

// checkCausesPage requires that a lasting condition of the account or feed pages under its own name. Other
// faults must page through what they do to stops and exits.
func (j *judge) checkCausesPage() {
	for _, t := range j.Troubles {
		words := slices.Concat(causeWords[t.Kind], incidentWords[t.Incident])
		if len(words) == 0 || t.Hits == 0 || t.Err != nil {
			continue
		}
		at, failed := j.lasting(pageWithin, func(at time.Duration) bool {
			// A node that logs on while its key is refused cannot see a ban behind that.
			hidden := t.Kind == Ban && j.view(at).pages(causeWords[RefusedKey]...) && j.startsBetween(t.FirstHit, at)
			hidden = hidden || t.Kind == MissingBars && j.allStopped(at) // a stopped strategy loads no bars
			return at >= t.FirstHit && at < t.End && j.watched(at) && !hidden && !j.view(at).pages(words...)
		})
		if failed {
			j.fail("no page for "+t.name(), at, noSymbol, "it has had an effect since %s", clock(t.FirstHit))
		}
	}
}

// allStopped reports whether an operator's command keeps every strategy stopped at a time.
func (j *judge) allStopped(at time.Duration) bool {
	return slices.ContainsFunc(j.Troubles, func(t trouble) bool {
		stopsAll := t.Incident == Flatten || t.Incident == StopStrategy && len(j.Programs) == 1
		return stopsAll && t.Hits > 0 && at >= t.Begin && at < t.End
	})
}

// startsBetween reports whether the strategies start in a period, as they do in a new process.
func (j *judge) startsBetween(from, to time.Duration) bool {
	return slices.ContainsFunc(j.Starts, func(s start) bool { return s.At > from && s.At <= to })
}

// checkUnknownPages requires a page for each order that is UNKNOWN at the end. A page that names
// another instrument does not count.
func (j *judge) checkUnknownPages() {
	last := j.view(j.End)
	for _, o := range last.Unknown {
		names := func(a slo.Alert) bool {
			instrument := a.Labels["instrument"]
			return a.Name == alertUnknown && a.Pages() && (instrument == "" || strings.HasPrefix(instrument, string(o.Symbol)))
		}
		if !slices.ContainsFunc(last.Alerts, names) {
			j.fail("no page for an UNKNOWN order", j.End, noSymbol, "%s in %s", o.ID, o.Symbol)
		}
	}
}

// checkOverloadAlerts requires an alert that names a strategy that is far behind, and none for a strategy
// whose handlers take no time.
func (j *judge) checkOverloadAlerts() {
	for _, v := range j.Views {
		for _, p := range j.Programs {
			blamed := func(a slo.Alert) bool {
				return a.Name == alertOverloaded && strings.HasPrefix(a.Labels["strategy"], p.Name)
			}
			if p.Slow == 0 && slices.ContainsFunc(v.Alerts, blamed) {
				j.fail("false page", v.At, noSymbol, "%s fires, but %s is not slow", alertOverloaded, p.Name)
			}
		}
	}
	firstTrade := map[int]time.Duration{} // by run; a replayed trade has waited for past bars until then
	for _, c := range j.Calls {
		if c.Trigger != OnTrade {
			continue
		}
		firstTrade[c.Run] = cmp.Or(firstTrade[c.Run], c.Began)
		lag := c.Began - c.Event
		if c.Warmup {
			lag = c.Began - max(c.Event, firstTrade[c.Run])
		}
		if lag <= pageWithin {
			continue
		}
		if !j.alertNamed(c.Strategy, c.At-pageWithin, c.At) { // the lag may date from a fault with its own page
			j.fail("no alert for overload", c.At, c.Symbol, "%s is %v behind", c.Strategy, lag.Round(time.Second))
		}
	}
}

// alertNamed reports whether an alert has named a strategy between two times.
func (j *judge) alertNamed(strategy string, from, to time.Duration) bool {
	for at := to; at >= from; at -= time.Second {
		if slices.ContainsFunc(j.view(at).Alerts, func(a slo.Alert) bool { return strings.Contains(a.Summary, strategy) }) {
			return true
		}
	}
	return false
}

// checkRunning requires that a program restarts only in trouble, and gets the market's trades at the end.
func (j *judge) checkRunning(p Program) {
	for _, s := range j.Starts {
		if s.Strategy == p.Name && !j.troubled(s.At, s.At) {
			j.fail("restart without a cause", s.At, p.Symbols[0], "%s started again", p.Name)
		}
	}
	if p.Name == j.Programs[0].Name && j.has(RemovedStrategy) && j.view(j.End).Deployed {
		return
	}
	var last time.Duration
	for _, c := range j.Calls {
		if c.Strategy == p.Name && c.Trigger == OnTrade {
			last = c.Event
		}
	}
	if j.openTime(last, j.End) > dueWithin {
		j.fail("strategy not running", j.End, p.Symbols[0], "the last trade that %s handled is from %s", p.Name, clock(last))
	}
}

// checkHealed requires that the run ends without retries and alerts. An order that Alpaca never
// received can stay UNKNOWN until an operator resolves it.
func (j *judge) checkHealed() {
	last := j.view(j.End)
	for _, o := range last.Unknown {
		received := slices.ContainsFunc(j.Books[:], func(b book) bool {
			return slices.ContainsFunc(b.Orders, func(x order) bool { return x.ID == o.ID })
		})
		if received || j.Venue != Alpaca {
			j.fail("order stays UNKNOWN", j.End, noSymbol, "%s; the venue has it: %t", o.ID, received)
		}
	}
	if stale := j.uncaused(last); len(stale) > 0 {
		j.fail(alertStays, j.End, noSymbol, "%s", strings.Join(stale, ", "))
	}
	for _, symbol := range j.symbols() {
		prevented := j.Books[symbol].holds(j.End) && j.stopPrevented(symbol, j.End)
		if n := j.attemptsSince(symbol, j.End-dueWithin); n > 2 && !prevented && !j.listingAwaitsOperator(symbol, j.End) {
			j.fail("retries go on", j.End, symbol, "%d orders failed in the last %v", n, dueWithin)
		}
	}
}

// uncaused returns the alerts of a view that have no cause at the end of the run.
func (j *judge) uncaused(last view) []string {
	last.Alerts = slices.DeleteFunc(slices.Clone(last.Alerts), func(a slo.Alert) bool {
		return j.hasLastingCause(a) || j.reportsRestriction(a) || j.reportsUnknown(a)
	})
	return slices.DeleteFunc(last.stale(), func(name string) bool {
		return name == alertHedge && slices.ContainsFunc(j.symbols(), func(symbol int) bool {
			return j.staysUnbalanced(symbol) || j.orphaned(symbol, j.End) // no code is left to balance it
		})
	})
}

// hasLastingCause reports whether a is a page for a position whose trouble needs an operator: a plain
// exit has ended or exceeds the order limit, a timer may have lost it, a stop does not fill, the venue
// has no room for one, an operator has cancelled that, or a takeover has lost it.
func (j *judge) hasLastingCause(a slo.Alert) bool {
	return slices.ContainsFunc(j.symbols(), func(symbol int) bool {
		if !j.names(a, symbol) {
			return false
		}
		if a.Name == alertUnprotected {
			return j.owesStop(symbol, j.End) && j.hasMostStops(symbol, j.End) || j.passedStops(symbol, j.End) > 0 ||
				j.unprotected(symbol, j.End) && j.stopCancelledByOperator(symbol, j.End)+j.stopsLostInTakeover(symbol, j.End) > 0
		}
		if a.Name == alertExit && (j.awaitsLostTimer(symbol) || j.failedAfterCommand(symbol) || j.failedBeforeRemoval(symbol)) {
			return true
		}
		_, owed := j.owedOrder(j.orders(symbol), j.End)
		return owed && (a.Name == alertExit || j.OrderLimit > 0 && slices.Contains(exitAlerts, a.Name))
	})
}

// failedAfterCommand reports whether the last request in a symbol is a plain exit that was under way at an
// operator's command, and whose rejection or cancel has reached the strategy only at its next start. The
// command could not end a page that had yet to begin.
func (j *judge) failedAfterCommand(symbol int) bool {
	all, b := j.orders(symbol), &j.Books[symbol]
	if len(all) == 0 || !b.holds(j.End) {
		return false
	}
	d := all[len(all)-1]
	return d.Rule.Do.exits() && !d.Rule.Do.stands() && j.endedByOperator(d, j.End) && !b.reduced(d.At, j.End) &&
		slices.ContainsFunc(j.Notices, func(n notice) bool {
			ended := n.Kind == "rejected" || n.Kind == "cancelled" && j.startsBetween(n.At-promptly, n.At)
			return n.Symbol == symbol && n.Decision == d.Decision && ended && j.startsBetween(d.At, n.At)
		})
}

// failedBeforeRemoval reports whether the position at the end has lost its strategy, which owed a plain
// exit at that time. A removal is none of the things that end the page for a failed exit.
func (j *judge) failedBeforeRemoval(symbol int) bool {
	if !j.orphaned(symbol, j.End) {
		return false
	}
	_, owed := j.owedOrder(j.orders(symbol), j.leftovers[symbol].from-1)
	return owed
}

// staysUnbalanced reports whether the entry of a Rebalance has lapsed as late, and no later target has
// replaced it. Its page then still has a cause.
func (j *judge) staysUnbalanced(symbol int) bool {
	lapsed, rebalanced := time.Duration(-1), false
	for _, n := range j.Notices {
		if n.Symbol == symbol && n.Kind == strategy.KindLapsed && n.Reason == "late" {
			lapsed = n.At
		}
	}
	for _, c := range j.Calls {
		for _, r := range c.Requests {
			switch do := r.Rule.Do; {
			case r.Symbol != symbol:
			case c.Began <= lapsed:
				rebalanced = rebalanced || do == EnterRebalance
			case !c.Warmup && do.stands():
				return false
			}
		}
	}
	return rebalanced
}

// attemptsSince counts the orders that the node refused or that the venue rejected or left
// unfilled. A new name's entry is rightly refused while the old name's position is open, and
// any entry beside another program's stop or exit.
func (j *judge) attemptsSince(symbol int, from time.Duration) (n int) {
	b := &j.Books[symbol]
	for _, x := range j.Notices {
		blocked := x.Reason == "REDUCE_ONLY" && j.hasHeir() && x.At < j.leftovers[symbol].to+promptly
		blocked = blocked || x.Reason == "RATE" && x.Side == b.entry() && j.endsAtDailyLimit()
		if x.Symbol != symbol || x.At < from || blocked || x.Kind != strategy.KindRefused && x.Kind != "unsent" {
			continue
		}
		if x.Side != b.entry() || !j.isOpposed(decision{request: request{Symbol: symbol}, At: x.At}, x.At) {
			n++
		}
	}
	for _, a := range j.Arrivals {
		if !b.has(a.Symbol, a.ClientID) || a.At < from {
			continue
		}
		if o, _ := b.order(a.ClientID); o.Filled == 0 && o.Stop == 0 && o.End != forever {
			n++
		}
	}
	return n
}
