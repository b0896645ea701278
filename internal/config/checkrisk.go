package config

import (
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/risk"
)

func (d *decoder) checkRisk(n *Node, known declared) {
	r := n.Risk
	if r.Permission.Renew*2 >= r.Permission.TTL {
		d.errorf("risk.permission.renew", "risk.permission.renew is %v, want less than half of ttl = %v, so that the trading lease is renewed before it expires", r.Permission.Renew, r.Permission.TTL)
	}
	if r.Escrow.AskMinBps > r.Escrow.AskMaxBps {
		d.errorf("risk.escrow.ask_min_bps", "risk.escrow.ask_min_bps is %d, want at most ask_max_bps = %d; these bound the share of a cluster-wide risk limit that a node requests", r.Escrow.AskMinBps, r.Escrow.AskMaxBps)
	}
	d.checkEntitlements(r.Controls, n, known)
	for i, s := range r.Controls.Restricted {
		d.checkRef(fmt.Sprintf("risk.controls.restricted[%d]", i), "instrument", string(s), known.symbols)
	}
	for i, l := range r.Controls.ShortSale.Locates {
		path := fmt.Sprintf("risk.controls.short_sale.locates[%d]", i)
		d.checkRef(path+".account", "account", string(l.Account), known.accounts)
		d.checkRef(path+".symbol", "instrument", string(l.Symbol), known.symbols)
	}
	d.checkLossDay(n)
	for i, name := range r.Controls.Observe {
		path := fmt.Sprintf("risk.controls.observe[%d]", i)
		d.errorf(path, "%s is %q, want an empty list: controls cannot run in observe-only mode", path, name)
	}
	d.checkCurrencies(n)
	d.checkRateScopes(r.Controls.RateScopes)
	d.checkScopes(r.Limits, known)
}

func (d *decoder) checkCalendar(path string, c Calendar) {
	if c.DayStarts != "" && validateTimeOfDay(c.DayStarts) != nil {
		d.errorf(path+".day_starts", "%s.day_starts is %q, want a time of day such as 00:00", path, c.DayStarts)
	}
	if _, err := time.LoadLocation(c.Zone); err != nil {
		d.errorf(path+".zone", "%s.zone is %q, want a time zone such as UTC", path, c.Zone)
	}
}

// checkRateScopes warns about each scope that is left out. The rates in risk.limits cannot be
// switched off.
func (d *decoder) checkRateScopes(scopes []string) {
	const key = "risk.controls.rate_scopes"
	for _, s := range []struct{ scope, effect string }{
		{"account", "but the account rates in risk.limits still apply"},
		{"strategy", "but any strategy rates in risk.limits still apply"},
		{"venue", "so venues[].rate.orders is not enforced"},
	} {
		if !slices.Contains(scopes, s.scope) {
			d.warn(d.at(key), key, fmt.Sprintf("%s omits %s, %s", key, s.scope, s.effect), "add "+s.scope)
		}
	}
}

func (d *decoder) checkEntitlements(c Controls, n *Node, known declared) {
	traders := namesOf(n.Admin.Tokens, func(t Token) string { return t.Name })
	distinct(d, c.Entitlements, "risk.controls.entitlements", ".account", func(e Entitlement) string { return string(e.Account) })
	accounts, symbols := n.accountsByName(), setOf(known.symbols)
	for i, e := range c.Entitlements {
		path := fmt.Sprintf("risk.controls.entitlements[%d]", i)
		d.checkRef(path+".account", "account", string(e.Account), known.accounts)
		for j, s := range e.Strategies {
			d.checkRef(fmt.Sprintf("%s.strategies[%d]", path, j), "strategy", s, known.strategies)
		}
		for j, t := range e.Traders {
			d.checkRef(fmt.Sprintf("%s.traders[%d]", path, j), "token", t, traders)
		}
		for j, v := range e.Venues {
			at := fmt.Sprintf("%s.venues[%d]", path, j)
			d.checkRef(at, "venue", string(v), known.venues)
			if a, ok := accounts[e.Account]; ok && a.venue != v && slices.Contains(known.venues, string(v)) {
				d.errorf(at, "%s is %q, but account %s is at venue %s", at, v, e.Account, a.venue)
			}
		}
		for j, s := range e.Instruments {
			if !symbols[string(s)] {
				d.checkRef(fmt.Sprintf("%s.instruments[%d]", path, j), "instrument", string(s), known.symbols)
			}
		}
	}
}

// checkScopes validates the syntax of each row's scope and the names in it.
func (d *decoder) checkScopes(rows []LimitRow, known declared) {
	distinct(d, rows, "risk.limits", ".scope", func(r LimitRow) string { return r.Scope })
	for i, row := range rows {
		path := fmt.Sprintf("risk.limits[%d].scope", i)
		if row.Scope == "" {
			continue
		}
		scope, err := risk.ParseScope(row.Scope, true)
		switch {
		case scope.Account == risk.All && scope.Strategy != risk.All:
			d.errorf(path, "%s is %q, want an account (or +) before a strategy: a strategy's limit cannot span accounts", path, row.Scope)
		case err != nil:
			d.errorf(path, "%s is %q, want account/strategy/instrument", path, row.Scope)
			continue
		}
		parts := [...]string{scope.Account, scope.Strategy, scope.Instrument}
		for k, kind := range []struct {
			what  string
			names []string
		}{{"account", known.accounts}, {"strategy", known.strategies}, {"instrument", known.instruments}} {
			if parts[k] != "*" && parts[k] != "+" {
				d.checkRef(path, kind.what, parts[k], kind.names)
			}
		}
	}
}
