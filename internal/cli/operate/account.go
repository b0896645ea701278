package operate

import (
	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/ops/control"
)

func accountCommand(env *command.Env) *cobra.Command {
	var (
		f mutationFlags
		r control.FenceRequest
	)
	fence := &cobra.Command{
		Use:     "fence --account A --node N --reason TEXT",
		Short:   "Confirm that a failed node cannot send orders, so that a standby takes over its account",
		Example: "  failshut account fence --account A1 --node n1 --reason 'API key revoked, ticket 5512'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if r.Account == "" {
				return command.Usagef("--account is missing, want the account to take over")
			}
			if r.Node == "" {
				return command.Usagef("--node is missing, want the ID of the failed node that owns the account")
			}
			if err := f.requireReason(); err != nil {
				return err
			}
			r.Reason, r.By = f.reason, f.by
			return post(cmd.Context(), env, f, "/api/v1/accounts/fence", control.FenceSchema, r)
		},
	}
	f.register(fence)
	fence.Flags().StringVar(&r.Account, "account", "", "account that a standby is to take over (required)")
	fence.Flags().StringVar(&r.Node, "node", "", "ID of the failed node that owns the account (required)")
	return command.Parent("account", "Show and change which node trades an account",
		accountListCommand(env), moveCommand(env), fence)
}

func moveCommand(env *command.Env) *cobra.Command {
	var (
		f mutationFlags
		r control.MoveRequest
	)
	move := &cobra.Command{
		Use:     "move --account A --to N --reason TEXT",
		Short:   "Hand an account over from a running node to its home or a standby",
		Example: "  failshut account move --account A1 --to n1 --reason 'n1 is repaired'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if r.Account == "" {
				return command.Usagef("--account is missing, want the account to move")
			}
			if r.To == "" {
				return command.Usagef("--to is missing, want the ID of the account's home or of a standby")
			}
			if err := f.requireReason(); err != nil {
				return err
			}
			r.Reason, r.By = f.reason, f.by
			return post(cmd.Context(), env, f, "/api/v1/accounts/move"+waitQuery(env.Timeout), control.MoveSchema, r)
		},
	}
	f.register(move)
	move.Flags().StringVar(&r.Account, "account", "", "account to move (required)")
	move.Flags().StringVar(&r.To, "to", "", "ID of the node that is to trade the account (required)")
	return move
}

func accountListCommand(env *command.Env) *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "Show every account of the cluster with its owner, standbys, mode and PnL",
		Example: "  failshut account list",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return get(cmd.Context(), env, f, "/api/v1/firm", response{schema: control.FirmSchema})
		},
	}
	f.register(cmd)
	return cmd
}
