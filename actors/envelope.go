package actors

import (
	"reflect"

	"github.com/failshut/failshut/mailbox"
)

// envelope is a queued message with an optional header.
type envelope[M any] struct {
	message M
	header  *header
}

// hasMessage reports whether the message field is set. System messages are built on delivery
// instead.
func (e *envelope[M]) hasMessage() bool { return e.header == nil || e.header.system == nil }

// header holds optional message metadata. Messages without any pay only for a nil pointer.
type header struct {
	from  *Life // the sender, or nil if unknown or not an actor
	trace Trace
	ask   *request // the request awaiting a reply to this message
	until int64    // monotonic deadline, or 0 for none
	// system, if set, is a systemMessage[M] that builds the message on delivery.
	system any
	pooled bool // from tracedHeaders
	// dropped, if set, is called when the message becomes a dead letter.
	dropped func(mailbox.Reason)
}

// systemMessage is an AskThen result or a Down notification that the runtime delivers to an actor.
type systemMessage[M any] interface {
	// unpack builds the message. It returns false if the actor no longer wants it.
	unpack() (M, bool)
}

// laneOf returns the mailbox lane for m.
func (in *incarnation[M]) laneOf(m M) mailbox.Lane {
	if in.lane == nil {
		return in.only
	}
	return in.lane(m)
}

// handle delivers a message that has a header.
func (in *incarnation[M]) handle(e *envelope[M]) error {
	if p, ok := e.header.system.(systemMessage[M]); ok {
		m, wanted := p.unpack()
		if !wanted {
			return nil
		}
		e.message, in.inHand = m, false
	}
	was := in.inHand
	err := in.actor.Receive(&in.ctx, e.message)
	stashed := was && !in.inHand
	if q := e.header.ask; q != nil && !stashed && !q.kept.Load() && !reasonOf(err).Abnormal() {
		q.settle(ErrNoReply)
	}
	if err == nil && !stashed {
		e.recycle()
	}
	return err
}

// typeOf returns the name of the message's Go type.
func typeOf[M any](e envelope[M]) string {
	t := reflect.TypeFor[M]()
	switch {
	case e.header != nil && e.header.system != nil:
		t = reflect.TypeOf(e.header.system)
	case t.Kind() == reflect.Interface:
		t = reflect.TypeOf(e.message)
	}
	if t == nil {
		return "nil"
	}
	return t.String()
}
