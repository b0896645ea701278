package control

import (
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"
	"strings"
)

// A node knows a renamed strategy by its stored name, and so do the requests between members, whose
// files may differ. Clients may use either name, and are answered with that of the file.

// aliased is a Node with renamed strategies.
type aliased interface {
	// Aliases returns the file's name by stored name, for the strategies in which they differ.
	// The result may change between requests.
	Aliases() map[string]string
}

// renaming maps names of strategies to others.
type renaming map[string]string

func (m renaming) inverse() renaming {
	out := renaming{}
	for from, to := range m {
		out[to] = from
	}
	return out
}

// apply maps a name, or the strategy of a scope.
func (m renaming) apply(value string) string {
	parts := strings.Split(value, "/")
	at := min(1, len(parts)-1)
	if to, found := m[parts[at]]; found {
		parts[at] = to
	}
	return strings.Join(parts, "/")
}

// namingField matches the JSON fields that hold a strategy or a scope. A strategy's own row is
// recognized by the field after its name. Text within a JSON string cannot match, because its
// quotes are escaped.
var namingField = regexp.MustCompile(`"(?:strategy|scope)"\s*:\s*("(?:[^"\\]|\\.)*")|` +
	`"name":("(?:[^"\\]|\\.)*"),"(?:use|stopped|node":"[^"]*","use)"`)

// inJSON maps the fields of namingField, and keeps the rest of the text as it is.
func (m renaming) inJSON(text []byte) []byte {
	if len(m) == 0 {
		return text
	}
	var out []byte
	copied := 0
	for _, at := range namingField.FindAllSubmatchIndex(text, -1) {
		from, to := max(at[2], at[4]), max(at[3], at[5])
		var value string
		if json.Unmarshal(text[from:to], &value) == nil && m.apply(value) != value {
			quoted, _ := json.Marshal(m.apply(value)) // it is a string
			out = append(append(out, text[copied:from]...), quoted...)
			copied = to
		}
	}
	return append(out, text[copied:]...)
}

// inQuery maps the parameters that hold a strategy or a scope. Those of an event stream are queries
// themselves.
func (m renaming) inQuery(query string, stream bool) string {
	words, err := url.ParseQuery(query)
	if err != nil {
		return query
	}
	for word, values := range words {
		for i, value := range values {
			if stream {
				values[i] = m.inQuery(value, false)
			} else if word == "strategy" || word == "scope" {
				values[i] = m.apply(value)
			}
		}
	}
	return words.Encode()
}

func (s *Server) aliases() renaming {
	if n, ok := s.node.(aliased); ok {
		return n.Aliases()
	}
	return nil
}

// useAliases makes the server translate between the names of the file and the stored ones.
func (s *Server) useAliases() {
	const strategies = "/api/v1/strategies/"
	next := s.handler
	s.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		aliases := s.aliases()
		if len(aliases) == 0 || forwardedOf(r) != nil {
			next.ServeHTTP(w, r)
			return
		}
		storedNames := aliases.inverse()
		r = r.Clone(r.Context())
		r.URL.RawQuery = storedNames.inQuery(r.URL.RawQuery, r.URL.Path == "/api/v1/watch")
		rest, ofStrategy := strings.CutPrefix(r.URL.Path, strategies)
		name, action, _ := strings.Cut(rest, "/")
		if stored := storedNames[name]; ofStrategy && stored != "" {
			r.URL.Path = strategies + stored + "/" + action
		}
		if !ofStrategy || action != "messages" { // a reply is the strategy's own JSON
			w = renamingWriter{w, aliases}
		}
		next.ServeHTTP(w, r)
	})
}

// renamingWriter maps the names in JSON responses and events, each of which is written in one call.
type renamingWriter struct {
	http.ResponseWriter
	names renaming
}

func (w renamingWriter) Write(b []byte) (int, error) {
	if kind := w.Header().Get("Content-Type"); kind != "application/json" && kind != "text/event-stream" {
		return w.ResponseWriter.Write(b)
	}
	_, err := w.ResponseWriter.Write(w.names.inJSON(b))
	return len(b), err
}

// Unwrap serves http.ResponseController.
func (w renamingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
