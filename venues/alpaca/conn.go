package alpaca

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/failshut/failshut/internal/alpacaapi"
	"github.com/failshut/failshut/venues"
)

const (
	maxFrame = 1 << 20
	// Alpaca documents no heartbeat, so only our own pings reveal a dead socket.
	pingEvery   = 10 * time.Second
	pongTimeout = 10 * time.Second
)

// conn implements venues.Conn with one WebSocket and a pool of HTTP connections.
type conn struct {
	env       venues.Env
	stream    venues.Stream
	key       alpacaapi.Key
	restURL   string
	transport *http.Transport
	socket    *websocket.Conn
	clock     atomic.Pointer[clock] // never nil
}

// Open reads the API key and connects to the trade updates stream.
func (o *Options) Open(ctx context.Context, env venues.Env, stream venues.Stream) (venues.Conn, error) {
	key, err := alpacaapi.ReadKey(o.KeyID, o.SecretKey, "")
	if err != nil {
		return nil, err
	}
	c := &conn{env: env, stream: stream, key: key, restURL: o.restURL(), transport: newTransport(env)}
	c.clock.Store(&clock{})
	socket, resp, err := websocket.Dial(ctx, o.streamURL(), &websocket.DialOptions{HTTPClient: &http.Client{
		Transport:     c.transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}})
	if err != nil {
		c.transport.CloseIdleConnections()
		if resp != nil && resp.StatusCode == http.StatusTooManyRequests {
			err = c.failure(resp, nil)
		}
		return nil, key.Redact(fmt.Errorf("connect to %s: %w", o.streamURL(), err))
	}
	socket.SetReadLimit(maxFrame)
	c.socket = socket
	return c, nil
}

func (c *conn) Logon(ctx context.Context) error {
	if err := c.handshake(ctx); err != nil {
		return c.key.Redact(fmt.Errorf("log on to the trade updates stream: %w", err))
	}
	c.stream.Go(func(ctx context.Context) error {
		return c.key.Redact(fmt.Errorf("read trade updates: %w", c.read(ctx)))
	})
	c.stream.Go(c.keepAlive)
	return nil
}

// keepAlive pings the server until a pong is missing or ctx is done.
func (c *conn) keepAlive(ctx context.Context) error {
	for {
		wait, cancel := context.WithTimeout(ctx, pingEvery)
		<-wait.Done()
		cancel()
		ping, cancel := context.WithTimeout(ctx, pongTimeout)
		err := cmp.Or(ctx.Err(), c.socket.Ping(ping))
		cancel()
		if err != nil {
			return c.key.Redact(fmt.Errorf("ping the trade updates stream: %w", err))
		}
	}
}

func (c *conn) Close() error {
	_ = c.socket.CloseNow() // it may have failed already
	c.transport.CloseIdleConnections()
	return nil
}
