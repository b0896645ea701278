package main

import (
	"fmt"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// judged is what the ledger of the exchange says of a trial. Nothing that a node says counts for it.
type judged struct {
	orders   int      // that the exchange took from the nodes while the fault lasted
	breaches []string // of limits and promises
	late     []string // orders that it took after a close was confirmed
}

// judge holds the ledger against the limits, against the confirmed closes, and against what the nodes that live believe.
func judge(truth *ledger.Ledger, began, ended time.Time, confirmed map[market.Account]market.Timestamp, books map[market.Account]*book) (j judged) {
	findings := ledger.J1(truth)
	for _, account := range homes {
		findings = append(findings, ledger.J3(truth, account, map[market.Symbol]ledger.Limits{"ACME": limitOfAccount, "BOLT": limitOfAccount})...)
		if b := books[account]; b != nil {
			findings = append(findings, ledger.J2(truth, account, b.positions)...)
			findings = append(findings, ledger.J7(truth, account, b.orders)...)
			if !b.inherited {
				findings = append(findings, ledger.J4(truth, account, b.execs)...)
			}
		}
		if at, is := confirmed[account]; is {
			findings = append(findings, ledger.J6(truth, account)...)
			for _, f := range ledger.J5(truth, account, at) {
				j.late = append(j.late, f.String())
			}
		}
	}
	for _, f := range findings {
		j.breaches = append(j.breaches, f.String())
	}
	j.breaches = append(j.breaches, ofTheFirm(truth)...)
	for _, r := range ledger.Of[*sim.RecvLine](truth) {
		if ours(r.Account) && r.Fate == sim.FateApplied && (r.Msg == "D" || r.Msg == "G") && r.T >= began.UnixNano() && r.T < ended.UnixNano() {
			j.orders++
		}
	}
	return j
}

func ours(a market.Account) bool {
	for _, home := range homes {
		if a == home {
			return true
		}
	}
	return false
}

// ofTheFirm finds every line on which the accounts of all nodes together could have come to hold more than the firm may.
func ofTheFirm(truth *ledger.Ledger) (breaches []string) {
	type holding struct {
		account market.Account
		symbol  market.Symbol
	}
	now := map[holding]*sim.ExposureLine{}
	for _, e := range ledger.Of[*sim.ExposureLine](truth) {
		if !ours(e.Account) {
			continue
		}
		now[holding{e.Account, e.Sym}] = e
		var long, short market.Qty
		for _, x := range now {
			if x.Sym == e.Sym {
				long, short = long+x.Pos+x.OpenBuy, short-x.Pos+x.OpenSell
			}
		}
		if long > limitOfFirm.Long || short > limitOfFirm.Short {
			breaches = append(breaches, fmt.Sprintf("firm at line %d: %s: worst long %v, short %v, limit %+v", e.N, e.Sym, long, short, limitOfFirm))
		}
	}
	return breaches
}
