package alpacatest

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/venuetest"
)

// SetIOC says whether the account may use the times in force ioc and fok. Alpaca enables them on
// request. The default is true.
func (m *Mock) SetIOC(available bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.noIOC = !available
}

// SetNoShorting sets no_shorting in the account's configuration. The Mock then rejects a sale while the
// account holds no shares. The default is false.
func (m *Mock) SetNoShorting(on bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.noShorting = on
}

// SetTradable makes an asset active or inactive. An inactive one takes no orders.
func (m *Mock) SetTradable(symbol market.Symbol, tradable bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inactive[symbol] = !tradable
}

func forbidden(format string, args ...any) error {
	return &apiError{http.StatusForbidden, 40310000, fmt.Sprintf(format, args...)}
}

// admit applies the rules of the account, the stock and the market to a well-formed order.
func (m *Mock) admit(q venuetest.OrderRequest) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := cmp.Or(m.checkAccount(q), m.checkAsset(q)); err != nil {
		return err
	}
	if m.x.IsDuplicate(q.ClientID) {
		return nil // the exchange rejects it
	}
	return cmp.Or(m.checkStop(q), m.checkPosition(q))
}

// checkPosition applies the rules that depend on the account's position and open orders. The caller
// holds mu.
func (m *Mock) checkPosition(q venuetest.OrderRequest) error {
	state := m.x.State()
	var closable market.Qty // the position that q reduces; negative if q adds to it
	for _, b := range state.Balances {
		if held, err := market.ParseQty(b.Total.String()); err == nil && b.Asset == string(q.Symbol) {
			closable = -held * market.Qty(q.Side.Sign())
		}
	}
	free := closable
	for _, o := range state.Orders {
		switch {
		case o.Symbol != q.Symbol || !o.Status.Open():
		case o.Side == q.Side:
			free -= o.Leaves()
		case closable == 0 && q.Side == market.Sell:
			return forbidden("cannot open a short sell while a long buy order is open")
		case closable == 0:
			return forbidden("cannot open a long buy while a short sell order is open")
		case m.couldCross(q, o.OrderRequest):
			return forbidden("potential wash trade detected. use complex orders")
		}
	}
	switch {
	case closable > 0 && q.Qty > free:
		return forbidden("insufficient qty available for order (requested: %s, available: %s)", q.Qty, max(0, free))
	case closable <= 0:
		return m.checkEntry(q)
	}
	return nil
}

// couldCross is the wash trade table for a new order and an open one on the other side. A market or
// stop order conflicts with every order, and two limits conflict if they meet.
func (m *Mock) couldCross(q, open venuetest.OrderRequest) bool {
	if q.Price == 0 || open.Price == 0 || m.converted[open.ClientID] {
		return true
	}
	return (q.Price-open.Price)*market.Price(q.Side.Sign()) >= 0
}

// convertBuyStop gives a buy stop the limit that Alpaca adds: 4% above a stop price below 50
// dollars, and otherwise 2.5%.
func (m *Mock) convertBuyStop(q *venuetest.OrderRequest) {
	l, listed := m.x.Listing(q.Symbol)
	if !listed || q.Type != market.Stop || q.Side != market.Buy || q.Price != 0 {
		return
	}
	bps := int64(10_250)
	if q.StopPrice < 50e9 {
		bps = 10_400
	}
	limit, _ := q.StopPrice.Bps(bps, false) // after an overflow the order stays a plain stop
	q.Price = limit - limit%tickAt(l, limit)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.converted[q.ClientID] = true
}

// PayDividend lowers the prices of the open GTC buy limit and sell stop orders in a symbol by the
// amount per share. Each order ends as replaced, and a successor with new IDs names it in its field
// replaces. Positions, cash and the market's price do not change.
func (m *Mock) PayDividend(symbol market.Symbol, amount market.Price) error {
	return m.adjustOrders(symbol, amount, 1, 1)
}

// SplitOrders is like [Mock.PayDividend] for a forward split into n shares: it multiplies the orders'
// quantities by n and divides their prices. [Mock.Split] also converts the position and the market.
func (m *Mock) SplitOrders(symbol market.Symbol, n int64) error {
	return m.adjustOrders(symbol, 0, max(1, n), 1)
}

func (m *Mock) adjustOrders(symbol market.Symbol, amount market.Price, newShares, oldShares int64) error {
	l, _ := m.x.Listing(symbol) // an unknown symbol has no orders
	split := market.CorporateAction{NewShares: newShares, OldShares: oldShares}
	adjust := func(price market.Price) market.Price {
		price = split.Price(max(0, price-amount))
		return price - price%tickAt(l, price)
	}
	m.advance()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range m.x.State().Orders {
		below := o.Side == market.Buy && o.Type == market.Limit || o.Side == market.Sell && o.Type == market.Stop
		if o.Symbol != symbol || !o.Status.Open() || o.TIF != market.GTC || !below || m.pendingCancels[o.Serial] {
			continue
		}
		if !m.end(o.Serial, "replaced") {
			return errors.New("alpacatest: an injected fault prevented the replacement of an order")
		}
		q := o.OrderRequest
		q.ClientID, q.Qty = uuid(clientIDs, o.Serial), l.Contract.ToLot(split.Qty(o.Leaves()))
		q.Price, q.StopPrice = adjust(q.Price), adjust(q.StopPrice)
		next, err := m.x.PlaceManual(q)
		if err != nil {
			return fmt.Errorf("alpacatest: adjust order %s to %s: %w", o.ClientID, cmp.Or(q.StopPrice, q.Price), err)
		}
		m.replaces[next.Serial], m.replacedBy[o.Serial] = o.Serial, next.Serial
	}
	return nil
}
