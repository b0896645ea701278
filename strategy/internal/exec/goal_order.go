package exec

import (
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file holds the state of a goal's one order. A goal distinguishes the end of an order that it
// wanted, which is a result, from the end of one that it has cancelled or replaced.

// orderState is the state of a goal's working order.
type orderState uint8

const (
	orderNone      orderState = iota
	orderWanted               // it is open or about to be sent, and its end is the goal's outcome
	orderWithdrawn            // the goal has cancelled it or moved on, so its end only prompts the next step
	orderAmending             // the same, until the replace of a Rest has succeeded
)

// orderKind is where a goal's working order came from.
type orderKind uint8

const (
	orderPlain   orderKind = iota
	orderResting           // a standing target with At sent it
	orderAdopted           // it was placed before the last restart
)

func (a *goalState) hasOrder() bool { return a.orderState != orderNone }

// cancelling reports whether the goal itself has asked for the end or the replace of its order.
func (a *goalState) cancelling() bool {
	return a.orderState == orderWithdrawn || a.orderState == orderAmending
}

// follow makes d the goal's working order.
func (a *goalState) follow(d risk.Cause, kind orderKind) {
	if !orderkey.IsZero(a.order) {
		a.past = append(a.past, a.order)
		a.past = a.past[max(0, len(a.past)-request.PastOrders):]
	}
	a.order = d
	a.orderKind = kind
	a.wantOrder()
}

// wantOrder lets the end of the goal's latest order count as its outcome.
func (a *goalState) wantOrder() { a.orderState = orderWanted }

// withdrawOrder keeps the end of the order from counting as the goal's outcome. A replace that is
// under way still gets its outcome.
func (a *goalState) withdrawOrder() {
	if a.orderState == orderWanted {
		a.orderState = orderWithdrawn
	}
}

func (a *goalState) beginAmend() { a.orderState = orderAmending }

// endAmend handles the outcome of a replace, and reports whether the goal was waiting for one.
func (a *goalState) endAmend() bool {
	if a.orderState != orderAmending {
		return false
	}
	a.orderState = orderWithdrawn
	return true
}

// releaseOrder handles the end or refusal of the order, and reports whether the goal had withdrawn
// it.
func (a *goalState) releaseOrder() (withdrawn bool) {
	withdrawn = a.cancelling()
	a.orderState = orderNone
	return withdrawn
}
