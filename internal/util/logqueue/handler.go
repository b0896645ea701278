package logqueue

import (
	"context"
	"log/slog"

	"github.com/failshut/failshut/internal/util/logvalue"
)

// Handler returns a handler that queues each record for h as one line. Only the Handle method of h
// may block.
func (q *Queue) Handler(h slog.Handler) slog.Handler { return queuedHandler{h, q} }

type queuedHandler struct {
	slog.Handler
	queue *Queue
}

// WithAttrs implements slog.Handler.
func (h queuedHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return queuedHandler{h.Handler.WithAttrs(attrs), h.queue}
}

// WithGroup implements slog.Handler.
func (h queuedHandler) WithGroup(name string) slog.Handler {
	return queuedHandler{h.Handler.WithGroup(name), h.queue}
}

// Handle implements slog.Handler.
func (h queuedHandler) Handle(ctx context.Context, r slog.Record) error {
	own := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	size := len(r.Message)
	for a := range r.Attrs {
		a, n := snapshot(a)
		own.AddAttrs(a)
		size += n
	}
	ctx = context.WithoutCancel(ctx)
	h.queue.add(line{size, func() error { return h.Handler.Handle(ctx, own) }})
	return nil
}

// snapshot returns a copy of a that the caller's later changes do not reach, and its approximate size
// in bytes. An error stays as it is, because handlers look for its type.
func snapshot(a slog.Attr) (_ slog.Attr, size int) {
	a.Value = a.Value.Resolve()
	switch a.Value.Kind() {
	case slog.KindString:
		size = len(a.Value.String())
	case slog.KindGroup:
		var members []slog.Attr
		for _, member := range a.Value.Group() {
			member, n := snapshot(member)
			members = append(members, member)
			size += n
		}
		a.Value = slog.GroupValue(members...)
	case slog.KindAny:
		switch v := a.Value.Any().(type) {
		case nil, error:
		default:
			printed := logvalue.Print(v)
			a.Value = slog.AnyValue(printed)
			size = len(printed.Text) + len(printed.JSON)
		}
	default:
	}
	return a, len(a.Key) + size
}
