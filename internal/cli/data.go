package cli

import "github.com/spf13/cobra"

func (c *cli) dataCommand() *cobra.Command {
	return &cobra.Command{Use: "data", Hidden: true, RunE: help}
}
