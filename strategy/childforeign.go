package strategy

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strconv"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/supervision"
)

// foreign returns the specification of a child that another actor library runs.
func (ch *child) foreign() supervision.Child {
	start := ch.Foreign(&ch.group.siblings)
	return supervision.DefaultChild(ch.name, func(ctx context.Context, b *supervision.StartContext) error {
		r := ch.newRun(ctx, b)
		send, err := start(ctx, b, ch.mailbox(), foreignRun{r})
		if err != nil {
			return err
		}
		r.send = func(l *letter) error {
			if ctx.Err() != nil {
				return actors.ErrClosed
			}
			send(l.trace, l.request.number(), l.message)
			return nil
		}
		b.Run(func(ctx context.Context, out actors.Outside) error {
			return r.watch(ctx, out, func() bool { return true })
		})
		return nil
	})
}

// number returns an ID for q that is unique among the open requests. It is 0 only if q is nil.
func (q *request) number() uint32 {
	if q == nil {
		return 0
	}
	return uint32(q.call.id%(1<<31)) + 1
}

// foreignRun implements children.Run.
type foreignRun struct{ *childRun }

// Guard implements children.Run.
func (r foreignRun) Guard(f func()) { _ = r.guard(func() error { f(); return nil }) }

// Started implements children.Run.
func (r foreignRun) Started() { r.started() }

// Handle implements children.Run.
func (r foreignRun) Handle(t actors.Trace, receive func(actors.Trace)) {
	_ = r.handle(t, func(t actors.Trace) error { receive(t); return nil })
}

// Stopped implements children.Run.
func (r foreignRun) Stopped() {
	if r.ctx.Err() == nil {
		r.failed("it stopped")
	}
}

// FailStrategy implements children.Run.
func (r foreignRun) FailStrategy(text string) { _ = r.child.group.fail(text) }

// Received implements children.Run.
func (r foreignRun) Received(t actors.Trace, id uint32, m any) {
	ch := r.child
	if errors.Is(r.start.Fence().Check(), actors.ErrFenced) { // the run was abandoned
		return
	}
	if id != 0 {
		q := r.take(func(q *request) bool { return q.number() == id })
		err, isError := m.(error)
		switch {
		case q == nil: // the request has already ended
		case m != nil && reflect.TypeOf(m).AssignableTo(q.call.result):
			_ = q.reply(m, nil)
		case isError:
			_ = q.reply(nil, err)
		default:
			_ = q.reply(nil, fmt.Errorf("child %s replied with a %T, want %s", ch.name, m, q.call.result))
		}
		return
	}
	for _, to := range ch.Forwards {
		if matches, err := to(t, m); matches {
			if err != nil && r.ctx.Err() == nil {
				ch.lost(1, err.Error())
			}
			return
		}
	}
	ch.lost(1, "no Forward for type "+strconv.Quote(fmt.Sprintf("%T", m)))
}

// Undelivered implements children.Run.
func (r foreignRun) Undelivered(id uint32) {
	err, why := actors.ErrFull, "full"
	if r.blamed.Load() || r.ctx.Err() != nil {
		err, why = ErrChildExited, "stopped"
	}
	if q := r.take(func(q *request) bool { return q.number() == id }); q != nil {
		_ = q.reply(nil, fmt.Errorf("child %s: %w", r.child.name, err))
		return
	}
	r.child.lost(1, why)
}
