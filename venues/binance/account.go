package binance

import (
	"context"
	"strconv"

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

// TestOrder has Binance validate a small market purchase with order.test, which places nothing. It
// is for `failshut venue check`.
func (c *conn) TestOrder(ctx context.Context, l venues.Listing) error {
	p := params{"symbol": string(l.Instrument.Symbol()), "side": "BUY", "type": "MARKET"}
	p["quantity"] = max(l.MinQty, l.Lot).String()
	_, err := c.call(ctx, "order.test", c.stamped(p, c.env.Now()))
	if hasCode(err, codeFilter) { // Binance applies its filters after it has checked the key
		return nil
	}
	return err
}
