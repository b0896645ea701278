package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/failshut/failshut/internal/storage/atomicfile"
)

const notifyBuffer = 16 // leadership changes buffered for Run before Raft blocks

// Node is a running cluster member. It is safe for concurrent use.
type Node struct {
	cfg        Config
	store      *store
	fsm        *fsm
	raft       *raft.Raft
	transport  *guardedTransport
	leadership leadershipTracker
	task       leaderTask
	transfer   transferTimer
	watchdog   watchdog
	leaderless leaderlessTimer
	vacant     atomic.Bool // latest result of the leaderless timer
	notify     chan bool
	failed     chan struct{} // closed when fatalErr is set
	hung       atomic.Bool   // a disk write exceeded Tuning.DiskHung

	once     sync.Once // guards fatalErr
	fatalErr error
	closing  sync.Once
	ended    error
	closed   atomic.Bool
	gate     sync.RWMutex // read-locked to admit a request, write-locked by Close
	waiting  sync.WaitGroup
}

// Found bootstraps a new cluster in cfg.Dir without starting the node. Call it on every initial
// member with the same cfg.Peers. It returns ErrFounded if the directory already holds Raft state.
// An interrupted call can be repeated.
func Found(cfg Config) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	servers, err := servers(cfg)
	if err != nil {
		return err
	}
	return prepare(cfg, func(st *store, snaps raft.SnapshotStore, log hclog.Logger) error {
		_, transport := raft.NewInmemTransport(raft.ServerAddress(cfg.Node)) // Bootstrapping needs no network.
		err := raft.BootstrapCluster(raftConfig(cfg, log, nil), st, st, snaps, transport, raft.Configuration{Servers: servers})
		if errors.Is(err, raft.ErrCantBootstrap) {
			err = fmt.Errorf("%w: %s", ErrFounded, cfg.Dir)
		}
		return errors.Join(err, transport.Close())
	})
}

// Join initializes cfg.Dir for a node that will be added to an existing cluster with Node.Add. Once
// opened, the node waits for the leader to contact it. Join returns ErrFounded if the directory
// already holds Raft state. A node that has lost its disk must join under a new ID.
func Join(cfg Config) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	return prepare(cfg, func(st *store, snaps raft.SnapshotStore, _ hclog.Logger) error {
		if used, err := raft.HasExistingState(st, st, snaps); err != nil || used {
			return errors.Join(err, fmt.Errorf("%w: %s", ErrFounded, cfg.Dir))
		}
		// The stored term distinguishes this directory from one that has lost its log.
		return st.SetUint64([]byte(termKey), 1)
	})
}

// prepare opens or creates the data directory, calls do and closes the store.
func prepare(cfg Config, do func(*store, raft.SnapshotStore, hclog.Logger) error) error {
	if cfg.disk == nil {
		if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
			return err
		}
		if err := ensureIdentity(cfg); err != nil {
			return err
		}
	}
	log := raftLogger(cfg.Log)
	st, snaps, err := openDisk(cfg, log)
	if err != nil {
		return err
	}
	return errors.Join(do(st, snaps, log), st.close())
}

func servers(cfg Config) ([]raft.Server, error) {
	var out []raft.Server
	self := false
	for _, p := range cfg.Peers {
		s := raft.Server{ID: raft.ServerID(p.ID), Address: raft.ServerAddress(p.Addr)}
		switch p.Role {
		case Voter:
			s.Suffrage = raft.Voter
		case NonVoter:
			s.Suffrage = raft.Nonvoter
		default:
			return nil, fmt.Errorf("%w: peer %q: role = %d, want voter or nonvoter", ErrConfig, p.ID, p.Role)
		}
		if p.Addr == "" {
			s.Address = raft.ServerAddress(p.ID)
		}
		self = self || p.ID == cfg.Node
		out = append(out, s)
	}
	if !self {
		return nil, fmt.Errorf("%w: node %q is not one of the %d peers", ErrConfig, cfg.Node, len(cfg.Peers))
	}
	return out, nil
}

// openDisk opens and verifies the log and the snapshots.
func openDisk(cfg Config, log hclog.Logger) (*store, raft.SnapshotStore, error) {
	if cfg.disk != nil {
		d, snaps := cfg.disk()
		return newStore(d), snaps, verifyLog(d)
	}
	dir := filepath.Join(cfg.Dir, "raft")
	d, err := openLog(dir, cfg.Tuning.Segment, log)
	if err != nil {
		return nil, nil, err
	}
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, cfg.Tuning.SnapshotsKept, log)
	snaps := snapshots{FileSnapshotStore: files, log: d, dir: filepath.Join(dir, "snapshots"), syncDir: atomicfile.SyncDir}
	if err == nil {
		err = verifySnapshots(snaps.dir, d, log)
	}
	if err == nil {
		err = dropCovered(snaps, d)
	}
	if err == nil {
		// The libraries sync their own directories, but not the two above them.
		err = errors.Join(atomicfile.SyncDir(dir), atomicfile.SyncDir(cfg.Dir))
	}
	if err != nil {
		return nil, nil, errors.Join(err, d.Close())
	}
	return newStore(d), snaps, nil
}

func raftConfig(cfg Config, log hclog.Logger, notify chan<- bool) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(cfg.Node)
	c.HeartbeatTimeout, c.ElectionTimeout = cfg.Tuning.Heartbeat, cfg.Tuning.Election
	c.LeaderLeaseTimeout, c.CommitTimeout = cfg.Tuning.Lease, cfg.Tuning.Commit
	c.MaxAppendEntries = 512
	c.SnapshotInterval, c.SnapshotThreshold = cfg.Tuning.SnapshotInterval, cfg.Tuning.SnapshotEntries
	c.TrailingLogs = cfg.Tuning.Trailing
	c.BatchApplyCh = false // With batching, a proposal that timed out could still be queued.
	c.ShutdownOnRemove = true
	c.NoSnapshotRestoreOnStart = false
	c.PreVoteDisabled = false
	c.NoLegacyTelemetry = true
	c.NotifyCh = notify
	c.Logger = log
	return c
}

// Open starts the node in cfg.Dir, which Found or Join must have initialized. It checks the
// directory's identity, verifies every log entry and restores the newest snapshot. It does not wait
// for a leader. The caller must then call Run or Close.
//
// It returns ErrConfig, ErrIdentity, ErrNotFounded, ErrCorrupt or an I/O error.
func Open(cfg Config) (*Node, error) {
	n, err := open(cfg)
	if err != nil && cfg.Wire != nil {
		_ = cfg.Wire.Close() // The transport may have closed it already.
	}
	return n, err
}

func open(cfg Config) (*Node, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.Machine == nil {
		return nil, fmt.Errorf("%w: the state machine is nil", ErrConfig)
	}
	if cfg.Listen == "" && cfg.Wire == nil && cfg.link == nil && len(cfg.Peers) > 1 {
		return nil, fmt.Errorf("%w: the listen address is empty; a cluster of %d nodes needs a host and port", ErrConfig, len(cfg.Peers))
	}
	if cfg.disk == nil {
		if err := checkIdentity(cfg); err != nil {
			return nil, err
		}
	}
	log := raftLogger(cfg.Log)
	st, snaps, err := openDisk(cfg, log)
	if err != nil {
		return nil, err
	}
	n, err := start(cfg, st, snaps, log)
	if err != nil {
		return nil, errors.Join(err, st.close())
	}
	return n, nil
}

// checkIdentity returns an error unless the data directory belongs to this node.
func checkIdentity(cfg Config) error {
	id, err := readIdentity(cfg.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s has no identity file", ErrNotFounded, cfg.Dir)
	}
	if err != nil {
		return err
	}
	return id.check(cfg)
}

func start(cfg Config, st *store, snaps raft.SnapshotStore, log hclog.Logger) (*Node, error) {
	err := checkFounded(cfg, st, snaps)
	if err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, store: st, notify: make(chan bool, notifyBuffer), failed: make(chan struct{})}
	n.watchdog = watchdog{slow: cfg.Tuning.DiskSlow, hung: cfg.Tuning.DiskHung}
	n.leaderless = leaderlessTimer{after: 3 * cfg.Tuning.Election, pause: cfg.Tuning.DiskSlow}
	n.task = leaderTask{spawn: n.spawn, ended: make(chan error, 1)}
	if cfg.Duty != nil {
		n.task.work = n.serve
	}
	n.fsm = &fsm{machine: cfg.Machine, fatal: n.fatal, restored: n.resetLastLog}
	st.fatal, st.fault, st.instant, st.events = n.fatal, cfg.fault, cfg.Instant, cfg.Events
	n.transport = &guardedTransport{id: cfg.Node, health: &health{instant: cfg.Instant}, filter: newRetransmitFilter(st)}
	if n.transport.transport, err = openTransport(cfg, log); err != nil {
		return nil, err
	}
	if err := n.startRaft(snaps, log); err != nil {
		return nil, errors.Join(fmt.Errorf("start Raft: %w", err), n.transport.Close())
	}
	return n, nil
}

// startRaft starts Raft and registers the leadership observer.
func (n *Node) startRaft(snaps raft.SnapshotStore, log hclog.Logger) (err error) {
	if n.raft, err = raft.NewRaft(raftConfig(n.cfg, log, n.notify), n.fsm, n.store, n.store, snaps, n.transport); err != nil {
		return errors.Join(err, n.fatalErr) // Raft's error omits the cause. No other goroutine can set fatalErr yet.
	}
	n.transport.engine.Store(n.raft)
	n.transport.filter.start(n.raft, n.transport.transport.Consumer(), n.spawn)
	n.raft.RegisterObserver(raft.NewObserver(nil, false, n.leadership.observe))
	if n.raft.State() == raft.Leader || len(n.notify) > 0 {
		// The first election takes at least one heartbeat timeout, so only a long pause gets here.
		return errors.Join(errors.New("the process was paused during startup and missed a leader election; restart it"), n.raft.Shutdown().Error())
	}
	return nil
}

// fatal records the first fatal error and makes Run return.
func (n *Node) fatal(err error) {
	n.once.Do(func() {
		n.fatalErr = err
		close(n.failed)
		if n.cfg.Events.Fatal != nil {
			n.cfg.Events.Fatal(err)
		}
	})
}

// Run runs the node until ctx is cancelled or the node fails, and then closes the node. Meanwhile
// it reports leadership changes, monitors the disk and, on the leader, runs [Config.Duty].
//
// It returns nil after cancellation, and otherwise ErrStore, ErrCorrupt, ErrMachine, ErrDuty or an
// error for a stuck leadership transfer, after which the node can be opened again. If a disk write
// hangs, Run returns without waiting for it and the process must exit.
func (n *Node) Run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	err := n.loop(ctx)
	if n.hung.Load() {
		return errors.Join(err, n.transport.Close())
	}
	stop()
	return errors.Join(err, n.task.end(), n.Close())
}

func (n *Node) loop(ctx context.Context) error {
	every := n.cfg.Tuning.DiskSlow / pollsPerTimeout
	look := after(ctx, every)
	defer func() { look.cancel() }()
	for {
		select {
		case leading := <-n.notify:
			l := n.leadership.resolve(leading)
			if n.cfg.OnLeadership != nil {
				n.cfg.OnLeadership(l)
			}
			n.task.onLeadership(ctx, l)
		case err := <-n.task.ended:
			if err != nil {
				n.fatal(err)
			}
			n.task.onExit(ctx)
		case <-n.failed:
			return n.fatalErr
		case <-look.Done():
			if ctx.Err() != nil {
				return nil
			}
			n.checkDisk()
			n.checkLeader()
			look.cancel()
			look = after(ctx, every)
		}
	}
}

// Close transfers leadership if possible, waits for pending proposals and shuts the node down.
// Later proposals fail with ErrNotAppended. Repeated calls return the first result.
func (n *Node) Close() error {
	n.closing.Do(func() {
		n.gate.Lock()
		n.closed.Store(true)
		n.gate.Unlock()
		n.stepDown()
		// Raft drops pending futures at shutdown, so wait for them first. Without a quorum they
		// fail when the leader lease expires.
		answered := make(chan struct{})
		n.spawn(func() { n.waiting.Wait(); close(answered) })
		n.discard(answered)
		n.ended = errors.Join(n.raft.Shutdown().Error(), n.store.close())
	})
	return n.ended
}

// discard drains leadership notifications until done is closed, so that Raft does not block.
func (n *Node) discard(done <-chan struct{}) {
	for {
		select {
		case <-n.notify:
		case <-done:
			return
		}
	}
}

// spawn is the only place where this package starts a goroutine.
func (*Node) spawn(f func()) { go f() }

// Propose replicates cmd, waits until it is committed and applied locally, and returns its log
// index. The caller must not modify cmd afterwards.
//
// It returns ErrNotAppended if this node is not the leader, is overloaded or closed, or if cmd is
// empty or too large. It returns ErrFateUnknown if leadership is lost, the store fails or ctx is
// cancelled while it waits.
func (n *Node) Propose(ctx context.Context, cmd []byte) (index uint64, err error) {
	if len(cmd) == 0 || len(cmd) > MaxCommand {
		return 0, fmt.Errorf("%w: the proposed Raft command has %d bytes, want 1 to %d", ErrNotAppended, len(cmd), MaxCommand)
	}
	if ctx.Err() != nil {
		return 0, fmt.Errorf("%w: %w", ErrNotAppended, ctx.Err())
	}
	var at uint64 // Separate from index, because it may be written after Propose returns.
	err = n.await(ctx, func() error {
		f := n.raft.Apply(cmd, n.cfg.Tuning.Enqueue)
		if err := f.Error(); err != nil {
			return err
		}
		if failed, ok := f.Response().(error); ok {
			return failed
		}
		at = f.Index()
		return nil
	})
	if err != nil {
		return 0, err
	}
	return at, nil
}

// barrier appends a barrier entry, waits until all earlier entries are applied locally and returns
// its index.
func (n *Node) barrier(ctx context.Context) (uint64, error) {
	var at uint64
	err := n.await(ctx, func() error {
		f := n.raft.Barrier(n.cfg.Tuning.Enqueue)
		if err := f.Error(); err != nil {
			return err
		}
		placed, ok := f.(raft.IndexFuture)
		if !ok {
			return errors.New("raft barrier returned no log index")
		}
		at = placed.Index()
		return nil
	})
	if err != nil {
		return 0, err
	}
	return at, nil
}

// await runs do in a goroutine and waits for it or for ctx. Variables that do sets may be read only
// if the result is nil.
func (n *Node) await(ctx context.Context, do func() error) error {
	n.gate.RLock()
	if n.closed.Load() {
		n.gate.RUnlock()
		return fmt.Errorf("%w: the node is closed", ErrNotAppended)
	}
	n.waiting.Add(1)
	n.gate.RUnlock()
	done := make(chan error, 1)
	// Raft futures do not accept a context. Close waits for this goroutine.
	n.spawn(func() {
		defer n.waiting.Done()
		done <- do()
	})
	select {
	case err := <-done:
		n.checkStuck(err)
		return n.classify(err)
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrFateUnknown, ctx.Err())
	}
}

// classify maps errors that Raft returns before appending to ErrNotAppended, and all others to
// ErrFateUnknown.
func (n *Node) classify(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader):
		return &NotLeaderError{Leader: n.Leader()}
	case errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return fmt.Errorf("%w: %w", ErrNotAppended, err)
	default:
		return fmt.Errorf("%w: %w", ErrFateUnknown, err)
	}
}

// Term returns the current Raft term.
func (n *Node) Term() uint64 { return n.raft.CurrentTerm() }

// Leader returns the ID of the last known leader, or "". The value may be stale, so never use it to
// authorize an action.
func (n *Node) Leader() string {
	_, id := n.raft.LeaderWithID()
	return string(id)
}

// Applied returns the log index of the last command applied to the Machine, or 0 if there is none.
func (n *Node) Applied() uint64 { return n.fsm.applied.Load() }

// Addr returns the address to which the node is bound, or "" if it is not listening.
func (n *Node) Addr() string {
	if n.cfg.Listen == "" && n.cfg.Wire == nil {
		return ""
	}
	return string(n.transport.transport.LocalAddr())
}

// StoreAge returns how long the current disk write has been in progress, or 0 if there is none. now
// must come from Config.Instant.
func (n *Node) StoreAge(now int64) time.Duration { return n.store.age(now) }

// Snapshot takes a snapshot and waits for it to be written. The node also takes snapshots
// automatically.
func (n *Node) Snapshot() error {
	err := n.raft.Snapshot().Error()
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	return err
}
