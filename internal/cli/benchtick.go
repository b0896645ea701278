package cli

import (
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/bench"
)

func (c *cli) benchTickCommand() *cobra.Command {
	f := bench.TickConfig{Dir: os.TempDir(), Rate: 500, Duration: time.Second, Runs: 3}
	serve := false
	cmd := &cobra.Command{
		Use:     "tick",
		Short:   "Measure the time from a market data packet to the FIX order that answers it",
		Example: "  failshut bench tick --dir . --duration 5s --threshold 'horizon:p50<=100us'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if serve {
				return bench.ServeTickVenue(cmd.Context())
			}
			program, err := os.Executable()
			if err != nil {
				return err
			}
			f.Venue, f.Progress = []string{program, "bench", "tick", "--serve-venue"}, c.progressBar("bench tick")
			return runBench(cmd.Context(), c, f, bench.Tick, bench.Answer.TickView)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.Dir, "dir", f.Dir, "directory for the benchmark's temporary files; selects which disk is measured")
	flags.IntVar(&f.Rate, "rate", f.Rate, "market data packets per second, 1 to 5000")
	durationVar(flags, &f.Duration, "duration", f.Duration, time.Millisecond, time.Hour, "length of each run")
	flags.IntVar(&f.Runs, "runs", f.Runs, "number of runs; the median is shown")
	flags.BoolVar(&f.Standby, "standby", false, "compare journal mode with and without a standby, in alternating runs")
	flags.BoolVar(&f.Recording, "recording", false, "compare each mode with and without the recording of strategies, in alternating runs")
	thresholdVar(flags, &f.Thresholds, "horizon:p50<=100us")
	flags.BoolVar(&serve, "serve-venue", false, "run the benchmark's venue or standby process")
	flags.Lookup("serve-venue").Hidden = true
	return cmd
}
