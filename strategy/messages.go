package strategy

import (
	"reflect"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/strategy/internal/async"
)

// Address is the sending end of an [Inbox]. It belongs to one run of the strategy.
type Address[T any] struct {
	box  *async.Inbox
	name string
}

// Inbox declares a handler for messages of type T, and returns the address to which the strategy's
// children or other goroutines send them. The handler runs like any other and may place orders. A
// message that crashes it is not delivered again. One that a handler sends for a warm-up or late event
// counts as such an event itself.
//
// The strategy exits with an error if Inbox is called outside OnStart, or if name is taken or is
// not 1 to 128 printable ASCII characters other than space.
func Inbox[T any](c *Context, name string, handle func(c *Context, m T) error) Address[T] {
	if !c.valid() {
		return Address[T]{name: name}
	}
	return Address[T]{name: name, box: c.shell().async.OpenInbox(name, reflect.TypeFor[T](), func(c async.Context, a *async.Arrival) error {
		m, _ := a.Value.(T) // nil if T is an interface
		return handle(c.(*Context), m)
	})}
}

// Tell queues m for the strategy, which owns it from then on: nothing else may change m or what it
// refers to. A replay stops at a message that is not plain data. Tell never blocks and is safe on
// any goroutine. It returns actors.ErrFull if 1,024 messages are waiting in the strategy's inboxes,
// actors.ErrFenced once that run of the strategy has ended or in the handler of an abandoned child,
// and actors.ErrUnknown for the zero Address.
func (a Address[T]) Tell(m T) error { return a.TellTraced(actors.Trace{}, m) }

// TellTraced is like Tell, and makes the handling of m part of the trace t.
func (a Address[T]) TellTraced(t actors.Trace, m T) error {
	return a.box.Send(a.name, t, m, reflect.TypeFor[T]())
}

// Accept declares the handler for outside messages on a topic. They come from `failshut strategy
// send`, the admin API, a protoactor program, or a backtest's --messages and --series files. The
// handler runs like any other and may place orders. Each message is delivered at most once: one
// that crashes the handler is not delivered again.
//
// A message is decoded into T before it is queued, so invalid data is the sender's error and never
// reaches the strategy. In JSON, an unknown field or an array of the wrong length is an error, and
// so is a missing field unless it can be nil or has the tag omitempty. A string, or a type with
// UnmarshalText, also takes plain text. A proto.Message follows protobuf's rules instead: fields
// may be missing, and its binary form may have unknown ones. If T has a method Validate() error,
// that must return nil too; it runs on the sender's goroutine.
//
// The strategy exits with an error if Accept is called outside OnStart, or if topic is taken or is
// not 1 to 128 printable ASCII characters other than space.
func Accept[T any](c *Context, topic string, handle func(c *Context, m T) error) {
	if c.valid() {
		c.shell().async.Accept("Accept", topic, reflect.TypeFor[T](), func(c async.Context, value any) (any, error) {
			m, _ := value.(T) // nil if T is an interface
			return async.NoReply{}, handle(c.(*Context), m)
		})
	}
}

// Answer is like [Accept], and sends the handler's result to the sender, as JSON or protobuf of at
// most 64 KiB. Like an order, the reply leaves only if the handler returns a nil error. Any other
// error restarts the strategy, so report a refusal in R.
func Answer[T, R any](c *Context, topic string, handle func(c *Context, m T) (R, error)) {
	if c.valid() {
		c.shell().async.Accept("Answer", topic, reflect.TypeFor[T](), func(c async.Context, value any) (any, error) {
			m, _ := value.(T) // nil if T is an interface
			return handle(c.(*Context), m)
		})
	}
}

// OutsideMessage is a message for [Accept] or [Answer] in a test, and its outcome.
type OutsideMessage struct {
	Topic string
	Data  string // JSON or plain text
	Reply string // as JSON; empty if there is none
	Err   error  // why the message was refused, or how its handler failed
}
