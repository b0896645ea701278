package control

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/ops/api"
)

const (
	watchSlots    = 32
	watchInterval = time.Second
	// watchEvents ends a stream after a minute. The client reconnects, which bounds the drift between
	// its clock and elapsed_ms.
	watchEvents = 60
	// watchWrite is how long a client may take to accept one event before it is disconnected.
	watchWrite = 5 * time.Second
)

// reader answers a read-only request. whole is false if some data was unavailable.
type reader func(r *http.Request) (body any, whole bool, err error)

// watchEvent is one server-sent event. It is complete in itself, so nothing is queued for a client.
type watchEvent struct {
	Schema    string         `json:"schema"`
	ElapsedMS int64          `json:"elapsed_ms"` // from the start of the stream until the data was read
	Who       string         `json:"who"`
	Roles     []Role         `json:"roles"`
	Demo      bool           `json:"demo"`
	Gate      api.Gate       `json:"gate"`
	Parts     map[string]any `json:"parts"` // the response or error of each requested endpoint
}

// watch streams the gate state and the requested endpoints. Each query parameter names an endpoint,
// and its value is the query string for that endpoint.
func (s *Server) watch(w http.ResponseWriter, r *http.Request, id identity) {
	requests := map[string]*http.Request{}
	for name, query := range r.URL.Query() {
		if _, err := url.ParseQuery(query[0]); err != nil || !slices.Contains(watchable, name) {
			s.fail(w, usage("cannot watch %s=%s; want a query string for one of %s", name, query[0], strings.Join(watchable, ", ")))
			return
		}
		requests[name] = r.Clone(r.Context())
		requests[name].URL.RawQuery = query[0]
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	if stopping, ok := ctx.Value(stoppingKey{}).(context.Context); ok {
		defer context.AfterFunc(stopping, cancel)()
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // for nginx
	conn, began := http.NewResponseController(w), s.cfg.Now()
	for range watchEvents {
		event, err := json.Marshal(s.watchEvent(id, requests, began))
		if err != nil {
			return
		}
		_ = conn.SetWriteDeadline(s.cfg.Now().Add(watchWrite)) // otherwise the server's write timeout applies
		if _, err := fmt.Fprintf(w, "retry: 200\ndata: %s\n\n", event); err != nil || conn.Flush() != nil || !sleep(ctx, watchInterval) {
			return
		}
		if now, problem := s.authenticate(r); problem != nil || now.name != id.name { // the login has ended
			return
		}
	}
}

var watchable = []string{"status", "cluster", "poison", "tree", "orders", "positions", "limits", "limits/usage", "slo", "operators", "strategies", "firm", "pnl"}

func (s *Server) watchEvent(id identity, requests map[string]*http.Request, began time.Time) watchEvent {
	e := watchEvent{
		Schema: "failshut.watch/1", ElapsedMS: s.cfg.Now().Sub(began).Milliseconds(), Who: id.name, Roles: id.roles,
		Demo: s.cfg.Demo != nil, Parts: map[string]any{},
	}
	e.Gate, _, _ = s.node.Gatez(nil) // fails only for an invalid scope
	for name, r := range requests {
		read, ok := s.readers[strings.Replace(name, "operators", "tokens", 1)] // a query key must not contain "token"
		if !ok {
			e.Parts[name] = errorBody(Precondition("precondition", "%s is not available on this node", name))
		} else if body, _, err := read(r); err != nil {
			e.Parts[name] = errorBody(readProblem(err))
		} else {
			e.Parts[name] = body
		}
	}
	return e
}
