package nodetest

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"

	"github.com/failshut/failshut/market"
)

// Terms are the quantity and the prices of a new order. A price is 0 if the order has none.
type Terms struct {
	Qty       market.Qty   `json:"qty"`
	Limit     market.Price `json:"limit_price"`
	StopPrice market.Price `json:"stop_price"`
}

// WatchTerms calls watch with each new order for Alpaca, just before the Gateway sees it. Call it
// before the first use of a member's Network. watch is called concurrently, and must not block.
func (b *Broker) WatchTerms(watch func(clientID string, terms Terms)) {
	serve := b.serve
	b.serve = func(member string) http.Handler {
		next := serve(member)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if q := alpacaRequest(r); q.Kind == NewOrder {
				watch(q.ClientID, alpacaTerms(r))
			}
			next.ServeHTTP(w, r)
		})
	}
}

func alpacaTerms(r *http.Request) (terms Terms) {
	body, _ := io.ReadAll(r.Body) // the mock rejects what is cut short or invalid
	r.Body = io.NopCloser(bytes.NewReader(body))
	_ = json.Unmarshal(body, &terms)
	return terms
}
