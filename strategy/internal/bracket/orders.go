package bracket

import (
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/mark"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file reviews the brackets of an instrument. Review marks the instrument as due, and
// AdvanceDue calls advance for it. For each bracket, advance collects the inputs with exitView,
// lets exitGoal.next choose an action, and performs that with executeExit. It then sets the timer
// for the next review.
//
// A position times -b.Side.Sign() is positive if the exits of b reduce it; held has that form.

// quotePollEvery is how often brackets check the quote of an instrument whose trades the strategy
// receives, but not its quotes.
const quotePollEvery = time.Second

// bracketsKey identifies the timer of an instrument's brackets.
type bracketsKey struct{ instrument market.Instrument }

// wake schedules a review of the brackets of i.
func (bs *Set) wake(i market.Instrument, after time.Duration) {
	bs.run.Scheduler.Wake(bracketsKey{i}, after, run.WakeGoal, request.GoalKey{Instrument: i, Brackets: true})
}

// Review marks the brackets of i as due for AdvanceDue, and reports whether there are any.
func (bs *Set) Review(i market.Instrument) bool {
	if len(bs.byInstrument[i]) == 0 {
		return false
	}
	if !slices.Contains(bs.due, i) {
		bs.due = append(bs.due, i)
	}
	return true
}

// AdvanceDue advances the brackets of the first instrument that is due for a review.
func (bs *Set) AdvanceDue() {
	i := bs.due[0]
	bs.due = slices.Delete(bs.due, 0, 1)
	bs.advance(i, false)
}

// advance takes the next step of each bracket in i. Older brackets have the first claim on
// the position. urgent is true if the strategy is about to send other orders.
func (bs *Set) advance(i market.Instrument, urgent bool) {
	if bs.run.FeesIn(i).Due { // the position is about to shrink, and that event prompts another review
		return
	}
	var claimed market.Qty // by older brackets, beyond their open orders
	var wake int64
	poll := false
	quotes, anyData := bs.receivesData(i)
	terms := bs.run.ExitTerms(i)
	terms.Blocked = terms.Blocked || holdsOrderEvents(bs.run)
	// No event announces a price that is not subscribed, or the end of these restrictions.
	if (!quotes || terms.Limited || terms.Blocked) && !bs.run.OnHistory() && len(bs.byInstrument[i]) > 0 {
		wake = bs.run.Instant + int64(quotePollEvery)
	}
	for n := 0; n < len(bs.byInstrument[i]); n++ {
		b := bs.byInstrument[i][n]
		held := bs.run.Blotter.Position(i) * market.Qty(-b.Side.Sign())
		if bs.endIfClosed(b, held, terms) {
			n-- // b has left the list
			continue
		}
		v := bs.exitView(b, held, claimed, terms)
		v.urgent, wake = urgent, sooner(wake, bs.trail(b, &v))
		bs.executeExit(b, b.next(&v), &v)
		bs.noteWait(b, &v)
		// Reserve for b what it wants beyond its open order, which younger brackets count anyway.
		if claimed += v.want; v.order != nil {
			claimed -= min(v.want, v.order.Leaves)
		}
		// Poll while an exit is needed but cannot be placed, or a stop order has a deadline.
		waits := v.order == nil && v.want > 0 && (v.blocked || v.price == 0 || v.opposed) && !bs.run.FillsAtNextRow()
		// No event follows when the gate opens, and the price may have passed a level meanwhile.
		waits = waits || v.blocked && v.price != 0 && pollsBlockedBrackets(bs.run)
		poll = poll || !anyData || waits || b.fillBy != 0
		wake = sooner(wake, b.retryAt(bs.run.Instant, v.history))
		if v.exitAfter > bs.run.Instant {
			wake = sooner(wake, v.exitAfter)
		}
	}
	bs.showWaiting(i)
	if poll {
		bs.wake(i, run.PollEvery)
	} else if wake != 0 {
		bs.wake(i, time.Duration(wake-bs.run.Instant))
	}
}

// MakeWay cancels the orders of the brackets in i that no longer fit beside the other open orders,
// and reports whether there are any. Their successors follow in later reviews.
func (bs *Set) MakeWay(i market.Instrument) (crowded bool) {
	for _, b := range bs.byInstrument[i] {
		v := bs.exitView(b, bs.run.Blotter.Position(i)*market.Qty(-b.Side.Sign()), 0, bs.run.ExitTerms(i))
		if v.order != nil && v.order.Leaves > v.most {
			bs.executeExit(b, b.next(&v), &v)
			crowded = true
		}
	}
	return crowded
}

// exitView collects the inputs for the next step of b. held is the position that its exits reduce,
// and claimed the part of it that older brackets are about to cover.
func (bs *Set) exitView(b *Bracket, held, claimed market.Qty, terms run.ExitTerms) exitView {
	i := b.Instrument
	mode := bs.run.Config.Gate(i).Mode
	v := exitView{
		now: bs.run.Instant, price: bs.run.TradablePrice(i, b.Side), order: bs.run.Blotter.Order(b.order),
		immediate: b.immediate, canReplace: bs.run.Route(i).Replace, onBars: bs.run.FillsAtNextOpen(),
		history: bs.run.OnHistory(), terms: terms, tolerant: toleratesSlowStops(bs.run),
	}
	unknown := bs.run.BlocksEveryExit(i) || v.order != nil && v.order.Unknown
	v.blocked = unknown || mode != risk.Open && mode != risk.ReduceOnly
	v.mark, v.trailFrom = v.price, v.price
	v.roundsEitherWay = bs.run.KeepsExits()
	if !v.history {
		passes := bs.run.Route(i).StopPasses
		v.stopPasses = v.blocked && v.order == nil && b.Levels.StopLoss != 0 && passes != nil && !unknown && passes(i)
		q, _ := bs.run.Config.Quotes.Quote(i)
		if quoted, long := bs.markPrice(b, &q, v.price != 0 && held > 0), b.Side == market.Sell; quoted != 0 {
			v.mark, v.trailFrom = mark.Agreed(quoted, q.LaterTrade, long), mark.Worst(quoted, q.LaterTrade, long)
		} else {
			v.mark, v.trailFrom = 0, 0
		}
		v.closed = q.Status == market.StatusClosed || q.Status == market.StatusPreOpen
		v.quiet, v.last = v.price == 0 && q.Status.Continuous() && v.tolerant, q.Last
		// A venue with the rule NoWashTrades rejects a stop order beside an opposite order.
		v.opposed = b.Levels.StopLoss != 0 && bs.run.Route(i).NoWashTrades &&
			slices.ContainsFunc(bs.run.Blotter.In(i), func(w *blotter.OpenOrder) bool {
				return w.Side == b.Side.Opposite() && !bs.run.Blotter.IsAbandoned(w.Key)
			})
	}
	v.exitAfter = bs.setbacks.Current(b.setbackKey(), bs.run.Instant).BlockedUntil()
	v.staleLevel = v.onBars && b.Levels.StopLoss != 0 && b.carried != b.Levels.TakeProfit

	// The exits may cover only what the other orders on their side leave of the position.
	goal := bs.exec.TargetIn(i)
	var others, target, doubtful market.Qty // open quantity on the side of the exits
	for _, w := range bs.run.Blotter.In(i) {
		switch d := w.Key; {
		case w.Side != b.Side || d == b.order || bs.run.Blotter.IsAbandoned(d):
		case goal.HasOrder && goal.Order == d:
			target += w.Leaves
		case bs.run.InDoubt(&w.Working): // it limits a new order, but is no reason to cancel one
			doubtful += w.Leaves
		default:
			others += w.Leaves
		}
	}
	room := held - target
	// Make way for a target that reduces the position, but give up an open order only if another
	// can follow. Without an order there is nothing to keep, and its cancel may be what has used up
	// the rate limit.
	if goal.Exists && bs.run.GateAllowsExit(i, b.Side) && (v.order == nil || terms.AllowsLift()) && goal.Trades {
		room = min(room, goal.To*market.Qty(-b.Side.Sign()))
	}
	size := bs.exitSizing(i, terms)
	// An order that the venue has accepted may stay, whatever its value and the venue's new terms.
	covers := min(bs.claim(b, held, size), room-others-claimed)
	v.most = bs.exitSizing(i, run.ExitTerms{}).Round(covers)
	v.tradable = size.At(v.price).Round(v.most)
	v.want = max(0, min(v.most, room-others-doubtful-claimed))
	// While the position differs from the venue's, all exits together may close only Closable.
	if terms.Limited {
		v.want = max(0, min(v.want, terms.Closable-target-others-claimed))
	}
	v.want = bs.tradableExit(b, &v, size)
	bs.keepAccepted(b, &v, covers, size)
	if part := bs.restingQty(b, v.want); part < v.want {
		v.slack = v.want - part/2 // the size limit changes with the price, which must not move the order
	}
	if v.order == nil {
		// Tell the strategy once if its other orders leave no room for an exit.
		crowded := v.most == 0 && others > 0 && min(b.open(), room) > 0
		if crowded && !b.crowded {
			bs.events.AddHeld(i, request.HeldMixed)
		}
		b.crowded = crowded
	}
	return v
}

// markPrice returns the price that b compares with its stop-loss, or 0 if q is not usable. In a
// wide market that is a trade made since the last call, or else the previous price, within the
// spread.
func (bs *Set) markPrice(b *Bracket, q *feeds.Quote, usable bool) market.Price {
	traded := b.marked != 0 && q.Last != 0 && q.Last != b.lastTrade
	b.lastTrade = q.Last
	if !usable {
		return 0
	}
	switch {
	case traded:
		b.marked = q.Last
	case b.marked == 0:
		b.marked = bs.run.Blotter.FullPosition(b.Instrument).Avg
	}
	bid, ask := q.Bid.Price, q.Ask.Price
	if q.Bid.Qty <= 0 {
		bid = 0
	}
	if q.Ask.Qty <= 0 {
		ask = 0
	}
	b.marked = mark.Price(bid, ask, b.marked, b.Side == market.Sell)
	return b.marked
}

// executeExit performs the action that a bracket has chosen. Its orders are reduce-only children of
// the entry, so the gate also holds them to the position and to the entry's filled quantity.
func (bs *Set) executeExit(b *Bracket, step exitStep, v *exitView) {
	// Once the position is being closed, the rest of the entry must not reopen it.
	exiting := step >= exitStop || b.open() < b.filled-b.fees
	if w := bs.run.Blotter.Order(b.entry); exiting && w != nil && !w.Closing && w.Leaves > 0 &&
		v.now >= b.cancels.Until {
		bs.exec.Cancel(b.entry)
	}
	if b.Levels.Trail != 0 && step != exitWait {
		bs.noteTrailRequest(b)
	}
	in := risk.Intent{Instrument: b.Instrument, Side: b.Side, Qty: v.want, ReduceOnly: true, Parent: b.entry}
	in.Whole = b.filled + b.fees // the gate counts the fees as children
	switch step {
	case exitWait:
		return
	case exitCancel:
		b.cancelling = true
		b.sentAt = bs.run.Instant
		bs.exec.Cancel(b.order)
		return
	case exitRest, exitAmend:
		in.Type, in.TIF = market.Limit, bs.run.RestingTIF(b.Instrument, market.GTC)
		in.Confirm = true // the entry has passed the soft size limit
		in.StopPrice, in.Price = b.restingPrices()
		in.Qty = bs.restingQty(b, v.want)
		if in.StopPrice != 0 {
			in.Type = market.Stop
			if v.onBars {
				in.TakeProfit = b.Levels.TakeProfit
			}
		}
		b.carried = in.TakeProfit
	case exitStop, exitProfit:
		bs.priceExit(b, &in, step == exitProfit)
	}
	bs.sent++
	d := orderkey.Once(fmt.Sprint("exit ", bs.run.Config.Incarnation, bs.run.Epoch, bs.sent, " ", orderkey.Text(b.entry)))
	if step == exitAmend {
		// A replace names the total quantity, which includes the order's fills.
		in.Amends.Of, in.Qty = b.order, v.order.Qty-v.order.Leaves+in.Qty
	} else {
		b.order, b.immediate = d, in.TIF == market.IOC
		b.sentAt = bs.run.Instant
		b.children = append(b.children, orders.Child{Cause: d})
	}
	bs.exec.RequestExit(in, d)
}

// restingQty returns how much of want the resting order of b may have. A stop is exempt from the
// size limits, but a take-profit is not.
func (bs *Set) restingQty(b *Bracket, want market.Qty) market.Qty {
	if b.Levels.StopLoss != 0 || want == 0 || !bs.run.KeepsExits() {
		return want
	}
	return bs.run.SizingOf(b.Instrument, want).First(want)
}

// priceExit makes in a marketable immediate-or-cancel order within the size limit. If profit is
// true, its price is no worse than the take-profit.
func (bs *Set) priceExit(b *Bracket, in *risk.Intent, profit bool) {
	q, _ := bs.run.Config.Quotes.Quote(b.Instrument)
	in.Type, in.TIF, in.Marketable = market.Limit, market.IOC, !profit
	in.Qty = bs.run.SizingOf(b.Instrument, in.Qty).First(in.Qty)
	in.Price, _ = request.FarTouch(bs.run, b.Instrument, q, b.Side) // the gate refuses a price of 0
	if profit && request.AtOrPast(b.Side, in.Price, b.Levels.TakeProfit) {
		in.Price = b.Levels.TakeProfit
	}
}

// sooner returns the earlier of two times, of which 0 means never.
func sooner(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
