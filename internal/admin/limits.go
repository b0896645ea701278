package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// LimitsResponse is the limits of the replicated ledger, as this node has it.
type LimitsResponse struct {
	Schema   string     `json:"schema"`
	Revision uint64     `json:"revision"`
	Term     uint64     `json:"term"`
	Index    uint64     `json:"index"`
	Limits   []limitRow `json:"limits"`
}

type limitRow struct {
	Scope     risk.Scope      `json:"scope"`
	Measure   string          `json:"measure"`
	Value     market.Notional `json:"value"`
	By        string          `json:"by"`
	Reason    string          `json:"reason"`
	ChangedAt string          `json:"changed_at"`
	Revision  uint64          `json:"revision"`
	ExpiresAt *string         `json:"expires_at"` // null: never
	Charges   []chargeRow     `json:"charges"`
}

type chargeRow struct {
	Scope   risk.Scope      `json:"scope"`
	Granted market.Notional `json:"granted"`
	Posted  market.Notional `json:"posted"`
	Orphan  market.Notional `json:"orphan"`
	Free    market.Notional `json:"free"`
}

// LimitSetResponse is what became of a change of a limit.
type LimitSetResponse struct {
	Schema    string           `json:"schema"`
	State     string           `json:"state"`     // applied, pending_approval, or dry_run
	Direction string           `json:"direction"` // tighten, loosen or same
	Scope     risk.Scope       `json:"scope"`
	Measure   string           `json:"measure"`
	Old       *market.Notional `json:"old"` // null: it was not set
	New       market.Notional  `json:"new"`
	Revision  uint64           `json:"revision"`
	Index     uint64           `json:"index"`
	Approval  *Approval        `json:"approval"`
}

// Waits reports whether a second person is wanted: the limit is as it was.
func (a LimitSetResponse) Waits() bool { return a.State == "pending_approval" }

// Limits lists every limit, or those that may hold for an order in scope.
func (f *Service) Limits(scope string) (any, error) {
	of, err := risk.Firm, error(nil)
	if scope != "" {
		if of, err = risk.ParseScope(scope, true); err != nil {
			return nil, wrongWord(err)
		}
	}
	table := f.n.Desk.Limits()
	a := LimitsResponse{Schema: "failshut.limits/1", Revision: table.Revision, Term: table.Term, Index: table.Index, Limits: []limitRow{}}
	for _, r := range table.Rows {
		if scope != "" && !r.Scope.MayHold(of) {
			continue
		}
		row := limitRow{
			Scope: r.Scope, Measure: r.Measure.String(), Value: r.Value, By: r.By, Reason: r.Reason, ChangedAt: r.At.String(), Revision: r.Revision, Charges: []chargeRow{},
		}
		if r.Expires != 0 {
			row.ExpiresAt = new(r.Expires.String())
		}
		for _, c := range r.Charges {
			row.Charges = append(row.Charges, chargeRow(c))
		}
		a.Limits = append(a.Limits, row)
	}
	return a, nil
}

func wrongWord(err error) *control.Problem {
	return &control.Problem{Status: http.StatusBadRequest, Code: "usage", Message: err.Error(), Exit: 2}
}

// SetLimit has the ledger take another value of one limit, and waits for its answer.
func (f *Service) SetLimit(ctx context.Context, r control.LimitRequest) (any, error) {
	limit, err := risk.ParseLimit(r.Scope, r.Measure, r.Value)
	if err == nil {
		err = f.bounds(limit)
	}
	if err != nil {
		return nil, wrongWord(err)
	}
	expect, err := revisionOf(r.Expect)
	if err != nil {
		return nil, err
	}
	if r.DryRun {
		return f.wouldSet(limit, expect)
	}
	answer := make(chan risk.LimitResult, 1)
	err = f.n.Desk.Tell(risk.SetLimit{
		Request: risk.LimitRequest{Limit: limit, Reason: r.Reason, By: by(r.Who, r.By), Who: r.Person, Expect: expect, For: time.Duration(r.ForMS) * time.Millisecond},
		Done: func(x risk.LimitResult) {
			select {
			case answer <- x:
			default: // said before
			}
		},
	})
	if err != nil {
		return nil, &control.Problem{Status: http.StatusServiceUnavailable, Code: "busy", Message: "risk did not take it, no limit was changed: " + err.Error(), Exit: 6}
	}
	select {
	case x := <-answer:
		if x.Err != nil {
			return nil, f.limitStays(limit, x.Err)
		}
		a := limitSet("applied", limit, x.Old, x.HadOld, x.Revision, x.Index)
		if a.Approval = approvalOf(x.Pending); a.Approval != nil {
			a.State = "pending_approval"
		}
		return a, nil
	case <-ctx.Done():
		return nil, &control.Problem{Status: http.StatusGatewayTimeout, Code: "unreachable", Message: "the log has not answered; what became of the limit is unknown", Exit: 4}
	}
}

// bounds says why a new row would bound nobody: a cut with a name that is misspelt would look applied, and cut nothing.
func (f *Service) bounds(l risk.Limit) error {
	if _, there, _ := f.n.Desk.Limits().Loosens(l); there {
		return nil
	}
	k := l.Scope
	for _, part := range []*string{&k.Account, &k.Strategy, &k.Instrument} {
		if *part == risk.Each {
			*part = risk.All
		}
	}
	if !f.knows(k.Account) {
		return fmt.Errorf("scope %s: found account %q, want one of the node file", l.Scope, k.Account)
	}
	return f.named(k, f.n.Plan().Entitled)
}

// wouldSet says what a change would do, as this replica has the ledger.
func (f *Service) wouldSet(limit risk.Limit, expect uint64) (any, error) {
	table := f.n.Desk.Limits()
	old, had, loosens := table.Loosens(limit)
	if expect != 0 && expect != table.Revision {
		return nil, f.limitStays(limit, risk.ErrStaleRevision)
	}
	a := limitSet("dry_run", limit, old, had, table.Revision, table.Index)
	if loosens && limit.Scope.Account == risk.All {
		a.Approval = &Approval{Needed: 2}
	}
	return a, nil
}

// limitStays is the ledger's no, with what there is.
func (f *Service) limitStays(limit risk.Limit, err error) error {
	if errors.Is(err, risk.ErrStaleRevision) {
		err = fmt.Errorf("%w: it is %d", err, f.n.Desk.Limits().Revision)
	}
	return refusedBy(fmt.Errorf("%s %s: %w", limit.Scope, limit.Measure, err))
}

func limitSet(state string, limit risk.Limit, old market.Notional, had bool, revision, index uint64) LimitSetResponse {
	a := LimitSetResponse{
		Schema: "failshut.limits.set/1", State: state, Direction: "loosen", Scope: limit.Scope, Measure: limit.Measure.String(), New: limit.Value, Revision: revision, Index: index,
	}
	if !had {
		return a
	}
	a.Old = &old
	switch limit.Value.Cmp(old) {
	case -1:
		a.Direction = "tighten"
	case 0:
		a.Direction = "same"
	}
	return a
}

// revisionOf reads the revision that a change expects, 0 for any.
func revisionOf(text string) (uint64, error) {
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, wrongWord(fmt.Errorf("expect is %q, want a revision", text))
	}
	return n, nil
}
