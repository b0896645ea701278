package redeploy

import (
	"fmt"

	"github.com/failshut/failshut/internal/util/holdings"
	"github.com/failshut/failshut/market"
)

// This file lists the orders that the shutdown of a running node cancels.

// ShutDown records what that shutdown does to h. A venue that cancels on disconnect also ends the
// orders that the node keeps, and the next start places only the stops again.
func (h *Held) ShutDown(keepsStops, cancelsOnDisconnect bool) {
	h.CancelsStops = !keepsStops
	for n := range h.Strategies {
		s := &h.Strategies[n]
		for _, o := range s.Orders {
			if !keepsStops || !o.Stays || cancelsOnDisconnect && o.Stop == 0 {
				s.Cancels = append(s.Cancels, o)
			}
		}
	}
}

// Cancel is an order that the shutdown would cancel.
type Cancel struct {
	Account  market.Account `json:"account"`
	Strategy string         `json:"strategy"`
	Order    string         `json:"order"`
	Role     string         `json:"role"`     // entry, exit or stop
	Restored bool           `json:"restored"` // the start places it again
}

// Cancels lists those orders.
func (p Plan) Cancels() (out []Cancel) {
	for i := range p.Strategies {
		o := &p.Strategies[i]
		for _, order := range o.Cancels {
			out = append(out, Cancel{o.Account, o.name(), orderText(order), roleOf(order), o.restores(order)})
		}
	}
	return out
}

func (o *Outcome) restores(order holdings.Order) bool {
	return order.OfBracket && o.Change != Unmanaged
}

// cancelledExits describes the resting exits that nothing places again. Stops have their own warning.
func (o *Outcome) cancelledExits() (texts []string) {
	for _, order := range o.Cancels {
		if order.Reduces && order.Stop == 0 && !o.restores(order) {
			texts = append(texts, orderText(order))
		}
	}
	return texts
}

func (o *Outcome) exitsRemedy() string {
	if o.CancelsStops {
		return "the running node has `orders.keep_stops` off"
	}
	return "an exit stays only if it fits the position beside the stops, and the venue does not cancel on disconnect"
}

func roleOf(o holdings.Order) string {
	switch {
	case !o.Reduces:
		return "entry"
	case o.Stop != 0:
		return "stop"
	}
	return "exit"
}

func orderText(o holdings.Order) string {
	text := fmt.Sprint(o.Side, " ", o.Qty, " ", o.Instrument.Symbol())
	if o.Stop != 0 {
		text += " stop " + o.Stop.String()
	}
	if o.Limit != 0 {
		text += " limit " + o.Limit.String()
	}
	return text
}
