package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/admin"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/internal/datadir"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/internal/risklog"
	"github.com/failshut/failshut/internal/simserver"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// stage is a node and the embedded exchange that it trades on, in one process: what the demonstration and the daemon have in
// common.
type stage struct {
	sys      *actors.System
	exchange *simserver.Exchange
	node     *node.Node
	lock     *datadir.Lock
	file     *os.File // the exchange's ledger
	started  time.Time
	socket   string

	door  sync.Mutex
	admin string
}

// staged is how the node of a stage stands.
type staged struct {
	File      *config.File
	Dir       string
	Raft      node.Membership
	Disk      journal.FS
	Seed      uint64
	Listen    string          // of the admin listener
	Socket    config.Socket   // empty: admin.sock in Dir, for its owner alone
	Papers    *control.Papers // of the admin listener; nil: it speaks no TLS
	Decisions supervision.Journal
	Log       *slog.Logger
	Metrics   func(*node.Node) http.Handler
	Hooks     node.Hooks
	Said      func(format string, args ...any)
}

// begin makes the system, with the clock by which everything of the stage goes.
func (s *stage) begin(seed uint64, log *slog.Logger) error {
	sys, err := actors.New(node.SystemConfig("node", actors.Real(), actors.Shared(0), seed, log))
	if err != nil {
		return err
	}
	s.sys, s.started = sys, sys.Now()
	return nil
}

func (s *stage) openExchange(ctx context.Context, ledger string, f *config.File, wire bool, seed uint64, log *slog.Logger) (err error) {
	if s.file, err = os.OpenFile(ledger, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600); err != nil {
		return err
	}
	x := simserver.ExchangeConfig{File: f.Exchange, Seed: seed, Ledger: s.file, Log: log, Inside: true, Wire: wire}
	x.Archive = filepath.Join(filepath.Dir(ledger), "ledger.jsonl")
	if s.exchange, err = simserver.OpenExchange(ctx, x); err != nil {
		return fmt.Errorf("the exchange: %w", err)
	}
	return nil
}

// openNode starts the node on the exchange, and returns when its tree is up.
func (s *stage) openNode(ctx context.Context, plan *nodeplan.Plan, c staged) error {
	trips := filepath.Join(c.Dir, "trips")
	if err := os.MkdirAll(trips, 0o700); err != nil {
		return err
	}
	world := node.Env{
		System: s.sys, Disk: c.Disk, Dir: filepath.Join(c.Dir, "journal"),
		Trips: datadir.WithBallast(risk.NewDirTrips(trips), journal.OS(), filepath.Join(c.Dir, "ballast"), int64(plan.Disk.Ballast), c.Log),
		Nonce: uint64(s.started.UnixNano()), Seed: c.Seed, Snapshots: filepath.Join(c.Dir, "snapshots"), Boot: bootClock, Log: c.Log,
		Cluster: node.RaftCluster(c.Raft), Decisions: c.Decisions,
		Rulings: risklog.Options{Dir: filepath.Join(c.Dir, "decisions"), Size: c.Decisions.Size, Files: c.Decisions.Files},
	}
	if err := s.meet(ctx, plan, &world, c.File.Node); err != nil {
		return err
	}
	channel := node.ActorPath(node.FeedsPath, string(plan.Venue))
	world.Show = func(name string) error { return feeds.Address(s.sys, channel).Tell(feeds.Show(name)) }
	access, err := accessOf(c.File.Node.Admin, s.sys.Now)
	if err != nil {
		return err
	}
	access.Log, access.Stranger = c.Log, c.Hooks.Stranger
	n, err := node.New(plan, world, c.Hooks)
	if err != nil {
		return err
	}
	mode, err := strconv.ParseUint(cmp.Or(c.Socket.Mode, "0600"), 8, 32)
	if err != nil {
		return fmt.Errorf("admin.socket.mode is %q, want an octal number: %w", c.Socket.Mode, err)
	}
	s.socket = cmp.Or(c.Socket.Path, "admin.sock")
	if !filepath.IsAbs(s.socket) {
		s.socket = filepath.Join(c.Dir, s.socket)
	}
	door := AdminServer{Socket: s.socket, Mode: os.FileMode(mode), Listen: c.Listen, Papers: c.Papers, Access: access}
	door.Bound = func(name, addr string) {
		if name == "admin" {
			s.door.Lock()
			s.admin = addr
			s.door.Unlock()
		}
		switch {
		case name == "socket":
			addr = "--addr unix:" + addr
		case c.Papers != nil:
			addr = "--addr https://" + addr
		}
		c.Said("%s: %s", name, addr)
	}
	metrics := http.NotFoundHandler()
	if c.File.Node.Telemetry.Metrics.Enabled {
		metrics = c.Metrics(n)
	}
	n.AttachAdmin(ControlChild(door, admin.New(n, metrics)), c.Papers)
	s.node = n
	return n.Start(ctx)
}

// meet has the node trade and listen where its file says, or at the exchange of this process.
func (s *stage) meet(ctx context.Context, plan *nodeplan.Plan, w *node.Env, f *config.Node) (err error) {
	site, err := siteOf(f.Feeds[0])
	if s.exchange != nil {
		site = feedSite{}
		site.FeedEndpoints, err = s.exchange.Feed(ctx)
	}
	if err != nil {
		return err
	}
	w.Feeds = liveFeed(site, plan.Venue, f.Feeds[0])
	switch {
	case s.exchange == nil:
		return nil
	case f.Venues[0].Kind == kindSim:
		w.Port = s.exchange.Port()
		return nil
	}
	at, err := s.exchange.FIXAddr(ctx)
	if err != nil {
		return err
	}
	for i := range plan.Accounts {
		plan.Accounts[i].Addr = at.String()
	}
	return nil
}

// Admin is the address of the admin listener.
func (s *stage) Admin() string {
	s.door.Lock()
	defer s.door.Unlock()
	return s.admin
}

// Socket is the path of the control socket.
func (s *stage) Socket() string { return s.socket }

// Node is the node of the stage.
func (s *stage) Node() *node.Node { return s.node }

// Ended gives the result of the node's tree when it has ended, by Shutdown or by itself.
func (s *stage) Ended() <-chan supervision.Result { return s.node.Tree().Done() }

// Shutdown begins the orderly stop; Skip leaves its phases out.
func (s *stage) Shutdown() { s.node.Shutdown() }

// Trip shuts the gate of the node for good, as a signal asks for it.
func (s *stage) Trip() { s.node.TripFirm("signal", "signal") }

// Skip goes on to stopping at once.
func (s *stage) Skip() { s.node.Tree().SkipPhases() }

// close stops what runs, in reverse; it is harmless for what never started.
func (s *stage) close(ctx context.Context) error {
	errs := []error{s.sys.Stop(ctx)}
	if s.exchange != nil {
		errs = append(errs, s.exchange.Stop(ctx))
	}
	if s.file != nil {
		errs = append(errs, s.file.Close())
	}
	if s.lock != nil {
		errs = append(errs, s.lock.Release())
	}
	return errors.Join(errs...)
}
