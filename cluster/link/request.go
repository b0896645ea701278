package link

import "sync/atomic"

// The states of a request. It leaves the queued state at most once.
const (
	queued uint32 = iota
	sent
	withdrawn
)

// request is an outbound message that awaits at most one response.
type request struct {
	number   uint32
	state    atomic.Uint32
	response chan Message // capacity 1
}

// markSent reports whether the writer may send the request. After it returns true, the request
// cannot be withdrawn.
func (q *request) markSent() bool { return q.state.CompareAndSwap(queued, sent) }

// withdraw cancels a queued request. It returns true if the request was not sent and never will be.
func (q *request) withdraw() bool {
	return q.state.CompareAndSwap(queued, withdrawn) || q.state.Load() == withdrawn
}
