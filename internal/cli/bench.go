package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/bench"
)

func (c *cli) benchCommand() *cobra.Command {
	parent := &cobra.Command{Use: "bench", Short: "Measure, with the machine and the method beside each figure", Args: cobra.NoArgs, RunE: help}
	parent.AddCommand(c.benchMailboxCommand(), c.benchPathCommand(), c.benchJournalCommand(), c.benchGateCommand(), c.benchRaftCommand())
	return parent
}

// benched shows what was measured: as it is for a program, and as view for a person.
func (c *cli) benched(result bench.Answer, view any) error {
	if c.output == "json" {
		view = result
	}
	if err := answer(c.stdout, c.output, view); err != nil {
		return err
	}
	if result.Failed() {
		return answered(ExitVerification, "a threshold was not met")
	}
	return nil
}

// progressOf tells a person at a terminal which run comes next; nil for anybody else.
func (c *cli) progressOf(what string) func(int, int, string) {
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
