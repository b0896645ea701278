package logqueue

import "log/slog"

// unset is the handler of an actor system that was given no logger.
type unset struct {
	slog.Handler
	failures *Queue
}

// NewUnset returns a handler that discards its records, but is not the user's choice to discard
// failures.
func NewUnset() slog.Handler { return unset{slog.DiscardHandler, New(slog.Default().Handler())} }

// ForFailures returns log, or a queued [slog.Default] if log has the handler of NewUnset.
func ForFailures(log *slog.Logger) *slog.Logger {
	if u, ok := log.Handler().(unset); ok {
		return slog.New(u.failures.Handler(slog.Default().Handler()))
	}
	return log
}

// FlushFailures closes the queue of ForFailures, if log has one. The queue stays usable.
func FlushFailures(log *slog.Logger) {
	if u, ok := log.Handler().(unset); ok {
		u.failures.Close()
	}
}
