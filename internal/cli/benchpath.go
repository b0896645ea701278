package cli

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/bench"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
)

// deskFlags are those of `bench path` without a recording: orders through a whole node.
type deskFlags struct {
	bench.DeskConfig
	cancel, restart bool
}

// deskWords are the flags that mean nothing to a recording.
var deskWords = []string{"mode", "cancel", "restart", "rate", "duration", "runs", "orders", "dir"}

// replayWords are those that mean a recording and nothing else.
var replayWords = []string{"format", "snapshot", "strategy", "seed", "loops"}

func (f *deskFlags) on(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.Mode, "mode", "journal", "durability of the node: journal (an order leaves when its intent is durable) or horizon")
	flags.BoolVar(&f.cancel, "cancel", false, "how long the cancels of a cancel-all take, whatever else is broken")
	flags.BoolVar(&f.restart, "restart", false, "how long an account with working orders takes to be open again")
	flags.StringVar(&f.Dir, "dir", os.TempDir(), "folder on the disk to be measured")
	flags.IntVar(&f.Rate, "rate", 500, "decisions a second, at fixed times")
	spanVar(flags, &f.Duration, "duration", 5*time.Second, 100*time.Millisecond, time.Hour, "of each run")
	flags.IntVar(&f.Runs, "runs", 5, "of each; medians are shown")
	flags.IntVar(&f.Orders, "orders", 1000, "that work when all are cancelled, or the account starts anew")
}

// benchDesk measures what the flags ask for.
func (c *cli) benchDesk(ctx context.Context, f deskFlags, thresholds []string) error {
	if f.cancel && f.restart {
		return usagef("--cancel and --restart stand together, want one of them")
	}
	cfg := f.DeskConfig
	cfg.Defs, cfg.Thresholds, cfg.Progress, cfg.Files = c.defs, thresholds, c.progressOf("bench path"), c.shippedFiles
	measure := bench.DeskPath
	switch {
	case f.cancel:
		measure = bench.DeskCancel
	case f.restart:
		measure = bench.DeskRestart
	}
	result, err := measure(ctx, cfg)
	switch {
	case errors.Is(err, bench.ErrDesk):
		return endWith(ExitUsage, err)
	case err != nil:
		return err
	}
	return c.benched(result, result.DeskView())
}

// shippedFiles are the two example files as they are.
func (c *cli) shippedFiles() (nodeFile, venueFile *config.File, err error) {
	nodeFile = config.Read("node.example.yaml", c.assets.ExampleNode, nil)
	venueFile = config.Read("venue.example.yaml", c.assets.ExampleVenue, nil)
	if err := errors.Join(nodeFile.Err(), venueFile.Err()); err != nil {
		return nil, nil, err
	}
	nodeFile.Node.Venues[0].Kind = "sim" // what is measured ends in front of the FIX engine
	return nodeFile, venueFile, nil
}

type pathFlags struct {
	recordingFlags
	replay     string
	strategy   string
	seed       uint64
	loops      int
	thresholds []string
}

func (c *cli) benchPathCommand() *cobra.Command {
	var f pathFlags
	var d deskFlags
	cmd := &cobra.Command{
		Use:   "path [--mode journal|horizon | --cancel | --restart | --replay FILE --format F]",
		Short: "The way of an order through a whole node; or a recording's messages a second through the whole path",
		Long: "The way of an order through a whole node, on a real disk with the embedded exchange in the process: from the decision to the\n" +
			"hand-over to the venue's link, beside a bare fdatasync (--mode); from a cancel-all to each cancel's hand-over with quorum, mailboxes and\n" +
			"journal broken (--cancel); from the end of an account's session to its being open again (--restart). With --replay a recording is\n" +
			"replayed from memory, on one core: messages a second from packet to fill.",
		Example: "  failshut bench path --replay day.pcap.gz --format iex-deep10 --loops 20 --threshold 'messages_per_s>=1000000'",
		RunE: func(cmd *cobra.Command, more []string) error {
			words := deskWords
			if f.replay == "" {
				words = replayWords
			}
			for _, word := range words {
				switch {
				case !cmd.Flags().Changed(word):
				case f.replay == "":
					return usagef("--%s is of a recording, and --replay is missing: the recording", word)
				default:
					return usagef("--%s is of orders through a node, want it without --replay", word)
				}
			}
			if f.replay != "" {
				return c.benchPath(cmd.Context(), f, more)
			}
			if len(more) > 0 {
				return usagef("%q stands behind the flags, and --replay is missing: the recording", more[0])
			}
			return c.benchDesk(cmd.Context(), d, f.thresholds)
		},
	}
	f.on(cmd)
	d.on(cmd)
	cmd.Flags().StringVar(&f.replay, "replay", "", "recording; further files of it are arguments")
	cmd.Flags().StringVar(&f.strategy, "strategy", "cross", "strategy of this binary")
	cmd.Flags().Uint64Var(&f.seed, "seed", 0, "order in which actors take turns")
	cmd.Flags().IntVar(&f.loops, "loops", 20, "how often the recording is replayed")
	cmd.Flags().StringArrayVar(&f.thresholds, "threshold", nil, "bound such as 'messages_per_s>=1000000' (repeatable); one that fails ends with 8")
	return cmd
}

func (c *cli) benchPath(ctx context.Context, f pathFlags, more []string) error {
	if f.loops < 1 {
		return usagef("--loops is %d, want at least 1", f.loops)
	}
	format, err := f.recordingFormat()
	if err != nil {
		return endWith(ExitUsage, err)
	}
	if err := c.known(f.strategy); err != nil {
		return err
	}
	recording := backtest.ReplayConfig{
		Format: format, Files: append([]string{f.replay}, more...), Snapshots: f.snapshots, Strategy: f.strategy,
		Seed: f.seed, Defs: c.defs,
	}
	if err := readTwice(recording); err != nil {
		return err
	}
	result, err := bench.Path(ctx, bench.PathConfig{Replay: recording, Loops: f.loops, Thresholds: f.thresholds})
	if err != nil {
		return readingFailed(err)
	}
	if err := answer(c.stdout, c.output, result); err != nil {
		return err
	}
	if result.Failed() {
		return answered(ExitVerification, "a threshold was not met")
	}
	return nil
}
