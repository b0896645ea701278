// Package daemon runs a live node, with its data directory, feeds and admin API server.
package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/feedrun"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/ops/backup"
	"github.com/failshut/failshut/internal/ops/datadir"
	"github.com/failshut/failshut/internal/telemetry/logging"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// Config configures a live node. InitCluster or MarkForBootstrap must have prepared its data
// directory.
type Config struct {
	File     *config.File // validated node config
	Venue    *config.File // config of one venue of kind sim, see BuiltinExchange; others use the built-in one
	Defs     strategy.Defs
	Dir      string // the data directory
	Folder   string // base directory for certificate and secret paths
	Log      *slog.Logger
	Metrics  func(*node.Node) http.Handler
	Hooks    node.Hooks                       // called in addition to the daemon's own hooks
	Progress func(format string, args ...any) // prints progress messages
	Change   func(*nodeplan.Plan)             // lets tests modify the plan; may be nil
	Disk     journal.FS                       // holds the journal; nil means the OS file system

	// HandleCrashes stops a strategy that crashed the previous process. It changes how the whole process
	// ends after a fatal error; see crashlog.Capture.
	HandleCrashes bool
	// Embedded means that the process belongs to another program and outlives the node.
	Embedded bool
	// Workers means that the process's executable calls workers.Main when a node starts it as a worker.
	// Without it, `process: true` is an error.
	Workers bool
	// Reload is node.Env.Reload.
	Reload func()

	// WrapStrategy, if set, wraps each strategy's actor. Drills use it to inject faults.
	WrapStrategy func(name string, a actors.Actor[strategy.Message]) actors.Actor[strategy.Message]
}

// Summary describes a finished run of a node.
type Summary struct {
	Schema      string        `json:"schema"`
	Node        string        `json:"node"`
	Incarnation uint32        `json:"incarnation"` // journal epoch
	UptimeMS    int64         `json:"uptime_ms"`
	Restarts    uint64        `json:"restarts"` // actor restarts
	Unstopped   []string      `json:"unstopped"`
	Phases      []PhaseResult `json:"phases"`
	StopsLeft   []string      `json:"stops_left,omitempty"` // at the venues, by account
	Exit        int           `json:"exit"`

	Result supervision.Result `json:"-"`
}

// PhaseResult is the outcome of one shutdown phase.
type PhaseResult struct {
	Name   string `json:"name"`
	Result string `json:"result"` // "ok" or the reason for failure
}

// Daemon is a running node.
type Daemon struct {
	process
	cfg      Config
	journal  uint32 // journal epoch
	restarts atomic.Uint64
	fatal    atomic.Pointer[error]
}

// Open starts a node and returns once its supervision tree is up. The gate opens later, as
// configured. Open returns cluster.ErrNotFounded if InitCluster has not been called, and
// node.ErrLostData if the node has run before with data that it no longer has. After an error,
// nothing is running and the directory is unlocked.
func Open(ctx context.Context, cfg Config) (*Daemon, error) {
	d := &Daemon{cfg: cfg}
	d.wrapStrategy = cfg.WrapStrategy
	seed := uint64(cfg.File.Node.Node.Seed) //nolint:gosec // at least 0
	if seed == 0 {
		seed = rand.Uint64() // need not be cryptographically random
		cfg.Log.Info("chose a random seed", "event", "start", "seed", seed)
	}
	if err := d.begin(seed, cfg.Log); err != nil {
		return nil, err
	}
	if err := d.open(ctx, seed); err != nil {
		return nil, errors.Join(err, d.close(context.WithoutCancel(ctx)))
	}
	return d, nil
}

func (d *Daemon) open(ctx context.Context, seed uint64) error {
	raft, err := MembershipOf(d.cfg.File, d.cfg.Dir, d.cfg.Folder)
	if err != nil {
		return err
	}
	if err := checkVenueKind(d.cfg.File, d.cfg.Venue); err != nil {
		return err
	}
	admin := d.cfg.File.Node.Admin
	shown, err := loadAdminTLS(admin.TLS, d.cfg.Folder, d.sys.Now)
	if err != nil {
		return fmt.Errorf("admin.tls: %w", err)
	}
	var listings venueListings
	written := d.cfg.File
	host := feedrun.Host{Folder: d.cfg.Folder, Log: d.cfg.Log}
	if d.cfg.File, listings, err = loadInstruments(ctx, d.cfg.File, host, false, readTerms(d.cfg.Dir)); err != nil {
		return err
	}
	disk := d.cfg.Disk
	if disk == nil {
		disk = journal.OS()
	}
	earlier := readEarlier(disk, filepath.Join(d.cfg.Dir, journalDir), d.cfg.Log)
	names := OpenNames(d.cfg.Dir)
	earlier.Names = names.AtStart()
	file, plan, err := redeploy.Retain(d.cfg.File, d.cfg.Defs, earlier)
	if err != nil {
		return err
	}
	if err := refuseUnstated(plan, file.Name, disk, filepath.Join(d.cfg.Dir, journalDir)); err != nil {
		return err
	}
	d.cfg.File = file
	listings.applyTo(plan)
	plan.Settings = config.SettingsOf(written, plan.Retained.Aliases)
	for i, v := range plan.Venues {
		if v.FIX, err = nodeplan.LoadFIXSettings(d.cfg.File.Node.Venues[i], plan.Node, d.cfg.Folder); err != nil {
			return err
		}
		if d.cfg.File.Node.Venues[i].HasFIXSession(plan.Node) {
			v.FIX.Follow(nodeplan.Markets(d.cfg.File.Node, v.Venue, nil))
		}
	}
	if d.cfg.Change != nil {
		d.cfg.Change(plan)
	}
	if err := d.openProgram(plan); err != nil {
		return err
	}
	if err := backup.CheckFinished(d.cfg.Dir); err != nil {
		return err
	}
	if raft.Origin, err = backup.Origin(d.cfg.Dir); err != nil {
		return err
	}
	if err := bootstrapIfMarked(raft, d.started); err != nil {
		return err
	}
	// Check before creating any file: a wiped directory must stay empty so that it can be
	// initialized again.
	if !cluster.HasIdentity(d.cfg.Dir) {
		return fmt.Errorf("%w: data directory %s has no identity file", cluster.ErrNotFounded, d.cfg.Dir)
	}
	if d.lock, err = datadir.Acquire(d.cfg.Dir, plan.Node, d.started); err != nil {
		return err
	}
	files, err := disk.List(filepath.Join(d.cfg.Dir, journalDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the journal directory: %w", err)
	}
	if err := raft.CheckData(len(files) > 0); err != nil {
		return err
	}
	saveTerms(d.cfg.Dir, listings, d.cfg.Log)
	saveNames(d.cfg.Dir, plan.Retained.Aliases, d.cfg.Log)
	if err := d.openExchanges(ctx); err != nil {
		return err
	}
	j := plan.Supervision.Journal
	err = d.openNode(ctx, plan, nodeOptions{
		File: d.cfg.File, Dir: d.cfg.Dir, Folder: d.cfg.Folder, Raft: raft, Disk: disk, Seed: seed, Listen: admin.Listen, Socket: admin.Socket, TLS: shown,
		Decisions: supervision.Journal{Dir: filepath.Join(d.cfg.Dir, "supervision"), Node: plan.Node, Size: int64(j.Size), Files: j.Files},
		Log:       d.cfg.Log, Metrics: d.cfg.Metrics, Hooks: d.hooks(), Progress: d.cfg.Progress, HandleCrashes: d.cfg.HandleCrashes,
		Removed: listings.removed, Embedded: d.cfg.Embedded, Reload: d.cfg.Reload, Names: names,
	})
	if err == nil {
		d.journal = d.node.JournalEpoch()
		saveSettings(d.cfg.Dir, plan.Settings, d.cfg.Log)
	}
	return err
}

func (d *Daemon) hooks() node.Hooks {
	h := d.cfg.Hooks
	decided, fatal, mode := h.Tree.Decision, h.Fatal, h.Mode
	h.Mode = func(k risk.Scope, from, to risk.Mode, why risk.Code) {
		if k == risk.Firm && from != to {
			d.printGate(to, why)
		}
		if mode != nil {
			mode(k, from, to, why)
		}
	}
	h.Tree.Decision = func(at time.Time, x supervision.Decision) {
		if x.Kind == supervision.LineRestart {
			d.restarts.Add(1)
		}
		if decided != nil {
			decided(at, x)
		}
	}
	h.Fatal = func(err error) {
		d.fatal.Store(&err)
		if t := d.node.Tree(); t != nil {
			t.Shutdown() // unlike Node.Shutdown, this also trips
		}
		if fatal != nil {
			fatal(err)
		}
	}
	return h
}

func (d *Daemon) printGate(mode risk.Mode, why risk.Code) {
	at := d.sys.Now().UTC().Format("2006-01-02T15:04:05.000Z")
	if why == "" {
		d.cfg.Progress("gate: %s at %s", logging.GateMode(mode.String()), at)
	} else {
		d.cfg.Progress("gate: %s (%s) at %s", logging.GateMode(mode.String()), logging.Cause(why), at)
	}
}

// Close releases all resources and returns the run's summary. result is the value received from
// Ended.
func (d *Daemon) Close(ctx context.Context, result supervision.Result) (Summary, error) {
	a := Summary{
		Schema: "failshut.run/1", Node: d.node.Plan().Node, Incarnation: d.journal,
		UptimeMS: d.sys.Now().Sub(d.started).Milliseconds(), Restarts: d.restarts.Load(), Unstopped: []string{}, Phases: []PhaseResult{},
		StopsLeft: d.node.StopsLeft(), Exit: result.Code, Result: result,
	}
	for _, i := range result.Unstopped {
		a.Unstopped = append(a.Unstopped, fmt.Sprintf("%s#%d", i.Path, i.Epoch))
	}
	for _, p := range result.Phases {
		word := "ok"
		if !p.OK {
			word = string(p.Reason)
		}
		a.Phases = append(a.Phases, PhaseResult{p.Name, word})
	}
	err := d.close(ctx)
	if f := d.fatal.Load(); f != nil {
		err = errors.Join(*f, err)
	}
	return a, err
}

// Values of a venue's kind.
const (
	kindFIX   = registry.FIX
	kindSim   = registry.Sim
	kindPaper = registry.Paper
)
