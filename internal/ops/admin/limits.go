package admin

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Limits lists the limits that can apply to an order in scope, or all limits if scope is empty.
func (svc *Service) Limits(scope string) (api.Limits, error) {
	of, err := risk.Firm, error(nil)
	if scope != "" {
		if of, err = risk.ParseScope(scope, true); err != nil {
			return api.Limits{}, usageError(err)
		}
	}
	table := svc.n.Risk.Limits()
	a := api.Limits{Schema: "failshut.limits/1", Revision: table.Revision, Term: table.Term, Index: table.Index, Limits: []api.Limit{}}
	for _, r := range table.Rows {
		if scope != "" && !r.Scope.MayHold(of) {
			continue
		}
		row := api.Limit{
			Scope: r.Scope, Measure: r.Measure.String(), Value: r.Value, By: r.By, Reason: r.Reason,
			ChangedAt: r.At.String(), Revision: r.Revision, Charges: []api.Charge{},
		}
		if r.Expires != 0 {
			row.ExpiresAt = new(r.Expires.String())
		}
		for _, c := range r.Charges {
			row.Charges = append(row.Charges, api.Charge(c))
		}
		a.Limits = append(a.Limits, row)
	}
	return a, nil
}

func usageError(err error) *control.Problem {
	return &control.Problem{Status: http.StatusBadRequest, Code: "usage", Message: err.Error(), Exit: 2}
}

// revisionOf parses an expected revision. Empty text gives 0, which matches any revision.
func revisionOf(text string) (uint64, error) {
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, usageError(fmt.Errorf("the expected revision is %q, want a revision number", text))
	}
	return n, nil
}

// usageRows is the number of limits that a Usage lists at most.
const usageRows = 100

// LimitUsage returns the use of the exposure, loss and drawdown limits, highest share first.
func (svc *Service) LimitUsage() api.Usage {
	a := api.Usage{Schema: "failshut.limits.usage/1", Limits: []api.LimitUse{}, Unknown: []market.Account{}}
	for _, account := range svc.n.OwnedAccounts() {
		uses := svc.n.Risk.Usage(account.ID())
		if uses == nil {
			a.Unknown = append(a.Unknown, account.ID())
		}
		for _, u := range uses {
			a.Limits = append(a.Limits, api.LimitUse{
				Account: account.ID(), Scope: u.Scope, Measure: u.Measure.String(), Limit: u.Value, Used: u.Used, Ratio: usedRatio(u),
			})
		}
	}
	return highest(a)
}

// highest sorts the limits and keeps the first usageRows.
func highest(a api.Usage) api.Usage {
	slices.SortStableFunc(a.Limits, func(x, y api.LimitUse) int { return cmp.Compare(y.Ratio, x.Ratio) })
	if len(a.Limits) > usageRows {
		a.Limits, a.Omitted = a.Limits[:usageRows], a.Omitted+len(a.Limits)-usageRows
	}
	return a
}

// usedRatio returns the used share of a limit. Any use of a limit of 0 counts as 1.
func usedRatio(u risk.LimitUse) float64 {
	switch {
	case u.Used.Sign() <= 0:
		return 0
	case u.Value.Sign() <= 0:
		return 1
	}
	used, _ := strconv.ParseFloat(u.Used.String(), 64)
	limit, _ := strconv.ParseFloat(u.Value.String(), 64)
	return used / limit
}
