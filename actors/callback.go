package actors

import (
	"fmt"

	"github.com/failshut/failshut/mailbox"
)

// This file holds the callback forms of Tell, Ask and Watch. They are for adapters whose callers
// are not actors and cannot block, such as package actors/protoactor.

// TellFunc is like [Ref.TellTraced], and also calls dropped if m becomes a dead letter. Under the
// DropNewest policy that happens before TellFunc returns ErrFull; after any other error, dropped is
// never called. It runs on the goroutine that drops the message and must not block.
func (r Ref[M]) TellFunc(t Trace, m M, dropped func(mailbox.Reason)) error {
	p, err := r.resolve()
	if err != nil {
		return err
	}
	return p.send(m, &header{trace: t, dropped: dropped})
}

// AskFunc is the callback form of [Ask]. If it returns nil, done is called exactly once, with the
// reply or one of Ask's errors, after Config.AskMax at the latest. It may be called on any
// goroutine, even before AskFunc returns, and must not block.
func AskFunc[R, M any](to Recipient[M], t Trace, build func(ReplyTo[R]) M, done func(R, error)) error {
	in, err := resolve(to)
	if err != nil {
		return err
	}
	a := &ask[R]{request: request{callee: &in.cell, header: header{trace: t}}}
	a.asker = callback(func() { done(a.value, a.err) })
	return put(in, &a.request, build(ReplyTo[R]{ask: a}), 0)
}

// OnDown calls f once when the actor ends, or immediately if it already has; see [Context.Watch].
// f must not block. OnDown does nothing on the zero Ref.
func (r Ref[M]) OnDown(f func(Down)) {
	if c := r.watched(); c != nil {
		c.onDown(f)
	}
}

func (c *cell) onDown(f func(Down)) (cancel func()) {
	link := new(watchLink)
	link.owns = callback(func() { f(link.down) })
	c.watchers.add(link)
	return func() { c.watchers.remove(link) }
}

// callback is notified of a request's result or of an actor's exit.
type callback func()

func (f callback) settled() { f() }
func (f callback) told()    { f() }

// RecordRefusal records a message that the actor refused as a dead letter. Use it when the error
// cannot be returned to the message's sender. It does nothing on the zero Ref.
func (r Ref[M]) RecordRefusal(message any, reason mailbox.Reason) {
	if c := r.watched(); c != nil {
		c.recordRefusal(message, reason)
	}
}

func (c *cell) recordRefusal(message any, reason mailbox.Reason) {
	l := c.life
	c.sys.recordDeadLetter(DeadLetter{
		Name: l.name, Epoch: l.epoch, Class: l.class, Reason: reason, Type: fmt.Sprintf("%T", message),
	}, c)
}

// System returns the system that runs the actor, or nil for the zero Ref.
func (r Ref[M]) System() *System {
	if c := r.watched(); c != nil {
		return c.sys
	}
	return nil
}
