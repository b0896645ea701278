package simulator

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

const (
	// startup is how long the first logon and warm-up may take.
	startup = 20 * time.Second
	// recovery is how long a fault may have effects after its end: the longest backoff is a minute, and
	// Binance takes 40 seconds to prove that an order was lost. Stops and exits get less; see unhindered.
	recovery = 90 * time.Second
	// dueWithin is how long a healthy node may take to complete an exit or to move a stop.
	dueWithin = 30 * time.Second
	// promptly is how long a healthy node may take to send an order for a new request.
	promptly = 10 * time.Second
	// commitLag is how much earlier than a crash its pause can begin; see docs/guides/strategies.md.
	commitLag = time.Second
	// journalStopTimeout is how long a shutdown waits for the journal.
	journalStopTimeout = 5 * time.Second
)

// Violation is a broken promise.
type Violation struct {
	Kind   string // the same for all violations of one rule
	At     time.Duration
	Symbol int // or noSymbol
	Detail string
}

const noSymbol = -1

// String describes the violation in one line.
func (v Violation) String() string {
	return fmt.Sprintf("%s, at %s: %s", v.Kind, clock(v.At), v.Detail)
}

// judge applies the oracles to a Record.
type judge struct {
	*Record
	requests  [symbolCount][]decision
	removals  [symbolCount][]removal
	leftovers [symbolCount]leftover
	byPlan    bool // a redeploy excuses only the pauses of its plans
	found     []Violation
}

// decision is a request that the node must consider, with the call that made it.
type decision struct {
	request
	Call      int // its index
	At, Event time.Duration
	Age       time.Duration // of the event, when the handler was called
	Price     market.Price  // of the event
	Held      market.Qty    // the position that its handler saw, if the event is of the same symbol
	Missed    bool          // it is from a bar of the downtime, so only an exit counts
	Uncertain bool          // a crash followed so soon that it may not have been committed, or it is Blocked
	Blocked   bool          // a new name made it while the old name's position was open
}

// Judge returns the first violation of each kind, earliest first.
func (r *Record) Judge() []Violation {
	j := &judge{Record: r}
	j.collectDecisions()
	j.checkOneOrderPerID()
	j.checkExposure()
	for _, p := range r.Programs {
		for _, symbol := range p.Symbols {
			j.checkResends(symbol)
			j.checkExitsFillOnce(symbol)
			j.checkTargetsFillOnce(p, symbol)
			j.checkProtection(symbol)
			j.checkReductions(symbol)
			j.checkExitsAddUp(symbol)
			j.checkPassedStopsPage(symbol)
			j.checkRounding(symbol)
			j.checkTrailsTighten(symbol)
			j.checkEntriesComplete(symbol)
			j.checkPlainOrders(symbol)
			j.checkTrails(symbol)
			j.checkStopMoves(symbol)
			j.checkStopReplaces(symbol)
			j.checkTakeProfits(symbol)
			j.checkEntriesRequested(symbol)
			j.checkExitsRequested(symbol)
			j.checkRejections(symbol)
			j.checkEntriesHaveTheirCover(symbol)
			j.checkStopsKept(symbol)
			j.checkBars(p, symbol)
			j.checkPositionsSeen(p, symbol)
			j.checkOwed(p, symbol)
		}
		j.checkRunning(p)
	}
	j.checkCausesPage()
	j.checkDailyLimitPages()
	j.checkStopPagesAreTrue()
	j.checkTimerPagesAreTrue()
	j.checkUnknownPages()
	j.checkOverloadAlerts()
	j.checkCommands()
	j.checkOwnKillSwitches()
	j.checkRedeploy()
	j.checkTakeover()
	j.checkAccount()
	j.checkHealed()
	j.checkDailyPnL()
	j.checkHistory()
	j.checkPlans()
	if !slices.ContainsFunc(j.found, func(v Violation) bool { return v.Kind != alertStays }) {
		j.checkPromise()
	}
	slices.SortStableFunc(j.found, func(a, b Violation) int { return cmp.Compare(a.At, b.At) })
	return j.found
}

// checkPromise applies the most general oracles. They would repeat most violations of the others, which
// give more detail.
func (j *judge) checkPromise() {
	for _, symbol := range j.symbols() {
		j.checkOutcome(symbol)
		j.checkPagesLast(symbol)
	}
	j.checkPagesHaveCauses()
}

func (j *judge) fail(kind string, at time.Duration, symbol int, format string, args ...any) {
	v := Violation{kind, at, symbol, fmt.Sprintf(format, args...)}
	if i := slices.IndexFunc(j.found, func(x Violation) bool { return x.Kind == kind }); i < 0 {
		j.found = append(j.found, v)
	} else if at < j.found[i].At {
		j.found[i] = v
	}
}

// collectDecisions drops the requests of warm-up, which have no effect.
func (j *judge) collectDecisions() {
	j.findLeftovers()
	for _, r := range j.Removals {
		j.removals[r.Symbol] = append(j.removals[r.Symbol], r)
	}
	for i, c := range j.Calls {
		if len(c.Requests) == 0 || c.Warmup && !j.isMissed(i) {
			continue
		}
		for _, r := range c.Requests {
			if c.Warmup && r.Cancels && (r.Rule.Do == CancelAndExit || r.Rule.Do == MoveStopsNow) {
				j.removals[r.Symbol] = append(j.removals[r.Symbol], removal{
					At: c.At, Symbol: r.Symbol, Call: i, All: r.Rule.Do == CancelAndExit,
				})
			}
			blocked := j.inherits(c, r.Symbol, c.At)
			j.requests[r.Symbol] = append(j.requests[r.Symbol], decision{
				request: r, Call: i, At: c.At, Event: c.Event, Age: c.Began - c.Event, Price: c.Price, Missed: c.Warmup,
				Held: c.Position.Qty, Uncertain: blocked || j.isUncertain(r, c.At), Blocked: blocked,
			})
		}
	}
}

// isUncertain reports whether a strategy crashed so soon after a request that it may not have been committed.
// An order that has left proves that it was.
func (j *judge) isUncertain(r request, at time.Duration) bool {
	side := j.Books[r.Symbol].sideOf(r.Rule.Do)
	return slices.ContainsFunc(j.withFailedShutdowns(), func(t trouble) bool {
		standby := t.Kind == Kills && j.clustered()
		if standby || !j.undoes(t, at) {
			return false
		}
		return !slices.ContainsFunc(j.Arrivals, func(a arrival) bool {
			return j.Books[r.Symbol].has(a.Symbol, a.ClientID) && a.Side == side && a.At >= at && a.At <= t.FirstHit
		})
	})
}

// withFailedShutdowns returns the troubles, and a kill for each shutdown of the only node that abandons its
// journal on a stalled disk; see docs/guarantees.md.
func (j *judge) withFailedShutdowns() []trouble {
	all := slices.Clip(j.Troubles)
	for _, s := range j.Steps {
		abandoned := s.At + journalStopTimeout
		stalls := func(t trouble) bool {
			return t.Incident == DiskStall && t.Phase != waiting && t.Begin <= s.At+commitLag && abandoned <= t.End
		}
		if !j.clustered() && slices.ContainsFunc(j.Troubles, stalls) {
			all = append(all, trouble{Kind: Kills, Hits: 1, FirstHit: abandoned})
		}
	}
	return all
}

// undoes reports whether t is a crash that may precede the commit of a handler that returned at a time.
// A stalled disk completes no commit.
func (j *judge) undoes(t trouble, returned time.Duration) bool {
	if !t.crashes() || t.Hits == 0 || t.FirstHit < returned {
		return false
	}
	return t.FirstHit <= returned+commitLag || j.standbyLacks(t, returned) || slices.ContainsFunc(j.Troubles, func(stall trouble) bool {
		return stall.Incident == DiskStall && stall.Phase != waiting && stall.Begin <= returned+commitLag && t.FirstHit <= stall.End
	})
}

// standbyLacks reports whether the standby that takes over after t may lack the commit of a handler that
// returned at a time. A standby that goes down counts as in sync until the owner sends an order without it;
// see docs/guarantees.md.
func (j *judge) standbyLacks(t trouble, returned time.Duration) bool {
	return t.Kind == Failovers && slices.ContainsFunc(j.Troubles, func(down trouble) bool {
		absent := down.Kind == Failovers && down.Hits > 0 && down.FirstHit < returned && t.FirstHit <= down.End+commitLag
		return absent && !slices.ContainsFunc(j.Arrivals, func(a arrival) bool { return a.At >= returned && a.At < t.FirstHit })
	})
}

// isMissed reports whether the call with an index is for a bar that ended while its strategy or its feed was
// down.
func (j *judge) isMissed(i int) bool {
	c := j.Calls[i]
	down := c.Event <= j.Starts[c.Run].At || c.Warmup
	return c.Trigger == OnBar && c.Event > 0 && down && !slices.ContainsFunc(j.Calls[:i], func(x call) bool {
		return x.Trigger == OnBar && x.Symbol == c.Symbol && x.Event >= c.Event
	})
}

// troubled reports whether a fault, or the recovery from one, touches a period.
func (j *judge) troubled(from, to time.Duration) bool {
	return from < startup || slices.ContainsFunc(j.Troubles, func(t trouble) bool { return j.touches(t, from, to) })
}

func (j *judge) touches(t trouble, from, to time.Duration) bool {
	if j.byPlan && t.Kind.Has(redeploys) && !j.pausePlanned(from, to) {
		return false
	}
	return t.Phase != waiting && t.Begin <= to && from < t.End+j.backlogOf(t.Fault)+recovery
}

// healthy reports whether the market is open at a time, and nothing excuses a delay.
func (j *judge) healthy(at time.Duration) bool { return j.isOpen(at) && !j.troubled(at, at) }

// lasting returns the first time at which wrong has held for d, in steps of a second.
func (j *judge) lasting(d time.Duration, wrong func(at time.Duration) bool) (time.Duration, bool) {
	var since time.Duration
	for at := time.Duration(0); at <= j.End; at += time.Second {
		if !wrong(at) {
			since = at
		} else if at-since >= d {
			return at, true
		}
	}
	return 0, false
}

// lastingWhileOpen is lasting with a clock that stops at night.
func (j *judge) lastingWhileOpen(d time.Duration, wrong func(at time.Duration) bool) (time.Duration, bool) {
	var held time.Duration
	for at := time.Duration(0); at <= j.End; at += time.Second {
		switch {
		case !j.isOpen(at):
		case !wrong(at):
			held = 0
		default:
			held += time.Second
			if held >= d {
				return at, true
			}
		}
	}
	return 0, false
}

// awaitsOperator reports whether an order on one of the sides is UNKNOWN at a time, and pages.
func (j *judge) awaitsOperator(symbol int, at time.Duration, sides ...market.Side) bool {
	return j.paged(symbol, at, alertUnknown) && slices.ContainsFunc(j.view(at).Unknown, func(o unknownOrder) bool {
		return j.Books[symbol].has(o.Symbol, o.ID) && slices.Contains(sides, o.Side)
	})
}

// listingAwaitsOperator reports whether any order in the listing of a symbol is UNKNOWN, and pages.
// That blocks the entries of all programs.
func (j *judge) listingAwaitsOperator(symbol int, at time.Duration) bool {
	return slices.ContainsFunc(j.sharers(symbol), func(sharer int) bool {
		return j.awaitsOperator(sharer, at, market.Buy, market.Sell)
	})
}

// exitAwaitsOperator reports whether an UNKNOWN exit or stop excuses those of a symbol. With no_shorting
// it does so only if a late sale could take another program's shares.
func (j *judge) exitAwaitsOperator(symbol int, at time.Duration) bool {
	return (!j.NoShorting || len(j.sharers(symbol)) > 1) && j.awaitsOperator(symbol, at, j.Books[symbol].exit())
}

// orders returns the requests in a symbol that are no stops. Each ends the target before it.
func (j *judge) orders(symbol int) []decision {
	return slices.DeleteFunc(slices.Clone(j.requests[symbol]), func(d decision) bool { return d.Rule.Do.isAboutStops() })
}

// latest returns the index of the last of the decisions that were made by a time, or -1.
func latest(all []decision, at time.Duration) int {
	n, _ := slices.BinarySearchFunc(all, at+1, func(d decision, at time.Duration) int { return cmp.Compare(d.At, at) })
	return n - 1
}

// exposure returns the value of all positions at a time, in the venue's currency.
func (j *judge) exposure(at time.Duration) (total float64) {
	for _, symbol := range j.symbols() {
		total += j.Books[symbol].position(at).Float() * j.prices.at(symbol, at).Float()
	}
	return total
}
