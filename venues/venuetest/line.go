package venuetest

import (
	"context"
	"net"
	"testing/synctest"

	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

// Line is an adapter that implements [orders.Line] itself, as a [venues.LineDriver] does, and its
// protocol mock. Run calls its functions for several cases at once.
type Line struct {
	// Traits describes the venue. Run reads Fence, TIFs, Balances, AbsentAfter and UniqueIDs.
	Traits venues.Traits
	// Mock serves the venue's protocol on l, in front of x, until ctx ends.
	Mock func(ctx context.Context, x *Exchange, l net.Listener)
	// Start creates the adapter for one run of a node. It must reach the mock through cfg.Env.Dial.
	Start func(cfg venues.Config) (Session, error)

	// NoBans states that the protocol cannot announce a ban.
	NoBans bool
	// NoDeadline states that the venue accepts an order however long it was under way.
	NoDeadline bool
	// NoFillList states that the protocol has no request for past fills. A fill whose event was lost
	// may then be inferred from its order's totals.
	NoFillList bool
}

// Session is an adapter in one run of a node. [venues.Session] implements it.
type Session interface {
	// Configure changes the order manager's settings as a node does for this adapter. If it removes
	// Trip, a late order need only count towards the limits.
	Configure(*orders.Deps) error
	// Dial is as [orders.AccountConfig.Dial].
	Dial(orders.SessionCallbacks) (orders.Line, error)
	// Close stops the adapter's goroutines. Its connections have been cut.
	Close() error
}

// Settler is a Session that runs goroutines outside the case's synctest bubble, because its protocol
// library needs real sockets.
type Settler interface {
	// Settle returns when those goroutines have nothing left to do. Virtual time stands still until
	// then. It may call [synctest.Wait].
	Settle() error
}

// settle waits until the node's adapter and the mock are idle.
func (n *node) settle() {
	synctest.Wait()
	if s, ok := n.session.(Settler); ok {
		n.rig.check(s.Settle())
	}
}
