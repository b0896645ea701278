package twin

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

const (
	whole = 10 * market.Unit // of an entry
	part  = 4 * market.Unit  // of a partial exit, or of one step of a grid or a pyramid
)

// turn is one handler call, for one symbol.
type turn struct {
	*strategy.Context
	*plan
	p     *player
	leg   int
	i     market.Instrument
	bar   int          // the last one that has ended
	side  market.Side  // of its entries
	price market.Price // of a bar's close or a trade
}

func (p *player) turn(c *strategy.Context, leg int) turn {
	t := turn{Context: c, plan: &p.state.Plans[leg], p: p, leg: leg, i: c.Instruments()[leg], bar: p.state.Bar, side: market.Buy}
	if p.program.Short {
		t.side = market.Sell
	}
	return t
}

// opposed returns t with the other direction, if the venue has short sales.
func (t turn) opposed() turn {
	if t.p.run.sellsShort() {
		t.side = t.side.Opposite()
	}
	return t
}

func (t turn) symbol() int { return t.p.first + t.leg }

// roll returns a number below n. It depends only on the seed, the bar, the symbol and n.
func (t turn) roll(n int) int { return t.p.run.random(t.bar, t.symbol(), n).IntN(n) }

// habit is like roll, but the same for all bars.
func (t turn) habit(n int) int { return t.p.run.random(-1, t.symbol(), n).IntN(n) }

func (t turn) mayEnter() bool { return t.p.run.mayEnter(t.bar, t.p.family.patient) }

// signed converts a quantity from the turn's direction to the market's, or back.
func (t turn) signed(qty market.Qty) market.Qty { return qty * market.Qty(t.side.Sign()) }

// held returns the position in the turn's direction.
func (t turn) held() market.Qty { return t.signed(t.Position(t.i).Qty) }

// kept returns what is held once the exits that the program has requested have filled. In an outage they
// may still wait at the next bar. The family must keep Want at the last quantity that it asked for.
func (t turn) kept() market.Qty { return min(t.held(), t.Want) }

// away returns a price that is some steps in favour of the position. Levels are n + 0.5 steps away.
func (t turn) away(from market.Price, steps float64) market.Price {
	return from + market.Price(steps*float64(t.step()))*market.Price(t.side.Sign())
}

// order calls Buy or Sell.
func (t turn) order(side market.Side, qty market.Qty, options ...strategy.PlaceOption) strategy.Decision {
	t.note("order: %s %s", side, qty)
	if side == market.Buy {
		t.used("Context.Buy")
		return t.Buy(t.i, qty, options...)
	}
	t.used("Context.Sell")
	return t.Sell(t.i, qty, options...)
}

func (t turn) enter(qty market.Qty, options ...strategy.PlaceOption) strategy.Decision {
	return t.order(t.side, qty, options...)
}

func (t turn) exit(qty market.Qty, options ...strategy.PlaceOption) {
	if qty > 0 {
		t.order(t.side.Opposite(), qty, options...)
	}
}

// target calls Target with a quantity in the turn's direction.
func (t turn) target(qty market.Qty, options ...strategy.TargetOption) {
	t.Target(t.i, t.signed(qty), options...)
	t.used("Context.Target")
	t.note("target: %s", t.signed(qty))
}

// open returns the orders of one side that are not being cancelled, and their quantity.
func (t turn) open(side market.Side) (all []strategy.Working, leaves market.Qty) {
	t.used("Context.Working")
	for _, w := range t.Working(t.i) {
		if w.Side == side && !w.Closing {
			all = append(all, w)
			leaves += w.Leaves
		}
	}
	return all, leaves
}

func (t turn) cancel(side market.Side) {
	all, _ := t.open(side)
	for _, w := range all {
		t.Cancel(w.Decision)
		t.did("Context.Cancel")
	}
}

// mayGapPastStop reports whether a night follows, and the next open may reach a stop. Only a backtest
// can move or cancel that stop in time.
func (t turn) mayGapPastStop() bool {
	return t.p.run.start(t.bar+1) > t.p.run.end(t.bar) && !t.p.run.frozen(t.bar+1) &&
		slices.ContainsFunc(t.Working(t.i), func(w strategy.Working) bool { return max(w.StopPrice-t.price, t.price-w.StopPrice) < t.step() })
}

func (t turn) key(timer string) string { return fmt.Sprint(timer, "/", t.leg, "/") }

// timerTime returns when the timers of this turn's bar are due.
func (t turn) timerTime() time.Time { return t.p.run.clock.time(t.p.run.start(t.bar+1) + timersAt) }

// used counts parts of the API, by their names in package strategy.
func (t turn) used(names ...string) {
	if !t.p.killed() && !t.WarmingUp() {
		t.p.record.addCalls(cell{t.bar + 1, t.symbol()}, names)
	}
}

// did is used, with a line in the timeline.
func (t turn) did(names ...string) {
	t.used(names...)
	t.note("%s", strings.Join(names, ", "))
}

func (t turn) note(format string, args ...any) {
	if t.WarmingUp() {
		format += fmt.Sprintf(" (warm-up, bar of %v)", t.p.run.end(t.bar))
	}
	if !t.p.killed() && (!t.WarmingUp() || t.p.run.frozen(t.bar+1)) {
		t.p.record.addLine(line{t.p.run.clock.beats(t.Now()), t.symbol(), fmt.Sprintf(format, args...)})
	}
}
