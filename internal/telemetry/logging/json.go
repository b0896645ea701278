// Package logging formats a server's process log, and keeps its reader from blocking the server.
package logging

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"sync"

	"github.com/failshut/failshut/internal/util/safetext"
)

// JSON writes everything that a server prints on one stream as JSON lines. It is safe for
// concurrent use.
type JSON struct {
	mu sync.Mutex
	w  io.Writer
}

// NewJSON returns a JSON that writes to w.
func NewJSON(w io.Writer) *JSON { return &JSON{w: w} }

// Write writes one encoded line, without the terminal controls that JSON allows in strings.
func (j *JSON) Write(line []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if _, err := io.WriteString(j.w, safetext.Lines(string(line))); err != nil {
		return 0, err
	}
	return len(line), nil
}

// Logger returns a logger that adds the attributes cause and trace_id to the lines that have them.
func (j *JSON) Logger(level slog.Level, ids TraceIDs) *slog.Logger {
	return slog.New(handler{Handler: slog.NewJSONHandler(j, &slog.HandlerOptions{Level: level}), ids: ids})
}

// Cause marks the argument of a progress message that explains it.
type Cause string

// GateMode marks the argument of a progress message that is the node's new trading mode.
type GateMode string

// Warning marks the argument of a progress message that makes it a warning.
type Warning string

// Progressf writes a progress message, whatever the level of other loggers.
func (j *JSON) Progressf(format string, args ...any) {
	Progressf(j.Logger(slog.LevelInfo, TraceIDs{}), format, args...)
}

// Progressf logs a progress message, with the attributes that its arguments mark.
func Progressf(to *slog.Logger, format string, args ...any) {
	level, attrs := slog.LevelInfo, []any{"event", "progress"}
	for _, arg := range args {
		switch arg := arg.(type) {
		case Cause:
			attrs = append(attrs, causeKey, string(arg))
		case GateMode:
			attrs[1] = "gate"
			attrs = append(attrs, "to", string(arg))
		case Warning:
			level = slog.LevelWarn
		}
	}
	to.Log(context.Background(), level, fmt.Sprintf(format, args...), attrs...)
}

// Exit writes the error with which the process exits.
func (j *JSON) Exit(status int, err error) {
	j.Logger(slog.LevelError, TraceIDs{}).Error("exiting", "event", "exit", "status", status, causeKey, err)
}

// CaptureDefault redirects the default loggers of packages log and slog, which strategies and
// libraries may use, until restore is called.
func (j *JSON) CaptureDefault() (restore func()) {
	logger, writer, flags := slog.Default(), log.Writer(), log.Flags()
	slog.SetDefault(j.Logger(slog.LevelInfo, TraceIDs{}))
	return func() {
		slog.SetDefault(logger)
		log.SetOutput(writer)
		log.SetFlags(flags)
	}
}
