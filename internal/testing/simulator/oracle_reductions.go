package simulator

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// exitWaits is how long an exit may wait before it pages; see docs/operations/unreached-target.md.
const exitWaits = 5 * time.Minute

// justRestarted reports whether a node has restarted with a new setting in the second before a time. That
// begins the wait for a page anew, and can be too short to show in watched.
func (j *judge) justRestarted(at time.Duration) bool {
	return slices.ContainsFunc(j.Troubles, func(t trouble) bool {
		return t.Kind == NewSetting && t.Hits > 0 && t.End <= at && at < t.End+time.Second
	})
}

// checkReductions is the second invariant: a request that reduces a position is sent, waits, or
// pages. Only a fill, the strategy or an operator ends it in silence.
//
// From outside, an exit that waits looks like one that was dropped. The difference shows once the
// trouble has ended: the node must then complete a target, and send a plain exit or page that it has ended.
// An exit that a restriction prevents waits, and must page as any other that waits.
func (j *judge) checkReductions(symbol int) {
	all, b := j.orders(symbol), &j.Books[symbol]
	open := func(at time.Duration) bool {
		d, owed := j.owedOrder(all, at)
		return owed && !j.pagedAsEnded(d, at)
	}
	at, failed := j.lasting(exitWaits+pageWithin, func(at time.Duration) bool {
		return j.watched(at) && !j.justRestarted(at) && (open(at) || j.owesTarget(all, at)) && !j.exitPages(symbol, at)
	})
	if failed {
		j.fail("no page for a waiting exit", at, symbol, "it has waited for %v", exitWaits+pageWithin)
	}
	// The page may come exactly at the deadline, and lasting counts from the step before the request.
	at, failed = j.lasting(exitWithin+time.Second, func(at time.Duration) bool {
		if !j.unhindered(symbol, at) || !open(at) {
			return false
		}
		d, _ := j.owedOrder(all, at)
		return !j.awaitsOperator(symbol, at, b.exit()) && !j.exitForbidden(symbol, at) && !j.mayNotRest(d, at)
	})
	if failed {
		d, _ := j.owedOrder(all, at)
		j.fail("exit dropped", at, symbol, "%s was called at %s, and the venue holds %s", d.Rule.call(b.Direction), clock(d.At), b.holding(at))
	}
	at, failed = j.exitOverdue(symbol, func(at time.Duration) bool { return j.owesTarget(all, at) })
	if failed {
		first := latest(all, at)
		for first > 0 && all[first-1].Rule.Do == all[first].Rule.Do {
			first--
		}
		d := all[first]
		j.fail("exit lost", at, symbol, "%s was called at %s, and the venue holds %s", d.Rule.call(b.Direction), clock(d.At), b.holding(at))
	}
}

// checkExitsAddUp requires that a market exit is not dropped as the repeat of a smaller one. The page for
// a dropped repeat does not excuse that.
func (j *judge) checkExitsAddUp(symbol int) {
	all, b := j.orders(symbol), &j.Books[symbol]
	for n, d := range all {
		refusal, refused := j.refusalOf(d, j.End)
		if d.Rule.Do != ExitOrder && d.Rule.Do != TrimOrder || !refused || refusal.Reason != "replaced" {
			continue
		}
		owed := min(d.Qty, b.position(refusal.At))
		// An earlier exit that turns out to be absent waits again, and takes the place of its repeat.
		returns := func(o unknownOrder) bool { return b.has(o.Symbol, o.ID) && o.Side == b.exit() && owed-o.Qty < b.Dust }
		if slices.ContainsFunc(j.view(refusal.At-time.Second).Unknown, returns) {
			continue
		}
		if !slices.ContainsFunc(all[n+1:latest(all, refusal.At)+1], func(x decision) bool {
			return x.Rule.Do.stands() || x.Missed || x.Cancels || x.Rule.Do.exits() && owed-x.Qty < b.Dust
		}) {
			j.fail("unequal exits merged", refusal.At, symbol, "%s of %s is dropped for a smaller exit", d.Rule.call(b.Direction), clock(d.At))
		}
	}
}

// pagedAsEnded reports whether a page has said, since d and by a time, that an exit of its position has
// ended. That page may resolve. One that only says that an exit waits must last as long as the wait.
func (j *judge) pagedAsEnded(d decision, at time.Duration) bool {
	if j.firedUnseen(d.Symbol, at, alertExit) {
		return true
	}
	for ; at >= d.At; at -= time.Second {
		if j.paged(d.Symbol, at, alertExit) {
			return true
		}
	}
	return false
}

// isCancelled reports whether the program has called CancelAll after d, and by a time. A takeover
// without a copy has the same effect.
func (j *judge) isCancelled(d decision, at time.Duration) bool {
	r, ok := j.lastRemoval(d.Symbol, at, true)
	return ok && r.Call > d.Call || j.endedByTakeover(d, at)
}

// owesTarget reports whether the last of a symbol's orders at a time is a target that reduces the
// position, and has not been reached.
func (j *judge) owesTarget(all []decision, at time.Duration) bool {
	n := latest(all, at)
	if n < 0 || !all[n].Rule.Do.isExitTarget() || all[n].Uncertain || j.isCancelled(all[n], at) || j.endedByOperator(all[n], at) {
		return false
	}
	b := &j.Books[all[n].Symbol]
	left := b.position(at)
	// Once reached, a target leaves an entry that rests, and a late target leaves any that is open.
	outlasts := func(d decision) bool { return d.Rule.Do == EnterOrder && (d.Limit > 0 || !all[n].timely()) }
	if slices.ContainsFunc(all[:n], outlasts) {
		left = slices.Min(b.positions(all[n].At, at))
	}
	return left-all[n].Qty-b.enteredForLaterEvents(all[:n], all[n]) >= b.Dust
}

// enteredForLaterEvents returns the units that an exit does not owe: those entered before its call,
// for an event after its own. Timers and fills can overtake the market data.
func (b *book) enteredForLaterEvents(earlier []decision, exit decision) market.Qty {
	n := slices.IndexFunc(earlier, func(d decision) bool { return d.Rule.Do.enters() && d.Event > exit.Event })
	if n < 0 {
		return 0
	}
	return b.filled(b.entry(), earlier[n].At, exit.At)
}

// owedOrder returns a plain exit that has neither filled nor ended by a time, and does not rest at
// the venue. The strategy ends one with a target or with CancelAll, a fill by closing the position,
// and an operator by a command or by removing the strategy.
//
// Market exits are judged one by one, so a repeat adds nothing. Limit exits add up, because a program
// requests one for each fill.
func (j *judge) owedOrder(all []decision, at time.Duration) (decision, bool) {
	var offered market.Qty
	var limits []market.Price
	var first decision
	for _, d := range slices.Backward(all[:latest(all, at)+1]) {
		b := &j.Books[d.Symbol]
		if d.Rule.Do.stands() || j.isCancelled(d, at) || j.orphaned(d.Symbol, at) || b.wasFlat(d.Event, at) {
			break
		}
		switch {
		case d.Rule.Do.enters() || d.Uncertain || j.endedByOperator(d, at) || j.refusedBeforeEntry(d):
		case d.Rule.Do == ExitAtLimit:
			offered += d.Qty
			limits = append(limits, d.Limit)
			first = d
		case d.Qty-b.filled(b.exit(), d.Event, at) >= b.Dust:
			return d, true
		}
	}
	b := &j.Books[first.Symbol]
	left := min(offered-b.filled(b.exit(), first.At, at), b.position(at))
	resting := b.open(at, func(o order) bool {
		return o.Side == b.exit() && slices.ContainsFunc(limits, func(limit market.Price) bool { return j.Level.fits(limit, o.Limit) })
	})
	return first, offered > 0 && left-resting >= b.Dust
}

// refusedBeforeEntry reports whether the order d was refused beside a bracket that had yet to fill. It
// would have reduced no position, so that refusal needs no page.
func (j *judge) refusedBeforeEntry(d decision) bool {
	if d.Held != 0 || j.Books[d.Symbol].holds(d.At-1) {
		return false
	}
	refusal, _ := j.refusalOf(d, d.At+promptly)
	return refusal.Reason == "MIXED"
}

// endsWithFailedExit reports whether a plain exit has failed at the venue, pages, and is still incomplete at the end.
func (j *judge) endsWithFailedExit() bool {
	return slices.ContainsFunc(j.symbols(), func(symbol int) bool {
		d, owed := j.owedOrder(j.orders(symbol), j.End)
		_, refused := j.refusalOf(d, j.End)
		return owed && !refused && j.paged(symbol, j.End, alertExit)
	})
}

// refusalOf returns the notice by which the node has told the strategy, by a time, that it will not send
// the order d.
func (j *judge) refusalOf(d decision, at time.Duration) (notice, bool) {
	i := slices.IndexFunc(j.Notices, func(n notice) bool {
		ended := n.Kind == strategy.KindRefused || n.Kind == strategy.KindLapsed
		return ended && n.Reason != "" && n.Symbol == d.Symbol && n.Decision == d.Decision && n.At >= d.At && n.At <= at
	})
	if i < 0 {
		return notice{}, false
	}
	return j.Notices[i], true
}
