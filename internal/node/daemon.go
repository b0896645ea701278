package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/internal/certs"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// ErrKind says that a node file and the exchange that was given do not go together.
var ErrKind = errors.New("the kind of the venue does not fit")

// kindFits holds the kind of the file's venues against the exchange that is to stand in this process, or none.
func kindFits(f, exchange *config.File) error {
	for _, v := range f.Node.Venues {
		switch {
		case v.Kind == kindFIX && exchange == nil, v.Kind == kindSim && exchange != nil:
		case v.Kind == kindFIX:
			return fmt.Errorf("%w: %s is reached over FIX, and a venue file was given too; want kind %q or no venue file", ErrKind, v.Name, kindSim)
		case v.Kind == kindSim:
			return fmt.Errorf("%w: %s is the exchange in this process, and no venue file says what it is; want one, or kind %q", ErrKind, v.Name, kindFIX)
		default:
			return fmt.Errorf("%w: kind of %s is %q, want %q or %q", ErrKind, v.Name, v.Kind, kindFIX, kindSim)
		}
	}
	return nil
}

// DaemonConfig is one node of a file, on the data directory that InitCluster has made.
type DaemonConfig struct {
	File    *config.File // of the node, without mistakes
	Venue   *config.File // of the exchange that stands in this process; for venues of kind sim alone
	Defs    strategy.Defs
	Dir     string // the data directory
	Folder  string // to which the certificates that File names are relative
	Log     *slog.Logger
	Metrics func(*Node) http.Handler
	Hooks   Hooks                            // told besides the daemon's own
	Said    func(format string, args ...any) // progress, for a person
	Change  func(*Plan)                      // last word on the plan, for drills; may be nil
	Disk    journal.FS                       // of the journal; nil: the operating system's
}

// DaemonAnswer is what a daemon says at its end.
type DaemonAnswer struct {
	Schema      string        `json:"schema"`
	Node        string        `json:"node"`
	Incarnation uint32        `json:"incarnation"` // the epoch of its journal
	UptimeMS    int64         `json:"uptime_ms"`
	Restarts    uint64        `json:"restarts"` // granted by its supervisors
	Unstopped   []string      `json:"unstopped"`
	Phases      []PhaseAnswer `json:"phases"`
	Exit        int           `json:"exit"`

	Result supervision.Result `json:"-"`
}

// PhaseAnswer is how a phase of the shutdown ended.
type PhaseAnswer struct {
	Name   string `json:"name"`
	Result string `json:"result"` // ok, or why not
}

// Daemon is a running node.
type Daemon struct {
	stage
	cfg      DaemonConfig
	journal  uint32 // the epoch of its journal
	restarts atomic.Uint64
	fatal    atomic.Pointer[error]
}

// clusterOf is the cluster of a node file, as the node's own member of it. Files of its certificates are relative to folder.
func clusterOf(f *config.File, dir, folder string) (Membership, error) {
	c, t := f.Node.Cluster, cluster.DefaultTuning()
	r := c.Raft
	t.Heartbeat, t.Election, t.Lease, t.Commit = r.Heartbeat, r.Election, r.Lease, r.Commit
	t.SnapshotInterval, t.SnapshotsKept = r.SnapshotInterval, r.SnapshotsKept
	t.DiskSlow, t.DiskHung = f.Node.Watchdog.Disk.Slow, f.Node.Watchdog.Disk.Dead
	t.SnapshotEntries, t.Trailing = uint64(r.SnapshotEntries), uint64(r.Trailing) //nolint:gosec // at least 1
	m := Membership{Config: cluster.Config{Dir: dir, Cluster: c.Name, Node: f.Node.Node.ID, Tuning: t}}
	m.Peers = peersOf(c.Peers)
	if len(c.Peers) > 1 || c.Peers[0].ID != m.Node {
		m.Port, m.Files = c.Listen, filesOf(c.TLS, folder)
	}
	return m, m.Validate()
}

func peersOf(peers []config.Peer) (out []cluster.Peer) {
	for _, p := range peers {
		role := cluster.Voter
		if p.Role != "voter" {
			role = cluster.NonVoter
		}
		out = append(out, cluster.Peer{ID: p.ID, Addr: p.Addr, Role: role})
	}
	return out
}

// filesOf are the files of a certificate, relative to a folder; none where there is no TLS.
func filesOf(t config.TLS, folder string) certs.Files {
	if t.Mode == "none" {
		return certs.Files{}
	}
	at := func(name string) string {
		if name == "" || filepath.IsAbs(name) {
			return name
		}
		return filepath.Join(folder, name)
	}
	return certs.Files{Cert: at(t.Cert), Key: at(t.Key), CA: at(t.CA)}
}

// InitCluster makes a node's part of the founding of its cluster in a data directory, once: ErrUsed where there is anything already. Each founding member is founded with the same
// peers. The node's certificate is made where its file names one that is not there, by the authority beside it, which the first node founds. With join
// the cluster is there already, and will let the node in.
func InitCluster(f *config.File, dir, folder string, join bool, now time.Time) error {
	raft, err := clusterOf(f, dir, folder)
	if err != nil {
		return err
	}
	if err := fresh(dir); err != nil {
		return err
	}
	if err := certify(raft, now); err != nil {
		return err
	}
	lock, err := lockData(dir, raft.Node, now)
	if err != nil {
		return err
	}
	found := cluster.Found
	if join {
		found = cluster.Join
	}
	return errors.Join(found(raft.Config), lock.release())
}

// certify makes the certificate that a member shows the others, unless it is there or none is wanted.
func certify(m Membership, now time.Time) error {
	_, err := os.Stat(m.Files.Cert)
	if m.Files == (certs.Files{}) || !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	dir := filepath.Dir(m.Files.Cert)
	want := certs.Files{Cert: filepath.Join(dir, m.Node+".pem"), Key: filepath.Join(dir, m.Node+".key"), CA: filepath.Join(dir, "ca.pem")}
	if m.Files != want {
		return fmt.Errorf("%w: cluster.tls.cert %s does not exist; to have it made, want cert, key and ca to be %s, %s and %s", cluster.ErrConfig, m.Files.Cert, want.Cert, want.Key, want.CA)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	_, err = link.Certificates(dir, m.Cluster, []string{m.Node}, now)
	return err
}

// OpenDaemon starts the node of the file and returns when its tree is up; the gate opens by itself afterwards, where the file says
// so. It never founds a cluster: cluster.ErrNotFounded where InitCluster was not called. An error leaves nothing running and the
// directory unlocked.
func OpenDaemon(ctx context.Context, cfg DaemonConfig) (*Daemon, error) {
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
	raft, err := clusterOf(d.cfg.File, d.cfg.Dir, d.cfg.Folder)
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
	plan, err := PlanOf(d.cfg.File, d.cfg.Defs)
	if err != nil {
		return err
	}
	if plan.fix, err = loadFIXSettings(d.cfg.File.Node, d.cfg.Folder); err != nil {
		return err
	}
	if d.cfg.Change != nil {
		d.cfg.Change(plan)
	}
	// Ahead of everything that would be made there: an emptied disk must not look like a node's, nor be in the way of a founding.
	if !cluster.HasIdentity(d.cfg.Dir) {
		return fmt.Errorf("%w: %s has no identity", cluster.ErrNotFounded, d.cfg.Dir)
	}
	if d.lock, err = lockData(d.cfg.Dir, plan.Node, d.started); err != nil {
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
		d.journal = d.node.lifeOfJournal()
	}
	return err
}

func (d *Daemon) hooks() Hooks {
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
func (d *Daemon) Close(ctx context.Context, result supervision.Result) (DaemonAnswer, error) {
	a := DaemonAnswer{
		Schema: "failshut.run/1", Node: d.node.plan.Node, Incarnation: d.journal,
		UptimeMS: d.sys.Now().Sub(d.started).Milliseconds(), Restarts: d.restarts.Load(), Unstopped: []string{}, Phases: []PhaseAnswer{},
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
		a.Phases = append(a.Phases, PhaseAnswer{p.Name, word})
	}
	err := d.close(ctx)
	if f := d.fatal.Load(); f != nil {
		err = errors.Join(*f, err)
	}
	return a, err
}
