package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/storage/runlog"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

const snapshotWriterName = "snapshots"

// snapshotsOf returns a strategy's snapshot store, or nil if the strategy cannot restore snapshots.
func (n *Node) snapshotsOf(p *nodeplan.StrategyPlan) (*snapshots, error) {
	user, err := p.Fresh()
	if err != nil {
		return nil, fmt.Errorf("strategy %s: %w", p.Name, err)
	}
	if _, has := user.(strategy.RestoreHandler); !has {
		return nil, nil
	}
	s := &snapshots{n: n, name: p.Name, account: p.Account, known: n.env.Snapshots == ""}
	if s.known {
		return s, nil
	}
	if _, declared := user.(strategy.StateVersionHandler); !declared {
		if _, err := runlog.Executable(); err != nil { // hashed here, so that a takeover need not wait for it
			n.log.Warn("failed to read the executable, so no other process restores the strategy's snapshots; implement StateVersion",
				"event", "snapshot", "strategy", p.Name, "err", err)
		}
	}
	s.wake, err = actors.NewPipe[struct{}](n.sys, 1)
	return s, err
}

// snapshotWriterChild does a strategy's snapshot I/O, so that a hung disk does not block the
// strategy. It stops after the strategy in order to write the final snapshot.
func (n *Node) snapshotWriterChild(p nodeplan.StrategyPlan, s *snapshots) supervision.Child {
	c := supervision.DefaultChild(snapshotWriterName, func(_ context.Context, b *supervision.StartContext) error {
		user, err := p.Fresh()
		if err != nil {
			return fmt.Errorf("strategy %s: %w", p.Name, err)
		}
		k := snapshotWriter{s: s, disk: n.env.Disk, dir: n.env.Snapshots, epoch: b.Epoch(), identity: n.snapshotIdentity(&p, user)}
		s.use(k.identity)
		b.Run(k.run)
		return nil
	})
	return timed(c, n.plan.Supervision.Shutdown.Strategy, 0)
}

// snapshotWriter reads and writes one strategy's snapshot files.
type snapshotWriter struct {
	s        *snapshots
	disk     journal.FS
	dir      string
	epoch    uint64 // makes temporary file names unique to this incarnation
	identity snapshotIdentity
}

// run loads the stored snapshot and then executes disk tasks. When ctx ends, it drains the queue
// and returns.
func (k snapshotWriter) run(ctx context.Context, out actors.Outside) error {
	body, err := k.load()
	if err != nil {
		k.s.n.log.Error("failed to read strategy snapshot", "event", "snapshot", "strategy", k.s.name, "err", err)
	}
	k.s.found(body)
	for {
		_, ended := k.s.wake.Next(ctx, out)
		for c, more := k.s.next(); more; c, more = k.s.next() {
			if err := k.do(c); err != nil {
				k.s.n.log.Error("failed to write strategy snapshot", "event", "snapshot", "strategy", k.s.name, "err", err)
			}
		}
		if ended != nil {
			return ended
		}
	}
}

// file returns the snapshot's path. The strategy name is escaped so that the path stays in the
// directory.
func (k snapshotWriter) file() string {
	return filepath.Join(k.dir, url.PathEscape(k.s.name)+".snapshot")
}

// load reads the snapshot file and quarantines it if it is invalid.
func (k snapshotWriter) load() ([]byte, error) {
	if err := k.disk.MkdirAll(k.dir); err != nil {
		return nil, err
	}
	if err := k.sweep(); err != nil {
		return nil, err
	}
	raw, err := k.read()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	body, err := decodeSnapshot(k.identity, raw)
	if err == nil {
		return body, nil
	}
	k.s.reportQuarantine(err.Error())
	to, err := k.quarantineName()
	if err != nil {
		return nil, err
	}
	return nil, errors.Join(k.disk.Rename(k.file(), to), k.disk.SyncDir(k.dir))
}

// sweep removes temporary files left by earlier writers.
func (k snapshotWriter) sweep() error {
	names, err := k.disk.List(k.dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if strings.HasPrefix(name, filepath.Base(k.file())+".new-") {
			if err := k.disk.Remove(filepath.Join(k.dir, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// longestFile is an upper bound on the size of a valid snapshot file.
const longestFile = strategy.MaxSnapshot + 1<<16

func (k snapshotWriter) read() ([]byte, error) {
	f, err := k.disk.OpenRead(k.file())
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	raw := make([]byte, min(max(size, 0), longestFile))
	if err == nil && len(raw) > 0 {
		_, err = f.ReadAt(raw, 0)
	}
	return raw, errors.Join(err, f.Close())
}

func (k snapshotWriter) do(c diskTask) error {
	raw := encodeSnapshot(k.identity, c.body)
	if !c.quarantine {
		defer k.s.n.sendFile(k.s.account, snapshotPrefix+k.s.name, raw)
		return k.write(k.file(), raw)
	}
	defer k.s.n.sendFile(k.s.account, snapshotPrefix+k.s.name, nil)
	to, err := k.quarantineName()
	if err != nil {
		return err
	}
	if err := k.write(to, raw); err != nil {
		return err
	}
	return k.remove()
}

// replace stores the snapshot file of another node. It removes this node's if raw is empty or cannot be
// stored, because the account may start here all the same.
func (k snapshotWriter) replace(raw []byte) error {
	k.s.forget()
	if err := k.disk.MkdirAll(k.dir); err != nil {
		return err
	}
	if len(raw) == 0 {
		return k.remove()
	}
	if err := errors.Join(k.sweep(), k.write(k.file(), raw)); err != nil {
		return errors.Join(err, k.remove())
	}
	return nil
}

func (k snapshotWriter) remove() error {
	if err := k.disk.Remove(k.file()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return k.disk.SyncDir(k.dir)
}

// write replaces a file atomically and durably.
func (k snapshotWriter) write(name string, raw []byte) error {
	fresh := fmt.Sprintf("%s.new-%d", k.file(), k.epoch)
	f, err := k.disk.Create(fresh)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(raw, 0)
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := k.disk.Rename(fresh, name); err != nil {
		return err
	}
	return k.disk.SyncDir(k.dir)
}

// maxQuarantinedFiles limits the quarantined snapshots per strategy. Further ones overwrite the
// last.
const maxQuarantinedFiles = 64

// quarantineName returns the first unused path for a quarantined snapshot.
func (k snapshotWriter) quarantineName() (string, error) {
	names, err := k.disk.List(k.dir)
	if err != nil {
		return "", err
	}
	taken := map[string]bool{}
	for _, name := range names {
		taken[name] = true
	}
	for i := 1; ; i++ {
		name := fmt.Sprintf("%s.aside-%d", filepath.Base(k.file()), i)
		if !taken[name] || i == maxQuarantinedFiles {
			return filepath.Join(k.dir, name), nil
		}
	}
}
