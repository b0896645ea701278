package config

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Preset derives the controls and limits that the file omits from three amounts of money, each of
// which applies to every account separately.
//
// docs/guides/configuration.md gives the reason for each derived value. Nodes of different releases
// compare those values, so a released preset must not change: add another name instead.
type Preset struct {
	// Name of the set of rules.
	Name string `yaml:"name" one:"standard"`
	// Maximum worst-case value of one order. Protective stops are exempt.
	OrderValue market.Notional `yaml:"max_order_value" above:"0"`
	// Maximum value of all positions, long plus short, if all open orders fill.
	PositionValue market.Notional `yaml:"max_position_value" above:"0"`
	// Daily loss above which the account may only reduce positions, until reset.
	DailyLoss market.Notional `yaml:"max_daily_loss" above:"0"`
	// Declares that every instrument can be borrowed, which allows short sales at the venues that
	// support them.
	ShortSales bool `yaml:"short_sales" opt:"" change:"unjudged"`
}

// applyPreset sets the derived values that the fallbacks do not.
func (d *decoder) applyPreset(n *Node) {
	if !d.given("risk.preset") {
		return
	}
	r, accounts := &n.Risk, n.accounts()
	if !d.given("risk.controls.entitlements") && d.countItems("risk.preset", len(accounts)*len(n.Instruments)) {
		r.Controls.Entitlements = presetEntitlements(n)
	}
	if !d.given("risk.controls.short_sale") {
		r.Controls.ShortSale = ShortSale{Marking: r.Preset.ShortSales, Locates: []Locate{}}
		if r.Preset.ShortSales && d.countItems("risk.preset", len(accounts)*len(n.Instruments)) {
			r.Controls.ShortSale.Locates = locateAll(n)
		}
	}
	if !d.given("risk.escrow") && len(accounts) == 1 {
		r.Escrow.AskMinBps, r.Escrow.AskMaxBps = 10_000, 10_000
		d.fromPreset = append(d.fromPreset, "risk.escrow.ask_min_bps", "risk.escrow.ask_max_bps")
	}
	rows, err := r.Preset.limits(len(accounts))
	if err != nil {
		d.errorf("risk.preset", "risk.preset has an amount that is too large: %v", err)
	}
	for _, row := range rows {
		r.Limits = mergeRow(r.Limits, row)
	}
	d.fromPreset = append(d.fromPreset, "risk.limits")
}

func presetEntitlements(n *Node) []Entitlement {
	strategies := map[market.Account][]string{}
	for _, s := range n.Strategies {
		for _, a := range s.AllAccounts() {
			strategies[a] = append(strategies[a], s.Name)
		}
	}
	out := []Entitlement{}
	for _, v := range n.Venues {
		for _, a := range v.Accounts {
			out = append(out, Entitlement{
				Account: a.Account, Strategies: append([]string{}, strategies[a.Account]...), Traders: []string{},
				Venues: []market.Venue{v.Name}, Instruments: n.symbolsAt(v.Name),
			})
		}
	}
	return out
}

func locateAll(n *Node) []Locate {
	out := []Locate{}
	for _, v := range n.Venues {
		if !v.allowsShortSales() {
			continue
		}
		for _, a := range v.Accounts {
			for _, s := range n.symbolsAt(v.Name) {
				out = append(out, Locate{Account: a.Account, Symbol: s, Qty: anyQty})
			}
		}
	}
	return out
}

// limits returns the rows of the preset for a firm with the given number of accounts.
func (p Preset) limits(accounts int) (_ []LimitRow, err error) {
	times := func(amount market.Notional, factor int) *market.Notional {
		product, overflow := amount.MulBps(int64(factor)*10_000, false)
		if overflow != nil {
			err = fmt.Errorf("%d × %s: %w", factor, amount, overflow)
		}
		return &product
	}
	count := func(n Count) *Count { return &n }
	firm, position, qty := times(p.PositionValue, accounts), &p.PositionValue, new(anyQty)
	rows := []LimitRow{
		{Scope: "*/*/*", MaxLongNotional: firm, MaxShortNotional: firm, MaxGross: firm},
		{
			Scope: "+/*/*", MaxLongNotional: position, MaxShortNotional: position, MaxGross: position, Credit: position,
			MaxOpenOrders: count(200), MaxLiveNotional: times(p.PositionValue, 4),
			SubmitRate: count(50), SubmitBurst: count(100), ModifyRate: count(50), ModifyBurst: count(100),
			MaxOrderToTrade: count(2000), MaxRepeatExecutions: count(200), MaxRepeatRejects: count(20),
			DailyLossReduce: &p.DailyLoss, DailyLossClose: times(p.DailyLoss, 2),
			DrawdownReduce: times(p.DailyLoss, 2), DrawdownClose: times(p.DailyLoss, 4),
		},
		{Scope: "+/+/*", MaxLongNotional: position, MaxShortNotional: position, MaxGross: position},
		{Scope: "*/*/+", MaxLongQty: qty, MaxShortQty: qty, MaxConcentrationBps: count(10_000)},
		{Scope: "+/*/+", MaxLongQty: qty, MaxShortQty: qty},
		{
			Scope: "+/+/+", MaxLongQty: qty, MaxShortQty: qty, MaxOrderQty: qty, MaxOrderNotional: &p.OrderValue,
			CollarBps: count(1000), CollarTicks: count(1e9), MaxDuplicates: count(5),
		},
	}
	return rows, err
}

// mergeRow adds the limits of derived that rows do not set for its scope.
func mergeRow(rows []LimitRow, derived LimitRow) []LimitRow {
	i := slices.IndexFunc(rows, func(r LimitRow) bool {
		scope, err := risk.ParseScope(r.Scope, true)
		return err == nil && scope.String() == derived.Scope
	})
	if i < 0 {
		return append(rows, derived)
	}
	own, from := reflect.ValueOf(&rows[i]).Elem(), reflect.ValueOf(derived)
	for f := range own.NumField() {
		if own.Field(f).IsZero() {
			own.Field(f).Set(from.Field(f))
		}
	}
	return rows
}
