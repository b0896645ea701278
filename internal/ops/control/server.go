package control

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"
)

// LongestWait is the maximum time that a trip request waits for the venues' confirmation.
const LongestWait = time.Minute

// Server limits.
const (
	maxBody      = 64 << 10
	maxKey       = 128
	readTimeout  = 10 * time.Second
	resetWait    = 8 * time.Second // shorter than the CLI's timeout, so that it gets a response
	writeTimeout = LongestWait + 2*readTimeout
	idleTimeout  = 2 * time.Minute
	requestSlots = 256
	tripSlots    = 16
	healthSlots  = 16
	confirmSlots = 64
	auditSlots   = 2
)

// Server serves the admin API. Call Serve once for each listener.
type Server struct {
	cfg       Config
	node      Node
	mux       *http.ServeMux
	handler   http.Handler
	responses *idempotencyCache
	all       chan struct{} // slots for ordinary requests
	health    chan struct{} // slots for /livez and /gatez
	urgent    chan struct{} // slots for trips, until they take effect
	waiting   chan struct{} // slots for trips that await confirmation

	auditReads chan struct{} // slots for reads of the audit log
	watches    chan struct{} // slots for event streams
	messages   chan struct{} // slots for messages to strategies
	readers    map[string]reader
	logins     logins
}

// New returns a Server for node. cfg.Now must be set.
func New(cfg Config, node Node) *Server {
	s := &Server{
		cfg: cfg, node: node, mux: http.NewServeMux(), responses: newIdempotencyCache(),
		all: make(chan struct{}, requestSlots), health: make(chan struct{}, healthSlots),
		urgent: make(chan struct{}, tripSlots), waiting: make(chan struct{}, confirmSlots),
		auditReads: make(chan struct{}, auditSlots), watches: make(chan struct{}, watchSlots),
		messages: make(chan struct{}, messageSlots),
	}
	if s.cfg.Log == nil {
		s.cfg.Log = slog.New(slog.DiscardHandler)
	}
	s.readers = s.snapshots()
	for _, r := range s.routes() {
		s.mux.HandleFunc(r.pattern, s.limit(r.pool, r.handle))
	}
	s.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, &Problem{http.StatusNotFound, "usage", "no such endpoint: " + r.URL.Path, 2})
	})
	s.handler = s.mux
	s.useAliases()
	node.ServeForwarded(s.serveForwarded)
	return s
}

// Serving returns a Server for an arbitrary handler, with the admin API's timeouts and shutdown
// behaviour.
func Serving(h http.Handler, log *slog.Logger) *Server {
	return &Server{cfg: Config{Log: log}, handler: h}
}

// Handler returns the server's HTTP handler.
func (s *Server) Handler() http.Handler { return s.handler }

type peerKey struct{}

// peer is what the connection itself reveals about the client.
type peer struct {
	uid      uint32
	hasUID   bool
	loopback bool
}

type serverContextKey struct{}

// stoppingKey finds a context that ends when the server begins to stop.
type stoppingKey struct{}

// Serve serves on l until ctx is done, then closes l and gives running requests the grace period to
// finish. It returns nil if ctx stopped it, and otherwise the listener's error. No handler is
// running once it returns.
func (s *Server) Serve(ctx context.Context, l net.Listener, grace time.Duration) error {
	lasting, end := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.RWMutex
	defer running.Lock() // waits for running handlers; never unlocked, so late ones abort
	defer end()
	srv := &http.Server{
		Handler:     trackRequests(&running, s.handler),
		ReadTimeout: readTimeout, ReadHeaderTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: maxBody,
		ErrorLog:       slog.NewLogLogger(s.cfg.Log.Handler(), slog.LevelDebug),
		ConnContext: func(conn context.Context, c net.Conn) context.Context {
			conn = context.WithValue(conn, stoppingKey{}, ctx)
			return context.WithValue(context.WithValue(conn, peerKey{}, peerOf(c)), serverContextKey{}, lasting)
		},
		ConnState: s.onConnState,
	}
	down := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(down)
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
		defer cancel()
		if srv.Shutdown(bounded) != nil {
			_ = srv.Close()
		}
	})
	err := srv.Serve(l)
	if !stop() {
		<-down
	}
	if errors.Is(err, http.ErrServerClosed) && ctx.Err() != nil {
		return nil
	}
	return errors.Join(err, srv.Close())
}

// onConnState reports connections that close before completing the TLS handshake.
func (s *Server) onConnState(c net.Conn, state http.ConnState) {
	if t, ok := c.(*tls.Conn); ok && state == http.StateClosed && s.cfg.Stranger != nil && !t.ConnectionState().HandshakeComplete {
		s.cfg.Stranger()
	}
}

// trackRequests holds a read lock during each request, and aborts requests once the write lock is
// taken.
func trackRequests(running *sync.RWMutex, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !running.TryRLock() {
			panic(http.ErrAbortHandler)
		}
		defer running.RUnlock()
		next.ServeHTTP(w, r)
	})
}

// mutationContext returns a context that survives a client disconnect but ends with the server.
func mutationContext(r *http.Request) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(r.Context()))
	server, ok := r.Context().Value(serverContextKey{}).(context.Context)
	if !ok { // not running under Serve
		server = r.Context()
	}
	stop := context.AfterFunc(server, cancel)
	return ctx, func() { stop(); cancel() }
}

// tree serves the supervision tree. It rejects unknown parameters, because ignoring a mistyped
// filter would give a misleading result.
func (s *Server) tree(r *http.Request) (any, bool, error) {
	q, err := treeQuery(r.URL.Query())
	if err != nil {
		return nil, false, err
	}
	body, err := s.node.Tree(q)
	return body, true, err
}

func treeQuery(words url.Values) (q TreeQuery, err error) {
	for word, values := range words {
		value := values[len(values)-1]
		switch word {
		case "path":
			q.Path = value
		case "match":
			q.Match = value
		case "depth":
			if q.Depth, err = strconv.Atoi(value); err != nil || q.Depth < 0 {
				return q, usage("depth is %q, want a number of levels, 0 for all", value)
			}
		case "offset":
			if q.Offset, err = strconv.Atoi(value); err != nil || q.Offset < 0 {
				return q, usage("offset is %q, want the number of entries to skip", value)
			}
		case "limit":
			if q.Limit, err = strconv.Atoi(value); err != nil || q.Limit < 0 {
				return q, usage("limit is %q, want a number of entries, 0 for all", value)
			}
		case "unhealthy":
			if q.Unhealthy, err = strconv.ParseBool(value); err != nil {
				return q, usage("unhealthy is %q, want true or false", value)
			}
		default:
			return q, usage("unknown query parameter %q, want path, depth or unhealthy, or match, offset or limit", word)
		}
	}
	return q, nil
}
