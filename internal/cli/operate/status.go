package operate

import (
	"context"
	"encoding/json"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/telemetry/tracing"
)

func statusCommand(env *command.Env) *cobra.Command {
	var f clientFlags
	var ready bool
	cmd := &cobra.Command{
		Use:     "status",
		Short:   "Show whether the firm is trading, and anything that needs attention",
		Example: "  failshut status --addr unix:./data/n1/admin.sock",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return showStatus(cmd.Context(), env, f, ready)
		},
	}
	f.register(cmd)
	cmd.Flags().BoolVar(&ready, "ready", false, "exit with status 6 unless the node is ready, has a leader and, if it is only a standby, is in sync")
	return cmd
}

func showStatus(ctx context.Context, env *command.Env, f clientFlags, ready bool) error {
	client, err := f.dial()
	if err != nil {
		return err
	}
	status, body, err := fetchFirst(ctx, env, client, []string{"/api/v1/status"})
	if err != nil {
		return command.WithExit(command.ExitUnreachable, f.withAddrHint(err))
	}
	want := response{schema: "failshut.status/1"}
	if !env.Verbose && !ready { // a readiness probe must not wait for other members
		want.view = func(body []byte) (any, bool) {
			_, firm, _ := fetchFirst(ctx, env, client, []string{"/api/v1/firm"}) // without it, the node's details are shown
			return command.StatusSummary(body, firm)
		}
	}
	if err := show(env, status, body, want); err != nil || !ready {
		return err
	}
	return requireReady(body)
}

// requireReady checks more than /readyz, which also passes without a leader or a standby's copies.
func requireReady(body []byte) error {
	var status api.Status
	switch err := json.Unmarshal(body, &status); {
	case err != nil || !status.Ready:
		return command.ExitAfterOutput(command.ExitPrecondition, "a component of the node is not ready; see failshut tree")
	case status.Cluster.Leader == "":
		return command.ExitAfterOutput(command.ExitPrecondition, "the node is not in contact with a leader; see failshut cluster peers")
	case status.Gate.Standby != nil && !status.Gate.Standby.Healthy:
		return command.ExitAfterOutput(command.ExitPrecondition, "the node is a standby, but not in sync; see failshut account list")
	}
	return nil
}

func traceCommand(env *command.Env) *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:     "trace ORDER|TRACE_ID|failover",
		Short:   "Show the timing of each step of an order, failover or operator command",
		Example: "  failshut trace failover --addr unix:./data/n1/admin.sock\n  failshut trace 4bf92f3577b34da6a3ce929d0e0e4736",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return get(cmd.Context(), env, f, "/api/v1/traces/"+url.PathEscape(args[0]), response{schema: tracing.Schema, view: waterfall})
		},
	}
	f.register(cmd)
	return cmd
}

func waterfall(body []byte) (any, bool) {
	var t tracing.Trace
	err := json.Unmarshal(body, &t)
	return command.Preformatted(t.Waterfall()), err == nil
}
