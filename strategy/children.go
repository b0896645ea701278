package strategy

import (
	"reflect"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/strategy/internal/async"
	"github.com/failshut/failshut/supervision"
)

// ErrChildExited is the result of a request to a child that exited before it replied. The child may
// have acted on the request.
var ErrChildExited = async.ErrChildExited

// Child refers to a child actor of one run of a strategy. It follows the child across restarts.
type Child[M any] struct{ child *async.Child }

// Spawn declares a supervised child actor, which starts once OnStart has returned and stops with
// this run of the strategy. It appears in the supervision tree as
// strategies/STRATEGY/children/NAME. A child cannot place orders: give it the address of an [Inbox]
// through which to report.
//
// create is called for each start of the child, on another goroutine, so it must not use fields
// that handlers change. The child has a goroutine of its own and may block for up to its
// [Watchdog]. It is restarted after any exit, as set by [Context.Supervise]. If it fails too often,
// or in its first start, the strategy exits with an error that names it. In backtests and tests,
// the clock stands still while a child handles a message.
//
// The strategy exits with an error if Spawn is called outside OnStart or more than 32 times, or if
// name is taken or is not 1 to 64 letters, digits, '_', '-' and '.'.
func Spawn[M any](c *Context, name string, create func() actors.Actor[M], opts ...ChildOption) Child[M] {
	if !c.valid() {
		return Child[M]{}
	}
	return Child[M]{async.Spawn(&c.shell().async, name, create, func(o *children.Options) {
		for _, set := range opts {
			set(o)
		}
	})}
}

// Tell sends m to the child when the handler returns nil. The child owns m from then on. Messages
// arrive in order, and wait while the child starts or restarts. They are lost if its mailbox is
// full, or if it exits with them in its mailbox; losses are logged and counted in metrics. Tell has
// no effect in OnStop or in handlers of warm-up data.
func (ch Child[M]) Tell(c *Context, m M) {
	if c.valid() {
		c.shell().async.TellChild(ch.child, m)
	}
}

// Ask sends the message that build returns like [Child.Tell], and passes the reply to then, which
// runs like any other handler. The child may reply after its handler has returned. Instead of a
// reply, then can receive:
//   - context.DeadlineExceeded after 5 s or the [Timeout].
//   - [ErrChildExited].
//   - actors.ErrFull if the child's mailbox is full.
//   - [ErrWarmingUp], as for a [Call].
//
// A request is named after its child. In backtests and tests it takes no time unless it has a
// [VirtualDelay]. [Guarded] does not apply.
func Ask[M, R any](c *Context, ch Child[M], build func(actors.ReplyTo[R]) M, then func(c *Context, r R, err error) error, opts ...CallOption) {
	q := &async.ChildRequest{}
	m := build(actors.ReplyFunc(func(r R) error { return q.Reply(r, nil) }))
	if c.valid() {
		c.shell().async.AskChild(ch.child, q, m, reflect.TypeFor[R](), untyped(then), settingsOf(opts))
	}
}

// ChildOption configures a child. The strategy exits with an error if an option's value is invalid.
type ChildOption func(*children.Options)

// MailboxSize sets how many messages may wait for a child, from 1 to 65,536. The default is 1,024.
func MailboxSize(n int) ChildOption { return func(o *children.Options) { o.Capacity = n } }

// Watchdog sets how long a child may take to start or to handle one message. It is then abandoned
// and restarted. If its handler continues later, its replies and its messages to an [Address] are
// dropped. The default is 30 s. It does not apply in backtests and tests.
func Watchdog(d time.Duration) ChildOption { return func(o *children.Options) { o.Watchdog = d } }

// Restarts describes how a strategy's children are restarted. A zero field selects the default.
type Restarts struct {
	// Strategy is supervision.OneForOne (the default), OneForAll or RestForOne. Children are
	// ordered as they were spawned.
	Strategy supervision.Strategy
	// Intensity is the number of restarts that all children together may have within Period. The
	// default is 5 in a minute, and a negative value allows none.
	Intensity int
	Period    time.Duration
	// Backoff is the delay before a restart. The default grows from 10 ms to 1 s.
	Backoff supervision.Backoff
}

// Supervise sets how the strategy's children are restarted. The strategy exits with an error if
// Supervise is called outside OnStart or r is invalid.
func (c *Context) Supervise(r Restarts) {
	if c.valid() {
		c.shell().async.Supervise(async.RestartPolicy(r))
	}
}
