package control

import (
	"encoding/json"
	"io"
	"net/http"

	"github.com/failshut/failshut/internal/ops/api"
)

func plain(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text)
}

func (s *Server) write(w http.ResponseWriter, status int, v any) {
	b, err := json.Marshal(v)
	if err != nil {
		status, b = http.StatusInternalServerError, []byte(`{"schema":"failshut.error/1","code":"failure","message":"failed to encode the response","exit":1}`)
	}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(append(b, '\n'))
}

func (s *Server) fail(w http.ResponseWriter, p *Problem) { s.write(w, p.Status, errorBody(p)) }

func errorBody(p *Problem) api.Error {
	return api.Error{Schema: api.ErrorSchema, Code: p.Code, Message: p.Message, Exit: p.Exit}
}
