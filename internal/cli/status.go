package cli

import (
	"github.com/spf13/cobra"
)

func (c *cli) statusCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:     "status",
		Short:   "Show a node's status, its accounts and anything that blocks trading",
		Example: "  failshut status --addr unix:./data/n1/admin.sock",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.get(cmd.Context(), f, "/api/v1/status", response{schema: "failshut.status/1"})
		},
	}
	f.register(cmd)
	return cmd
}
