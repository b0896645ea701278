package simserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/supervision"
)

// An exchange and a fault proxy have a control port for tests and drills: whoever reaches it does what an operator of a real exchange, or a real
// network, could do. It listens on the loopback alone, and takes JSON alone, which no page in a browser can send there unasked.

// longestOrder bounds what a control port reads of a request.
const longestOrder = 64 << 10

// venueError is the answer to a request that was not done.
type venueError struct {
	Schema  string `json:"schema"`
	Code    string `json:"code"`
	Message string `json:"message"`
	Exit    int    `json:"exit"`
}

// drillPort serves mux, and says where.
func drillPort(listen string, mux *http.ServeMux, log *slog.Logger, at bound[string]) supervision.Child {
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		refuseOrder(w, http.StatusNotFound, fmt.Errorf("no such endpoint: %s %s", r.Method, r.URL.Path))
	})
	server := control.Serving(mux, log)
	child := supervision.DefaultChild("control", func(_ context.Context, b *supervision.Birth) error {
		l, err := control.ListenTCP(listen)
		if err != nil {
			return err
		}
		listen = l.Addr().String() // a port that was free to choose is kept over restarts
		at.is(listen)
		b.Run(func(ctx context.Context, _ actors.Outside) error { return server.Serve(ctx, l, time.Second) })
		return nil
	})
	child.Watchdog = 0 // its turn waits for requests
	return child
}

// wantsJSON is an error where a request says that its body is something else.
func wantsJSON(r *http.Request) error {
	if kind, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";"); strings.TrimSpace(kind) != "application/json" {
		return fmt.Errorf("Content-Type is %q, want application/json", kind)
	}
	return nil
}

// readOrder reads one JSON object without a key that nobody knows.
func readOrder(r *http.Request, order any) (status int, err error) {
	if err := wantsJSON(r); err != nil {
		return http.StatusUnsupportedMediaType, err
	}
	d := json.NewDecoder(http.MaxBytesReader(nil, r.Body, longestOrder))
	d.DisallowUnknownFields()
	if err := d.Decode(order); err != nil {
		return http.StatusBadRequest, fmt.Errorf("the body is no order: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return http.StatusBadRequest, errors.New("the body has more than one value, want one")
	}
	return 0, nil
}

// exitsOf are the codes of commands that the statuses here stand for.
var exitsOf = map[int]venueError{
	http.StatusConflict: {Code: "precondition", Exit: 6}, http.StatusGatewayTimeout: {Code: "unreachable", Exit: 4},
	http.StatusServiceUnavailable: {Code: "unreachable", Exit: 4},
}

func refuseOrder(w http.ResponseWriter, status int, err error) {
	e, known := exitsOf[status]
	if !known {
		e = venueError{Code: "usage", Exit: 2}
	}
	e.Schema, e.Message = "failshut.error/1", err.Error()
	reply(w, status, e)
}

func reply(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // whoever asked has gone
}
