package node

import (
	"slices"

	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/util/commit"
)

// keepManifest creates the account's Keeper, and returns the value of orders.Deps.Commits.
func (a *Account) keepManifest() []*commit.Queue {
	if a.n.env.NoCommits {
		return a.queues
	}
	a.manifest = redeploy.NewKeeper(redeploy.KeeperConfig{Deployment: redeploy.Describe(a.n.plan)})
	return append(slices.Clone(a.queues), a.manifest.Queue)
}
