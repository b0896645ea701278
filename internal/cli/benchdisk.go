package cli

import (
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/bench"
)

func (c *cli) benchJournalCommand() *cobra.Command {
	f := bench.JournalConfig{Dir: os.TempDir(), Producers: 64, Bytes: 256, Duration: 2 * time.Second, Runs: 5}
	cmd := &cobra.Command{
		Use:     "journal",
		Short:   "Measure the throughput and latency of the journal (write-ahead log)",
		Example: "  failshut bench journal --dir . --duration 5s --threshold 'achieved>=30000'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f.Progress = c.progressBar("bench journal")
			return runBench(cmd.Context(), c, f, bench.Journal, bench.Answer.JournalView)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.Dir, "dir", f.Dir, "directory for the benchmark's temporary files; selects which disk is measured")
	flags.IntVar(&f.Producers, "producers", f.Producers, "number of concurrent writers, 1 to 4096")
	flags.IntVar(&f.Bytes, "bytes", f.Bytes, "record size in bytes, 1 to 16384")
	durationVar(flags, &f.Duration, "duration", f.Duration, time.Millisecond, time.Hour, "length of each run")
	flags.IntVar(&f.Runs, "runs", f.Runs, "number of runs; the median is shown")
	thresholdVar(flags, &f.Thresholds, "achieved>=30000")
	return cmd
}

func (c *cli) benchRaftCommand() *cobra.Command {
	f := bench.RaftConfig{Dir: os.TempDir(), Callers: 64, Duration: 5 * time.Second, Failovers: 40}
	cmd := &cobra.Command{
		Use:     "raft",
		Short:   "Measure Raft commit latency and leader failover time",
		Example: "  failshut bench raft --dir . --failovers 100 --threshold 'failover_p99<=900000000'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f.Progress = c.progressBar("bench raft")
			return runBench(cmd.Context(), c, f, bench.Raft, bench.Answer.RaftView)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.Dir, "dir", f.Dir, "directory for the benchmark's temporary files; selects which disk is measured")
	flags.IntVar(&f.Callers, "callers", f.Callers, "number of goroutines that submit Raft log entries, 2 to 1024")
	durationVar(flags, &f.Duration, "duration", f.Duration, time.Millisecond, time.Hour, "how long to run each measurement of commit latency")
	flags.IntVar(&f.Failovers, "failovers", f.Failovers, "number of times to disconnect the Raft leader to measure failover, at least 4")
	thresholdVar(flags, &f.Thresholds, "failover_p99<=900000000")
	return cmd
}
