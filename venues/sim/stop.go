package sim

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// market reports whether o is a market order or a triggered stop order without a limit.
func (o *order) market() bool {
	return o.typ == market.Market || (o.typ == market.Stop && o.triggered && o.px == 0)
}

// addStop holds a stop order until the symbol trades at or through its stop price.
func (e *Engine) addStop(o *order) {
	e.stops[o.sym] = append(e.stops[o.sym], o)
}

// triggersAt reports whether the last trade price triggers the stop order.
func (o *order) triggersAt(last market.Price) bool {
	if last == 0 {
		return false
	}
	if o.side == market.Buy {
		return last >= o.stop
	}
	return last <= o.stop
}

// runStops activates triggered stop orders, oldest first, including those that their trades trigger
// in turn. Each becomes a limit order if it has a limit price, and a market order otherwise.
func (e *Engine) runStops(i int) {
	for e.symbols[i].phase == PhaseContinuous {
		at := slices.IndexFunc(e.stops[i], func(o *order) bool { return o.triggersAt(e.symbols[i].last) })
		if at < 0 {
			return
		}
		o := e.stops[i][at]
		e.stops[i] = slices.Delete(e.stops[i], at, at+1)
		o.triggered = true
		e.priorities++ // time priority starts at the trigger
		o.priority = e.priorities
		e.orderLine(o, "triggered")
		e.match(o)
	}
}

// removeStop removes o from the untriggered stop orders, if present.
func (e *Engine) removeStop(o *order) {
	if at := slices.Index(e.stops[o.sym], o); at >= 0 {
		e.stops[o.sym] = slices.Delete(e.stops[o.sym], at, at+1)
	}
}
