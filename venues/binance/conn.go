package binance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/wire/binanceapi"
	"github.com/failshut/failshut/internal/wire/wiretap"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues"
)

const (
	dialWithin   = 4 * time.Second  // leaves part of the session's deadline for REST
	restOnlyFor  = 30 * time.Second // until the WebSocket API is tried again
	maxReplySize = 16 << 20
)

// params holds the parameters of a request.
type params map[string]any

// conn is a connection to the WebSocket API or, if that cannot be reached, a REST client that can
// query and cancel orders but not place them.
type conn struct {
	opts    Options
	env     venues.Env
	stream  venues.Stream
	keys    credentials
	budget  *binanceapi.Budget
	http    *http.Client
	restURL string
	tap     wiretap.Tap

	socket    *socket // nil if it could not be opened
	socketErr error   // why socket is nil

	probes atomic.Int64 // calls of ProbeTrading

	loggedOn       atomic.Bool                 // signed requests can be sent
	permissions    atomic.Pointer[[]string]    // of the account, as last read
	commission     atomic.Pointer[market.Fees] // likewise
	selfTradeModes sync.Map                    // symbolTerms.selfTradeMode by market.Instrument
	assetLimits    assetLimits
	bandBindsStops atomic.Pointer[bool] // nil until Binance has answered
}

var (
	_ venues.InstrumentPoller = (*conn)(nil)
	_ venues.ReferencePricer  = (*conn)(nil)
)

// Open reads the credentials and connects to the WebSocket API.
func (o *Options) Open(ctx context.Context, env venues.Env, stream venues.Stream) (venues.Conn, error) {
	keys, err := o.readCredentials()
	if err != nil {
		return nil, fmt.Errorf("binance: %w", err)
	}
	socketURL, restURL := o.endpoints()
	c := &conn{
		opts: *o, env: env, stream: stream, keys: keys, tap: wiretap.From(ctx, keys.apiKey),
		budget: binanceapi.For(restURL), restURL: strings.TrimSuffix(restURL, "/"),
		http: &http.Client{
			// Without reused connections and redirects, net/http never sends a request twice.
			Transport:     &http.Transport{DialContext: env.Dial, DisableKeepAlives: true},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
	if err := c.checkBlocked(); err != nil {
		return nil, keys.redact("connect", err)
	}
	ctx, cancel := context.WithTimeout(ctx, dialWithin)
	defer cancel()
	c.socket, err = c.dial(ctx, socketURL)
	c.backOff(err)
	c.socketErr = keys.redact("connect to "+socketURL, err)
	if _, limited := errors.AsType[*venues.RateLimitError](err); limited && !hasStatus(err, http.StatusForbidden) {
		return nil, c.socketErr
	}
	return c, nil
}

func (c *conn) Close() error {
	if c.socket != nil {
		c.socket.close()
	}
	return nil
}

// call sends one request, over the socket if there is one.
func (c *conn) call(ctx context.Context, method string, p params) (json.RawMessage, error) {
	if c.socket == nil {
		return c.send(ctx, c.rest, method, p)
	}
	return c.send(ctx, c.socket.request, method, p)
}

type transport func(ctx context.Context, method string, p params) (json.RawMessage, error)

func (c *conn) send(ctx context.Context, via transport, method string, p params) (json.RawMessage, error) {
	if err := c.checkBlocked(); err != nil {
		return nil, c.keys.redact(method, err)
	}
	result, err := via(ctx, method, p)
	c.backOff(err)
	return result, c.keys.redact(method, err)
}

// query sends a request and decodes its result.
func query[T any](ctx context.Context, c *conn, method string, p params, decode func(decoder, []byte) (T, error)) (T, error) {
	result, err := c.call(ctx, method, p)
	if err != nil {
		var zero T
		return zero, err
	}
	v, err := decode(decoder{c.env}, result)
	return v, c.keys.redact(method, err)
}

// stamped returns a copy of p with the timing parameters of an authenticated request.
func (c *conn) stamped(p params, at market.Timestamp) params {
	out := params{"timestamp": millis(at), "recvWindow": c.opts.RecvWindow.Milliseconds()}
	maps.Copy(out, p)
	return out
}

// signed returns a copy of p with the key and the signature that the WebSocket API needs without a logon.
func (c *conn) signed(p params) params {
	out := params{"apiKey": c.keys.apiKey.Reveal()}
	maps.Copy(out, p)
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(out)) {
		pairs = append(pairs, fmt.Sprint(name, "=", out[name]))
	}
	out["signature"] = c.keys.sign(strings.Join(pairs, "&"))
	return out
}

func millis(t market.Timestamp) int64 { return int64(t) / int64(time.Millisecond) }

func (c *conn) Time(ctx context.Context) (market.Timestamp, error) {
	t, err := query(ctx, c, "time", nil, decoder.serverTime)
	if err != nil && c.socket == nil {
		err = c.bothFailed(err)
	}
	return t, err
}

// bothFailed wraps only the REST error, so that a firewall that blocks only the socket does not pause
// cancels.
func (c *conn) bothFailed(rest error) error {
	return fmt.Errorf("%s; over REST: %w", c.socketErr.Error(), rest)
}

func (c *conn) Logon(ctx context.Context) error {
	if c.socket == nil {
		return c.logonToCancel(ctx)
	}
	if _, err := c.call(ctx, "session.logon", c.signed(c.stamped(nil, c.env.Now()))); err != nil {
		return err
	}
	c.loggedOn.Store(true)
	_, err := c.call(ctx, "userDataStream.subscribe", nil)
	return err
}

// logonToCancel starts a short session without the socket, so that open orders can be cancelled
// while the WebSocket API is down. Its fills arrive by polling. It fails if no order is open.
func (c *conn) logonToCancel(ctx context.Context) error {
	if err := c.env.Limiter.Wait(ctx, venues.OpWorking); err != nil {
		return err
	}
	open, err := c.Working(ctx)
	switch {
	case err != nil:
		return c.bothFailed(err)
	case len(open) == 0:
		return c.socketErr
	}
	c.loggedOn.Store(true)
	c.env.Log.Warn("WebSocket API unavailable; orders can be cancelled over REST but not placed", "err", c.socketErr)
	c.stream.Go(func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return nil
		case <-after(restOnlyFor):
			return errors.New("binance: retrying the WebSocket API")
		}
	})
	return nil
}
