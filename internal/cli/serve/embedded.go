package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/util/meter"
	"github.com/failshut/failshut/supervision"
)

// EmbedOptions is failshut.NodeOptions.
type EmbedOptions struct {
	Config string
	Data   string
	Member string
	Venue  string
	Log    *slog.Logger
}

// Embedded is a node in another program's process. Type failshut.Node documents its methods.
type Embedded struct {
	shutdown context.CancelFunc
	done     chan struct{} // closed when the node has released everything
	err      error         // valid once done is closed

	mu      sync.Mutex
	running *daemon.Daemon // nil while the node is not open
}

// Embed starts a node as the run command does, but without signals, crash handling, the default
// logger or the service manager. The node stops when ctx ends.
func Embed(ctx context.Context, env *command.Env, o EmbedOptions) (*Embedded, error) {
	e, err := embed(ctx, env, o)
	if err != nil {
		env.CloseOutput()
	}
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		err = errors.Join(cause, err)
	}
	return e, err
}

func embed(ctx context.Context, env *command.Env, o EmbedOptions) (*Embedded, error) {
	if o.Config == "" {
		return nil, errors.New("NodeOptions.Config is empty, want the path of a node config file")
	}
	if cause := context.Cause(ctx); cause != nil {
		return nil, cause
	}
	env.Server = true
	env.Member = o.Member
	env.HostLog = o.Log
	file, err := env.LoadConfig("config", o.Config, config.KindNode)
	if err != nil {
		return nil, err
	}
	cfg, err := daemonConfig(ctx, env, file, runFlags{file: o.Config, venue: o.Venue, data: o.Data})
	if err != nil {
		return nil, err
	}
	cfg.Embedded = true
	life, shutdown := context.WithCancel(ctx)
	e := &Embedded{shutdown: shutdown, done: make(chan struct{})}
	opened := make(chan struct{})
	go e.run(life, env, cfg, sync.OnceFunc(func() { close(opened) }))
	select {
	case <-opened:
		if ctx.Err() == nil {
			return e, nil
		}
	case <-e.done:
	}
	return nil, cmp.Or(e.Wait(), context.Cause(ctx), errStopped)
}

func (e *Embedded) run(ctx context.Context, env *command.Env, cfg daemon.Config, opened func()) {
	defer close(e.done)
	defer env.CloseOutput()
	defer e.shutdown()
	summary, err := runDaemon(ctx, env, cfg, func(d *daemon.Daemon) (supervision.Result, error) {
		e.setRunning(d)
		defer e.setRunning(nil)
		opened()
		return command.AwaitShutdown(ctx, d, command.Signals{})
	})
	if err == nil {
		err = shutdownError(summary.Result)
	}
	e.err = err
}

func (e *Embedded) setRunning(d *daemon.Daemon) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.running = d
}

func (e *Embedded) isReady() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.running != nil && e.running.Ready()
}

const readyPoll = 10 * time.Millisecond

var errStopped = errors.New("the node has stopped")

// Ready waits until the node is ready.
func (e *Embedded) Ready(ctx context.Context) error {
	for !e.isReady() {
		select {
		case <-e.done:
			return errors.Join(errStopped, e.err)
		default:
		}
		if meter.Pause(ctx, readyPoll) != nil {
			return fmt.Errorf("wait until the node is ready: %w", context.Cause(ctx))
		}
	}
	return nil
}

// Stop begins a graceful shutdown and waits for its end, or for that of ctx.
func (e *Embedded) Stop(ctx context.Context) error {
	e.shutdown()
	select {
	case <-e.done:
	case <-ctx.Done():
	}
	select {
	case <-e.done: // takes precedence
		return e.err
	default:
		return fmt.Errorf("wait until the node has stopped: %w", context.Cause(ctx))
	}
}

// Wait waits until the node has stopped.
func (e *Embedded) Wait() error {
	<-e.done
	return e.err
}
