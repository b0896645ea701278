// Command table runs every workload on every system, each in its own process and in shuffled order.
// It prints the medians, their ratios and the project's performance targets.
package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/failshut/failshut/bench/peers/peer"
)

// system is a system and the program that measures it.
type system struct{ program, name string }

var systems = []system{
	{failshut, channel},
	{failshut, failshut},
	{failshut, pinned},
	{failshut, spinning},
	{failshut, loop},
	{protoactor, protoactor},
	{protoactor, "protoactor bounded"},
	{protoactor, "protoactor on failshut mailbox"},
	{"hollywood", "hollywood"},
	{"goakt", "goakt"},
}

var loads = []load{
	{mode: "throughput", senders: 1},
	{mode: "throughput", senders: 4},
	{mode: "pingpong", senders: 1},
	{mode: "steady", senders: 1, rate: 100_000},
	{mode: "steady", senders: 1, rate: 500_000},
	{mode: "wake", senders: 1},
	{mode: "overload", senders: 1},
}

// has reports whether the workload is relevant to the system. A shared loop matters only for
// ping-pong, and spinning only when the receiver waits for messages.
func (s system) has(l load) bool {
	switch s.name {
	case loop:
		return l.mode == "pingpong"
	case spinning:
		return l.mode == "pingpong" || l.mode == "steady" || l.mode == "wake"
	default:
		return true
	}
}

type config struct {
	programs         string
	runs             int
	duration, warmup time.Duration
	seed             uint64
	json, svg        string
	chartedOnly      bool
}

func main() {
	var c config
	flag.StringVar(&c.programs, "programs", "", "directory that holds the benchmark programs")
	flag.IntVar(&c.runs, "runs", 3, "number of runs per case and system")
	flag.DurationVar(&c.duration, "duration", time.Second, "length of each run")
	flag.DurationVar(&c.warmup, "warmup", time.Second/5, "warm-up time before each run")
	flag.Uint64Var(&c.seed, "seed", 1, "seed for the order of runs")
	flag.StringVar(&c.json, "json", "", "write all runs to this JSON file")
	flag.StringVar(&c.svg, "svg", "", "write a chart of throughput and ping-pong to this SVG file")
	flag.BoolVar(&c.chartedOnly, "charted", false, "run only the workloads that the chart shows")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, c)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, c config) error {
	if c.runs < 1 || c.duration <= 0 {
		return fmt.Errorf("runs = %d and duration = %s, want both above 0", c.runs, c.duration)
	}
	selected := loads
	if c.chartedOnly {
		selected = charted
	}
	var all []peer.Figures
	draw := rand.New(rand.NewPCG(c.seed, 0x7065657273))
	for range c.runs {
		for _, l := range selected {
			for _, i := range draw.Perm(len(systems)) {
				if !systems[i].has(l) {
					continue
				}
				f := measure(ctx, c, systems[i], l)
				if err := ctx.Err(); err != nil {
					return context.Cause(ctx)
				}
				all = append(all, f)
			}
		}
	}
	if c.json != "" {
		b, err := json.MarshalIndent(all, "", " ")
		if err == nil {
			err = os.WriteFile(c.json, b, 0o644) //nolint:gosec // the report is not secret
		}
		if err != nil {
			return err
		}
	}
	if err := print(os.Stdout, all); err != nil {
		return err
	}
	if c.svg != "" {
		if err := os.WriteFile(c.svg, []byte(chart(all)), 0o644); err != nil { //nolint:gosec // the chart is not secret
			return err
		}
	}
	return failures(all)
}

// failures returns an error that lists the failed runs. Any failure invalidates the comparison.
func failures(all []peer.Figures) error {
	var errs []error
	for _, f := range all {
		if f.Failed {
			errs = append(errs, fmt.Errorf("%s, %s: %s", f.System, loadOf(f), f.Note))
		}
	}
	return errors.Join(errs...)
}

// gracePeriod is how long a program may overrun before it is killed.
const gracePeriod = 20 * time.Second

// measure runs one case in a child process. It records a failure or timeout in Failed and Note.
func measure(ctx context.Context, c config, s system, l load) peer.Figures {
	ctx, cancel := context.WithTimeout(ctx, c.warmup+c.duration+gracePeriod)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(c.programs, s.program), "-system", s.name, "-mode", l.mode, //nolint:gosec // runs this module's own programs
		"-senders", strconv.Itoa(l.senders), "-rate", strconv.Itoa(l.rate), "-duration", c.duration.String(), "-warmup", c.warmup.String(), "-seed", strconv.FormatUint(c.seed, 10))
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	f := peer.Figures{System: s.name, Mode: l.mode, Senders: l.senders, Rate: l.rate}
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		f.Failed, f.Note = true, "timed out"
	case err != nil:
		first, _, _ := strings.Cut(strings.TrimSpace(stderr.String()), "\n")
		f.Failed, f.Note = true, cmp.Or(first, err.Error())
	default:
		if err := json.Unmarshal(stdout.Bytes(), &f); err != nil {
			f.Failed, f.Note = true, "invalid output: "+err.Error()
		}
	}
	return f
}
