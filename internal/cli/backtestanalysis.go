package cli

import (
	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/backtesting"
)

// registerAnalysis adds the flags that select how a backtest is measured.
func registerAnalysis(cmd *cobra.Command, a *backtesting.Analysis) {
	flags := cmd.Flags()
	flags.StringVar(&a.EquityFile, "equity", "", "write the equity at the end of each day to this file as CSV")
	flags.StringVar(&a.PeriodsPerYear, "periods-per-year", "", "days with data in a year, for all annualised figures (default: the calendar's usual number, or 252, 365, 52 or 12 if the data fits one, or else the observed number)")
	flags.StringVar(&a.Benchmark, "benchmark", "", "symbol in the data to compare with, traded or not (default: equal amounts of the traded symbols)")
	flags.StringVar(&a.RankBy, "rank-by", "", "figure that ranks a sweep: "+backtesting.RankFigures()+" (default: net_pnl)")
	flags.StringVar(&a.WalkForward, "walk-forward", "", "training and test lengths, such as 2y,6mo: sweep each training window, and report only the test windows")
	flags.BoolVar(&a.Anchored, "anchored", false, "start every training window of --walk-forward with the first one")
}
