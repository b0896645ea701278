package venues

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// CashReader is implemented by a [Conn] whose venue reports the account's cash apart from its
// holdings. A venue with Traits.Balances needs none: its cash is the balance of the quote currency.
type CashReader interface {
	// Cash returns the cash after all fills, settled or not, and its currency. It includes the
	// proceeds of short sales, and is negative if money is borrowed. It is charged as OpCash.
	Cash(ctx context.Context) (amount market.Notional, currency string, err error)
}

// readCash asks a CashReader for the account's cash. It returns nil for any other Conn.
func (c *connection) readCash() *orders.Balance {
	reader, ok := c.venue.(CashReader)
	if !ok || !c.s.cfg.Cash {
		return nil
	}
	var b orders.Balance
	if err := c.call(OpCash, func(ctx context.Context) (err error) {
		b.Cash, b.Currency, err = reader.Cash(ctx)
		return err
	}); err != nil {
		return &orders.Balance{Err: fmt.Errorf("read the venue's cash: %w", err)}
	}
	return &b
}

// cashIn returns the balance of the quote currency, and the opening balances of the traded assets. It
// returns nil unless the venue reports balances. The caller holds mu.
func (l *line) cashIn(held map[string]Holding, baseline map[string]market.Qty) *orders.Balance {
	env := &l.s.cfg.Env
	switch {
	case !l.s.cfg.Cash || !l.s.traits.Balances || len(env.Contracts) == 0:
		return nil
	case baseline == nil:
		return &orders.Balance{Err: errors.New("the opening balances are unknown")}
	}
	b := &orders.Balance{Currency: env.Contracts[0].Currency}
	b.Cash, b.Err = market.NotionalOf(int64(held[b.Currency].Qty), 9)
	for _, asset := range slices.Sorted(maps.Keys(l.terms.byBase)) {
		if qty := baseline[asset]; qty != 0 {
			b.Assets = append(b.Assets, orders.Position{Instrument: l.terms.byBase[asset], Qty: qty})
		}
	}
	return b
}
