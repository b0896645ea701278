package tracing

import (
	"net/http"
	"strings"
	"testing"
)

func TestCommandContinuesValidTraceparent(t *testing.T) {
	const traceID, parent = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7" // the W3C example
	f := newFixture(t, Config{})
	for header, want := range map[string]string{"00-" + traceID + "-" + parent + "-01": parent, "00-" + traceID: "", "": ""} {
		id, end := f.Command("POST /api/v1/trips", header)
		f.after(us)
		end("ann\x1b[2J", http.StatusForbidden)
		trace := f.trace(id)
		if s := trace.Spans[0]; s.Parent != want || (id == traceID) != (want != "") || s.Duration != us || s.Error != "" {
			t.Errorf("header %q gave %+v", header, trace)
		}
		if strings.Contains(trace.Waterfall(), "\x1b") {
			t.Error("the waterfall contains a terminal escape")
		}
	}
	id, end := f.Command("POST /api/v1/trips", "")
	if end("ann", http.StatusInternalServerError); f.trace(id).Spans[0].Error == "" {
		t.Error("status 500 is not marked as an error")
	}
	id, end = f.Command("POST /api/v1/trips", "")
	end("", http.StatusUnauthorized)
	if _, ok := f.Lookup(id); ok {
		t.Error("an unauthenticated request was stored")
	}
}
