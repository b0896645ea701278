package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/tradereport"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// equityService returns the valuation of an account that the member owns.
const equityService = "equity"

// valuation is the response of equityService: what `failshut positions` would show at one moment.
type valuation struct {
	Equity   *market.Notional `json:"equity"`
	Currency string           `json:"currency"`
	Unknown  string           `json:"unknown"` // why Equity is nil
	Marks    []positionMark   `json:"marks"`   // an older release sends none

	// AtCost is the equity without unrealised PnL. It is set only if Equity lacks nothing but marks.
	AtCost *market.Notional `json:"at_cost"`
}

// positionMark is the price of an open position.
type positionMark struct {
	Instrument market.Instrument `json:"instrument"`
	Short      bool              `json:"short"`
	Price      market.Price      `json:"price"`
}

// valuations asks the owners of the accounts concurrently.
func (svc *Service) valuations(ctx context.Context, accounts []market.Account) map[market.Account]valuation {
	var names []string
	for _, a := range accounts {
		names = append(names, string(a))
	}
	replies := eachNode(names, func(a string) control.Reply { return svc.valuationOf(ctx, market.Account(a)) })
	all := map[market.Account]valuation{}
	for n, reply := range replies {
		v, err := answerOf[valuation](reply)
		if err != nil {
			v = valuation{Unknown: problemOf(err).Message}
		}
		all[accounts[n]] = v
	}
	return all
}

func (svc *Service) valuationOf(ctx context.Context, a market.Account) control.Reply {
	owner := svc.ownerOf(a)
	if owner == "" || owner == svc.self() {
		return control.Reply{Answer: svc.ownValuation(a)}
	}
	ctx, cancel := context.WithTimeout(ctx, queryWait)
	defer cancel()
	var v valuation
	response, err := svc.call(ctx, owner, equityService, []byte(a))
	if err == nil {
		err = json.Unmarshal(response, &v)
	}
	return control.Reply{Answer: v, Err: err}
}

func (svc *Service) serveEquity(_ context.Context, _ string, account []byte) []byte {
	b, _ := json.Marshal(svc.ownValuation(market.Account(account))) // amounts and strings
	return b
}

func (svc *Service) ownValuation(a market.Account) (v valuation) {
	acc := svc.n.AccountOf(a)
	if acc == nil || !svc.n.Risk.Here(a) {
		return valuation{Unknown: "no node runs it"}
	}
	b := acc.Blotter()
	marks := acc.Marks(b)
	for i, m := range marks {
		if p := &b.Positions[i]; m.Price != 0 {
			v.Marks = append(v.Marks, positionMark{p.Instrument, p.Inventory.Qty() < 0, m.Price})
		}
	}
	for _, i := range svc.instrumentsOf(a) {
		k, _ := svc.n.Catalogue().Contract(i)
		if v.Currency = cmp.Or(v.Currency, k.Currency); k.Currency != v.Currency {
			return valuation{Unknown: "it trades in several currencies", Marks: v.Marks}
		}
	}
	var err error
	if v.Equity, _, err = acc.Funds(b, marks); err != nil {
		v.Unknown = err.Error()
		v.AtCost = svc.equityAtCost(acc, b)
	}
	return v
}

// equityAtCost returns an account's equity without unrealised PnL, or nil if that is unknown.
func (svc *Service) equityAtCost(acc *node.Account, b *orders.Blotter) *market.Notional {
	marks := make([]node.Mark, len(b.Positions))
	var rounding market.Notional // of the average prices
	for i := range b.Positions {
		p := &b.Positions[i]
		k, _ := svc.n.Catalogue().Contract(p.Instrument)
		marks[i].Price, _ = p.Inventory.Average() // Funds rejects an open position at 0
		rest, errRest := p.Inventory.Unrealised(marks[i].Price, cmp.Or(k.Multiplier, market.One))
		var err error
		if rounding, err = rounding.Add(rest); cmp.Or(errRest, err) != nil {
			return nil
		}
	}
	equity, _, err := acc.Funds(b, marks)
	if err != nil {
		return nil
	}
	exact, err := equity.Sub(rounding)
	if err != nil {
		return nil
	}
	return &exact
}

// currentMarks joins the marks of the accounts. A side without a position gets the other's price.
func currentMarks(accounts map[market.Account]valuation) []tradelog.Mark {
	marks := map[market.Instrument]tradelog.Mark{}
	for _, a := range slices.Sorted(maps.Keys(accounts)) {
		for _, p := range accounts[a].Marks {
			m := cmp.Or(marks[p.Instrument], tradelog.Mark{Instrument: p.Instrument, Long: p.Price, Short: p.Price})
			if p.Short {
				m.Short = p.Price
			} else {
				m.Long = p.Price
			}
			marks[p.Instrument] = m
		}
	}
	return slices.Collect(maps.Values(marks))
}

// startingEquity returns the current equity of the selected accounts less their PnL since the start
// of the period, so later deposits count as if they had been there. A strategy with an allocation
// has that share of it. An account that lacks a mark is valued at the history's last prices, as its
// PnL is.
func (svc *Service) startingEquity(
	ctx context.Context, q tradelog.Query, h *tradelog.History, accounts map[market.Account]valuation,
) (*market.Notional, error) {
	if len(accounts) == 0 {
		return nil, errors.New("the selected strategy or account is no longer configured")
	}
	type amount struct {
		value    market.Notional
		currency string
	}
	var parts []amount
	for _, a := range slices.Sorted(maps.Keys(accounts)) {
		e := accounts[a]
		equity := cmp.Or(e.Equity, e.AtCost)
		if equity == nil {
			return nil, fmt.Errorf("account %s: %s", a, e.Unknown)
		}
		parts = append(parts, amount{*equity, e.Currency})
	}
	plan, since := svc.n.Plan(), h
	currency, _, err := tradereport.Rates(h.Contracts, plan.Risk.Controls.Currencies)
	if err == nil && (q.To != 0 || q.Strategy != "") {
		since, err = svc.queryTrades(ctx, tradelog.Query{
			From: max(h.From, 1), StartsNow: q.StartsNow, Account: q.Account, Current: q.Current,
		})
	}
	if err != nil {
		return nil, err
	}
	for _, d := range since.Days {
		if _, selected := accounts[d.Account]; selected {
			loss, _ := market.Notional{}.Sub(d.PnL) // it was computed without an overflow
			parts = append(parts, amount{loss, d.Currency})
		}
	}
	for _, p := range since.Closing {
		if accounts[p.Account].AtCost != nil {
			k := since.Contracts[p.Instrument]
			unrealised, _ := p.Inventory.Unrealised(p.Price, k.Multiplier) // the query has computed it
			parts = append(parts, amount{unrealised, k.Currency})
		}
	}
	var sum market.Notional
	for _, p := range parts {
		rate := plan.Risk.Controls.Currencies.Rates[p.currency]
		if currency = cmp.Or(currency, p.currency); rate == 0 && cmp.Or(p.currency, currency) != currency {
			return nil, fmt.Errorf("there is no rate from %s to %s", p.currency, currency)
		}
		value, errShare := p.value.Share(market.Qty(cmp.Or(rate, market.One)), market.Unit, false)
		if sum, err = sum.Add(value); cmp.Or(errShare, err) != nil {
			return nil, cmp.Or(errShare, err)
		}
	}
	for _, s := range slices.Concat(plan.Strategies, plan.Remote) {
		if s.Name == q.Strategy && s.Allocation != 0 {
			sum, _ = sum.Share(market.Qty(s.Allocation), market.Unit, false) // a part cannot overflow
		}
	}
	if sum.Sign() <= 0 {
		return nil, fmt.Errorf("the current equity less the PnL since then is %s", sum)
	}
	return &sum, nil
}
