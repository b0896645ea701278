package link

import (
	"context"
	"time"
)

// Connection timeouts and polling intervals.
const (
	dialTimeout       = time.Second            // TCP connect; redialing is faster than the kernel's SYN backoff
	handshakeTimeout  = 5 * time.Second        // TLS handshake and Hello exchange
	keepaliveInterval = 500 * time.Millisecond // idle time before a keepalive is sent
	readTimeout       = 2 * time.Second        // longest wait for the peer's next frame
	writeTimeout      = time.Second            // longest time to write one frame
	requestTimeout    = 10 * time.Second
	callTimeout       = 62 * time.Minute      // longest call; a forwarded move may wait for an hour
	callIdleTimeout   = 30 * time.Second      // longest wait for a connection's next call
	pollInterval      = time.Second           // how often members and certificates are rechecked
	acceptRetryDelay  = 50 * time.Millisecond // delay after a failed Accept
)

// deadlineIn returns the time d from now. Socket deadlines always use the system clock.
func deadlineIn(d time.Duration) time.Time { return time.Now().Add(d) }

// pause waits for d, a signal on wake or the cancellation of ctx.
func pause(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-wake:
	case <-ctx.Done():
	}
}

func now() time.Time { return time.Now() }
