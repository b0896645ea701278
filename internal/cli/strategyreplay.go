package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/replaying"
)

type strategyReplayFlags struct {
	replaying.Options
	data, runs []string
	list       bool
}

// maxEventsBefore bounds --before.
const maxEventsBefore = 100_000

func (c *cli) strategyReplayCommand() *cobra.Command {
	var f strategyReplayFlags
	cmd := &cobra.Command{
		Use:   "replay NAME --data DIR",
		Short: "Run a recorded strategy again and compare its decisions",
		Example: "  failshut strategy replay sma --data ./data\n" +
			"  failshut strategy replay sma --data ./data --run last --params '{fast: 5}'\n" +
			"  failshut strategy replay sma-A1 --data n1/data --data n2/data",
		Args: oneName,
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, name := range []string{"params", "before", "panic"} {
				if f.list && cmd.Flags().Changed(name) {
					return usagef("--%s has no effect with --list", name)
				}
			}
			return c.strategyReplay(cmd.Context(), args[0], &f)
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&f.data, "data", nil, "data directory of a node that ran the strategy (required; repeatable)")
	flags.BoolVar(&f.list, "list", false, "list the recorded runs instead of replaying them")
	flags.StringArrayVar(&f.runs, "run", nil, "only the runs whose ID begins with this text, or 'last' for the latest (repeatable)")
	flags.StringVar(&f.Params, "params", "", "parameters that override the recorded ones, as YAML such as '{qty: 2}'")
	flags.IntVar(&f.Before, "before", 10, "number of events to show before the first difference")
	flags.BoolVar(&f.Panic, "panic", false, "do not recover the strategy's panic, so that a debugger stops at it")
	return cmd
}

// runsOutput is the output of --list.
type runsOutput struct {
	Schema   string          `json:"schema"`
	Strategy string          `json:"strategy"`
	Runs     []replaying.Run `json:"runs"`
}

func (c *cli) strategyReplay(ctx context.Context, name string, f *strategyReplayFlags) error {
	if len(f.data) == 0 {
		return usagef("--data is missing, want a node's data directory (node.data in its config file)")
	}
	if f.Before < 0 || f.Before > maxEventsBefore {
		return usagef("--before is %d, want 0 to %d", f.Before, maxEventsBefore)
	}
	runs, err := replaying.Find(name, f.data)
	if err != nil {
		return err
	}
	if runs, err = replaying.Select(runs, f.runs); err != nil {
		return withExit(ExitUsage, err)
	}
	if f.list {
		return printResult(c.stdout, c.output, runsOutput{"failshut.strategy.runs/1", name, runs})
	}
	f.Defs, f.Log = c.defs, c.log()
	report, err := replaying.Replay(ctx, name, runs, f.Options)
	if errors.Is(err, replaying.ErrParams) && f.Params != "" {
		return withExit(ExitUsage, err)
	}
	if err != nil {
		return err
	}
	var shown any = report
	if c.output != "json" {
		shown = preformatted(report.Text())
	}
	switch err := printResult(c.stdout, c.output, shown); {
	case err != nil:
		return err
	case report.Verdict != replaying.Identical:
		return exitAfterOutput(ExitVerification, report.Failure())
	case !report.Complete:
		return exitAfterOutput(ExitPartial, report.Failure())
	}
	return nil
}
