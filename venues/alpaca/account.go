package alpaca

import (
	"context"
	"fmt"

	"github.com/failshut/failshut/venues"
)

// Account implements venues.AccountReader.
func (c *conn) Account(ctx context.Context) (venues.AccountInfo, error) {
	var account struct {
		ID             string `json:"id"`
		Status         string `json:"status"`
		AccountBlocked bool   `json:"account_blocked"`
		TradingBlocked bool   `json:"trading_blocked"`
		Suspended      bool   `json:"trade_suspended_by_user"`
	}
	if err := c.get(ctx, "/v2/account", &account); err != nil {
		return venues.AccountInfo{}, err
	}
	info := venues.AccountInfo{ID: account.ID}
	note := func(applies bool, restriction string) {
		if applies {
			info.Restrictions = append(info.Restrictions, restriction)
		}
	}
	active := account.Status == "ACTIVE" || account.Status == "PAPER_ONLY" && !c.live
	note(account.Status != "" && !active, fmt.Sprintf("its status is %.40q", account.Status))
	note(account.AccountBlocked, "account_blocked is set")
	note(account.TradingBlocked, "trading_blocked is set")
	note(account.Suspended, "trade_suspended_by_user is set")
	return info, nil
}
