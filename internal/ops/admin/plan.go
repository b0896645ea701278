package admin

import (
	"context"
	"errors"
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

// DrainPlan returns what the successors of this node's accounts would do with their strategies.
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
		all.Plans = append(all.Plans, svc.n.PlanOn(ctx, to, moves[to]))
	}
	return all, nil
}
