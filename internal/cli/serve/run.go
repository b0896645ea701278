package serve

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/ops/datadir"
	"github.com/failshut/failshut/supervision"
)

type runFlags struct{ file, venue, data string }

func runCommand(env *command.Env) *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:     "run --config FILE [--venue FILE]",
		Short:   "Run a trading node",
		Example: "  failshut run --config node.yaml",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withRefusedStatus(func() error { return runNode(cmd.Context(), env, f) })
		},
	}
	cmd.Flags().StringVar(&f.file, "config", "", "node config file (required)")
	cmd.Flags().StringVar(&f.venue, "venue", "", "config file of a simulated exchange to run in this process for a venue of kind sim (default: a built-in exchange with the node's instruments)")
	cmd.Flags().StringVar(&f.data, "data", "", "data directory (default: node.data in the config file)")
	return cmd
}

func runNode(ctx context.Context, env *command.Env, f runFlags) error {
	env.Server = true
	if err := collectStrategies(env, f); err != nil {
		return err
	}
	file, err := env.LoadConfig("config", f.file, config.KindNode)
	if err != nil {
		return err
	}
	defer env.CaptureDefaultLog()()
	cfg, err := daemonConfig(ctx, env, file, f)
	if err != nil {
		return err
	}
	cfg.HandleCrashes = true
	signals := command.NotifySignals()
	defer signals.Stop()
	defer ignoreReloadSignals(env)()
	summary, err := runDaemon(ctx, env, cfg, func(d *daemon.Daemon) (supervision.Result, error) {
		return awaitService(ctx, env, d, signals)
	})
	switch {
	case errors.Is(err, errInterrupted):
		env.Progressf("%v", err)
		return nil // startup was rolled back before any trading
	case err != nil:
		return explainBind(err, keysIn(file))
	}
	return printSummary(env, summary, summary.Result)
}

// startupError attaches the exit status for a failed startup.
func startupError(err error) error {
	var locked *journal.LockedError
	switch {
	case errors.Is(err, datadir.ErrLocked), errors.Is(err, datadir.ErrNotEmpty), errors.As(err, &locked):
		return command.WithExit(command.ExitPrecondition, err)
	}
	return command.WithExit(command.ExitFailure, err)
}

// ignoreReloadSignals ignores SIGHUP and SIGUSR2. Operators often send them to reload a server, and
// they must not terminate this one.
func ignoreReloadSignals(env *command.Env) (restore func()) {
	return env.IgnoreSignals(syscall.SIGHUP, syscall.SIGUSR2)
}

// awaitService waits until p stops, and reports its state to the service manager.
func awaitService(
	ctx context.Context, env *command.Env, p command.Process, signals command.Signals,
) (supervision.Result, error) {
	notifySystemd(env, "READY=1")
	return command.AwaitShutdown(ctx, notifyingProcess{p, env}, signals)
}

// printSummary prints the summary of a server that has stopped, and returns its exit status.
func printSummary(env *command.Env, summary any, result supervision.Result) error {
	if err := env.Print(summary); err != nil {
		return err
	}
	return shutdownError(result)
}

// notifyTimeout limits the wait for a service manager whose socket is full.
const notifyTimeout = time.Second

// notifySystemd sends a state such as READY=1 to the service manager, as sd_notify(3) does. It does
// nothing unless the process was started with NOTIFY_SOCKET.
func notifySystemd(env *command.Env, state string) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}
	if err := sendDatagram(socket, state); err != nil {
		env.Progressf("cannot send %s to NOTIFY_SOCKET: %v", state, err)
	}
}

// sendDatagram sends text to a Unix socket. A name that starts with @ is in the abstract namespace.
func sendDatagram(socket, text string) error {
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	ctx, cancel := context.WithTimeout(context.Background(), notifyTimeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	if err := conn.SetWriteDeadline(deadline); err != nil {
		return err
	}
	_, err = conn.Write([]byte(text))
	return err
}

// notifyingProcess reports the start of a graceful shutdown to the service manager.
type notifyingProcess struct {
	command.Process
	env *command.Env
}

func (p notifyingProcess) Shutdown() {
	p.Process.Shutdown() // first, so that a stalled service manager cannot delay the cancels
	notifySystemd(p.env, "STOPPING=1")
}
