package main

import (
	"fmt"
	"time"

	"github.com/failshut/failshut/internal/harness"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// audit is the result of checking a trial against the exchange's ledger.
type audit struct {
	orders   int      // orders accepted during the fault
	breaches []string // violated limits and guarantees
	late     []string // orders accepted after a trip was confirmed
}

// auditLedger checks the ledger against the limits, the confirmed trips and the surviving nodes'
// records.
func auditLedger(truth *ledger.Ledger, began, ended time.Time, confirmed map[market.Account]market.Timestamp, books map[market.Account]*harness.Book) (j audit) {
	findings := ledger.J1(truth)
	for _, account := range homes {
		findings = append(findings, ledger.J3(truth, account, map[market.Symbol]ledger.Limits{"ACME": limitOfAccount, "BOLT": limitOfAccount})...)
		if b := books[account]; b != nil {
			findings = append(findings, b.Compare(truth, account)...)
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
	j.breaches = append(j.breaches, firmBreaches(truth)...)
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

// firmBreaches reports each ledger line at which the worst-case position of all accounts together
// exceeded the firm's limit.
func firmBreaches(truth *ledger.Ledger) (breaches []string) {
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
