package strategy

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/strategy/internal/run"
)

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
		c.s.async.accept("Accept", topic, reflect.TypeFor[T](), func(c *Context, value any) (any, error) {
			m, _ := value.(T) // nil if T is an interface
			return noReply{}, handle(c, m)
		})
	}
}

// Answer is like [Accept], and sends the handler's result to the sender, as JSON or protobuf of at
// most 64 KiB. Like an order, the reply leaves only if the handler returns a nil error. Any other
// error restarts the strategy, so report a refusal in R.
func Answer[T, R any](c *Context, topic string, handle func(c *Context, m T) (R, error)) {
	if c.valid() {
		c.s.async.accept("Answer", topic, reflect.TypeFor[T](), func(c *Context, value any) (any, error) {
			m, _ := value.(T) // nil if T is an interface
			return handle(c, m)
		})
	}
}

type noReply struct{}

// accept registers a topic. The id of its arrivals is their outside.Encoding.
func (x *async) accept(api, topic string, t reflect.Type, handle func(*Context, any) (any, error)) {
	if err := outside.CheckType(t); err != nil {
		x.run.Fail("%s: topic %.200q: %w", api, topic, err)
		return
	}
	r := receiver{
		decode: func(a *arrival) (err error) {
			a.value, err = outside.Decode(t, outside.Message{Topic: topic, Encoding: a.encoding(), Payload: a.data})
			return err
		},
		handle: func(c *Context, a *arrival) error {
			result, err := handle(c, a.value)
			if err == nil && x.run.Fault == nil {
				if d, ok := a.extra.(*outside.Delivery); ok {
					d.Returned()
				}
				x.onCommit(func() { x.answer(a, result) })
			}
			return err
		},
	}
	if x.addReceiver(api, ofOutside, topic, r) {
		if x.topics == nil {
			x.topics = map[string]reflect.Type{}
		}
		x.topics[topic] = t
	}
}

func (a *arrival) encoding() outside.Encoding { return outside.Encoding(a.id) }

// answer tells the sender that a has been handled, once its effect is durable.
func (x *async) answer(a *arrival, result any) {
	var reply outside.Reply
	var err error
	if _, none := result.(noReply); !none {
		reply, err = outside.Encode(result, a.encoding())
		x.self.noteDecision("answer", a.name, reply.Payload)
	}
	x.run.Uncommitted.Need(run.CommitBeforeOrders)
	switch d, ok := a.extra.(*outside.Delivery); {
	case !ok:
	case !x.run.CommitsState():
		d.Finish(reply, err)
	default:
		x.run.Uncommitted.AddReply(func(unsaved error) {
			if unsaved != nil {
				reply, err = outside.Reply{}, fmt.Errorf("%w: %w", outside.ErrUnconfirmed, unsaved)
			}
			d.Finish(reply, err)
		})
	}
}

// openPort announces the topics that OnStart has declared.
func (x *async) openPort() {
	if x.cfg.Outside == nil {
		return
	}
	var box *inbox
	if len(x.topics) > 0 {
		box = x.inbox()
	}
	x.cfg.Outside.Open(x.topics, func(d *outside.Delivery) error {
		switch err := box.put(&arrival{kind: ofOutside, id: uint64(d.Encoding), name: d.Topic, value: d.Value, data: d.Payload, extra: d}); {
		case errors.Is(err, actors.ErrFull):
			return outside.ErrFull
		case err != nil:
			return outside.ErrNotRunning
		}
		return nil
	})
}

// onDelivery handles an outside message, unless its sender has withdrawn it. After a failure, the
// owner of the port reports the outcome.
func (x *async) onDelivery(a *arrival) error {
	d := a.extra.(*outside.Delivery)
	if !d.Begin() {
		return nil
	}
	handled := false
	defer x.run.EnterSource(x.run.EnterSource(run.SourceLive.OrPast(d.Past)))
	defer func() {
		if !handled {
			x.run.Log.Warn("the strategy failed on an outside message", "event", "message", "topic", d.Topic, "sender", d.Sender)
		}
	}()
	err := x.onArrival(a)
	handled = err == nil
	return err
}

// OutsideMessage is a message for [Accept] or [Answer] in a test, and its outcome.
type OutsideMessage struct {
	Topic string
	Data  string // JSON or plain text
	Reply string // as JSON; empty if there is none
	Err   error  // why the message was refused, or how its handler failed
}
