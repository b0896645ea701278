package control

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// The default and maximum number of orders in one response.
const (
	OrdersLimit    = 500
	MaxOrdersLimit = 10_000
)

// OrdersQuery filters the order list, which is sorted newest first. The zero value matches all
// orders, up to OrdersLimit.
type OrdersQuery struct {
	Account, Symbol, Strategy, Status string // empty matches all

	Unknown bool   // only orders whose state is unknown
	Open    bool   // only open orders
	Since   string // only orders created at or after this time
	After   string // continue after the order with this ID
	Limit   int    // 0 means OrdersLimit
}

// PositionsQuery filters the position list. The zero value matches all positions.
type PositionsQuery struct {
	Account, Symbol, Strategy string // empty matches all
}

// query returns a handler for a read-only request. An incomplete result has status 207.
func (s *Server) query(ask reader) slotHandler {
	return ignoreSlot(s.viewer(func(w http.ResponseWriter, r *http.Request, _ identity) {
		body, whole, err := ask(r)
		switch {
		case err != nil:
			s.fail(w, readProblem(err))
		case whole:
			s.write(w, http.StatusOK, body)
		default:
			s.write(w, http.StatusMultiStatus, body)
		}
	}))
}

func readProblem(err error) *Problem {
	if p, known := errors.AsType[*Problem](err); known {
		return p
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return &Problem{http.StatusGatewayTimeout, "unreachable", "timed out reading the journal: " + err.Error(), 4}
	}
	return &Problem{http.StatusInternalServerError, "failure", err.Error(), 1}
}

func (s *Server) orders(r *http.Request) (any, bool, error) {
	q, err := ordersQuery(r.URL.Query())
	if err != nil {
		return nil, false, err
	}
	return s.node.Orders(q)
}

func (s *Server) order(r *http.Request) (any, bool, error) {
	words := r.URL.Query()
	account := words.Get("account")
	for word := range words {
		if word != "account" {
			return nil, false, usage("unknown query parameter %q, want account", word)
		}
	}
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	return s.node.Order(ctx, r.PathValue("id"), account)
}

func (s *Server) positions(r *http.Request) (any, bool, error) {
	var q PositionsQuery
	for word, values := range r.URL.Query() {
		value := values[len(values)-1]
		switch word {
		case "account":
			q.Account = value
		case "symbol":
			q.Symbol = value
		case "strategy":
			q.Strategy = value
		default:
			return nil, false, usage("unknown query parameter %q, want account, symbol or strategy", word)
		}
	}
	return s.node.Positions(q)
}

func ordersQuery(words url.Values) (q OrdersQuery, err error) {
	texts := map[string]*string{
		"account": &q.Account, "symbol": &q.Symbol, "strategy": &q.Strategy, "status": &q.Status, "since": &q.Since, "after": &q.After,
	}
	flags := map[string]*bool{"unknown": &q.Unknown, "open": &q.Open}
	for word, values := range words {
		value := values[len(values)-1]
		switch {
		case texts[word] != nil:
			*texts[word] = value
		case flags[word] != nil:
			if *flags[word], err = strconv.ParseBool(value); err != nil {
				return q, usage("%s is %q, want true or false", word, value)
			}
		case word == "limit":
			if q.Limit, err = strconv.Atoi(value); err != nil || q.Limit < 1 || q.Limit > MaxOrdersLimit {
				return q, usage("limit is %q, want 1 to %d orders", value, MaxOrdersLimit)
			}
		default:
			return q, usage("unknown query parameter %q, want account, symbol, strategy, status, unknown, open, since, limit or after", word)
		}
	}
	return q, nil
}

// AdjustRequest changes a position without an order. It has either Qty and Price, or Split.
// Stop goes with Qty and Price, or alone.
type AdjustRequest struct {
	ID       string `json:"id"` // the operator's reference; an account applies each ID once
	Account  string `json:"account"`
	Symbol   string `json:"symbol"`
	Strategy string `json:"strategy"`
	Qty      string `json:"qty"`
	Price    string `json:"price"`
	Mark     string `json:"mark"`
	Split    string `json:"split"` // NEW:OLD
	Reason   string `json:"reason"`
	By       string `json:"by"`

	// Stop is the price of a stop for the part of the strategy's position that has none.
	Stop string `json:"stop,omitempty"`

	// EndBrackets ends the symbol's brackets before a split, which is otherwise refused.
	EndBrackets bool `json:"end_brackets,omitempty"`

	Who string `json:"-"`
}

func (r *AdjustRequest) bind(m mutation) error {
	r.Who = m.id.name
	if strings.TrimSpace(r.Reason) == "" {
		return Precondition("NO_REASON", "a position adjustment requires a reason")
	}
	return nil
}
