package cli

import "github.com/spf13/cobra"

func (c *cli) backtestCommand() *cobra.Command {
	return &cobra.Command{Use: "backtest", Hidden: true, RunE: help}
}
