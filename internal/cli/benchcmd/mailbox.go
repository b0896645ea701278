package benchcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/bench"
	"github.com/failshut/failshut/internal/cli/command"
)

type mailboxFlags struct {
	bench.MailboxConfig
	compare, hgrm, html string
}

func benchMailboxCommand(env *command.Env) *cobra.Command {
	f := mailboxFlags{MailboxConfig: bench.MailboxConfig{Mode: "throughput", Duration: 800 * time.Millisecond, Warmup: 200 * time.Millisecond, Runs: 3}}
	cmd := &cobra.Command{
		Use:   "mailbox [--mode M]",
		Short: "Compare actor mailbox throughput and latency with Go channels",
		Example: "  failshut bench mailbox --mode pingpong --duration 5s --runs 3 --threshold 'vs_channel<=1.5'\n" +
			"  failshut bench mailbox --mode steady --rate 50000 --size 256 --burst 20 --threshold '50000/s sleeping:refused<=0'",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, name := range []string{"size", "burst", "senders", "capacity"} {
				if flag := cmd.Flags().Lookup(name); flag.Changed && flag.Value.String() == "0" {
					return command.Usagef("--%s = 0, want more than 0; omit the flag for the mode's default", name)
				}
			}
			manyCases := f.Mode == "fanin" && f.Workload.Senders == 0 || f.Mode == "steady" && f.Rate == 0
			if manyCases && !cmd.Flags().Changed("duration") && !cmd.Flags().Changed("runs") {
				f.Runs = 1
			}
			return benchMailbox(cmd.Context(), env, f)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.Mode, "mode", f.Mode, "workload: "+bench.MailboxModes())
	flags.Float64Var(&f.Rate, "rate", 0, "messages per second for --mode steady (default: 10%, 50% and 80% of the maximum rate)")
	flags.IntVar(&f.Workload.Size, "size", 0, "message size in bytes: 32, 64, 128, 256, 512 or 1024 (default 32)")
	flags.IntVar(&f.Workload.Burst, "burst", 0, "messages sent at once, 1 to 100000 (default: depends on --mode)")
	flags.IntVar(&f.Workload.Senders, "senders", 0, "number of sending goroutines, 1 to 1000 (default: depends on --mode)")
	flags.IntVar(&f.Workload.Capacity, "capacity", 0, "messages that a queue holds, 1 to 1048576 (default: depends on --mode)")
	command.DurationVar(flags, &f.Duration, "duration", f.Duration, time.Millisecond, time.Hour, "length of each run")
	command.DurationVar(flags, &f.Warmup, "warmup", f.Warmup, 0, time.Hour, "warm-up time before each run")
	flags.IntVar(&f.Runs, "runs", f.Runs, "number of runs; shows the median rate, and the percentiles and counts of all runs together")
	flags.Uint64Var(&f.Seed, "seed", 0, "random seed for the order in which the systems run")
	thresholdVar(flags, &f.Thresholds, "p99<=2us")
	flags.StringVar(&f.compare, "compare", "", "file with the JSON output of an earlier run, to compare the results with")
	flags.StringVar(&f.hgrm, "hgrm", "", "write latency distributions to this file in HdrHistogram format")
	flags.StringVar(&f.html, "html", "", "write a self-contained HTML report to this file")
	return cmd
}

func benchMailbox(ctx context.Context, env *command.Env, f mailboxFlags) error {
	if err := f.Validate(); err != nil {
		return command.WithExit(command.ExitUsage, err)
	}
	for _, path := range []string{f.hgrm, f.html} { // a typing error must not cost a long run
		if _, err := os.Stat(filepath.Dir(path)); err != nil {
			return fmt.Errorf("write %s: %w", path, err)
		}
	}
	if f.compare != "" {
		base, err := readBaseline(f.compare)
		if err != nil {
			return err
		}
		f.Base = &base
	}
	f.Progress = progressBar(env, "bench mailbox")
	result, err := bench.Mailbox(ctx, f.MailboxConfig)
	switch {
	case errors.Is(err, bench.ErrThreshold):
		return command.WithExit(command.ExitUsage, err)
	case err != nil && !result.Interrupted:
		return finishBench(env, result, nil, err)
	}
	shown := result
	if !env.Verbose {
		shown.Targets = nil
	}
	for _, out := range []struct {
		path  string
		write func(io.Writer) error
	}{{f.hgrm, result.WriteHgrm}, {f.html, shown.WriteHTML}} {
		if err := writeReport(out.path, out.write); err != nil {
			return err
		}
	}
	return finishBench(env, result, shown.View(), err)
}

// maxBaselineBytes limits the size of the --compare file.
const maxBaselineBytes = 8 << 20

// readBaseline reads what an earlier run printed with --output json.
func readBaseline(path string) (bench.Answer, error) {
	var a bench.Answer
	b, err := command.ReadLimited(path, maxBaselineBytes)
	if err != nil {
		return a, fmt.Errorf("--compare: %w", err)
	}
	if len(b) > maxBaselineBytes {
		return a, command.WithExit(command.ExitUsage, fmt.Errorf("--compare %s is larger than %d bytes, want the JSON output of bench mailbox", path, maxBaselineBytes))
	}
	if err := json.Unmarshal(b, &a); err != nil {
		return a, command.WithExit(command.ExitUsage, fmt.Errorf("--compare %s: %w; want the output of bench mailbox --output json", path, err))
	}
	if a.Schema != bench.Schema || a.Bench != "mailbox" {
		return a, command.WithExit(command.ExitUsage, fmt.Errorf("--compare %s has schema %q and benchmark %q, want %s and mailbox", path, a.Schema, a.Bench, bench.Schema))
	}
	return a, nil
}

// writeReport writes a file and removes it if writing fails. It does nothing if path is empty.
func writeReport(path string, write func(io.Writer) error) error {
	if path == "" {
		return nil
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	if err := errors.Join(write(f), f.Close()); err != nil {
		return errors.Join(fmt.Errorf("write %s: %w", path, err), os.Remove(path))
	}
	return nil
}
