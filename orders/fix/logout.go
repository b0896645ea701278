package fix

import (
	"context"

	"github.com/failshut/failshut/internal/wire/fix44"
)

// Logout queues a Logout message.
func (l *line) Logout() error {
	l.e.unwanted.Store(true)
	l.e.leaving.Store(new(make(chan struct{})))
	err := l.e.put(l.e.urgent, item{message: message(fix44.MsgLogout)}, "logout")
	if err != nil {
		l.e.left()
	}
	return err
}

// left ends the wait for a logout.
func (e *Engine) left() {
	if done := e.leaving.Swap(nil); done != nil {
		close(*done)
	}
}

// linger returns a context that ends after ctx, once a requested logout is complete or has had twice
// the write timeout. The session is stopped right after that request, and a venue that saw only a
// disconnect might cancel the account's orders.
func (e *Engine) linger(ctx context.Context) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		defer cancel()
		if done := e.leaving.Load(); done != nil {
			bounded, release := context.WithTimeout(longer, 2*e.cfg.WriteStuck)
			defer release()
			select {
			case <-*done:
			case <-bounded.Done():
				e.left()
			}
		}
	})
	return longer, func() {
		stop()
		cancel()
	}
}
