package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// presetAmount is an amount of the preset that `limits set` accepts by name.
type presetAmount struct {
	name  string
	main  risk.Measure // the limit that states the amount for an account
	field func(*Preset) *market.Notional
}

var presetAmounts = []presetAmount{
	{"max_order_value", risk.MaxOrderNotional, func(p *Preset) *market.Notional { return &p.OrderValue }},
	{"max_position_value", risk.MaxGross, func(p *Preset) *market.Notional { return &p.PositionValue }},
	{"max_daily_loss", risk.DailyLossReduce, func(p *Preset) *market.Notional { return &p.DailyLoss }},
}

// LimitChange is a request to set one limit, or one amount of the preset.
type LimitChange struct {
	Name  string
	Scope risk.Scope
	Value market.Notional

	Preset bool         // Name is an amount of the preset
	Main   risk.Limit   // the one of Limits that states Value
	Limits []risk.Limit // all that the change sets
}

// ParseLimitChange parses the arguments of `limits set` for a firm with the given number of accounts. An
// amount of the preset applies to every account, unless scope names one.
func ParseLimitChange(scope, name, value string, accounts int) (LimitChange, error) {
	if i := slices.IndexFunc(presetAmounts, func(a presetAmount) bool { return a.name == name }); i >= 0 {
		return presetAmounts[i].change(scope, value, accounts)
	}
	if _, err := risk.ParseMeasure(name); err != nil {
		return LimitChange{}, fmt.Errorf("unknown risk limit %q, want one of %s", name, strings.Join(limitNames(), ", "))
	}
	l, err := risk.ParseLimit(scope, name, value)
	if err == nil {
		err = checkEnforced(l)
	}
	return LimitChange{Name: name, Scope: l.Scope, Value: l.Value, Main: l, Limits: []risk.Limit{l}}, err
}

// ChangesFor returns the arguments of `limits set` that apply some limits of a file. An amount of
// the preset stands for the limits that it derives, if the file has them all.
func ChangesFor(limits, file []risk.Limit, accounts int) (changes []LimitChange) {
	left := slices.Clone(limits)
	for _, a := range presetAmounts {
		for _, l := range limits {
			if l.Measure != a.main || !slices.Contains(left, l) {
				continue
			}
			c, err := a.change("", l.Value.String(), accounts)
			if err != nil || slices.ContainsFunc(c.Limits, func(derived risk.Limit) bool { return !slices.Contains(file, derived) }) {
				continue
			}
			changes = append(changes, c)
			left = slices.DeleteFunc(left, func(x risk.Limit) bool { return slices.Contains(c.Limits, x) })
		}
	}
	for _, l := range left {
		changes = append(changes, LimitChange{Name: l.Measure.String(), Scope: l.Scope, Value: l.Value, Main: l, Limits: []risk.Limit{l}})
	}
	return changes
}

func limitNames() (names []string) {
	for _, a := range presetAmounts {
		names = append(names, a.name)
	}
	for _, m := range risk.Measures() {
		names = append(names, m.String())
	}
	return names
}

func (a presetAmount) change(scope, value string, accounts int) (c LimitChange, err error) {
	c = LimitChange{Name: a.name, Scope: risk.AccountScope(risk.Each), Preset: true}
	if scope != "" {
		if c.Scope, err = risk.ParseScope(scope, true); err != nil {
			return c, err
		}
	}
	account := c.Scope.Account
	if account == risk.All || c.Scope != risk.AccountScope(market.Account(account)) {
		return c, fmt.Errorf("%s applies to each account, not to %s; omit the scope, or name an account as in A1/*/*", a.name, c.Scope)
	}
	if c.Value, err = market.ParseNotional(value); err != nil || c.Value.Sign() < 0 {
		return c, fmt.Errorf("%s is %q, want a decimal number of at least 0", a.name, value)
	}
	limits, err := a.derive(c.Value, accounts)
	for _, l := range limits {
		if l.Scope.Account == risk.Each {
			l.Scope.Account = account
		} else if account != risk.Each && accounts > 1 {
			continue // the firm's limit is not one account's
		}
		if c.Limits = append(c.Limits, l); l.Measure == a.main && l.Scope.Account == account && !c.Main.Measure.Valid() {
			c.Main = l
		}
	}
	return c, err
}

// derive returns the limits of the preset that depend on the amount.
func (a presetAmount) derive(value market.Notional, accounts int) (out []risk.Limit, err error) {
	with := func(amount market.Notional) []risk.Limit {
		var p Preset
		var n Node
		*a.field(&p) = amount
		var overflow error
		if n.Risk.Limits, overflow = p.limits(max(1, accounts)); overflow != nil {
			err = fmt.Errorf("%s is too large: %w", a.name, overflow)
		}
		limits, _ := n.Seed() // the preset's rows are valid
		return limits
	}
	none, some, limits := with(market.Notional{}), with(market.NotionalFromWords(0, 1)), with(value)
	if err != nil {
		return nil, err
	}
	for i, l := range limits {
		if none[i] != some[i] {
			out = append(out, l)
		}
	}
	return out, nil
}

// checkEnforced returns an error if no pre-trade check reads l's measure in its scope.
func checkEnforced(l risk.Limit) error {
	k, want := l.Scope, ""
	ofAccount := k.Account != risk.All && k.Instrument == risk.All
	switch l.Measure {
	case risk.Credit, risk.MaxOpenOrders, risk.MaxLiveNotional, risk.MaxOrderToTrade, risk.MaxRepeatExecutions, risk.MaxRepeatRejects,
		risk.MaxUnknownOrders, risk.DailyLossReduce, risk.DailyLossClose, risk.DrawdownReduce, risk.DrawdownClose:
		if !ofAccount || k.Strategy != risk.All {
			want = "an account, such as +/*/* or A1/*/*"
		}
	case risk.SubmitRate, risk.SubmitBurst, risk.ModifyRate, risk.ModifyBurst:
		if !ofAccount {
			want = "an account or a strategy, such as +/*/* or +/+/*"
		}
	case risk.MaxConcentrationBps:
		if k.Account != risk.All || k.Instrument == risk.All {
			want = "an instrument, such as */*/+"
		}
	default:
	}
	if want == "" {
		return nil
	}
	return fmt.Errorf("%s has no effect in scope %s; it applies only to %s", l.Measure, k, want)
}

// lossLevels pairs each loss level at which an account may only reduce with the one at which it closes.
var lossLevels = [][2]risk.Measure{{risk.DailyLossReduce, risk.DailyLossClose}, {risk.DrawdownReduce, risk.DrawdownClose}}

// InvertedLossLevels describes each account scope whose reduce level is above its close level. A later
// limit replaces an earlier one with the same scope and measure.
func InvertedLossLevels(limits []risk.Limit) (out []string) {
	values := map[risk.Missing]market.Notional{}
	var scopes []risk.Scope
	for _, l := range limits {
		values[risk.Missing{Scope: l.Scope, Measure: l.Measure}] = l.Value
		if l.Measure >= risk.DailyLossReduce && l.Measure <= risk.DrawdownClose && checkEnforced(l) == nil && !slices.Contains(scopes, l.Scope) {
			scopes = append(scopes, l.Scope)
		}
	}
	value := func(k risk.Scope, m risk.Measure) (v market.Notional, set bool) {
		if v, set = values[risk.Missing{Scope: k, Measure: m}]; !set {
			v, set = values[risk.Missing{Scope: risk.AccountScope(risk.Each), Measure: m}]
		}
		return v, set
	}
	for _, k := range scopes {
		for _, pair := range lossLevels {
			reduce, _ := value(k, pair[0])
			if closing, set := value(k, pair[1]); set && reduce.Cmp(closing) > 0 {
				out = append(out, fmt.Sprintf("in scope %s, %s (%s) is above %s (%s), so the account closes without first being able to reduce its positions",
					k, pair[0], reduce, pair[1], closing))
			}
		}
	}
	return out
}
