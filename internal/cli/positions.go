package cli

import (
	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/control"
)

func (c *cli) positionsCommand() *cobra.Command {
	var f clientFlags
	var account, symbol, strategy string
	cmd := &cobra.Command{
		Use:     "positions [flags]",
		Short:   "What strategies hold and have gained, per account; exit 7 when a figure is not known",
		Example: "  failshut positions --addr unix:./data/n1/admin.sock\n  failshut positions --strategy cross1",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := wordsOf(map[string]string{"account": account, "symbol": symbol, "strategy": strategy})
			return c.get(cmd.Context(), f, withQuery("/api/v1/positions", q), "failshut.positions/1", nil)
		},
	}
	f.on(cmd)
	cmd.Flags().StringVar(&account, "account", "", "of this account alone")
	cmd.Flags().StringVar(&symbol, "symbol", "", "in this instrument alone")
	cmd.Flags().StringVar(&strategy, "strategy", "", "of this strategy or trader alone")
	cmd.AddCommand(c.positionsAdjustCommand())
	return cmd
}

func (c *cli) positionsAdjustCommand() *cobra.Command {
	var f mutationFlags
	var r control.AdjustRequest
	cmd := &cobra.Command{
		Use:   "adjust --account A --symbol S --id ID --reason TEXT",
		Short: "Record opening holdings, a manual trade or a split",
		Long: "Record a position change that did not come from this node's orders. No order is sent.\n" +
			"Give --price and either --qty or --split. Repeating the command with the same --id changes nothing.",
		Example: "  failshut positions adjust --account A1 --symbol ACME --qty -5 --price 99.50 --id T5512 --reason 'sold by phone'\n" +
			"  failshut positions adjust --account A1 --symbol ACME --split 2:1 --price 100 --id CA-77 --reason 'two-for-one split'",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if r.Account == "" || r.Symbol == "" || r.ID == "" {
				return usagef("--account, --symbol and --id are required")
			}
			r.Reason, r.By = f.reason, f.by
			return c.post(cmd.Context(), f, "/api/v1/positions/adjustments", "failshut.positions.adjust/1", r)
		},
	}
	f.on(cmd)
	flags := cmd.Flags()
	flags.StringVar(&r.ID, "id", "", "your reference, such as a ticket number; each id is applied once (required)")
	flags.StringVar(&r.Account, "account", "", "account to adjust (required)")
	flags.StringVar(&r.Symbol, "symbol", "", "instrument to adjust (required)")
	flags.StringVar(&r.Strategy, "strategy", "", "strategy or trader that receives the change (default: the first strategy that trades the symbol)")
	flags.StringVar(&r.Qty, "qty", "", "change of the position: positive for a buy, negative for a sale")
	flags.StringVar(&r.Price, "price", "", "price per unit; with --split, the last price before the split")
	flags.StringVar(&r.Mark, "mark", "", "price from which loss limits count (default: the less favourable of --price and the market)")
	flags.StringVar(&r.Split, "split", "", "split ratio as NEW:OLD, such as 2:1")
	return cmd
}
