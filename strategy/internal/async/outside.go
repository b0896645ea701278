package async

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file handles messages from outside the process. Accept registers a topic in OnStart, and
// OpenPort then lets the node queue messages for those topics. Each comes with an outside.Delivery,
// which tracks its outcome for the sender: onDelivery calls Begin, the handler's wrapper calls
// Returned on success, and answer calls Finish.

// NoReply is the result of a handler that sends no reply.
type NoReply struct{}

// Accept registers a topic. The id of its arrivals is their outside.Encoding.
func (x *Dispatcher) Accept(api, topic string, t reflect.Type, handle func(Context, any) (any, error)) {
	if err := outside.CheckType(t); err != nil {
		x.run.Fail("%s: topic %.200q: %w", api, topic, err)
		return
	}
	r := receiver{
		decode: func(a *Arrival) (err error) {
			a.Value, err = outside.Decode(t, outside.Message{Topic: topic, Encoding: a.encoding(), Payload: a.Data})
			return err
		},
		handle: func(c Context, a *Arrival) error {
			result, err := handle(c, a.Value)
			if err == nil && x.run.Fault == nil {
				if d, ok := a.extra.(*outside.Delivery); ok {
					d.Returned()
				}
				x.onCommit(func() { x.answer(a, result) })
			}
			return err
		},
	}
	if x.addReceiver(api, OfOutside, topic, r) {
		if x.topics == nil {
			x.topics = map[string]reflect.Type{}
		}
		x.topics[topic] = t
	}
}

// answer tells the sender that a has been handled, once its effect is durable.
func (x *Dispatcher) answer(a *Arrival, result any) {
	var reply outside.Reply
	var err error
	if _, none := result.(NoReply); !none {
		reply, err = outside.Encode(result, a.encoding())
		x.self.NoteDecision("answer", a.Name, reply.Payload)
	}
	x.run.Uncommitted.Need(run.CommitBeforeOrders)
	switch d, ok := a.extra.(*outside.Delivery); {
	case !ok: // a replay has no sender
	case !x.run.CommitsState(): // the run stores no state, so there is no commit to wait for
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

// OpenPort announces the topics that OnStart has declared.
func (x *Dispatcher) OpenPort() {
	if x.cfg.Outside == nil {
		return
	}
	var box *Inbox
	if len(x.topics) > 0 {
		box = x.inbox()
	}
	x.cfg.Outside.Open(x.topics, func(d *outside.Delivery) error {
		switch err := box.put(&Arrival{Kind: OfOutside, ID: uint64(d.Encoding), Name: d.Topic, Value: d.Value, Data: d.Payload, extra: d}); {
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
func (x *Dispatcher) onDelivery(a *Arrival) error {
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
