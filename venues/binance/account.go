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
