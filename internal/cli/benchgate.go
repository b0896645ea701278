package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/bench"
)

func (c *cli) benchGateCommand() *cobra.Command {
	f := bench.GateConfig{Defs: c.defs, Duration: 2 * time.Second, Runs: 5}
	escrow, seed := false, uint64(1)
	cmd := &cobra.Command{
		Use:     "gate",
		Short:   "Checks a second of the gate that every order passes, in six scopes by every control",
		Example: "  failshut bench gate --runs 3 --threshold 'p99<=2000'\n  failshut bench gate --escrow --duration 10s",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if escrow {
				return c.benchEscrow(cmd.Context(), f, seed)
			}
			return c.benchGate(cmd.Context(), f)
		},
	}
	flags := cmd.Flags()
	spanVar(flags, &f.Duration, "duration", f.Duration, time.Millisecond, 20*time.Second, "of each run")
	flags.IntVar(&f.Runs, "runs", f.Runs, "medians are shown")
	flags.StringArrayVar(&f.Thresholds, "threshold", nil, "bound such as 'p99<=2000' (repeatable); one that fails ends with 8")
	flags.BoolVar(&escrow, "escrow", false, "two and three nodes share a limit that is almost used up, for one run in virtual time")
	flags.Uint64Var(&seed, "seed", seed, "of --escrow: the same seed gives the same figures")
	return cmd
}

func (c *cli) benchEscrow(ctx context.Context, f bench.GateConfig, seed uint64) error {
	if len(f.Thresholds) > 0 {
		return usagef("--threshold is for the time of checks, want none with --escrow")
	}
	result, err := bench.Escrow(ctx, f.Defs, f.Duration, seed)
	if err != nil {
		return err
	}
	return c.benched(result, result.DeskView())
}

func (c *cli) benchGate(ctx context.Context, f bench.GateConfig) error {
	f.Progress = c.progressOf("bench gate")
	result, err := bench.Gate(ctx, f)
	if errors.Is(err, bench.ErrGate) {
		return endWith(ExitUsage, err)
	}
	if err != nil {
		return err
	}
	return c.benched(result, result.DeskView())
}
