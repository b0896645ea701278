package cli

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/failshut/failshut/bench"
)

func (c *cli) benchCommand() *cobra.Command {
	parent := &cobra.Command{Use: "bench", Short: "Run benchmarks on this machine", Args: cobra.NoArgs, RunE: help}
	parent.AddCommand(c.benchMailboxCommand(), c.benchPathCommand(), c.benchJournalCommand(), c.benchGateCommand(), c.benchRaftCommand())
	return parent
}

// printBench prints result as JSON, or view as a table. It fails if a threshold was not met.
func (c *cli) printBench(result bench.Answer, view any) error {
	if c.output == "json" {
		view = result
	}
	if err := printResult(c.stdout, c.output, view); err != nil {
		return err
	}
	if result.Failed() {
		return exitAfterOutput(ExitVerification, "the benchmark did not meet a --threshold")
	}
	return nil
}

// progressBar returns a callback that draws a progress bar. It returns nil if stderr is not a
// terminal or --quiet is set.
func (c *cli) progressBar(what string) func(int, int, string) {
	file, ok := c.stderr.(*os.File)
	if !ok || c.quiet || !isTerminal(file) {
		return nil
	}
	const width = 30
	return func(run, of int, now string) {
		done := (run - 1) * width / of
		_, _ = fmt.Fprintf(c.stderr, "\r\033[K%s [%-*s] %d of %d: %s", what, width, bar[:done], run, of, now)
		if run == of {
			_, _ = fmt.Fprintln(c.stderr)
		}
	}
}

const bar = "=============================="

func isTerminal(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// runBench validates cfg, runs the benchmark and prints its result.
func runBench[C interface{ Validate() error }, V any](
	ctx context.Context, c *cli, cfg C, measure func(context.Context, C) (bench.Answer, error), view func(bench.Answer) V,
) error {
	if err := cfg.Validate(); err != nil {
		return withExit(ExitUsage, err)
	}
	result, err := measure(ctx, cfg)
	if err != nil {
		return err
	}
	return c.printBench(result, view(result))
}

func thresholdVar(flags *pflag.FlagSet, p *[]string, example string) {
	flags.StringArrayVar(p, "threshold", nil, "exit with status 8 unless the results meet this condition, such as '"+example+"' (repeatable)")
}
