package node

import (
	"sync/atomic"

	"github.com/failshut/failshut/internal/node/overload"
	"github.com/failshut/failshut/supervision"
)

// rootName is the name of the root supervisor. The tree shows it with a leading slash.
const rootName = "root"

// watchLogs reports the queues of the node's own logs and traces to its monitor. It returns the hook
// that counts for the supervision log.
func (n *Node) watchLogs() supervision.Events {
	var decisions atomic.Uint64
	n.Queues.WatchQueue("/"+rootName, overload.SupervisionLog, decisions.Load)
	n.Queues.WatchQueue("/"+rootName, overload.Traces, n.hooks.Tracer.Overflowed)
	n.Queues.WatchQueue(ActorPath(ControlPath, riskLogName), overload.RiskLog, n.riskLog.Dropped)
	n.watchProcessLog()
	return supervision.Events{JournalDropped: func(count int) { decisions.Add(uint64(count)) }}
}

func (n *Node) watchProcessLog() {
	queue := n.hooks.LogQueue
	if queue == nil {
		return
	}
	n.Queues.Watch(overload.Component{Path: "/" + rootName, Sample: func() overload.Sample {
		dropped, ongoing := queue.Losses()
		return overload.Sample{Dropped: overload.Counts{{Queue: overload.Log, N: dropped}}, Stuck: ongoing}
	}})
	if m := n.Metrics(); m != nil {
		m.WatchLog(func() uint64 {
			dropped, _ := queue.Losses()
			return dropped
		})
	}
}
