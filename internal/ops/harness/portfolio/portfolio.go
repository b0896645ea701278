// Package portfolio is the workload and the checks that the whole-node simulation, the drills and
// the chaos tests share. Several strategies in each account hold positions with brackets, plain
// stops and idempotency keys, and [Run.Check] judges the outcome from the exchange's ledger.
package portfolio

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// Symbol is the instrument that the portfolio trades.
const Symbol market.Symbol = "SWING"

// Terms holds the YAML keys that describe Symbol to both the nodes and the exchange. The tick is so
// small that the exchange's background orders move the price through a stop within seconds.
const Terms = `symbol: SWING, currency: USD, tick: "0.001", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"`

// protection is what the checks expect of a strategy's stop orders.
type protection int

const (
	unprotected protection = iota
	restored               // the strategy may cancel a stop, but a position is only briefly without one
	kept                   // in addition, the strategy never cancels a stop
)

// role is one of the strategies that run in every account.
type role struct {
	name       string
	protection protection
	act        action
}

var roles = []role{
	{Prefix + "probe", unprotected, probe},
	{Prefix + "bracket", kept, holdBracket},
	{Prefix + "stop", kept, holdPlainStop},
	{Prefix + "scalp", restored, scalp},
	{Prefix + "once", unprotected, repeatKeys},
	{Resting, unprotected, rest},
}

// Prefix begins the name of every strategy of the portfolio.
const Prefix = "portfolio-"

// Resting begins the name of the strategies that keep an order which protects nothing.
const Resting = Prefix + "rest"

func rests(name string) bool { return strings.HasPrefix(name, Resting) }

// UsesStops reports whether the named strategy is one of the portfolio's that place stop orders.
func UsesStops(name string) bool { return protectionOf(name) != unprotected }

// protectionOf returns what is expected of a strategy, which need not belong to the portfolio.
func protectionOf(name string) protection {
	for _, r := range roles {
		if strings.HasPrefix(name, r.name) {
			return r.protection
		}
	}
	return unprotected
}

// Defs returns the definitions of the portfolio's strategies.
func Defs() []strategy.Def { return Observed(nil) }

// Observed is like Defs, but the strategies pass each view to report before they act.
func Observed(report func(View)) (defs []strategy.Def) {
	for _, r := range roles {
		defs = append(defs, strategy.Define(r.name, func() *Trader { return &Trader{act: r.act, report: report} }))
	}
	return defs
}

// Names returns the names of the strategies of an account.
func Names(account market.Account) (names []string) {
	for _, r := range roles {
		names = append(names, r.name+"-"+string(account))
	}
	return names
}

// Probe returns the name of the account's strategy that keeps sending orders once it holds a share.
func Probe(account market.Account) string { return Names(account)[0] }

// Strategies returns the YAML entries of a node's strategies list. They read the feed named sim.
func Strategies(accounts ...market.Account) (rows []string) {
	for _, a := range accounts {
		for i, name := range Names(a) {
			rows = append(rows, fmt.Sprintf("{name: %s, use: %s, account: %s, feeds: [sim], instruments: [%s]}", name, roles[i].name, a, Symbol))
		}
	}
	return rows
}

// AccountLimit is the largest position of an account in Symbol, in shares.
const AccountLimit = 18

// Limits returns YAML entries for risk.limits. A strategy wants more than it may hold, the
// strategies more than their account, and three accounts more than the firm.
func Limits() (rows []string) {
	for _, l := range []struct {
		scope string
		qty   int
	}{{"+/+/", 9}, {"+/*/", AccountLimit}, {"*/*/", 48}} {
		rows = append(rows, fmt.Sprintf(`{scope: "%s%s", max_long_qty: "%d", max_short_qty: "%[3]d"}`, l.scope, Symbol, l.qty))
	}
	return rows
}

// ExampleChanges returns the pairs of old and new text that add the portfolio to the node file and the
// exchange file of examples/cluster.
func ExampleChanges(accounts ...market.Account) (node, exchange []string) {
	before := func(old, added string) []string { return []string{old, added + old} }
	node = slices.Concat(
		before("{symbol: ACME, venue: SIM,", "{venue: SIM, "+Terms+"}\n  - "),
		before("\n\nvenues:", "\n    - "+strings.Join(Limits(), "\n    - ")),
		before("\n\ntelemetry:", "\n  - "+strings.Join(Strategies(accounts...), "\n  - ")),
		[]string{
			"venues: [SIM], instruments: [", fmt.Sprintf("venues: [SIM], instruments: [%s, ", Symbol),
		})
	for _, a := range accounts {
		entitled := fmt.Sprintf("{account: %s, strategies: [", a)
		node = slices.Concat(node, []string{entitled, entitled + strings.Join(Names(a), ", ") + ", "},
			before(fmt.Sprintf("{account: %s, symbol: ACME", a), fmt.Sprintf("{account: %s, symbol: %s, qty: \"1000000\"}\n        - ", a, Symbol)))
	}
	return node, before("{symbol: ACME, currency:", `{reference: "100.00", `+Terms+"}\n  - ")
}
