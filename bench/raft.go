package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/failshut/failshut/bench/load"
	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/util/meter"
)

// ErrRaft is wrapped by the errors returned for an invalid [RaftConfig] and for a benchmark cluster
// that does not recover in time.
var ErrRaft = errors.New("bench raft: cannot run the benchmark")

// RaftConfig configures [Raft].
type RaftConfig struct {
	Dir        string // parent of the temporary directory, on the disk to measure
	Callers    int    // number of concurrent proposers, each with one command in flight
	Duration   time.Duration
	Failovers  int // with Failshut's timeouts; a quarter as many run with hashicorp/raft's defaults
	Thresholds []string
	// Progress, if not nil, is called before each step.
	Progress func(run, of int, what string)
}

// Validate returns an error that lists every invalid field.
func (c RaftConfig) Validate() error {
	var errs []error
	if c.Callers < 2 || c.Callers > 1024 {
		errs = append(errs, fmt.Errorf("number of concurrent callers = %d, want 2 to 1024", c.Callers))
	}
	if c.Duration <= 0 || c.Failovers < 4 {
		errs = append(errs, fmt.Errorf("duration = %s and failovers = %d, want a duration above 0 and at least 4 failovers", c.Duration, c.Failovers))
	}
	_, err := checkThresholds(c.Thresholds, raftFigures(nil))
	return configError(ErrRaft, append(errs, err))
}

// Values of Row.System. They appear in JSON and must not change.
const (
	oneCaller    = "commit, one caller"
	manyCallers  = "commit, many callers"
	ourFailover  = "failover"
	slowFailover = "failover, the engine's default times"
)

// Performance targets.
const (
	callersGain   = 6   // throughput of many callers, as a multiple of one caller's
	failoverP50   = 5e8 // ns
	failoverWorst = 9e8
)

const commandSize = 256

// Raft measures commit latency and leader failover time in a three-node cluster that runs in this
// process. Failover is timed from disconnecting the leader until the new leader commits an entry.
// The baselines are a plain fdatasync and a failover with hashicorp/raft's default timeouts.
func Raft(ctx context.Context, cfg RaftConfig) (Answer, error) {
	if err := cfg.Validate(); err != nil {
		return Answer{}, err
	}
	dir, err := os.MkdirTemp(cfg.Dir, "failshut-bench-raft-")
	if err != nil {
		return Answer{}, fmt.Errorf("create cluster directory: %w", err)
	}
	a := Answer{Schema: Schema, Bench: "raft", Mode: fmt.Sprintf("three members in one process, %d callers of %d bytes", cfg.Callers, commandSize), Machine: machine(), Notes: []string{
		"commit: from a proposal until the leader applies it; all members sync their logs to the same disk",
		"failover: from disconnecting the leader until the new leader commits an entry; the last row uses hashicorp/raft's default timeouts",
	}}
	err = cfg.rows(ctx, dir, &a)
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		return a.partial(ctx, err)
	}
	a.Medians = a.Runs
	one, many, failover := a.Runs[1], a.Runs[2], a.Runs[3]
	a.Median = one
	a.Targets = []Target{
		atLeast("throughput of many callers, relative to one", ratio(&many.Achieved, &one.Achieved), callersGain),
		atMost("failover p50 (ns)", figure(failover.P50), failoverP50),
		atMost("failover p99 (ns)", figure(failover.P99), failoverWorst),
	}
	a.Thresholds, err = checkThresholds(cfg.Thresholds, raftFigures(a.Runs))
	return a, err
}

// raftFigures returns the figures that a threshold can refer to.
func raftFigures(rows []Row) map[string]float64 {
	out := map[string]float64{"commit_p50": 0, "commit_p99": 0, "commits": 0, "failover_p50": 0, "failover_p99": 0}
	for _, r := range rows {
		switch {
		case r.P50 == nil:
		case r.System == oneCaller:
			out["commit_p50"], out["commit_p99"] = float64(*r.P50), float64(*r.P99)
		case r.System == manyCallers:
			out["commits"] = float64(r.Achieved)
		case r.System == ourFailover:
			out["failover_p50"], out["failover_p99"] = float64(*r.P50), float64(*r.P99)
		}
	}
	return out
}

// maxCommitRuns is how often a measurement of commits may start, if elections interrupt it.
const maxCommitRuns = 10

// rows appends five rows to a.Runs: bareSync, oneCaller, manyCallers, ourFailover and slowFailover.
func (c RaftConfig) rows(ctx context.Context, dir string, a *Answer) error {
	step := 0
	say := func(what string) {
		if step++; c.Progress != nil {
			c.Progress(step, 3+c.Failovers+c.Failovers/4, what)
		}
	}
	say(bareSync)
	bare, err := JournalConfig{Bytes: commandSize, Duration: c.Duration}.bare(ctx, filepath.Join(dir, "bare"))
	if err != nil {
		return err
	}
	bare.Journaled = nil
	a.Runs = append(a.Runs, bare)
	r, err := openRaft(ctx, filepath.Join(dir, "ours"), cluster.DefaultTuning())
	if err != nil {
		return err
	}
	err = func() error {
		l, err := r.next(ctx, -1)
		if err != nil {
			return err
		}
		for i, callers := range []int{1, c.Callers} {
			say([...]string{oneCaller, manyCallers}[i])
			row, err := c.commits(ctx, r.members[l.member].Node, callers)
			for tries := 1; tries < maxCommitRuns && (errors.Is(err, cluster.ErrNotAppended) || errors.Is(err, cluster.ErrFateUnknown)); tries++ {
				if l, err = r.next(ctx, -1); err == nil { // a stall of the machine has deposed the leader
					row, err = c.commits(ctx, r.members[l.member].Node, callers)
				}
			}
			if err != nil {
				return err
			}
			row.System = [...]string{oneCaller, manyCallers}[i]
			a.Runs = append(a.Runs, row)
		}
		return a.addFailovers(ctx, ourFailover, r, l.member, c.Failovers, say)
	}()
	if err := errors.Join(err, r.close()); err != nil {
		return err
	}
	t := cluster.DefaultTuning()
	t.Heartbeat, t.Election, t.Lease, t.Commit = time.Second, time.Second, 500*time.Millisecond, 50*time.Millisecond
	if r, err = openRaft(ctx, filepath.Join(dir, "default"), t); err != nil {
		return err
	}
	l, err := r.next(ctx, -1)
	if err == nil {
		err = a.addFailovers(ctx, slowFailover, r, l.member, c.Failovers/4, say)
	}
	return errors.Join(err, r.close())
}

// commits measures proposals to the leader from the given number of concurrent callers.
func (c RaftConfig) commits(ctx context.Context, leader *cluster.Node, callers int) (Row, error) {
	took := make([]*load.Latencies, callers)
	errs := make([]error, callers)
	var all sync.WaitGroup
	m := meter.Start()
	end := m.Began.Add(c.Duration)
	for i := range callers {
		took[i] = load.NewLatencies()
		all.Go(func() {
			for ctx.Err() == nil && errs[i] == nil {
				began := time.Now()
				if took[i].Count() > 0 && !began.Before(end) { // a caller may start after the end
					return
				}
				_, errs[i] = leader.Propose(ctx, make([]byte, commandSize))
				took[i].Record(time.Since(began).Nanoseconds())
			}
		})
	}
	all.Wait()
	sum := took[0]
	for _, other := range took[1:] {
		sum.Merge(other)
	}
	row := stopRow(m, uint64(max(1, sum.Count()))) //nolint:gosec // above 0
	row.setLatencies(sum)
	return row, errors.Join(append(errs, ctx.Err())...)
}

// addFailovers appends a row for the given number of failovers. If one fails, the row covers those
// before it.
func (a *Answer) addFailovers(ctx context.Context, system string, r *raftRig, leader, times int, say func(string)) (err error) {
	took := load.NewLatencies()
	m := meter.Start()
	for range times {
		say(system)
		var d time.Duration
		if leader, d, err = r.failover(ctx, leader); err != nil {
			break
		}
		took.Record(d.Nanoseconds())
	}
	row := stopRow(m, uint64(max(1, took.Count()))) //nolint:gosec // above 0
	row.System = system
	row.setLatencies(took)
	if took.Count() > 0 {
		a.Runs = append(a.Runs, row)
	}
	return err
}

// RaftView is a Raft benchmark result formatted for display.
type RaftView struct {
	Bench   string        `json:"bench"`
	Machine string        `json:"machine"`
	Rows    []RaftViewRow `json:"rows"`
	Targets []ViewTarget  `json:"targets"`
	Bounds  []ViewTarget  `json:"thresholds"`
	Notes   []ViewNote    `json:"notes"`
}

// RaftViewRow is one measurement of the Raft benchmark, formatted for display.
type RaftViewRow struct {
	System string `json:"system"`
	Rate   string `json:"a second"`
	P50    string `json:"p50"`
	P99    string `json:"p99"`
	Max    string `json:"max"`
}

// RaftView formats a Raft benchmark result for display.
func (a Answer) RaftView() RaftView {
	v := a.View()
	out := RaftView{Bench: fmt.Sprintf("raft, %s", a.Mode), Machine: v.Machine, Rows: []RaftViewRow{}, Targets: v.Targets, Bounds: v.Bounds, Notes: v.Notes}
	for _, r := range a.Medians {
		out.Rows = append(out.Rows, RaftViewRow{System: r.System, Rate: number(figure(&r.Achieved)), P50: nanos(r.P50), P99: nanos(r.P99), Max: nanos(r.Max)})
	}
	return out
}
