package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/failshut/failshut/bench/internal/tickrig"
	"github.com/failshut/failshut/bench/load"
	"github.com/failshut/failshut/internal/meter"
	"github.com/failshut/failshut/internal/nodeplan"
)

// ErrTick is wrapped by the error returned for an invalid [TickConfig].
var ErrTick = errors.New("bench tick: invalid configuration")

// TickConfig configures [Tick].
type TickConfig struct {
	Venue      []string // command line of a process that calls [ServeTickVenue]
	Dir        string   // parent of the temporary directory, on the disk to measure
	Rate       int      // packets per second
	Duration   time.Duration
	Runs       int
	Thresholds []string                       // such as "horizon:p50<=100us"; the default system is journal
	Progress   func(run, of int, what string) // optional; called before each run

	change func(*nodeplan.Plan) // lets tests lift timeouts
}

// Systems of the tick-to-trade benchmark, apart from bareSync.
const (
	plainClient = "quickfixgo"
	horizonMode = "horizon"
	journalMode = "journal"
	pacedSync   = "paced fdatasync"
)

const (
	maxTickRate = 5_000     // the duplicate check remembers 8,192 orders a second
	maxTicks    = 1_000_000 // per system, because the times of all are kept
	// syncAllowance is how many disk syncs journal mode may add to the plain client's latency.
	syncAllowance = 1.3
)

// Validate returns an error that lists every invalid field.
func (c TickConfig) Validate() error {
	var errs []error
	if len(c.Venue) == 0 {
		errs = append(errs, errors.New("the venue command is empty"))
	}
	if c.Rate < 1 || c.Rate > maxTickRate {
		errs = append(errs, fmt.Errorf("rate = %d, want 1 to %d packets per second", c.Rate, maxTickRate))
	}
	if c.Duration <= 0 || c.Runs < 1 {
		errs = append(errs, fmt.Errorf("duration = %s and runs = %d, want more than 0", c.Duration, c.Runs))
	}
	if total := float64(c.ticks()) * float64(c.Runs); total > maxTicks {
		errs = append(errs, fmt.Errorf("rate, duration and runs come to %.0f packets, want at most %d", total, maxTicks))
	}
	_, err := checkThresholds(c.Thresholds, tickFigures(nil))
	return configError(ErrTick, append(errs, err))
}

// ticks returns the number of packets in one run.
func (c TickConfig) ticks() int { return max(1, int(float64(c.Rate)*c.Duration.Seconds())) }

// tickFigures returns the figures that a threshold can refer to.
func tickFigures(medians []Row) map[string]float64 {
	out := orderFigures(rowNamed(medians, journalMode))
	for _, system := range []string{horizonMode, journalMode} {
		for name, v := range orderFigures(rowNamed(medians, system)) {
			out[system+":"+name] = v
		}
	}
	return out
}

func rowNamed(rows []Row, system string) Row {
	if i := slices.IndexFunc(rows, func(r Row) bool { return r.System == system }); i >= 0 {
		return rows[i]
	}
	return Row{}
}

// Stage is the latency of one part of a system's path, in nanoseconds, over all runs.
type Stage struct {
	System string `json:"system"`
	Name   string `json:"stage"`
	P50    int64  `json:"p50"`
	P99    int64  `json:"p99"`
}

// ServeTickVenue runs the venue process of [Tick]. It fails in a process that Tick did not start.
func ServeTickVenue(ctx context.Context) error { return tickrig.Serve(ctx) }

// Tick measures the time from a UDP market data packet until the FIX order that answers it is at the
// venue's socket. It compares a whole node, in horizon and in journal mode, with a plain quickfixgo
// client, and measures fdatasync on the same disk. If ctx ends, it returns the completed runs with
// the error.
func Tick(ctx context.Context, cfg TickConfig) (Answer, error) {
	if err := cfg.Validate(); err != nil {
		return Answer{}, err
	}
	dir, err := os.MkdirTemp(cfg.Dir, "failshut-bench-tick-")
	if err != nil {
		return Answer{}, fmt.Errorf("create the benchmark's directory: %w", err)
	}
	b := tickBench{TickConfig: cfg, dir: dir, result: Answer{
		Schema: Schema, Bench: "tick", Mode: "fix", Machine: machine(), Runs: []Row{}, Thresholds: []Threshold{}, Notes: []string{
			"latency runs from sending a UDP packet until the order is at the venue's socket",
			"quickfixgo: default settings, memory store, no log, no book, no risk checks",
			"paced fdatasync: writes and syncs 256 bytes at the rate of the orders",
			"bare fdatasync: the same without pauses, which is faster on many disks",
		},
	}}
	err = errors.Join(b.measure(ctx), os.RemoveAll(dir))
	a := b.summarize()
	if err != nil {
		return a.partial(ctx, err)
	}
	a.Thresholds, err = checkThresholds(cfg.Thresholds, tickFigures(a.Medians))
	return a, err
}

// tickSystems lists the rows in the order in which they are measured.
var tickSystems = []string{plainClient, horizonMode, journalMode, pacedSync, bareSync}

// tickBench collects the results of one call of Tick.
type tickBench struct {
	TickConfig
	dir    string
	result Answer
}

func (b *tickBench) announce(system string) {
	if b.Progress != nil {
		b.Progress(len(b.result.Runs)+1, len(tickSystems)*b.Runs, system)
	}
}

func (b *tickBench) measure(ctx context.Context) error {
	for _, system := range tickSystems {
		measure := b.measureClient
		if system == pacedSync || system == bareSync {
			measure = b.measureDisk
		}
		if err := measure(ctx, system); err != nil {
			return fmt.Errorf("measure %s: %w", system, err)
		}
	}
	return nil
}

func (b *tickBench) measureDisk(ctx context.Context, system string) error {
	disk := JournalConfig{Bytes: 256, Duration: b.Duration}
	var interval time.Duration
	if system == pacedSync {
		interval = time.Second / time.Duration(b.Rate)
	}
	for range b.Runs {
		b.announce(system)
		name := filepath.Join(b.dir, "sync")
		row, err := disk.syncEvery(ctx, name, interval)
		if err == nil {
			err = os.Remove(name)
		}
		if err != nil {
			return err
		}
		row.System = system
		b.result.Runs = append(b.result.Runs, row)
	}
	return nil
}

// measureClient starts a venue and a client, warms them up and performs all of the client's runs.
func (b *tickBench) measureClient(ctx context.Context, system string) (err error) {
	b.announce(system)
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	venue, err := tickrig.StartVenue(ctx, b.Venue)
	if err != nil {
		return err
	}
	defer venue.Close()
	ticks := b.ticks()
	done := min(ticks, b.Rate/2+1) // the warm-up
	var client *tickrig.Client
	if total := done + b.Runs*ticks; system == plainClient {
		client, err = tickrig.StartPlain(ctx, venue.Addresses, total)
	} else {
		client, err = tickrig.StartNode(ctx, venue.Addresses, total, tickrig.NodeConfig{
			Mode: system, Dir: filepath.Join(b.dir, system), Fail: fail, Change: b.change,
		})
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	if _, err := venue.Publish(ctx, done, b.Rate); err != nil {
		return err
	}
	stages := make([]*load.Latencies, len(client.Stages))
	for i := range stages {
		stages[i] = load.NewLatencies()
	}
	defer b.addStages(system, client.Stages, stages)
	for run := range b.Runs {
		if run > 0 {
			b.announce(system)
		}
		m := meter.Start()
		times, err := venue.Publish(ctx, ticks, b.Rate)
		if err != nil {
			return err
		}
		row, total := stopRow(m, uint64(ticks)), load.NewLatencies() //nolint:gosec // at least 1
		for i, sent := range times.Sent {
			total.Record(times.Arrived[i] - sent)
			for stage, took := range client.Split(done+i, sent, times.Arrived[i]) {
				stages[stage].Record(took)
			}
		}
		done += ticks
		row.System, row.Offered = system, new(int64(b.Rate))
		row.setLatencies(total)
		b.result.Runs = append(b.result.Runs, row)
	}
	return nil
}

func (b *tickBench) addStages(system string, names []string, stages []*load.Latencies) {
	for i, l := range stages {
		if p, ok := l.Percentiles(); ok {
			b.result.Stages = append(b.result.Stages, Stage{system, names[i], p.P50, p.P99})
		}
	}
}

// summarize adds the run with the median p50 of each system, and the targets.
func (b *tickBench) summarize() Answer {
	a := b.result
	for _, system := range tickSystems {
		runs := slices.DeleteFunc(slices.Clone(a.Runs), func(r Row) bool { return r.System != system || r.P50 == nil })
		if len(runs) > 0 {
			slices.SortFunc(runs, func(a, b Row) int { return cmp.Compare(*a.P50, *b.P50) })
			a.Medians = append(a.Medians, runs[len(runs)/2])
		}
	}
	a.Median = rowNamed(a.Medians, journalMode)
	plain := rowNamed(a.Medians, plainClient).P50
	a.Targets = []Target{atMost("horizon p50 / quickfixgo", ratio(rowNamed(a.Medians, horizonMode).P50, plain), 1)}
	for _, system := range []string{pacedSync, bareSync} {
		var allowed *int64
		if disk := rowNamed(a.Medians, system).P50; plain != nil && disk != nil {
			allowed = new(*plain + int64(syncAllowance*float64(*disk)))
		}
		text := fmt.Sprintf("journal p50 / (quickfixgo + %v %s)", syncAllowance, system)
		a.Targets = append(a.Targets, atMost(text, ratio(a.Median.P50, allowed), 1))
	}
	return a
}
