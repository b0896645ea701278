package control

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"time"

	"github.com/failshut/failshut/resilience"
)

// Client calls the admin API of one node. Create it with Dial or DialTLS. It is safe for concurrent
// use.
type Client struct {
	http  *http.Client
	addr  string
	base  string
	token string
	trust *clientTLS
}

// ErrUnreachable reports a failed connection, a timeout or an incomplete response. A requested
// change may or may not have been applied.
var ErrUnreachable = errors.New("the node is unreachable")

// NewKey returns a random Idempotency-Key.
func NewKey() string { return rand.Text() }

// Get sends a GET request and returns the status code and body.
func (c *Client) Get(ctx context.Context, path string) (int, []byte, error) {
	return c.do(ctx, http.MethodGet, path, "", nil)
}

// Post sends body as JSON with the given idempotency key. Reuse the key when retrying.
func (c *Client) Post(ctx context.Context, path, key string, body any) (int, []byte, error) {
	b, err := json.Marshal(body)
	if err != nil {
		return 0, nil, fmt.Errorf("encoding the request: %w", err)
	}
	return c.do(ctx, http.MethodPost, path, key, b)
}

// PostOnce is like Post, but does not retry.
func (c *Client) PostOnce(ctx context.Context, path, key string, body any) (int, []byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false) // the escapes would count towards the size limit
	if err := e.Encode(body); err != nil {
		return 0, nil, fmt.Errorf("encoding the request: %w", err)
	}
	return c.once(ctx, http.MethodPost, path, key, b.Bytes())
}

// retryBackoff is short because an operator is waiting.
var retryBackoff = resilience.Backoff{Base: 50 * time.Millisecond, Cap: 400 * time.Millisecond, Jitter: resilience.Full, Attempts: 3, First: resilience.Now}

// do sends a request and retries on ErrUnreachable. Retries are safe because every change carries
// an idempotency key.
func (c *Client) do(ctx context.Context, method, path, key string, body []byte) (int, []byte, error) {
	for attempt := 1; ; attempt++ {
		status, answer, err := c.once(ctx, method, path, key, body)
		if attempt > 1 && errors.Is(err, ErrUntrusted) { // an earlier attempt may have been applied
			err = fmt.Errorf("%w: %s", ErrUnreachable, err.Error())
		}
		if err == nil || !errors.Is(err, ErrUnreachable) || ctx.Err() != nil {
			return status, answer, err
		}
		at, ok, _ := retryBackoff.Next(0, resilience.Never, attempt, 0, globalRand{}, resilience.Hint{})
		if !ok || !sleep(ctx, at.Sub(0)) {
			return status, answer, err
		}
	}
}

// globalRand draws jitter from the global random source.
type globalRand struct{}

// Uint64 returns a random number.
func (globalRand) Uint64() uint64 { return mathrand.Uint64() }

// sleep waits for d and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	pause, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	<-pause.Done()
	return ctx.Err() == nil
}

// traceparent matches values that are safe in a header. A malformed variable must not block a trip.
var traceparent = regexp.MustCompile(`^[0-9a-f-]{55}$`)

// once makes a single attempt.
func (c *Client) once(ctx context.Context, method, path, key string, body []byte) (int, []byte, error) {
	r, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, fmt.Errorf("building the admin API request: %w", err)
	}
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	if key != "" {
		r.Header.Set("Idempotency-Key", key)
		r.Header.Set("Content-Type", "application/json")
		if parent := os.Getenv("TRACEPARENT"); traceparent.MatchString(parent) {
			r.Header.Set("traceparent", parent)
		}
	}
	answer, err := c.http.Do(r)
	if err != nil {
		return 0, nil, c.trust.explain(cmp.Or(errors.Unwrap(err), err)) // omit the URL, a placeholder for Unix sockets
	}
	defer func() { _ = answer.Body.Close() }()
	limit := int64(64 << 20)
	if r.URL.Path == HistoryPath {
		limit = MaxHistoryBytes
	}
	b, err := io.ReadAll(io.LimitReader(answer.Body, limit))
	if err != nil {
		return 0, nil, fmt.Errorf("%w: incomplete response: %w", ErrUnreachable, err)
	}
	if answer.StatusCode == http.StatusBadRequest && answer.TLS == nil && bytes.Contains(b, []byte("HTTP request to an HTTPS server")) {
		return 0, nil, fmt.Errorf("%w: the node requires TLS; use an address that begins with https://", ErrUntrusted)
	}
	if answer.Header.Get("Content-Type") == "application/json" && !json.Valid(b) {
		return 0, nil, fmt.Errorf("%w: incomplete response of %d bytes", ErrUnreachable, len(b))
	}
	return answer.StatusCode, b, nil
}
