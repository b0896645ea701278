package backtest

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"
)

// marketTimeHandler stamps log records with the virtual time of a replay.
type marketTimeHandler struct {
	slog.Handler
	now   func() time.Time
	muted *atomic.Bool
}

// Enabled reports false once the handler is muted.
func (h marketTimeHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return !h.muted.Load() && h.Handler.Enabled(ctx, level)
}

// Handle replaces the record's time.
func (h marketTimeHandler) Handle(ctx context.Context, r slog.Record) error {
	r.Time = h.now().UTC()
	return h.Handler.Handle(ctx, r)
}

// WithAttrs keeps the virtual time in derived loggers.
func (h marketTimeHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return marketTimeHandler{h.Handler.WithAttrs(attrs), h.now, h.muted}
}

// WithGroup keeps the virtual time in derived loggers.
func (h marketTimeHandler) WithGroup(name string) slog.Handler {
	return marketTimeHandler{h.Handler.WithGroup(name), h.now, h.muted}
}
