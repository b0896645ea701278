package nodetest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing/synctest"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/risk"
)

// member is what survives the processes of a node.
type member struct {
	disk    *journal.MemFS
	trips   *risk.MemTrips // kill switches and daily PnL
	dir     string         // for the files that a node keeps outside its journal.FS
	process *Process       // nil while it is down; guarded by Cluster.mu
}

func (c *Cluster) member(id string) *member {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.members[id] == nil {
		c.members[id] = &member{disk: journal.NewMemFS(1), trips: &risk.MemTrips{}, dir: c.t.TempDir()}
	}
	return c.members[id]
}

func (c *Cluster) setProcess(m *member, p *Process) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m.process = p
}

// Disk returns the disk of a member. The member has another one after each kill or stop.
func (c *Cluster) Disk(id string) *journal.MemFS { return c.member(id).disk }

// SetDisk replaces the disk of a member that is down, for example with an earlier clone.
func (c *Cluster) SetDisk(id string, disk *journal.MemFS) { c.member(id).disk = disk }

// Trips returns the store of a member's kill switches and daily PnL.
func (c *Cluster) Trips(id string) risk.TripStore { return c.member(id).trips }

// Dir returns the directory of the files that a member keeps outside its Disk, such as params.json. The
// member has another one after each kill.
func (c *Cluster) Dir(id string) string { return c.member(id).dir }

// Wipe gives a member that is down an empty disk.
func (c *Cluster) Wipe(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.members, id)
}

// Kill ends a member's process as kill -9 does: nothing that it sends or writes from now on has an
// effect. It does nothing if the member is down.
func (c *Cluster) Kill(id string) {
	p, m := c.Process(id), c.member(id)
	if p == nil {
		return
	}
	synctest.Wait()
	p.killed.Store(true)
	disk, dir := m.disk.Clone(1), c.t.TempDir()
	c.must(os.CopyFS(dir, os.DirFS(m.dir)))
	c.Isolate(id, true)
	p.Shutdown()
	p.Tree().SkipPhases()
	c.awaitExit(p)
	c.Isolate(id, false)
	m.disk = disk
	m.dir = dir
}

// Stop shuts a member down as Ctrl-C does, and returns its exit status.
func (c *Cluster) Stop(id string) int {
	p := c.Process(id)
	p.Shutdown()
	return c.awaitExit(p)
}

// awaitExit releases what a process holds once its tree has ended, and returns its exit status.
func (c *Cluster) awaitExit(p *Process) int {
	result := <-p.Tree().Done()
	m := c.member(p.ID)
	c.Raft.leave(p)
	c.setProcess(m, nil)
	c.release(p)
	m.disk = m.disk.Clone(1) // without the lock
	return result.Code
}

// release stops the actors of a process and closes its files.
func (c *Cluster) release(p *Process) {
	p.end()
	errs := []error{p.System().Stop(context.WithoutCancel(c.t.Context())), p.Close()}
	for _, f := range p.files {
		errs = append(errs, f.Close())
	}
	if err := errors.Join(errs...); err != nil {
		c.t.Errorf("stop %s: %v", p.ID, err)
	}
}

// Isolate cuts a member off from Raft, the other members and the venues, or connects it again.
func (c *Cluster) Isolate(id string, isolated bool) {
	for _, v := range c.Venues {
		v.setReachable(id, !isolated)
	}
	c.IsolateFromPeers(id, isolated)
}

// IsolateFromPeers is like Isolate, but leaves the member's connections to a Broker.
func (c *Cluster) IsolateFromPeers(id string, isolated bool) {
	if p := c.Process(id); p != nil {
		p.isolated.Store(isolated)
	}
	c.Raft.review()
}

// venueState returns the directory in which a member's adapters keep their state.
func (m *member) venueState() (string, error) {
	dir := filepath.Join(m.dir, "venues")
	return dir, os.MkdirAll(dir, 0o700)
}

// tripStore ignores the writes of a process that was killed.
type tripStore struct {
	risk.TripStore
	p *Process
}

func (s tripStore) Write(name string, body []byte) error {
	if s.p.Killed() {
		return journal.ErrCrashed
	}
	return s.TripStore.Write(name, body)
}

func (s tripStore) Remove(name string) error {
	if s.p.Killed() {
		return journal.ErrCrashed
	}
	return s.TripStore.Remove(name)
}
