package drill

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/ops/harness/portfolio"
	"github.com/failshut/failshut/internal/util/logqueue"
	"github.com/failshut/failshut/secret"
	"github.com/failshut/failshut/strategy"
)

// childEnv is set in the environment of a drill's node processes.
const childEnv = "FAILSHUT_DRILL_NODE"

// ErrNotChild reports that ServeNode was called in a process that no drill started.
var ErrNotChild = errors.New("this command is internal; use `failshut drill run`")

// childSpec is the first JSON value on a node process's standard input. Values of strategyFault
// follow it.
type childSpec struct {
	Source  Source
	Dir     string
	Self    member
	Members []member

	PagerFile string // holds the URL for notifications; empty for none
	ExitDue   bool   // the exit probe has been asked to close its position
}

// ServeNode runs one node of a drill as directed by in, until in is closed. The process must exit
// when it returns. The operating system closes in if the drill dies, so no node outlives it.
func ServeNode(ctx context.Context, in io.Reader, stderr io.Writer, defs strategy.Defs) error {
	if os.Getenv(childEnv) == "" {
		return ErrNotChild
	}
	var spec childSpec
	commands := json.NewDecoder(in)
	if err := commands.Decode(&spec); err != nil {
		return fmt.Errorf("read node settings: %w", err)
	}
	faults := &strategyFaults{log: slog.New(slog.NewTextHandler(stderr, nil))}
	blocking := blockingLog{stderr, faults}
	queue := logqueue.New(slog.NewTextHandler(blocking, nil))
	defer queue.Close()
	log := slog.New(slog.NewTextHandler(queue.Writer(blocking), nil))
	faults.exitDue.Store(spec.ExitDue)
	done := make(chan error, 2)
	go func() { done <- faults.follow(commands, log) }()
	go func() { done <- spec.run(ctx, log, queue, defs, faults) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// run starts the node and returns why it stopped.
func (s childSpec) run(ctx context.Context, log *slog.Logger, queue *logqueue.Queue, defs strategy.Defs, faults *strategyFaults) error {
	if s.Source.Demo {
		defs = demoDefs()
	}
	d, err := Load(s.Source, defs)
	if err != nil {
		return err
	}
	file, err := d.nodeConfig(s.Self, s.Members)
	if err != nil {
		return err
	}
	if d.runsLeak() {
		s.isolateProbes(file.Node)
	}
	if !cluster.HasIdentity(s.Dir) {
		if err := daemon.InitCluster(file, s.Dir, s.Dir, false, time.Now()); err != nil {
			return err
		}
	}
	if defs = maps.Clone(defs); !s.Source.Demo {
		defs[canaryName] = strategy.Define(canaryName, func() *canary { return &canary{} })
	}
	if d.runsProbe() {
		defs[probeName] = d.probeDef(faults)
		file.Node.Notify = []config.Receiver{{Name: "drill", Format: "json", URL: secret.Secret{File: s.PagerFile}}}
	}
	if d.Portfolio {
		for _, def := range portfolio.Defs() {
			defs[def.Name()] = def
		}
	}
	for i, own := range file.Node.Strategies {
		if strategy.NeedsOf(defs.Params(own.Use)).Bars {
			file.Node.Strategies[i].Bars = cmp.Or(own.Bars, strategy.DefaultBarInterval)
		}
	}
	metrics, hooks := node.NewMetrics()
	hooks.LogQueue = queue
	running, err := daemon.Open(ctx, daemon.Config{
		File: file, Defs: defs, Dir: s.Dir, Folder: s.Dir, Log: log, Metrics: metrics, Hooks: hooks,
		Progress: func(string, ...any) {}, WrapStrategy: faults.wrap, Disk: stallingDisk{journal.OS(), faults},
		Workers: s.Source.Workers,
	})
	if err != nil {
		return err
	}
	return fmt.Errorf("the node stopped: %s", (<-running.Ended()).Reason)
}
