package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/tradereport"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

// equityService returns the equity of an account that the member owns.
const equityService = "equity"

// History returns what a report needs. It also reports whether the period has no gaps.
func (svc *Service) History(ctx context.Context, r control.HistoryQuery) (api.History, bool, error) {
	plan := svc.n.Plan()
	days := tradereport.FirmDays(plan.Days)
	days.Zone = cmp.Or(days.Zone, time.UTC)
	q, err := svc.historyQuery(r, days)
	if err != nil {
		return api.History{}, false, usageError(err)
	}
	end, err := svc.beginTradeQuery(ctx)
	if err != nil {
		return api.History{}, false, err
	}
	defer end()
	h, err := svc.queryTrades(ctx, q)
	if err == nil {
		err = svc.checkSelection(q, h)
	}
	if err != nil {
		return api.History{}, false, err
	}
	currencies := plan.Risk.Controls.Currencies
	a := api.History{
		Schema: api.HistorySchema, Node: svc.self(), Zone: days.Zone.String(), Days: days.Between(h.From, h.To),
		Base: currencies.Base, Rates: currencies.Rates,
	}
	svc.cutOutages(h)
	rename(h, svc.Aliases())
	if a.Packed = h.Pack(); len(a.Packed) > control.MaxHistoryBytes/2 {
		return a, false, usageError(fmt.Errorf("the period has %d fills, too many for one report; select a shorter one", len(h.Fills)))
	}
	h.Fills = nil // frees them before a second query
	if r.Equity {
		if a.Equity, err = svc.startingEquity(ctx, q, h); err != nil {
			a.EquityUnknown = err.Error()
		}
	}
	return a, len(h.Gaps) == 0, nil
}

func (svc *Service) historyQuery(r control.HistoryQuery, days tradereport.FirmDays) (q tradelog.Query, err error) {
	now := market.Timestamp(svc.n.Now().Wall)
	q = tradelog.Query{Account: market.Account(r.Account), Strategy: r.Strategy}
	if q.From, err = days.Resolve(r.From, now); err != nil {
		return q, fmt.Errorf("--from %w", err)
	}
	if q.To, err = days.Resolve(r.Until, now); err != nil {
		return q, fmt.Errorf("--until %w", err)
	}
	format := func(t market.Timestamp) string { return t.Time().In(days.Zone).Format(time.DateTime + " MST") }
	switch {
	case q.From > now:
		return q, fmt.Errorf("--from %s is in the future; the node's time is %s", format(q.From), format(now))
	case q.To != 0 && q.From >= q.To:
		return q, fmt.Errorf("--from %s must be before --until %s, which is not included", format(q.From), format(q.To))
	}
	return q, nil
}

// checkSelection rejects a name that neither the file nor the period has. It is probably misspelt.
func (svc *Service) checkSelection(q tradelog.Query, h *tradelog.History) error {
	accounts := svc.accountsFor(q.Strategy)
	switch {
	case len(h.Closing)+len(h.Lapses) > 0:
	case q.Account != "" && !slices.Contains(svc.n.FirmAccounts(), q.Account):
		return notFound("account %q is not configured and has no trades in this period; see failshut account list", q.Account)
	case q.Strategy != "" && len(accounts) == 0:
		return notFound("strategy %q is not configured and has no trades in this period; see failshut strategy list", q.Strategy)
	case q.Account != "" && !slices.Contains(accounts, q.Account):
		return notFound("strategy %q does not trade account %s, and did not in this period", q.Strategy, q.Account)
	}
	return nil
}

// instrumentsOf returns what the file allows an account to trade.
func (svc *Service) instrumentsOf(a market.Account) (all []market.Instrument) {
	for _, e := range svc.n.Plan().Entitled {
		if e.Account == a {
			all = append(all, e.Instruments...)
		}
	}
	return all
}

// cutOutages keeps the times at which one of the account's markets was open.
func (svc *Service) cutOutages(h *tradelog.History) {
	markets := map[market.Account]*calendar.Calendar{}
	for _, a := range svc.n.FirmAccounts() {
		var all []*calendar.Calendar
		for _, i := range svc.instrumentsOf(a) {
			all = append(all, svc.n.Plan().Calendars[i])
		}
		if len(all) > 0 && !slices.Contains(all, nil) {
			markets[a] = calendar.Union(all...)
		}
	}
	var parts []tradelog.Outage
	for _, o := range h.Outages {
		parts = append(parts, tradereport.InMarketHours(o, markets[o.Account])...)
	}
	slices.SortStableFunc(parts, func(a, b tradelog.Outage) int { return cmp.Compare(a.From, b.From) })
	h.Outages = parts
}

// rename gives the strategies of h the names of the file.
func rename(h *tradelog.History, aliases map[string]string) {
	if len(aliases) == 0 {
		return
	}
	set := func(name *string) { *name = cmp.Or(aliases[*name], *name) }
	for _, positions := range [...][]tradelog.Position{h.Opening, h.Closing} {
		for i := range positions {
			set(&positions[i].Strategy)
		}
	}
	for i := range h.Fills {
		set(&h.Fills[i].Strategy)
	}
	for i := range h.Splits {
		set(&h.Splits[i].Strategy)
	}
	for i := range h.Days {
		set(&h.Days[i].Strategy)
	}
	for i := range h.Lapses {
		set(&h.Lapses[i].Strategy)
	}
}

// startingEquity returns the current equity of the selected accounts less their PnL since the start
// of the period, so later deposits count as if they had been there. A strategy with an allocation
// has that share of it.
func (svc *Service) startingEquity(ctx context.Context, q tradelog.Query, h *tradelog.History) (*market.Notional, error) {
	accounts := slices.DeleteFunc(svc.accountsFor(q.Strategy), func(a market.Account) bool {
		return q.Account != "" && a != q.Account
	})
	if len(accounts) == 0 {
		return nil, errors.New("the selected strategy or account is no longer configured")
	}
	type amount struct {
		value    market.Notional
		currency string
	}
	var parts []amount
	for _, a := range accounts {
		e := svc.equityOf(ctx, a)
		if e.Equity == nil {
			return nil, fmt.Errorf("account %s: %s", a, e.Unknown)
		}
		parts = append(parts, amount{*e.Equity, e.Currency})
	}
	plan, since := svc.n.Plan(), h
	currency, _, err := tradereport.Rates(h.Contracts, plan.Risk.Controls.Currencies)
	if err == nil && (q.To != 0 || q.Strategy != "") {
		since, err = svc.queryTrades(ctx, tradelog.Query{From: max(h.From, 1), Account: q.Account})
	}
	if err != nil {
		return nil, err
	}
	for _, d := range since.Days {
		if slices.Contains(accounts, d.Account) {
			loss, _ := market.Notional{}.Sub(d.PnL) // it was computed without an overflow
			parts = append(parts, amount{loss, d.Currency})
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

// accountEquity is the response of equityService.
type accountEquity struct {
	Equity   *market.Notional `json:"equity"`
	Currency string           `json:"currency"`
	Unknown  string           `json:"unknown"` // why Equity is nil
}

func (svc *Service) equityOf(ctx context.Context, a market.Account) (e accountEquity) {
	owner := svc.ownerOf(a)
	if owner == "" || owner == svc.self() {
		return svc.ownEquity(a)
	}
	ctx, cancel := context.WithTimeout(ctx, queryWait)
	defer cancel()
	response, err := svc.call(ctx, owner, equityService, []byte(a))
	if err == nil {
		err = json.Unmarshal(response, &e)
	}
	if err != nil {
		return accountEquity{Unknown: problemOf(err).Message}
	}
	return e
}

func (svc *Service) serveEquity(_ context.Context, _ string, account []byte) []byte {
	b, _ := json.Marshal(svc.ownEquity(market.Account(account))) // an amount and strings
	return b
}

func (svc *Service) ownEquity(a market.Account) (e accountEquity) {
	acc := svc.n.AccountOf(a)
	if acc == nil || !svc.n.Risk.Here(a) {
		return accountEquity{Unknown: "no node runs it"}
	}
	for _, i := range svc.instrumentsOf(a) {
		k, _ := svc.n.Catalogue().Contract(i)
		if e.Currency = cmp.Or(e.Currency, k.Currency); k.Currency != e.Currency {
			return accountEquity{Unknown: "it trades in several currencies"}
		}
	}
	var err error
	if e.Equity, _, err = acc.Funds(acc.Blotter()); err != nil {
		e.Unknown = err.Error()
	}
	return e
}
