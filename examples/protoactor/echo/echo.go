// Package echo shows how to run a plain protoactor-go actor as the child of a strategy.
package echo

import (
	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/protochild"
)

// Ready is what the actor sends to its parent after each start.
type Ready struct{}

// echo replies to a number with the same number. It uses nothing of Failshut.
type echo struct{}

// Receive implements actor.Actor.
func (echo) Receive(c actor.Context) {
	switch m := c.Message().(type) {
	case *actor.Started:
		c.Send(c.Parent(), Ready{})
	case int:
		c.Respond(m)
	}
}

// Spawn declares the child, and a handler for its starts. Call it in OnStart, and request from the
// child with [protochild.Ask].
func Spawn(c *strategy.Context, name string, onReady func(*strategy.Context, Ready) error) protochild.Child {
	ready := strategy.Inbox(c, name, onReady)
	return protochild.Spawn(c, name, func() actor.Actor { return echo{} }, protochild.Forward(ready))
}
