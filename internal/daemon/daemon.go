// Package daemon runs a live node, with its data directory, feeds and admin API server.
package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/datadir"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// kindFits holds the kind of the file's venues against the exchange that is to stand in this process, or none.
func kindFits(f, exchange *config.File) error {
	for _, v := range f.Node.Venues {
		switch {
		case v.Kind == kindFIX && exchange == nil, v.Kind == kindSim && exchange != nil:
		case v.Kind == kindFIX:
			return fmt.Errorf("%w: %s is reached over FIX, and a venue file was given too; want kind %q or no venue file", nodeplan.ErrKind, v.Name, kindSim)
		case v.Kind == kindSim:
			return fmt.Errorf("%w: %s is the exchange in this process, and no venue file says what it is; want one, or kind %q", nodeplan.ErrKind, v.Name, kindFIX)
		default:
			return fmt.Errorf("%w: kind of %s is %q, want %q or %q", nodeplan.ErrKind, v.Name, v.Kind, kindFIX, kindSim)
		}
	}
	return nil
}

// Config is one node of a file, on the data directory that InitCluster has made.
type Config struct {
	File    *config.File // of the node, without mistakes
	Venue   *config.File // of the exchange that stands in this process; for venues of kind sim alone
	Defs    strategy.Defs
	Dir     string // the data directory
	Folder  string // to which the certificates that File names are relative
	Log     *slog.Logger
	Metrics func(*node.Node) http.Handler
	Hooks   node.Hooks                       // told besides the daemon's own
	Said    func(format string, args ...any) // progress, for a person
	Change  func(*nodeplan.Plan)             // last word on the plan, for drills; may be nil
	Disk    journal.FS                       // of the journal; nil: the operating system's
}

// Summary is what a daemon says at its end.
type Summary struct {
	Schema      string        `json:"schema"`
	Node        string        `json:"node"`
	Incarnation uint32        `json:"incarnation"` // the epoch of its journal
	UptimeMS    int64         `json:"uptime_ms"`
	Restarts    uint64        `json:"restarts"` // granted by its supervisors
	Unstopped   []string      `json:"unstopped"`
	Phases      []PhaseResult `json:"phases"`
	Exit        int           `json:"exit"`

	Result supervision.Result `json:"-"`
}

// PhaseResult is how a phase of the shutdown ended.
type PhaseResult struct {
	Name   string `json:"name"`
	Result string `json:"result"` // ok, or why not
}

// Daemon is a running node.
type Daemon struct {
	stage
	cfg      Config
	journal  uint32 // the epoch of its journal
	restarts atomic.Uint64
	fatal    atomic.Pointer[error]
}

// Open starts the node of the file and returns when its tree is up; the gate opens by itself afterwards, where the file says
// so. It never founds a cluster: cluster.ErrNotFounded where InitCluster was not called. An error leaves nothing running and the
// directory unlocked.
func Open(ctx context.Context, cfg Config) (*Daemon, error) {
	d := &Daemon{cfg: cfg}
	seed := uint64(cfg.File.Node.Node.Seed) //nolint:gosec // at least 0
	if seed == 0 {
		seed = rand.Uint64() // jitter alone depends on it
		cfg.Log.Info("drawn", "event", "start", "seed", seed)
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
	if err := kindFits(d.cfg.File, d.cfg.Venue); err != nil {
		return err
	}
	admin := d.cfg.File.Node.Admin
	shown, err := papersOf(admin.TLS, d.cfg.Folder, d.sys.Now)
	if err != nil {
		return fmt.Errorf("admin.tls: %w", err)
	}
	plan, err := nodeplan.FromFile(d.cfg.File, d.cfg.Defs)
	if err != nil {
		return err
	}
	if plan.FIX, err = nodeplan.LoadFIXSettings(d.cfg.File.Node, d.cfg.Folder); err != nil {
		return err
	}
	if d.cfg.Change != nil {
		d.cfg.Change(plan)
	}
	// Ahead of everything that would be made there: an emptied disk must not look like a node's, nor be in the way of a founding.
	if !cluster.HasIdentity(d.cfg.Dir) {
		return fmt.Errorf("%w: %s has no identity", cluster.ErrNotFounded, d.cfg.Dir)
	}
	if d.lock, err = datadir.Acquire(d.cfg.Dir, plan.Node, d.started); err != nil {
		return err
	}
	if d.cfg.Venue != nil {
		exchange := filepath.Join(d.cfg.Dir, "exchange")
		if err := os.MkdirAll(exchange, 0o700); err != nil {
			return err
		}
		ledger := filepath.Join(exchange, "ledger-"+d.started.UTC().Format("20060102T150405.000000000Z")+".jsonl")
		venueSeed := uint64(d.cfg.Venue.Exchange.Venue.Seed) //nolint:gosec // at least 0
		if err := d.openExchange(ctx, ledger, d.cfg.Venue, false, venueSeed, d.cfg.Log); err != nil {
			return err
		}
	}
	disk := d.cfg.Disk
	if disk == nil {
		disk = journal.OS()
	}
	j := plan.Supervision.Journal
	err = d.openNode(ctx, plan, staged{
		File: d.cfg.File, Dir: d.cfg.Dir, Raft: raft, Disk: disk, Seed: seed, Listen: admin.Listen, Socket: admin.Socket, Papers: shown,
		Decisions: supervision.Journal{Dir: filepath.Join(d.cfg.Dir, "supervision"), Node: plan.Node, Size: int64(j.Size), Files: j.Files},
		Log:       d.cfg.Log, Metrics: d.cfg.Metrics, Hooks: d.hooks(), Said: d.cfg.Said,
	})
	if err == nil {
		d.journal = d.node.JournalEpoch()
	}
	return err
}

func (d *Daemon) hooks() node.Hooks {
	h := d.cfg.Hooks
	decided, fatal, mode := h.Tree.Decision, h.Fatal, h.Mode
	h.Mode = func(k risk.Scope, from, to risk.Mode, why risk.Code) {
		if k == risk.Firm && from != to {
			d.cfg.Said("gate: %s", to)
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
			t.Shutdown() // not in order: the first phase latches
		}
		if fatal != nil {
			fatal(err)
		}
	}
	return h
}

// Close takes the result of the tree, stops the exchange and says how it went. It leaves nothing running.
func (d *Daemon) Close(ctx context.Context, result supervision.Result) (Summary, error) {
	a := Summary{
		Schema: "failshut.run/1", Node: d.node.Plan().Node, Incarnation: d.journal,
		UptimeMS: d.sys.Now().Sub(d.started).Milliseconds(), Restarts: d.restarts.Load(), Unstopped: []string{}, Phases: []PhaseResult{},
		Exit: result.Code, Result: result,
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

// The kinds of a venue, by how orders get there.
const (
	kindFIX = "fix" // over a wire
	kindSim = "sim" // to the exchange in this process
)
