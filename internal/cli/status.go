package cli

import (
	"github.com/spf13/cobra"
)

func (c *cli) statusCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:     "status",
		Short:   "What a node is, owns and is held up by",
		Example: "  failshut status --addr unix:./data/n1/admin.sock",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.get(cmd.Context(), f, "/api/v1/status", "failshut.status/1", nil)
		},
	}
	f.on(cmd)
	return cmd
}
