package doctor

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
)

const askTimeout = 2 * time.Second

// standbys asks the node on this machine whether each account can fail over, and whether a member's
// address has changed. Only a running node knows the present members, so there is no check unless it
// answers.
func standbys(ctx context.Context, n *config.Node, dir string) []Check {
	client, err := control.DialTLS("unix:"+socketPath(n, dir), "", control.Files{})
	if err != nil || len(n.Cluster.Peers) < 2 || !isRunning(dir) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var cluster api.Cluster // an older release sends no warnings
	status, body, err := client.Get(ctx, "/api/v1/cluster")
	if err != nil || status != http.StatusOK || json.Unmarshal(body, &cluster) != nil || cluster.Warnings == nil {
		return nil
	}
	var moved, unusable []string
	for _, w := range cluster.Warnings {
		if strings.HasPrefix(w, "cluster.peers ") {
			moved = append(moved, w)
		} else {
			unusable = append(unusable, w)
		}
	}
	out := []Check{{
		"standbys", len(unusable) == 0, cmp.Or(strings.Join(unusable, "; "), "usable"), "running members",
		"an account without a usable standby is not traded if its node fails", "start the node, or replace it; see docs/guides/clustering.md#membership",
	}}
	if len(moved) > 0 {
		out = append(out, Check{
			"cluster.peers", false, strings.Join(moved, "; "), "the addresses that the cluster dials",
			"a member that the leader cannot reach does not trade", "see docs/guides/clustering.md#membership",
		})
	}
	return out
}
