// Package nodetest runs whole nodes in a testing/synctest bubble, in virtual time and without sockets.
//
// A [Cluster] has one or more members. Each has a disk in memory, which survives its processes. The
// members share a model of [Raft], and trade at each [Venue] of their [Setup]. A [Broker] is the real
// Alpaca or Binance adapter on its mock, and an [Exchange] is the simulated exchange. [Manual] is a
// strategy that runs a test's commands. [Stepped] runs a single member on the test's goroutine.
//
// Call the methods of a Cluster from the test's goroutine only.
package nodetest

import (
	"cmp"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues"
)

// Setup describes a cluster. Its functions are called at each start of a process, so a test can deploy
// another config file or other strategies.
type Setup struct {
	Members []string // IDs; the default is n1 alone
	Venues  []Venue

	// File returns the text of the config file. With one member, supervision.stop_after_deaths
	// defaults to false, because most tests kill that member on purpose.
	File func(member string) string
	Defs func(p *Process) []strategy.Def // returns the strategies of the binary

	// VenueAdapters and FeedAdapters are registered beside the built-in ones.
	VenueAdapters []venues.Adapter
	FeedAdapters  []feeds.Adapter

	// Poll is the time between two checks of Until. The default is 100 ms.
	Poll time.Duration
	// Metrics gives each process metrics. Only with Alerts or Attach does a node sample the time-based ones.
	Metrics bool
	// Alerts gives each process metrics, and evaluates the default alerts on them.
	Alerts bool
	// DiskWatchdog keeps the thresholds for slow writes, whose polling costs CPU time.
	DiskWatchdog bool
	// Complete applies Plan.Unstated. Otherwise a test's file may leave open what a user's must state.
	Complete bool
	// Workers selects the strategies that run through the protocol of a worker.
	Workers Workers
	// Configure, if not nil, may change the plan and the environment before the node is built.
	Configure func(p *Process, plan *nodeplan.Plan, env *node.Env)
	// Logger, if not nil, returns the logger of a process, whose lines then bypass Cluster.Log.
	Logger func(p *Process) *slog.Logger
	// Hooks, if not nil, may change the node's hooks. With metrics, some of them are already set.
	Hooks func(p *Process, hooks *node.Hooks)
	// Attach, if not nil, is called before the node starts, and returns further control children.
	Attach func(p *Process) []supervision.Child
}

// Venue is where a cluster trades.
type Venue interface {
	// dial adds the venue to the dialer of a member's adapters. others is nil until a venue needs one.
	dial(member string, others node.DialFunc) node.DialFunc
	// connect gives a starting process its order entry and market data.
	connect(p *Process, plan *nodeplan.Plan, env *node.Env) error
	// setReachable cuts a member's connections, or lets it connect again.
	setReachable(member string, reachable bool)
}

// Cluster is the members of one test. They are killed when the test ends.
type Cluster struct {
	Setup
	Folder string // base directory of the paths in the config file
	Raft   *Raft
	Link   Link
	Log    Log // of all processes

	t       *testing.T
	runtime func() (actors.Clock, actors.Dispatch) // of the next process
	runs    uint64                                 // processes started
	reloads chan *Process                          // those that have begun to shut down for a new start

	mu      sync.Mutex
	members map[string]*member
}

// New returns a cluster whose members have not started. t must belong to a synctest bubble.
func New(t *testing.T, s Setup) *Cluster {
	c := newCluster(t, s)
	c.runtime = func() (actors.Clock, actors.Dispatch) { return actors.Real(), actors.Shared(workers) }
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Log.Tail(8000))
		}
		for _, p := range c.Running() {
			c.Kill(p.ID)
		}
		<-time.After(time.Minute) // lets the timers of closing connections expire
	})
	return c
}

func newCluster(t *testing.T, s Setup) *Cluster {
	if len(s.Members) == 0 {
		s.Members = []string{"n1"}
	}
	c := &Cluster{Setup: s, Folder: t.TempDir(), t: t, members: map[string]*member{}}
	c.Raft = newRaft(s.Members)
	c.reloads = make(chan *Process, 64)
	return c
}

func (c *Cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// Process returns the running process of a member, or nil. It is safe for concurrent use.
func (c *Cluster) Process(id string) *Process {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.members[id]; m != nil {
		return m.process
	}
	return nil
}

// Running returns the running processes, in the order of Members.
func (c *Cluster) Running() (all []*Process) {
	for _, id := range c.Members {
		if p := c.Process(id); p != nil {
			all = append(all, p)
		}
	}
	return all
}

// Owner returns the running process that has an account, or nil.
func (c *Cluster) Owner(account market.Account) *Process {
	for _, p := range c.Running() {
		for _, a := range p.OwnedAccounts() {
			if a.ID() == account {
				return p
			}
		}
	}
	return nil
}

// Pass advances the time by d, and waits until every goroutine is idle. Meanwhile it restarts the
// members that ask for that, as the daemon does.
func (c *Cluster) Pass(d time.Duration) {
	for end := time.After(d); ; {
		select {
		case <-end:
			synctest.Wait()
			return
		case p := <-c.reloads:
			if c.Process(p.ID) == p {
				c.awaitExit(p)
				c.Start(p.ID)
			}
		}
	}
}

// Until fails the test unless holds becomes true within the given virtual time.
func (c *Cluster) Until(what string, within time.Duration, holds func() bool) {
	c.t.Helper()
	for end := time.Now().Add(within); !holds(); c.Pass(cmp.Or(c.Poll, 100*time.Millisecond)) {
		if time.Now().After(end) {
			c.t.Fatalf("waited %v for %s", within, what)
		}
	}
}
