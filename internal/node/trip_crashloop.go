package node

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/internal/util/deaths"
)

// localDeathsOf returns the record of a node without peers, or nil if the node keeps none. It must
// be called before a trace can stop a strategy, because a stop explains only the deaths found
// before it.
func localDeathsOf(n *Node) *localDeaths {
	hasPeers := !n.plan.Alone && (len(n.plan.Others) > 0 || n.env.Network != nil)
	if !n.plan.Supervision.StopAfterDeaths || hasPeers || n.env.Snapshots == "" {
		return nil
	}
	self := deaths.Process{Node: n.plan.Node, Nonce: n.env.Nonce}
	return loadLocalDeaths(n.env.Disk, filepath.Dir(n.env.Snapshots), self, n.Now().Wall)
}

// containCrashLoop stops the strategies of a node without peers that keeps dying, and records the
// start of this process. It must be called before any strategy starts.
func (n *Node) containCrashLoop() {
	d := n.deaths.local
	if d == nil {
		return
	}
	n.stopUnconstructed()
	var suspects []*nodeplan.StrategyPlan
	var explainedAt int64
	for _, a := range n.all {
		explainedAt = max(explainedAt, crashStopAt(n.Risk, a.ID()))
		for _, s := range n.strategies.Suspects(a.ID()) {
			if !slices.Contains(suspects, s) {
				suspects = append(suspects, s)
			}
		}
	}
	switch verdict, count := d.judge(n.Now().Wall, explainedAt); {
	case len(suspects) == 0: // the deaths are no evidence against a strategy that starts later
		d.reset()
	case verdict == deaths.Stop:
		why := fmt.Sprintf("%s (it ended %d times in %.0f minutes without a shutdown)",
			crashLoopCause(n.plan.Node), count, deaths.Window.Minutes())
		n.log.Error("stopping every strategy because the node keeps dying", "event", "crash", "deaths", count)
		stopSuspects(n, suspects, why)
		d.reset()
	case count > 0:
		n.log.Warn("the node has recently ended without a shutdown; at the limit it stops its strategies",
			"event", "crash", "deaths", count, "limit", deaths.Limit)
	}
	if err := d.enter(); err != nil {
		n.log.Warn("failed to record the start; a crash loop may not stop the strategies", "event", "crash", "err", err)
	}
}

// recordCleanEnd records that this process has not died. That includes a start that was refused.
func (n *Node) recordCleanEnd() {
	if n.deaths.local == nil {
		return
	}
	if err := n.deaths.local.leave(); err != nil {
		n.log.Warn("failed to record the shutdown; it may count as a death", "event", "stop", "err", err)
	}
}

// stopUnconstructed stops the strategies that use hosting.Unconstructed.
func (n *Node) stopUnconstructed() {
	for _, p := range n.plan.Strategies {
		if user, _ := p.Fresh(); hosting.IsUnconstructed(user) { // its start reports an error
			why := fmt.Sprintf("%s (the constructor of %s ends the process)", crashLoopCause(n.plan.Node), p.Use)
			n.log.Error("stopping a strategy because its constructor ends the process", "event", "crash", "strategy", p.Name)
			stopSuspects(n, []*nodeplan.StrategyPlan{&p}, why)
		}
	}
}
