// Package protochild runs unmodified protoactor-go actors as supervised children of a strategy. See
// [strategy.Spawn] for how children start, restart and stop.
package protochild

import (
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/strategy"
)

// Child refers to a child of one run of a strategy. It follows the child across restarts.
type Child struct{ child strategy.Child[any] }

// Spawn is like [strategy.Spawn] for a protoactor-go actor. What the actor sends to its parent, or
// to the sender of a [Child.Tell], goes to the inboxes given with [Forward]. Other types are logged
// and counted as lost.
//
// Backtests and tests repeat only if the actor does all its work in Receive. There, the strategy
// exits with an error if the actor spawns actors, uses futures or a receive timeout, or sends from
// a timer or another goroutine.
func Spawn(c *strategy.Context, name string, producer actor.Producer, opts ...strategy.ChildOption) Child {
	hosted := func(o *children.Options) {
		o.Foreign = func(s *children.Siblings) children.Start { return define(s, name, producer) }
	}
	return Child{strategy.Spawn[any](c, name, nil, append(slices.Clip(opts), hosted)...)}
}

// Tell is like [strategy.Child.Tell].
func (ch Child) Tell(c *strategy.Context, m any) { ch.child.Tell(c, m) }

// Ask is like [strategy.Ask]. The reply is the first message that the actor sends to the sender of
// m, as with Respond. If that is not an R, then receives it as its error if it is one, and
// otherwise an error that names its type.
func Ask[R any](c *strategy.Context, ch Child, m any, then func(c *strategy.Context, r R, err error) error, opts ...strategy.CallOption) {
	strategy.Ask(c, ch.child, func(actors.ReplyTo[R]) any { return m }, then, opts...)
}

// Forward is an option of [Spawn] that delivers the child's messages of type T to a
// [strategy.Inbox]. Give it once for each type.
func Forward[T any](to strategy.Address[T]) strategy.ChildOption {
	return func(o *children.Options) {
		o.Forwards = append(o.Forwards, func(t actors.Trace, m any) (bool, error) {
			v, ok := m.(T)
			if !ok {
				return false, nil
			}
			return true, to.TellTraced(t, v)
		})
	}
}
