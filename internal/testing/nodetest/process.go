package nodetest

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/overrides"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/risklog"
	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/ops/slo"
	"github.com/failshut/failshut/internal/telemetry/series"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// workers is the size of a process's pool of actor goroutines, as on a machine with two cores.
const workers = 2

// Process is one run of a member.
type Process struct {
	*node.Node // nil in all functions of Setup but Attach

	ID     string
	Admin  *admin.Service
	Alerts *slo.Monitor // nil without Setup.Alerts

	cluster  *Cluster
	alive    context.Context
	end      context.CancelFunc
	inbox    chan func() // delivers the messages of other members in order
	files    []io.Closer // closed after the node has stopped
	killed   atomic.Bool
	isolated atomic.Bool

	diskResumes atomic.Int64 // Unix nanoseconds; see StallDisk
}

// Killed reports whether the process has been killed. Its goroutines run a little longer, without effect.
func (p *Process) Killed() bool { return p.killed.Load() }

// ReadFile parses the text of a config file as a member with these strategies does.
func (c *Cluster) ReadFile(text string, strategies []strategy.Def) (*config.File, strategy.Defs) {
	c.t.Helper()
	defs, err := strategy.Collect(strategies...)
	c.must(err)
	adapters, err := registry.New(append(builtin.Venues(), c.VenueAdapters...), append(builtin.Feeds(), c.FeedAdapters...))
	c.must(err)
	file := config.ReadWith(filepath.Join(c.Folder, "node.yaml"), []byte(text), defs, adapters)
	c.must(file.Err())
	return file, defs
}

// Start starts a process on a member's disk, and returns once its supervision tree is up.
func (c *Cluster) Start(id string) *Process {
	c.t.Helper()
	m := c.member(id)
	p := &Process{ID: id, cluster: c, inbox: make(chan func(), 1024)}
	p.alive, p.end = context.WithCancel(context.WithoutCancel(c.t.Context()))
	env := c.envOf(p, m)
	text := c.File(id)
	file, defs := c.ReadFile(text, c.Defs(p))
	plan, err := daemon.LoadPlan(p.alive, file, defs, &env, c.Folder, m.dir)
	c.must(err)
	if !c.Complete {
		plan.Unstated = nil
	}
	plan.Journal.Segment = config.MiB // the disk is in memory
	plan.Disk = config.DiskWatch{Slow: plan.Disk.Slow, Dead: plan.Disk.Dead}
	if !c.DiskWatchdog {
		plan.Disk = config.DiskWatch{}
	}
	if len(c.Members) == 1 && !strings.Contains(text, "stop_after_deaths") {
		plan.Supervision.StopAfterDeaths = false // see Setup.File
	}
	env.Overrides, err = overrides.Open(filepath.Join(m.dir, "params.json"), plan.Strategies)
	c.must(err)
	for _, v := range c.Venues {
		c.must(v.connect(p, plan, &env))
	}
	c.Workers.install(plan, &env)
	if c.Configure != nil {
		c.Configure(p, plan, &env)
	}

	var hooks node.Hooks
	serveMetrics := func(*node.Node) http.Handler { return nil }
	if c.Alerts || c.Metrics {
		serveMetrics, hooks = node.NewMetrics()
	}
	if c.Alerts {
		env.RiskLog = risklog.Options{Dir: filepath.Join(m.dir, "decisions"), Size: 1 << 20, Files: 2}
	}
	if c.Hooks != nil {
		c.Hooks(p, &hooks)
	}
	p.Node, err = node.New(plan, env, hooks)
	c.must(err)
	p.Admin = admin.New(p.Node, serveMetrics(p.Node))
	c.attachControl(p)

	go p.deliver()
	c.setProcess(m, p)
	if err := p.Start(p.alive); err != nil {
		c.setProcess(m, nil)
		p.end()
		c.t.Fatalf("start %s: %v", id, err)
	}
	return p
}

func (c *Cluster) envOf(p *Process, m *member) node.Env {
	c.t.Helper()
	c.runs++
	log := slog.New(slog.NewTextHandler(processLog{p}, nil))
	if len(c.Members) > 1 {
		log = log.With("member", p.ID)
	}
	if c.Logger != nil {
		log = c.Logger(p)
	}
	clock, dispatch := c.runtime()
	sys, err := actors.New(node.SystemConfig(p.ID, clock, dispatch, c.runs, log))
	c.must(err)
	env := node.Env{
		System: sys, Disk: processDisk{m.disk, p}, Dir: journalDir, Snapshots: "snapshots", Trips: tripStore{m.trips, p},
		Nonce: c.runs, Log: log, LimitsRecord: filepath.Join(m.dir, "limits.json"),
		Cluster: c.Raft.child(p), Reload: func() { c.reloads <- p }, History: "history", Names: daemon.OpenNames(m.dir),
	}
	env.VenueState, err = m.venueState()
	c.must(err)
	if len(c.Members) > 1 {
		env.Network = memberLink{p}
	}
	for _, v := range c.Venues {
		env.Dial = v.dial(p.ID, env.Dial)
	}
	return env
}

// attachControl adds the alerts and the test's children, if there are any.
func (c *Cluster) attachControl(p *Process) {
	var children []supervision.Child
	if c.Alerts {
		p.Metrics().WatchAudit(func() bool { return true })
		daemon.WatchOwnership(p.Node)
		p.Alerts = slo.NewMonitor(slo.Defaults(), p.scrape, p.System().Now)
		p.Admin.Alerts = p.Alerts
		children = append(children, p.Alerts.Child())
	}
	if c.Attach != nil {
		children = append(children, c.Attach(p)...)
	}
	if len(children) > 0 {
		p.AttachAdmin(Idle("api"), nil, children...)
	}
}

// scrape returns the node's metrics, and the one that real Raft would add.
func (p *Process) scrape() (series.Snapshot, error) {
	led := series.Sample{Name: "failshut_cluster_led"}
	if leader, _ := p.Leader(); leader != "" {
		led.Value = 1
	}
	snapshot, err := p.Metrics().Snapshot()
	return append(snapshot, led), err
}

// Idle returns a child that waits until it is stopped.
func Idle(name string) supervision.Child { return idleChild(name, func() {}) }

// idleChild returns a child that calls start, and then waits until it is stopped.
func idleChild(name string, start func()) supervision.Child {
	return supervision.DefaultChild(name, func(_ context.Context, b *supervision.StartContext) error {
		start()
		b.Run(func(ctx context.Context, _ actors.Outside) error {
			<-ctx.Done()
			return ctx.Err()
		})
		return nil
	})
}
