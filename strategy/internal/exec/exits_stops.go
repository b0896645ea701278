package exec

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/run"
)

// A strategy often cancels its stop in order to close the position, as a reversal with a bracket must.
// If that market order then ends without its trade, the position would have neither. The stop therefore
// returns, for no more than that order asked to close. The order manager places it, and treats it as
// inherited: it gives way to the strategy's next exit or stop.

// cancelledStop is the protective stop of a position that its strategy has cancelled last.
type cancelledStop struct {
	side  market.Side
	price market.Price
}

// cancelledStops holds one for each position, until that is closed. It is not stored: after a restart
// the missed exit only pages. The zero value is empty.
type cancelledStops struct {
	of map[market.Instrument]cancelledStop
}

// note takes an order that a handler cancels.
func (c *cancelledStops) note(rs *run.State, w *blotter.Working) {
	if !rs.Trading() || !rs.Blotter.Protects(w) {
		return
	}
	if c.of == nil {
		c.of = map[market.Instrument]cancelledStop{}
	}
	c.of[w.Instrument] = cancelledStop{w.Side, w.StopPrice}
}

// onFill takes a fill in i that the blotter includes.
func (c *cancelledStops) onFill(b *blotter.Blotter, i market.Instrument) {
	if s, ok := c.of[i]; ok && b.Position(i)*market.Qty(-s.side.Sign()) <= 0 {
		delete(c.of, i)
	}
}

// restate converts the stop in the instrument of a corporate action.
func (c *cancelledStops) restate(a market.CorporateAction) {
	if s, ok := c.of[a.Instrument]; ok {
		c.of[a.Instrument] = cancelledStop{s.side, a.Price(s.price)}
	}
}

// last returns the price of the stop that an order like in would take the place of.
func (c *cancelledStops) last(in *risk.Intent) (_ market.Price, ok bool) {
	s, ok := c.of[in.Instrument]
	return s.price, ok && s.side == in.Side
}

// returnStop takes an exit like in that has ended with the quantity left untraded, for another cause
// than an operator or a kill switch.
func (x *Executor) returnStop(in *risk.Intent, left market.Qty) {
	i := in.Instrument
	price, cancelled := x.cancelledStops.last(in)
	if !cancelled || in.Type != market.Market {
		return
	}
	if !followsExits(x.run) || !ordersAwaitOpen(x.run) || !x.run.Trading() || x.shields(i) {
		return
	}
	closesAll := isDust(x.run, in, x.opening.reducible(in)-left)
	if !closesAll || x.opening.openStops(in) > 0 || x.brackets.HasExits(i, in.Side) {
		return
	}
	if x.opening.keepStops(i, in.Side) {
		return
	}
	x.levels.addStop(risk.Intent{Instrument: i, Side: in.Side, Type: market.Stop, Protect: price})
}
