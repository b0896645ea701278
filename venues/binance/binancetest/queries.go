package binancetest

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/venuetest"
)

// PageSize is the largest number of orders or trades in one response.
const PageSize = 1000

func (s *server) order(r *request) (any, error) {
	ref := s.reference(r)
	if r.err != nil {
		return nil, r.err
	}
	o, err := s.x.Order(ref)
	if err == nil && ref.ClientID != "" && ref.ClientID != o.ClientID {
		err = errOtherID
	}
	return queriedOrder(o), err
}

func (s *server) openOrders(r *request) (any, error) {
	var symbol market.Symbol
	if r.has("symbol") {
		if symbol, _ = s.listing(r); r.err != nil {
			return nil, r.err
		}
	}
	list, err := s.x.OpenOrders(symbol)
	open := objects(list, queriedOrder)
	if symbol == "" {
		open = append(open, s.cfg.Rules.owner.listOrders(isOpen)...)
	}
	return open, err
}

func (s *server) allOrders(r *request) (any, error) {
	symbol, _ := s.listing(r)
	p := parsePage(r, "orderId")
	if r.err != nil {
		return nil, r.err
	}
	list, err := s.x.Orders(symbol)
	list = onPage(p, list, func(o venuetest.Order) (int64, time.Time) { return o.ID, o.Updated })
	return objects(list, queriedOrder), err
}

func (s *server) myTrades(r *request) (any, error) {
	symbol, _ := s.listing(r)
	p, orderID := parsePage(r, "fromId"), r.integer("orderId")
	if (r.has("startTime") || r.has("endTime")) && (r.has("fromId") || r.has("orderId")) {
		r.fail(errCombo)
	}
	if r.err != nil {
		return nil, r.err
	}
	list, err := s.x.Fills(symbol)
	list = slices.DeleteFunc(list, func(f venuetest.Fill) bool { return r.has("orderId") && f.Order.ID != orderID })
	list = onPage(p, list, func(f venuetest.Fill) (int64, time.Time) { return f.TradeID, f.Time })
	return objects(list, trade), err
}

func (s *server) account(r *request) (any, error) {
	list, err := s.x.Balances()
	if r.params["omitZeroBalances"] == "true" {
		list = slices.DeleteFunc(list, func(b venuetest.Balance) bool { return b.Total.IsZero() })
	}
	rules := s.cfg.Rules.ofAccount()
	balances := objects(list, func(b venuetest.Balance) object {
		return object{"asset": b.Asset, "free": decimal(b.Free()), "locked": decimal(b.Locked)}
	})
	commission := cmp.Or(rules.Commission, "0.00100000")
	return object{
		"accountType": "SPOT", "canTrade": !rules.CannotTrade, "canWithdraw": true, "canDeposit": true, "permissions": rules.Permissions,
		"commissionRates": object{"maker": commission, "taker": commission, "buyer": "0.00000000", "seller": "0.00000000"},
		"updateTime":      s.x.Now().UnixMilli(), "uid": max(1, s.cfg.UID),
		"balances": s.cfg.Rules.owner.withBalances(balances),
	}, err
}

// page selects part of a history. All bounds are inclusive.
type page struct {
	fromID     int64
	start, end int64 // milliseconds
	limit      int
	oldest     bool // keep the first entries instead of the last
}

func parsePage(r *request, idParam string) page {
	p := page{start: r.integer("startTime"), end: math.MaxInt64, limit: 500, oldest: r.has("startTime")}
	switch {
	case r.has("endTime"):
		p.end = r.integer("endTime")
		if r.has("startTime") && p.end-p.start > (24*time.Hour).Milliseconds() {
			r.fail(badRequest(-1127, "More than 24 hours between startTime and endTime."))
		}
	case !r.has("startTime") && r.has(idParam):
		p.fromID, p.oldest = r.integer(idParam), true
	}
	if r.has("limit") {
		if p.limit = int(r.integer("limit")); p.limit < 1 || p.limit > PageSize {
			r.fail(badRequest(-1130, "Data sent for parameter 'limit' is not valid."))
		}
	}
	return p
}

func onPage[T any](p page, list []T, key func(T) (int64, time.Time)) []T {
	list = slices.DeleteFunc(list, func(v T) bool {
		id, at := key(v)
		return id < p.fromID || at.UnixMilli() < p.start || at.UnixMilli() > p.end
	})
	size := min(p.limit, len(list))
	if p.oldest {
		return list[:size]
	}
	return list[len(list)-size:]
}
