package alpacatest

import (
	"errors"
	"fmt"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/venuetest"
)

// Split turns every oldShares shares of a symbol into newShares shares, as Alpaca does overnight. It
// converts the position, the past trades and the next opening price, and keeps fractions of a share.
//
// A forward split replaces GTC buy limit and sell stop orders as [Mock.PayDividend] does, and leaves
// other orders at their old terms. A reverse split cancels all GTC orders. The Mock lists no activity
// for a split, and [venuetest.Exchange.Ledger] does not show it.
//
// Split returns an error during regular hours; see [Mock.SetHours].
func (m *Mock) Split(symbol market.Symbol, newShares, oldShares int64) error {
	split := market.CorporateAction{NewShares: newShares, OldShares: oldShares}
	l, listed := m.x.Listing(symbol)
	if !listed || !split.IsSplit() {
		return fmt.Errorf("alpacatest: split %s %d:%d: want a listed symbol and two different positive numbers", symbol, newShares, oldShares)
	}
	m.advance()
	if err := m.splitOpeningPrice(l, split); err != nil {
		return err
	}
	var err error
	if newShares > oldShares {
		err = m.adjustOrders(symbol, 0, newShares, oldShares)
	} else {
		err = m.cancelGTCOrders(symbol)
	}
	if err != nil {
		return err
	}
	m.SplitPastTrades(symbol, newShares, oldShares)
	for _, b := range m.x.State().Balances {
		if held, err := market.ParseQty(b.Total.String()); err == nil && b.Asset == l.Base {
			added, _ := market.NotionalOf(int64(split.Qty(held)-held), 9) // every quantity fits
			m.x.Deposit(l.Base, added)
		}
	}
	return nil
}

func (m *Mock) splitOpeningPrice(l venuetest.Listing, split market.CorporateAction) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	symbol := l.Contract.Instrument.Symbol()
	if m.hours.isOpen(m.x.Now()) {
		return fmt.Errorf("alpacatest: split %s: the market is open; call Split outside the hours of SetHours", symbol)
	}
	price, moved := m.opening[symbol]
	if !moved {
		price, _ = m.x.Quotes(symbol)
	}
	price = split.Price(price)
	m.opening[symbol] = price - price%tickAt(l, price)
	return nil
}

func (m *Mock) cancelGTCOrders(symbol market.Symbol) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range m.x.State().Orders {
		if o.Symbol == symbol && o.Status.Open() && o.TIF == market.GTC && !m.end(o.Serial, "canceled") {
			return errors.New("alpacatest: an injected fault prevented the cancel of an order")
		}
	}
	return nil
}
