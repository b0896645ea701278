package link

import (
	"context"
	"time"
)

// Connection timeouts and polling intervals.
const (
	reachWithin  = time.Second            // TCP connect; redialing is faster than the kernel's SYN backoff
	greetWithin  = 5 * time.Second        // TLS handshake and Hello exchange
	quietFor     = 500 * time.Millisecond // idle time before a keepalive is sent
	silentFor    = 2 * time.Second        // longest wait for the peer's next frame
	writeWithin  = time.Second            // longest time to write one frame
	answerWithin = 10 * time.Second
	lookEvery    = time.Second           // how often members and certificates are rechecked
	restFor      = 50 * time.Millisecond // delay after a failed Accept
)

// deadlineIn returns the time d from now. Socket deadlines always use the system clock.
func by(d time.Duration) time.Time { return time.Now().Add(d) }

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
