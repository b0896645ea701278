package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/config/overrides"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/overload"
	"github.com/failshut/failshut/internal/node/papervenue"
	"github.com/failshut/failshut/internal/node/risklog"
	"github.com/failshut/failshut/internal/node/workers"
	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/audit"
	"github.com/failshut/failshut/internal/ops/backup"
	"github.com/failshut/failshut/internal/ops/console"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/datadir"
	"github.com/failshut/failshut/internal/ops/simserver"
	"github.com/failshut/failshut/internal/storage/runlog"
	"github.com/failshut/failshut/internal/telemetry/tracing"
	"github.com/failshut/failshut/internal/util/meter"
	"github.com/failshut/failshut/internal/wire/certs"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// journalDir is the journal's directory in the data directory.
const journalDir = "journal"

// process holds what Daemon and Demo share: a node and its in-process exchanges.
type process struct {
	sys         *actors.System
	exchanges   map[market.Venue]*simserver.Exchange
	paperVenues map[market.Venue]*papervenue.Venue
	node        *node.Node
	tracer      *tracing.Tracer
	service     *admin.Service
	audit       *audit.Log
	lock        *datadir.Lock
	files       []io.Closer // closed after the exchanges have stopped
	started     time.Time
	socket      string

	program      *workers.Program                                                            // nil if no strategy runs in a worker
	wrapStrategy func(string, actors.Actor[strategy.Message]) actors.Actor[strategy.Message] // may be nil

	adminMu sync.Mutex
	admin   string
}

// nodeOptions are the arguments of openNode.
type nodeOptions struct {
	File      *config.File
	Dir       string
	Folder    string // base directory of relative paths in File
	Raft      node.Membership
	Disk      journal.FS
	Seed      uint64
	Listen    string             // admin API address
	Socket    config.Socket      // defaults to admin.sock in Dir, mode 0600
	TLS       *control.ServerTLS // for the admin API; nil for plain HTTP
	Decisions supervision.Journal
	Log       *slog.Logger
	Metrics   func(*node.Node) http.Handler
	Hooks     node.Hooks
	Progress  func(format string, args ...any)
	Demo      control.Demo        // nil except in the demo
	Removed   []market.Instrument // see venueListings
	Names     node.NameStore      // may be nil
	Reload    func()              // may be nil

	HandleCrashes bool
	Embedded      bool
}

// begin creates the node's actor system on the real clock.
func (s *process) begin(seed uint64, log *slog.Logger) error {
	sys, err := actors.New(node.SystemConfig("node", actors.Real(), actors.Shared(0), seed, log))
	if err != nil {
		return err
	}
	s.sys, s.started = sys, sys.Now()
	return nil
}

// openNode starts the node and returns once its supervision tree is up.
func (s *process) openNode(ctx context.Context, plan *nodeplan.Plan, c nodeOptions) error {
	trips := filepath.Join(c.Dir, "trips")
	if err := os.MkdirAll(trips, 0o700); err != nil {
		return err
	}
	env := node.Env{
		System: s.sys, Disk: c.Disk, Dir: filepath.Join(c.Dir, journalDir),
		Trips: datadir.WithBallast(risk.NewDirTrips(trips), journal.OS(), filepath.Join(c.Dir, "ballast"), int64(plan.Disk.Ballast), c.Log),
		Nonce: uint64(s.started.UnixNano()), Seed: c.Seed, Snapshots: filepath.Join(c.Dir, "snapshots"), Boot: bootClock, Log: c.Log,
		Cluster: node.RaftCluster(c.Raft), Strategy: s.wrapStrategy, Decisions: c.Decisions, Reload: c.Reload, Names: c.Names,
		History: filepath.Join(c.Dir, tradelog.Dir), Program: s.program, LimitsRecord: filepath.Join(c.Dir, "limits.json"),
		RiskLog: risklog.Options{Dir: filepath.Join(c.Dir, "decisions"), Size: c.Decisions.Size, Files: c.Decisions.Files},
	}
	// The strategies' random numbers depend on the epoch, so node.seed must fix it.
	first, err := journal.SeedEpoch(c.Disk, env.Dir, rand.NewPCG(c.Seed, 0).Uint64())
	if err != nil {
		return err
	}
	env.FirstEpoch = first
	env.Recordings = node.Recordings{Disk: c.Disk, Dir: filepath.Join(c.Dir, runlog.Dir)}
	params, err := overrides.Open(filepath.Join(env.Snapshots, "params.json"), plan.Strategies)
	if err != nil {
		return err
	}
	env.Overrides = params
	if slices.ContainsFunc(plan.Venues, func(v *nodeplan.VenuePlan) bool { return v.Driver != nil }) {
		env.VenueState = filepath.Join(c.Dir, "venues")
		if err := os.MkdirAll(env.VenueState, 0o700); err != nil {
			return err
		}
	}
	if err := s.openPaperVenues(plan, c.Dir, c.Seed); err != nil {
		return err
	}
	if err := s.connectVenues(ctx, plan, &env, c.Folder); err != nil {
		return err
	}
	shortenBars(plan, c.File.Node.Venues, c.Progress)
	access, err := accessOf(c.File.Node.Admin, s.sys.Now)
	if err != nil {
		return err
	}
	access.Log, access.Stranger, access.Demo = c.Log, c.Hooks.HandshakeFailed, c.Demo
	s.tracer = node.NewTracer(c.File.Node.Telemetry, tracing.Config{
		Cluster: c.Raft.Cluster, Node: plan.Node, Clock: s.sys, Metrics: c.Hooks.Metrics, Log: c.Log, Environ: os.Environ(),
		KeepSDKLogger: c.Embedded,
	})
	c.Hooks.Tracer, access.Command = s.tracer, s.tracer.Command
	access.Trace = func(id string) (any, bool) { return s.tracer.Lookup(id) }
	if env.Restored, err = backup.Takeovers(c.Dir); err != nil {
		return err
	}
	n, err := node.New(plan, env, c.Hooks)
	if err != nil {
		return err
	}
	s.node = n // close releases its connectors, even if it never starts
	if c.HandleCrashes {
		s.handleCrashes(n, c.Dir)
	}
	for _, i := range c.Removed {
		n.AddWarnings(func() []string { return []string{removedWarning(i)} })
	}
	announceOperatorChanges(n, c.Progress)
	access.Backup = func(ctx context.Context, w io.Writer) error { return writeBackup(ctx, w, n, c.Dir) }
	mode, err := strconv.ParseUint(cmp.Or(c.Socket.Mode, "0600"), 8, 32)
	if err != nil {
		return fmt.Errorf("admin.socket.mode is %q, want an octal number: %w", c.Socket.Mode, err)
	}
	s.socket = cmp.Or(c.Socket.Path, "admin.sock")
	if !filepath.IsAbs(s.socket) {
		s.socket = filepath.Join(c.Dir, s.socket)
	}
	server := AdminServer{Socket: s.socket, Mode: os.FileMode(mode), Listen: c.Listen, TLS: c.TLS, Access: access}
	server.PortFile = filepath.Join(c.Dir, "admin.port")
	server.Bound = func(name, addr string) {
		if name == "admin" {
			s.adminMu.Lock()
			s.admin = addr
			s.adminMu.Unlock()
		}
		switch {
		case name == "socket":
			c.Progress("socket: --addr unix:%s", addr)
		case c.TLS != nil:
			c.Progress("admin: --addr https://%s", addr)
			c.Progress("console: https://%s%s", addr, console.Path)
		default:
			c.Progress("admin: %s", addr)
			c.Progress("console: http://%s%s", addr, console.Path)
		}
	}
	metrics := c.Metrics(n) // SLOs need the metrics even if they are not served
	if !c.File.Node.Telemetry.Metrics.Enabled {
		metrics = http.NotFoundHandler()
	}
	s.service, s.audit = admin.New(n, metrics), audit.Open(c.Dir, plan.Node, n.Log())
	server.Access.Audit = s.audit
	n.Queues.WatchQueue(node.ActorPath(node.ControlPath, apiChild), overload.AuditLog, s.audit.Dropped)
	monitors, err := monitorSLO(n, s.service, c.File, c.Dir, &server.Access)
	if err != nil {
		return err
	}
	monitors = append(monitors, recordPnL(n, s.service, c.Dir, &server.Access), n.ChartSampler())
	if m := n.Metrics(); m != nil {
		m.WatchAudit(s.audit.Writable)
	}
	link, err := signalLinkOf(c.File, c.Folder)
	if err != nil {
		return fmt.Errorf("signals: %w", err)
	}
	if link != nil {
		link.Watch(&n.Queues, node.ControlPath, s.sys.Mono)
		monitors = append(monitors, link.Child(n.Signals, n.Metrics()))
	}
	listeners, err := programs{n, s.audit, s.service.OtherOwner}.attach(c)
	if err != nil {
		return err
	}
	monitors = append(monitors, listeners...)
	saveTokens, err := attachTokens(n, s.service, c.Dir, &server.Access)
	if err != nil {
		return err
	}
	monitors = append(monitors, saveTokens)
	var cert *certs.Bundle
	if c.TLS != nil {
		cert = c.TLS.Bundle
	}
	n.AttachAdmin(ControlChild(server, s.service), cert, monitors...)
	if c.Embedded {
		return startWhole(ctx, n)
	}
	return n.Start(ctx)
}

// startGrace is how long a cancelled start may continue.
const startGrace = 10 * time.Second

// startWhole starts n, and lets the start finish if ctx ends meanwhile. A child that is stopped
// during its start function never runs the workers that close its files and sockets, which would
// keep the next node in this process from starting. A start that outlasts startGrace is cancelled
// after all.
func startWhole(ctx context.Context, n *node.Node) error {
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	starting, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)
	defer context.AfterFunc(ctx, func() {
		_ = meter.Pause(starting, startGrace) // ends early when the start does
		cancel(context.Cause(ctx))
	})()
	return n.Start(starting)
}

// announceOperatorChanges reports the saved stops and parameters, which the config file does not
// show.
func announceOperatorChanges(n *node.Node, progress func(format string, args ...any)) {
	for _, s := range n.Plan().Strategies {
		if stops := n.Stops(s.Name); len(stops) > 0 {
			progress("strategy %s: stopped by %s (%q); resume it with `failshut strategy start %[1]s --reason TEXT`",
				s.Name, stops[0].By, strings.TrimPrefix(stops[0].Reason, node.StopPrefix))
		}
		if text := n.Overrides().Of(s.Name); text != "" {
			progress("strategy %s: parameters overridden with %s; undo that with `failshut strategy set %[1]s --clear --reason TEXT`", s.Name, text)
		}
	}
}

// Admin returns the TCP address of the admin API.
func (s *process) Admin() string {
	s.adminMu.Lock()
	defer s.adminMu.Unlock()
	return s.admin
}

// Socket returns the path of the admin API's Unix socket.
func (s *process) Socket() string { return s.socket }

// Node returns the running node.
func (s *process) Node() *node.Node { return s.node }

// Ready reports whether `failshut status --ready` would succeed.
func (s *process) Ready() bool { return s.service.Ready() }

// Ended returns a channel that receives the result when the node stops for any reason.
func (s *process) Ended() <-chan supervision.Result { return s.node.Tree().Done() }

// Shutdown begins a graceful stop.
func (s *process) Shutdown() { s.node.Shutdown() }

// Trip trips the firm-wide kill switch in response to a signal.
func (s *process) Trip() { s.service.TripBySignal(s.audit) }

// Skip abandons the remaining shutdown phases and stops immediately.
func (s *process) Skip() { s.node.Tree().SkipPhases() }

// close releases resources in reverse order. It is safe after a partial start.
func (s *process) close(ctx context.Context) error {
	defer s.tracer.Close() // last, so that a dead collector does not keep the directory locked
	errs := []error{s.sys.Stop(ctx)}
	if s.program != nil {
		errs = append(errs, s.program.Close())
	}
	if s.node != nil {
		errs = append(errs, s.node.Close())
	}
	for _, x := range s.exchanges {
		errs = append(errs, x.Stop(ctx))
	}
	for _, f := range s.files {
		errs = append(errs, f.Close())
	}
	if s.audit != nil {
		s.audit.Close(ctx)
	}
	if s.lock != nil {
		errs = append(errs, s.lock.Release())
	}
	return errors.Join(errs...)
}
