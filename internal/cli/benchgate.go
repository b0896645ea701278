package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/bench"
)

func (c *cli) benchGateCommand() *cobra.Command {
	f := bench.GateConfig{Defs: c.defs, Duration: 2 * time.Second, Runs: 5}
	escrow, seed := false, uint64(1)
	cmd := &cobra.Command{
		Use:     "gate",
		Short:   "Measure the throughput and latency of pre-trade risk checks",
		Example: "  failshut bench gate --runs 3 --threshold 'p99<=2000'\n  failshut bench gate --escrow --duration 10s",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if escrow {
				return c.benchEscrow(cmd.Context(), f, seed)
			}
			f.Progress = c.progressBar("bench gate")
			return runBench(cmd.Context(), c, f, bench.Gate, bench.Answer.DeskView)
		},
	}
	flags := cmd.Flags()
	durationVar(flags, &f.Duration, "duration", f.Duration, time.Millisecond, 20*time.Second, "length of each run, at most 20s")
	flags.IntVar(&f.Runs, "runs", f.Runs, "number of runs; the median is shown")
	thresholdVar(flags, &f.Thresholds, "p99<=2000")
	flags.BoolVar(&escrow, "escrow", false, "simulate nodes that share a nearly exhausted risk limit, instead of timing pre-trade risk checks")
	flags.Uint64Var(&seed, "seed", seed, "random seed for --escrow, which simulates nodes that share a risk limit")
	return cmd
}

func (c *cli) benchEscrow(ctx context.Context, f bench.GateConfig, seed uint64) error {
	if len(f.Thresholds) > 0 {
		return usagef("--threshold cannot be combined with --escrow")
	}
	result, err := bench.Escrow(ctx, f.Defs, f.Duration, seed)
	if err != nil {
		return err
	}
	return c.printBench(result, result.DeskView())
}
