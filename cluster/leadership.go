package cluster

import (
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// leadershipTracker records the term of each election that this node wins. Raft's notification
// channel carries no term, and the current term may have changed by the time Run reads it.
type leadershipTracker struct {
	mu      sync.Mutex
	won     []uint64 // terms won that Run has not yet reported, oldest first
	held    uint64   // term that Run last reported
	current atomic.Pointer[leaderTerm]
}

// leaderTerm is one period of leadership. Its channel is closed when the period ends.
type leaderTerm struct {
	term uint64
	over chan struct{}
}

// observe is called synchronously by Raft at each state change.
func (o *leadershipTracker) observe(seen *raft.Observation) bool {
	state, ok := seen.Data.(raft.RaftState)
	if !ok {
		return false
	}
	if state == raft.Leader {
		r := &leaderTerm{term: seen.Raft.CurrentTerm(), over: make(chan struct{})}
		o.current.Store(r)
		o.mu.Lock()
		o.won = append(o.won, r.term) // Bounded, because Raft blocks when its notification channel is full.
		o.mu.Unlock()
	} else if r := o.current.Swap(nil); r != nil {
		close(r.over)
	}
	return false
}

// resolve adds the term to a Raft notification. Notifications alternate between true and false.
func (o *leadershipTracker) resolve(leading bool) Leadership {
	o.mu.Lock()
	defer o.mu.Unlock()
	if leading {
		o.held, o.won = o.won[0], o.won[1:]
	}
	return Leadership{Leading: leading, Term: o.held}
}
