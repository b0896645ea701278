package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
)

// historyPageWait is how long another member may take for one page of its trade history.
const historyPageWait = 5 * time.Second

// TradeHistory returns the fills and days of a period, from all members. What no reachable member
// has is a gap in the result, and not an error.
func (svc *Service) TradeHistory(ctx context.Context, q tradelog.Query) (*tradelog.History, error) {
	end, err := svc.beginTradeQuery(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	return svc.queryTrades(ctx, q)
}

// beginTradeQuery waits until no other request holds a trade history, so that the limit of one query
// bounds the memory of all.
func (svc *Service) beginTradeQuery(ctx context.Context) (end func(), err error) {
	select {
	case svc.tradeQuery <- struct{}{}:
		return func() { <-svc.tradeQuery }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("another query of the trade history is running; try again, or ask another member: %w",
			ctx.Err())
	}
}

// queryTrades is TradeHistory for a caller that has called beginTradeQuery.
func (svc *Service) queryTrades(ctx context.Context, q tradelog.Query) (*tradelog.History, error) {
	const retiredWithin = 2 * 24 * time.Hour // of the end of orders.retain_ids
	h, err := tradelog.Firm{
		Now: market.Timestamp(svc.n.Now().Wall), Accounts: svc.selectedAccounts(q), Day: svc.n.TradingDay,
		Amendable: svc.n.Plan().Orders.RetainIDs + retiredWithin,
		Ask:       func(r tradelog.Request) []tradelog.Part { return svc.historyParts(ctx, r) },
	}.Query(q)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if errors.Is(err, tradelog.ErrTooLarge) {
		return nil, badValue("%v", err)
	}
	return h, err
}

// selectedAccounts returns the configured accounts that q covers.
func (svc *Service) selectedAccounts(q tradelog.Query) []market.Account {
	return slices.DeleteFunc(svc.accountsFor(q.Strategy), func(a market.Account) bool {
		return q.Account != "" && a != q.Account
	})
}

func (svc *Service) historyParts(ctx context.Context, r tradelog.Request) (parts []tradelog.Part) {
	replies := eachNode(union([]string{svc.self()}, svc.n.MemberIDs()), func(id string) control.Reply {
		part := tradelog.ReadAll(r, func(r tradelog.Request) (tradelog.Page, error) { return svc.historyPage(ctx, id, r) })
		return control.Reply{Answer: part}
	})
	for _, reply := range replies {
		part, err := answerOf[tradelog.Part](reply)
		if err != nil {
			part.Err = err
		}
		parts = append(parts, part)
	}
	return parts
}

func (svc *Service) historyPage(ctx context.Context, id string, r tradelog.Request) (page tradelog.Page, err error) {
	if id == svc.self() {
		page, err = svc.n.ReadHistory(r)
	} else {
		ctx, cancel := context.WithTimeout(ctx, historyPageWait)
		defer cancel()
		request, _ := json.Marshal(r) // times and strings
		response, errCall := svc.call(ctx, id, node.HistoryService, request)
		switch p := problemOf(errCall); {
		case p.Code == codeTooOld:
			return page, fmt.Errorf("node %s runs an older release, which keeps no trade history", id)
		case errCall != nil:
			return page, errors.New(p.Message)
		}
		page, err = node.ParseHistoryPage(response)
	}
	if err != nil {
		return page, fmt.Errorf("node %s: %w", id, err)
	}
	return page, nil
}
