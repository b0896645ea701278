package alpacatest

import (
	"errors"
	"fmt"

	"github.com/failshut/failshut/market"
)

// EditStops gives the open stop orders in a symbol a new stop price, as the account's owner would
// on Alpaca's website. Each order ends as replaced, and has a successor like those of
// [Mock.PayDividend].
func (m *Mock) EditStops(symbol market.Symbol, price market.Price) error {
	m.advance()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range m.x.State().Orders {
		if o.Symbol != symbol || !o.Status.Open() || o.Type != market.Stop {
			continue
		}
		if !m.end(o.Serial, "replaced") {
			return errors.New("alpacatest: an injected fault prevented the replacement of an order")
		}
		q := o.OrderRequest
		q.ClientID = uuid(clientIDs, o.Serial)
		q.Price = 0
		q.StopPrice = price
		next, err := m.x.PlaceManual(q)
		if err != nil {
			return fmt.Errorf("alpacatest: move order %s to %s: %w", o.ClientID, price, err)
		}
		m.replaces[next.Serial] = o.Serial
		m.replacedBy[o.Serial] = next.Serial
	}
	return nil
}
