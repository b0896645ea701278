package control

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// mutation is an authenticated POST request in progress.
type mutation struct {
	id     identity
	body   []byte
	slot   *slot
	pathID string // the {id} segment of the URL path
	query  url.Values
}

// change applies a mutation. An error means that nothing changed, unless it is a Problem that says
// otherwise.
type change func(ctx context.Context, m mutation) (status int, answer any, err error)

// mutate returns a handler that checks the caller, origin, idempotency key and body, and then calls
// do. A repeated key gets the first response. The change continues if the client disconnects, so
// that a retry finds its result.
func (s *Server) mutate(roles anyOf, do change) slotHandler {
	return s.handlePost(roles, do, s.executeOnce)
}

// auditedRead is like mutate, but for read-only requests. It does not cache responses.
func (s *Server) auditedRead(roles anyOf, do change) slotHandler {
	return s.handlePost(roles, do, s.execute)
}

// executor runs a change, with or without the idempotency cache.
type executor func(ctx context.Context, key string, m mutation, do change) (int, []byte, *Problem)

func (s *Server) handlePost(roles anyOf, do change, by executor) slotHandler {
	return func(w http.ResponseWriter, r *http.Request, p *slot) {
		id, problem := s.mutator(r, roles)
		ctx, cancel := mutationContext(r)
		defer cancel()
		a := s.beginAction(r, id)
		if f := forwardedOf(r); f != nil {
			a.record.Via = f.from
		}
		// A refused request is read only for the audit log, and must not hold a trip slot meanwhile.
		if problem != nil && (!id.configured() || !p.move(s.all)) {
			a.fail(ctx, w, problem)
			return
		}
		limit := bodyLimit(r)
		body, err := io.ReadAll(io.LimitReader(r.Body, int64(limit)+1))
		a.setBody(body)
		if problem == nil && (err != nil || len(body) > limit) {
			problem = usage("the body is unreadable or longer than %d bytes", limit)
			if r.Pattern == messageRoute && len(body) > limit {
				problem = messageTooLarge()
			}
		}
		if problem != nil {
			a.fail(ctx, w, problem)
			return
		}
		key := r.Header.Get("Idempotency-Key")
		if key == "" || len(key) > maxKey {
			a.fail(ctx, w, usage("the header Idempotency-Key is missing or longer than %d bytes", maxKey))
			return
		}
		if forwardedOf(r) == nil && r.Pattern != messageRoute {
			body = s.aliases().inverse().inJSON(body)
		}
		full := strings.Join([]string{id.name, r.Method, r.URL.Path, key}, "\x00")
		status, answer, problem := by(ctx, full, mutation{id, body, p, r.PathValue("id"), r.URL.Query()}, a.recording(a.routedChange(r, do)))
		if problem != nil {
			a.fail(ctx, w, problem)
			return
		}
		a.succeed(ctx, status)
		s.write(w, status, json.RawMessage(answer))
	}
}

func (s *Server) mutator(r *http.Request, roles anyOf) (identity, *Problem) {
	id, problem := s.authenticate(r)
	if problem == nil {
		problem = roles.check(id)
	}
	if problem == nil {
		problem = sameOrigin(r)
	}
	return id, problem
}

func (s *Server) executeOnce(ctx context.Context, key string, m mutation, do change) (int, []byte, *Problem) {
	status, answer, fresh, problem := s.responses.begin(s.cfg.Now(), key, m.body)
	if problem != nil || !fresh {
		return status, answer, problem
	}
	kept := false
	defer func() {
		if !kept { // also covers a panic
			s.responses.forget(key)
		}
	}()
	status, answer, problem = s.execute(ctx, key, m, do)
	if problem != nil {
		return 0, nil, problem
	}
	s.responses.finish(key, status, answer)
	kept = true
	return status, answer, nil
}

func (s *Server) execute(ctx context.Context, _ string, m mutation, do change) (int, []byte, *Problem) {
	status, v, err := do(ctx, m)
	if err != nil {
		if p, ok := errors.AsType[*Problem](err); ok {
			return 0, nil, p
		}
		return 0, nil, &Problem{http.StatusInternalServerError, "failure", err.Error(), 1}
	}
	encoded, err := json.Marshal(v)
	if err != nil {
		return 0, nil, &Problem{http.StatusInternalServerError, "failure", err.Error(), 1}
	}
	return status, encoded, nil
}

func decodeStrict(body []byte, into any) error {
	d := json.NewDecoder(strings.NewReader(string(body)))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return usage("invalid request body: %v", err)
	}
	if d.More() {
		return usage("the request body contains more than one JSON value")
	}
	return nil
}

func (s *Server) trip(ctx context.Context, m mutation) (int, any, error) {
	var r TripRequest
	if err := decodeStrict(m.body, &r); err != nil {
		return 0, nil, err
	}
	r.Who = m.id.name
	if strings.TrimSpace(r.Reason) == "" {
		return 0, nil, usage("a kill switch trip needs a reason")
	}
	confirm, err := s.node.Trip(r)
	if err != nil {
		return 0, nil, err
	}
	ctx, cancel := s.confirmContext(ctx, m.slot, r.WaitMS)
	defer cancel()
	answer, confirmed := confirm(ctx)
	if confirmed {
		return http.StatusOK, answer, nil
	}
	return http.StatusMultiStatus, answer, nil
}

// confirmContext bounds the wait for a trip's confirmation. The trip is already in effect, so the
// request frees its slot for the next trip. If too many are waiting, the context expires
// immediately.
func (s *Server) confirmContext(ctx context.Context, p *slot, ms int64) (context.Context, context.CancelFunc) {
	if !p.move(s.waiting) {
		ms = 0
	}
	return context.WithTimeout(ctx, min(time.Duration(max(ms, 0))*time.Millisecond, LongestWait))
}

// dump returns an actor's recent messages. It is a POST so that access to this sensitive data is
// audited. The response is too large to cache.
func (s *Server) dump(_ context.Context, m mutation) (int, any, error) {
	var r DumpRequest
	if err := decodeStrict(m.body, &r); err != nil {
		return 0, nil, err
	}
	answer, err := s.node.Dump(r.Path)
	return http.StatusOK, answer, err
}
