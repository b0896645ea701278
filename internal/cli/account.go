package cli

import (
	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/control"
)

func (c *cli) accountCommand() *cobra.Command {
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
				return usagef("--account is missing, want the account to take over")
			}
			if r.Node == "" {
				return usagef("--node is missing, want the ID of the failed node that owns the account")
			}
			if err := f.requireReason(); err != nil {
				return err
			}
			r.Reason, r.By = f.reason, f.by
			return c.post(cmd.Context(), f, "/api/v1/accounts/fence", control.FenceSchema, r)
		},
	}
	f.register(fence)
	fence.Flags().StringVar(&r.Account, "account", "", "account that the node at --addr is to take over (required)")
	fence.Flags().StringVar(&r.Node, "node", "", "ID of the failed node that owns the account (required)")
	parent := &cobra.Command{Use: "account", Short: "Manage which node trades an account", Args: cobra.NoArgs, RunE: help}
	parent.AddCommand(fence)
	return parent
}
