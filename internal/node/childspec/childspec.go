// Package childspec applies a node's supervision settings to the children of its tree.
package childspec

import (
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/supervision"
)

// Backoff converts a configured backoff to a supervision.Backoff.
func Backoff(b config.Backoff) supervision.Backoff {
	return supervision.Backoff{Base: b.Base, Cap: b.Cap, Reset: b.Reset}
}

// WithTimeouts sets a child's watchdog and, if positive, its shutdown timeout.
func WithTimeouts(c supervision.Child, shutdown, watchdog time.Duration) supervision.Child {
	if shutdown > 0 {
		c.Shutdown = shutdown
	}
	c.Watchdog = watchdog
	return c
}
