package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/market"
)

// planWait bounds the wait for the plans of all successors, which delays a drain.
const planWait = 2 * time.Second

// Holdings returns what this node's journal holds, for a comparison with another binary and file.
func (svc *Service) Holdings(ctx context.Context) (redeploy.Holdings, error) {
	return svc.n.Holdings(ctx)
}

// DrainPlan returns what the successors of this node's accounts would do with their strategies,
// and what the vote on the settings could do to any account once this node restarts.
func (svc *Service) DrainPlan(ctx context.Context) (redeploy.Successors, error) {
	moves := map[string][]market.Account{}
	for _, a := range svc.n.OwnedAccounts() {
		to := svc.successor(a.ID())
		moves[to] = append(moves[to], a.ID())
	}
	delete(moves, "") // those accounts do not move, which the drain reports
	ctx, cancel := context.WithTimeout(ctx, planWait)
	defer cancel()
	all := redeploy.Successors{Schema: redeploy.SuccessorsSchema, Node: svc.self(), Plans: []redeploy.Report{}}
	for _, to := range slices.Sorted(maps.Keys(moves)) {
		if slices.ContainsFunc(moves[to], func(a market.Account) bool {
			return !slices.Contains(svc.n.AccountOf(a).InSync(), to)
		}) {
			all.Plans = append(all.Plans, redeploy.Unknown(to, errors.New("it is not in sync")))
			continue
		}
		plan := svc.n.PlanOn(ctx, to, moves[to])
		for _, a := range moves[to] {
			if svc.n.AccountOf(a).UnknownOrdersBlockMove() {
				plan.Risks = append(plan.Risks, fmt.Sprintf("account %s could pause without moving, because it has UNKNOWN "+
					"orders; wait for the venue's answer, or resolve them", a))
			}
		}
		all.Plans = append(all.Plans, plan)
	}
	all.Plans = append(all.Plans, svc.plansAfterVote(ctx)...)
	return all, nil
}

// plansAfterVote returns the plans of the nodes whose settings this node's restart could bring into
// force, and a report of this node with the pauses that would follow.
func (svc *Service) plansAfterVote(ctx context.Context) (plans []redeploy.Report) {
	vote := svc.n.VoteState()
	if vote == nil {
		return nil
	}
	own := redeploy.Plan{}.Report(svc.self())
	own.Risks = vote.Stranded(svc.n.Plan())
	for _, id := range vote.Members {
		f := vote.Following(svc.n.Plan(), id)
		for _, pause := range f.Pauses {
			own.Risks = append(own.Risks, fmt.Sprintf("with the settings of %s, %s", id, pause))
		}
		if accounts := f.Heirs[id]; len(accounts) > 0 {
			plans = append(plans, svc.n.PlanOn(ctx, id, accounts))
		}
	}
	if len(own.Risks) > 0 {
		plans = append(plans, own)
	}
	return plans
}
