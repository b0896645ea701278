package node

import (
	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node/signals"
	"github.com/failshut/failshut/internal/util/calls"
)

// callHost connects the calls of a new run of a strategy to the node's metrics and traces.
func (n *Node) callHost(name string, endpoint *signals.Endpoint) *calls.Host {
	running, _ := n.runningCalls.LoadOrStore(name, &calls.Counter{})
	h := &calls.Host{Options: n.env.Calls, Running: running.(*calls.Counter)} //nolint:forcetypeassert // the only type stored
	h.Ended = func(r calls.Report) {
		n.hooks.Metrics.CallEnded(r)
		n.crashes.health.callEnded(r)
		if f := n.env.Calls.Ended; f != nil {
			f(r)
		}
	}
	if tracer := n.hooks.Tracer; tracer != nil {
		h.Span = func(parent calls.Trace, call string) (calls.Trace, func(calls.Outcome)) {
			from := actors.Trace(parent)
			if !from.Sampled() {
				from = endpoint.CurrentTrace()
			}
			span, end := tracer.CallStarted(from, name, call)
			return calls.Trace(span), end
		}
		h.Ordered = func(t calls.Trace, cause [24]byte) { tracer.SignalOrdered(actors.Trace(t), name, cause) }
	}
	return h
}
