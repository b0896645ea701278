package node

import (
	"slices"

	"github.com/failshut/failshut/internal/node/activitylog"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/util/commit"
)

// keepManifest creates the account's Keepers, and returns the value of orders.Deps.Commits.
func (a *Account) keepManifest() []*commit.Queue {
	if a.n.env.NoCommits {
		return a.queues
	}
	for _, shell := range a.n.plan.Retained.Strategies {
		if shell.Trades(a.plan.Account) && !shell.NoContinuity {
			a.queues = append(a.queues, a.n.newCommitQueue(a.plan.Account, shell.Name))
		}
	}
	a.leftovers.a = a
	a.n.AddWarnings(a.leftovers.warnings)
	a.n.AddWarnings(a.unstatedWarnings)
	d := redeploy.Describe(a.n.plan)
	a.leftBehind = leftBehind{a: a, deployment: d, assumed: d.MayLeaveBehind(a.ID(), a.n.plan.Retained.Earlier[a.ID()])}
	a.n.AddWarnings(a.leftBehind.warnings)
	a.manifest = redeploy.NewKeeper(redeploy.KeeperConfig{
		Deployment: d, Compared: a.leftovers.apply, Others: a.leftBehind.ofOthers,
		TakenOver: func() bool { return a.takeover() != 0 },
	})
	a.activity = activitylog.NewKeeper()
	return append(slices.Clone(a.queues), a.manifest.Queue, a.activity.Queue)
}
