package binance

import (
	"context"
	"fmt"
	"strconv"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

var _ venues.AccountReader = (*conn)(nil)

// Account implements venues.AccountReader.
func (c *conn) Account(ctx context.Context) (venues.AccountInfo, error) {
	return query(ctx, c, "account.status", c.stamped(params{"omitZeroBalances": true}, c.env.Now()), decoder.account)
}

func (decoder) account(data []byte) (info venues.AccountInfo, _ error) {
	f := parseFields(data)
	if uid := optional[int64](f, "uid"); uid != 0 {
		info.ID = strconv.FormatInt(uid, 10)
	}
	if f.has("canTrade") && !optional[bool](f, "canTrade") {
		info.Restrictions = []string{"canTrade is false"}
	}
	return info, f.err
}

// readPermissions returns the account's permissions, or those last read if the request fails. It
// returns none before a logon. It also stores the commission rates, which come in the same response.
func (c *conn) readPermissions(ctx context.Context) []string {
	if !c.loggedOn.Load() {
		return nil
	}
	decode := func(d decoder, data []byte) ([]string, error) {
		c.commission.Store(new(d.commission(data)))
		return d.permissions(data)
	}
	held, err := query(ctx, c, "account.status", c.stamped(params{"omitZeroBalances": true}, c.env.Now()), decode)
	if err == nil {
		c.permissions.Store(&held)
	} else if last := c.permissions.Load(); last != nil {
		held = *last
	}
	return held
}

func (decoder) permissions(data []byte) ([]string, error) {
	f := parseFields(data)
	held := optional[[]string](f, "permissions")
	return held, f.err
}

// TestOrder has Binance validate a small purchase at the reference price with order.test, which
// places nothing. It is for `failshut venue check`.
func (c *conn) TestOrder(ctx context.Context, l venues.Listing) error {
	reference, err := c.ReferencePrice(ctx, l.Instrument)
	if err != nil {
		return err
	}
	price, err := l.ToTick(reference, true)
	if err != nil || price <= 0 {
		return fmt.Errorf("binance: order.test: %s has no price", l.Instrument.Symbol())
	}
	p := params{
		"symbol": string(l.Instrument.Symbol()), "side": "BUY", "type": "LIMIT", "timeInForce": "IOC",
		"price": price.String(), "quantity": smallQty(&l, price).String(),
	}
	return c.probe(ctx, "order.test", p)
}

// smallQty returns a quantity that is just large enough for an order at price.
func smallQty(l *venues.Listing, price market.Price) market.Qty {
	qty := max(l.MinQty, l.Lot)
	for qty > 0 && qty <= l.MaxQty/2 && l.CheckValue(orders.New{Price: price, Qty: qty}) != nil {
		qty *= 2
	}
	return qty
}
