package supervision

import (
	"log/slog"

	"github.com/failshut/failshut/actors"
)

// logPanic logs a panic or Goexit that no hook reports.
func logPanic(log *slog.Logger, x actors.Exit) {
	if _, unset := log.Handler().(interface{ Unset() }); unset {
		log = slog.Default()
	}
	attrs := []any{"actor", string(x.Name), "epoch", uint64(x.Epoch), "err", x.Err}
	if x.Part != "" {
		attrs = append(attrs, "part", x.Part)
	}
	if x.MessageType != "" {
		attrs = append(attrs, "message_type", x.MessageType)
	}
	log.Error("supervised actor panicked", append(attrs, "stack", string(x.Stack))...)
}
