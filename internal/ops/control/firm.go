package control

import "net/http"

// FirmSchema identifies the response of /api/v1/firm.
const FirmSchema = "failshut.firm/1"

func (s *Server) firm(r *http.Request) (any, bool, error) {
	firm := s.node.Firm(r.Context())
	return firm, firm.Complete, nil
}

// gate serves the gate state of a scope. Unlike /gatez it is not a health check: it covers accounts on
// other nodes, and its status does not tell whether the gate is open.
func (s *Server) gate(r *http.Request) (any, bool, error) {
	scope := "*/*/*"
	for word, values := range r.URL.Query() {
		if word != "scope" {
			return nil, false, usage("unknown query parameter %q, want scope", word)
		}
		scope = values[len(values)-1]
	}
	body, _, err := s.node.Gatez(&scope)
	if err != nil {
		return nil, false, usage("%v", err)
	}
	return body, true, nil
}
