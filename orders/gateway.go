package orders

import (
	"errors"

	"github.com/failshut/failshut/risk"
)

// ErrWithdrawn is returned by Gateway.Cancel when the request named by Cancel.Orig was still queued
// in the gateway. Neither that request nor the cancel is sent.
var ErrWithdrawn = errors.New("orders: request withdrawn before it was sent")

// Gateway sends requests to a venue; replies arrive as [Inbound] values. Only the Manager calls it,
// and its methods must not block. An error guarantees that the request was not and will not be
// sent. If that is uncertain, the method must return nil, and the gateway must report a logout with
// a [Link] message.
type Gateway interface {
	// Place sends a new order, consuming the permit, the single-use approval from the pre-trade
	// checks.
	Place(risk.Permit, New) error
	// Replace sends a change of quantity or price.
	Replace(risk.Permit, Replace) error
	// Cancel sends a cancel. A cancel needs no pre-trade approval and takes priority over queued
	// orders.
	Cancel(Cancel) error
	// MassCancel cancels every order in the scope.
	MassCancel(Scope) error
	// Ask sends an order status or position request. It is safe to repeat.
	Ask(Question) error
}
