package control

import (
	"context"
	"net/http"
	"strconv"
)

// HistoryPath is the route of api.History.
const HistoryPath = "/api/v1/history"

// MaxHistoryBytes bounds the response of HistoryPath, which holds every fill of a period.
const MaxHistoryBytes = 1 << 30

// HistoryQuery selects a period of trading. Each field may be empty.
type HistoryQuery struct {
	// Each is in a form that period.Parse accepts.
	From, Until       string
	Account, Strategy string
	Equity            bool // estimate the equity at the start
}

func (s *Server) history(r *http.Request) (any, bool, error) {
	var q HistoryQuery
	texts := map[string]*string{"from": &q.From, "until": &q.Until, "account": &q.Account, "strategy": &q.Strategy}
	for word, values := range r.URL.Query() {
		value := values[len(values)-1]
		var err error
		switch {
		case texts[word] != nil:
			*texts[word] = value
		case word == "equity":
			if q.Equity, err = strconv.ParseBool(value); err != nil {
				return nil, false, usage("equity is %q, want true or false", value)
			}
		default:
			return nil, false, usage("unknown query parameter %q, want from, until, account, strategy or equity", word)
		}
	}
	ctx, cancel := context.WithTimeout(r.Context(), LongestWait)
	defer cancel()
	return s.node.History(ctx, q)
}
