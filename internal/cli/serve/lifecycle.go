package serve

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/backup"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/supervision"
)

// errInterrupted means that the context ended before the node had started.
var errInterrupted = errors.New("interrupted during startup")

// daemonConfig checks a node's config file and returns the argument for runDaemon.
func daemonConfig(ctx context.Context, env *command.Env, file *config.File, f runFlags) (daemon.Config, error) {
	cfg := daemon.Config{
		File: file, Defs: env.Defs, Dir: command.DataDir(f.data, f.file, file), Folder: filepath.Dir(f.file),
		Log: env.LogAs(file.Node.Node.Log), Progress: env.Progressf, Workers: env.OwnsProcess,
	}
	daemon.Check(ctx, file, env.Defs, cfg.Dir)
	daemon.CheckWorkers(file, cfg.Workers)
	err := file.Err()
	if err != nil {
		return cfg, command.WithExit(command.ExitConfig, err)
	}
	if f.venue != "" {
		cfg.Venue, err = env.LoadConfig("venue", f.venue, config.KindVenue)
		return cfg, err
	}
	cfg.Venue, err = daemon.BuiltinExchange(file)
	return cfg, command.WithExit(command.ExitConfig, err)
}

// runDaemon opens a node, calls await, which returns when the node has stopped, and closes the node.
// It repeats that if the node stopped in order to start again. The run command and embedded nodes
// share it, so it must not change the state of the process. If await fails, the process is about to
// exit, and the node is left open.
func runDaemon(
	ctx context.Context, env *command.Env, cfg daemon.Config, await func(*daemon.Daemon) (supervision.Result, error),
) (daemon.Summary, error) {
	for {
		var again atomic.Bool
		cfg.Reload = func() { again.Store(true) }
		cfg.Metrics, cfg.Hooks = node.NewMetrics()
		cfg.Hooks.LogQueue = env.LogQueue
		d, err := daemon.Open(ctx, cfg)
		if err != nil {
			return daemon.Summary{}, openError(ctx, cfg.File, err)
		}
		result, err := await(d)
		if err != nil {
			return daemon.Summary{}, err
		}
		summary, err := d.Close(context.WithoutCancel(ctx), result)
		if err != nil || !again.Load() || ctx.Err() != nil {
			return summary, command.WithExit(command.ExitTripped, err)
		}
	}
}

// openError adds the exit status and the remedy to an error of daemon.Open.
func openError(ctx context.Context, f *config.File, err error) error {
	switch {
	case command.StoppedBy(ctx, err):
		return fmt.Errorf("%w: %w", errInterrupted, err)
	case errors.Is(err, backup.ErrUnfinished), errors.Is(err, node.ErrLostData):
		return command.WithExit(command.ExitPrecondition, err)
	case errors.Is(err, cluster.ErrNotFounded) && f.Shared():
		return command.WithExit(command.ExitPrecondition, fmt.Errorf("%w; a new node needs the directory that "+
			"`failshut cluster new` wrote for it, or `failshut cluster init --join`; a member that has run before "+
			"must be replaced under a new ID", err))
	case errors.Is(err, cluster.ErrNotFounded):
		return command.WithExit(command.ExitPrecondition, fmt.Errorf("%w; for a new node, run "+
			"`failshut cluster init --config %s` first; if this node has traded before, see "+
			"docs/operations/restore.md instead", err, f.Name))
	case errors.Is(err, cluster.ErrIdentity), errors.Is(err, cluster.ErrConfig), errors.Is(err, nodeplan.ErrKind),
		errors.Is(err, control.ErrCertFiles):
		return command.WithExit(command.ExitConfig, err)
	}
	return startupError(err)
}

// shutdownError returns nil for an orderly shutdown, and otherwise what went wrong.
func shutdownError(result supervision.Result) error {
	if result.Code == supervision.CodeOrderly {
		return nil
	}
	return command.ExitAfterOutput(result.Code, command.DescribeShutdown(result, nil))
}
