package cli

import (
	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/backtesting"
)

// registerAnalysis adds the flags that select how a backtest is measured.
func registerAnalysis(cmd *cobra.Command, a *backtesting.Analysis) {
	flags := cmd.Flags()
	flags.StringVar(&a.EquityFile, "equity", "", "write the equity at the end of each day to this file as CSV")
	flags.StringVar(&a.PeriodsPerYear, "periods-per-year", "", "days with data in a year, for all annualised figures (default: 252, 365, 52 or 12 if the data fits one, or else the observed number)")
}
