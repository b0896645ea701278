package cli

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/bench"
)

func (c *cli) benchRaftCommand() *cobra.Command {
	f := bench.RaftConfig{Dir: os.TempDir(), Callers: 64, Duration: 5 * time.Second, Failovers: 40}
	cmd := &cobra.Command{
		Use:     "raft",
		Short:   "How long a cluster of three takes to commit, and is without a leader when that one is gone",
		Example: "  failshut bench raft --dir . --failovers 100 --threshold 'failover_p99<=900000000'",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.benchRaft(cmd.Context(), f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.Dir, "dir", f.Dir, "folder on the disk to be measured")
	flags.IntVar(&f.Callers, "callers", f.Callers, "that propose at the same time")
	spanVar(flags, &f.Duration, "duration", f.Duration, time.Millisecond, time.Hour, "of the commits, for one caller and for all")
	flags.IntVar(&f.Failovers, "failovers", f.Failovers, "how often the leader is cut off")
	flags.StringArrayVar(&f.Thresholds, "threshold", nil, "bound such as 'failover_p99<=900000000' (repeatable); one that fails ends with 8")
	return cmd
}

func (c *cli) benchRaft(ctx context.Context, f bench.RaftConfig) error {
	f.Progress = c.progressOf("bench raft")
	result, err := bench.Raft(ctx, f)
	switch {
	case errors.Is(err, bench.ErrRaft) && f.Validate() != nil:
		return endWith(ExitUsage, err)
	case err != nil:
		return err
	}
	return c.benched(result, result.RaftView())
}
