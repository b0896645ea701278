// Package feedtest tests feed adapters without a real venue. A [Server] plays recorded frames over a
// loopback WebSocket, with cuts, gaps, duplicates and malformed frames. [Run] uses it to check that
// an adapter never publishes a wrong price and recovers from each fault.
package feedtest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/coder/websocket"
)

// timeout bounds every wait. It is long so that a loaded machine does not fail a test.
const timeout = time.Minute

// Venue is the protocol-specific part of a [Server]. Every field is optional. The Server makes one
// call at a time, so the functions can share state without a lock, but must not call the Server.
type Venue struct {
	// Connect is called for each new WebSocket connection.
	Connect func(c *Client)
	// Message is called for each message from a client. If both Connect and Message are nil, every
	// client is subscribed to all frames.
	Message func(c *Client, message []byte)
	// Frame is called for each frame of the recording, including lost ones, before it is sent. Use
	// it to maintain the books from which snapshots are made.
	Frame func(frame []byte)
	// HTTP answers every request that is not a WebSocket handshake.
	HTTP http.HandlerFunc
}

// Client is a WebSocket connection to a [Server]. Use it only in the functions of a [Venue].
type Client struct {
	Request *http.Request // the handshake

	server *Server
	conn   *websocket.Conn
	wants  func(frame []byte) bool // nil until subscribed
	gone   chan struct{}
}

// Send sends a frame to this client alone: as text if it is UTF-8, and otherwise as binary. If that
// fails, the connection is closed.
func (c *Client) Send(frame []byte) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	kind := websocket.MessageText
	if !utf8.Valid(frame) {
		kind = websocket.MessageBinary
	}
	c.server.last = frame
	if c.conn.Write(ctx, kind, frame) != nil {
		c.Close()
	}
}

// Subscribe makes the client receive the frames of the recording for which wants returns true, or
// all of them if wants is nil.
func (c *Client) Subscribe(wants func(frame []byte) bool) {
	if c.wants = wants; wants == nil {
		c.wants = func([]byte) bool { return true }
	}
}

// Close drops the connection without a closing handshake.
func (c *Client) Close() {
	c.wants = nil
	_ = c.conn.CloseNow() // it may be closed already
}

// Server is a loopback WebSocket and HTTP server that stands in for a venue. Its methods are safe
// for concurrent use.
type Server struct {
	// URL is the base for HTTP requests, such as "http://127.0.0.1:41234". WebSocketURL is the same
	// with the scheme ws. A handshake is accepted on any path.
	URL, WebSocketURL string

	venue    Venue
	handlers sync.WaitGroup

	mu          sync.Mutex
	clients     []*Client
	changed     chan struct{} // closed and replaced when a client may have subscribed
	connections int
	failures    int    // HTTP requests still to be refused
	last        []byte // the last frame sent to any client
	closed      bool
}

// NewServer starts a Server that stops when the test ends.
func NewServer(t testing.TB, v Venue) *Server {
	s := &Server{venue: v, changed: make(chan struct{})}
	listener := httptest.NewServer(http.HandlerFunc(s.serve))
	s.URL, s.WebSocketURL = listener.URL, "ws"+strings.TrimPrefix(listener.URL, "http")
	t.Cleanup(func() {
		s.update(func() {
			s.closed = true
			for _, c := range s.clients {
				c.Close()
			}
		})
		listener.Close()
		s.handlers.Wait() // Close does not wait for hijacked connections
	})
	return s
}

// update runs f under the lock, and wakes the callers that wait for a subscriber.
func (s *Server) update(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	s.handlers.Add(1)
	defer s.handlers.Done()
	if strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
		s.serveWebSocket(w, r)
		return
	}
	s.update(func() {
		switch {
		case s.failures > 0:
			s.failures--
			http.Error(w, "unavailable", http.StatusServiceUnavailable)
		case s.venue.HTTP == nil:
			http.NotFound(w, r)
		default:
			s.venue.HTTP(w, r)
		}
	})
}

func (s *Server) serveWebSocket(w http.ResponseWriter, r *http.Request) {
	conn, err := websocket.Accept(w, r, nil)
	if err != nil {
		return // Accept has answered
	}
	conn.SetReadLimit(1 << 20)
	c := &Client{Request: r, server: s, conn: conn, gone: make(chan struct{})}
	defer s.update(func() {
		c.Close()
		close(c.gone)
		s.clients = slices.DeleteFunc(s.clients, func(o *Client) bool { return o == c })
	})
	s.update(func() {
		s.clients, s.connections = append(s.clients, c), s.connections+1
		switch {
		case s.closed:
			c.Close()
		case s.venue.Connect != nil:
			s.venue.Connect(c)
		case s.venue.Message == nil:
			c.Subscribe(nil)
		}
	})
	for {
		_, message, err := conn.Read(context.WithoutCancel(r.Context()))
		if err != nil {
			return
		}
		if s.venue.Message != nil {
			s.update(func() { s.venue.Message(c, message) })
		}
	}
}

// Connections returns the number of WebSocket connections accepted so far.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.connections
}

func (s *Server) lastSent() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

// FailRequests answers the next n HTTP requests with status 503.
func (s *Server) FailRequests(n int) { s.update(func() { s.failures = n }) }

// Send sends one frame of the recording. It first waits, for up to a minute, until a client has
// subscribed.
func (s *Server) Send(ctx context.Context, frame []byte) error {
	return s.deliver(ctx, frame, frame)
}

// Inject is like Send for a frame that is not part of the recording, such as a duplicate or
// garbage. Every subscriber receives it, and [Venue.Frame] does not.
func (s *Server) Inject(ctx context.Context, frame []byte) error { return s.deliver(ctx, nil, frame) }

// Lose advances the recording by a frame without sending it.
func (s *Server) Lose(frame []byte) { s.update(func() { s.advance(frame) }) }

func (s *Server) advance(frame []byte) {
	if frame != nil && s.venue.Frame != nil {
		s.venue.Frame(frame)
	}
}

// deliver advances the recording by recorded, unless that is nil, and sends wire in its place.
func (s *Server) deliver(ctx context.Context, recorded []byte, wire ...[]byte) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errors.New("no client subscribed within a minute"))
	defer cancel()
	s.mu.Lock()
	for !slices.ContainsFunc(s.clients, func(c *Client) bool { return c.wants != nil }) {
		changed := s.changed
		s.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("feedtest: send a frame: %w", context.Cause(ctx))
		}
		s.mu.Lock()
	}
	defer s.mu.Unlock()
	s.advance(recorded)
	for _, c := range s.clients {
		if c.wants != nil && (recorded == nil || c.wants(recorded)) {
			for _, frame := range wire {
				c.Send(frame)
			}
		}
	}
	return nil
}

// Sync waits until every client has read the frames sent so far, or has disconnected. It sends a
// WebSocket ping and waits for the answer.
func (s *Server) Sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s.mu.Lock()
	clients := slices.Clone(s.clients)
	s.mu.Unlock()
	for _, c := range clients {
		if c.conn.Ping(ctx) == nil {
			continue
		}
		select {
		case <-c.gone:
		case <-ctx.Done():
			return fmt.Errorf("feedtest: wait for a client to read: %w", context.Cause(ctx))
		}
	}
	return nil
}

// Cut drops every connection without a closing handshake. Frames that a client has not read yet
// may be lost; call Sync first to avoid that.
func (s *Server) Cut() {
	s.update(func() {
		for _, c := range s.clients {
			c.Close()
		}
	})
}
