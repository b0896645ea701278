package nodetest

import (
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
)

// Stepped is a single member whose actors run one at a time, in a fixed order, and only while the
// test calls Drive on their system. A test can thus act between two messages, and share state with
// a strategy without locks. It needs no synctest bubble.
type Stepped struct {
	cluster *Cluster
	id      string
}

// NewStepped returns a member that has not started. A Venue has goroutines of its own, so s must
// have none, and s.Configure must supply the order entry instead.
func NewStepped(t *testing.T, s Setup) *Stepped {
	c := newCluster(t, s)
	c.Configure = func(p *Process, plan *nodeplan.Plan, env *node.Env) {
		env.Cluster = node.MemoryCluster
		env.Reload = nil // only Cluster.Pass restarts a member that asks for it
		s.Configure(p, plan, env)
	}
	return &Stepped{c, c.Members[0]}
}

// Start starts a process whose clock begins at the given time. The previous process ends as with
// kill -9, and must not be driven again.
func (s *Stepped) Start(at time.Time) *Process {
	c := s.cluster
	c.t.Helper()
	if previous := c.Process(s.id); previous != nil {
		previous.killed.Store(true)
		c.SetDisk(s.id, s.Disk().Clone(1))
	}
	c.runtime = func() (actors.Clock, actors.Dispatch) { return actors.Virtual(at), actors.Deterministic() }
	p := c.Start(s.id)
	c.t.Cleanup(func() {
		if c.t.Failed() && !p.Killed() {
			c.t.Log(c.Log.Tail(8000))
		}
		c.release(p)
	})
	return p
}

// Disk returns the disk of the latest process.
func (s *Stepped) Disk() *journal.MemFS { return s.cluster.Disk(s.id) }

// Log returns the log of all processes.
func (s *Stepped) Log() *Log { return &s.cluster.Log }
