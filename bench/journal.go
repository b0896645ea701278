package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/bench/load"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/util/meter"
)

// ErrJournal is wrapped by the error returned for an invalid [JournalConfig].
var ErrJournal = errors.New("bench journal: invalid configuration")

// JournalConfig configures [Journal], the benchmark of durable journal writes.
type JournalConfig struct {
	Dir        string // parent of the temporary directory, on the disk to measure
	Producers  int    // number of concurrent writers
	Bytes      int    // size of each record's body
	Duration   time.Duration
	Runs       int
	Thresholds []string
	// Progress, if not nil, is called before each run.
	Progress func(run, of int, what string)
}

// Validate returns an error that lists every invalid field.
func (c JournalConfig) Validate() error {
	var errs []error
	if c.Producers < 1 || c.Producers > 4096 {
		errs = append(errs, fmt.Errorf("number of producers = %d, want 1 to 4096", c.Producers))
	}
	if c.Bytes < 1 || c.Bytes > journal.MaxBody {
		errs = append(errs, fmt.Errorf("record size in bytes = %d, want 1 to %d", c.Bytes, journal.MaxBody))
	}
	if c.Duration <= 0 || c.Runs < 1 {
		errs = append(errs, fmt.Errorf("duration = %s and runs = %d, want more than 0", c.Duration, c.Runs))
	}
	_, err := checkThresholds(c.Thresholds, journalFigures(Row{Journaled: &Journaled{}}))
	return configError(ErrJournal, append(errs, err))
}

// Journaled holds the results that are specific to the journal benchmark.
type Journaled struct {
	Records  uint64 `json:"records"`
	Batches  uint64 `json:"batches"`
	Segments uint64 `json:"segments"` // segment files started
	Syncs    uint64 `json:"syncs"`    // fdatasync calls, excluding the two that start each segment
}

// journalRate is the target number of durable records per second.
const journalRate = 30_000

// Journal measures journal throughput and latency on a real disk. Each producer waits until its
// record is durable before it appends the next. Each run also measures a plain write and fdatasync
// as a baseline.
func Journal(ctx context.Context, cfg JournalConfig) (Answer, error) {
	if err := cfg.Validate(); err != nil {
		return Answer{}, err
	}
	dir, err := os.MkdirTemp(cfg.Dir, "failshut-bench-journal-")
	if err != nil {
		return Answer{}, fmt.Errorf("create journal directory: %w", err)
	}
	a := Answer{Schema: Schema, Bench: "journal", Mode: fmt.Sprintf("%d producers of %d bytes", cfg.Producers, cfg.Bytes), Machine: machine(), Notes: []string{
		"latency runs from an append until the record is durable; each producer has one record in flight",
		"bare fdatasync: baseline of one writer that repeatedly writes and syncs a record of the same size",
	}}
	err = cfg.runs(ctx, dir, &a)
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		return a.partial(ctx, err)
	}
	bare, ours := medianSystem(a.Runs, bareSync), medianSystem(a.Runs, ourJournal)
	a.Medians, a.Median = []Row{bare, ours}, ours
	a.Targets = journalTargets(bare, ours)
	a.Thresholds, err = checkThresholds(cfg.Thresholds, journalFigures(ours))
	return a, err
}

// Values of Row.System. They appear in JSON and must not change.
const (
	bareSync   = "bare fdatasync"
	ourJournal = "journal"
)

func (c JournalConfig) runs(ctx context.Context, dir string, a *Answer) error {
	for i := range c.Runs {
		for j, run := range []func(context.Context, string) (Row, error){c.bare, c.journal} {
			if c.Progress != nil {
				c.Progress(2*i+j+1, 2*c.Runs, [...]string{bareSync, ourJournal}[j])
			}
			row, err := run(ctx, filepath.Join(dir, fmt.Sprintf("%d-%d", i, j)))
			if err != nil {
				return err
			}
			a.Runs = append(a.Runs, row)
		}
	}
	return nil
}

func medianSystem(rows []Row, system string) Row {
	return medianOf(slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return r.System != system }))
}

func journalTargets(bare, ours Row) []Target {
	rate := float64(ours.Achieved)
	var perBatch, times *float64
	if n := ours.Batches; n > 0 {
		perBatch = new(float64(ours.Syncs) / float64(n))
	}
	if bare.Achieved > 0 {
		times = new(rate / float64(bare.Achieved))
	}
	return []Target{
		atLeast("durable records per second", &rate, journalRate),
		atMost("fdatasync calls per batch", perBatch, 1),
		atLeast("throughput relative to bare fdatasync", times, 1),
	}
}

// journalFigures returns the figures that a threshold can refer to.
func journalFigures(r Row) map[string]float64 {
	out := orderFigures(r)
	delete(out, "max")
	out["records_per_sync"], out["syncs_per_batch"] = 0, 0
	if r.Syncs > 0 {
		out["records_per_sync"] = float64(r.Records) / float64(r.Syncs)
	}
	if r.Batches > 0 {
		out["syncs_per_batch"] = float64(r.Syncs) / float64(r.Batches)
	}
	return out
}

// bare measures the baseline: it writes and syncs one frame at a time to a plain file.
func (c JournalConfig) bare(ctx context.Context, name string) (Row, error) {
	return c.syncEvery(ctx, name, 0)
}

// syncEvery is like bare, but starts at most one write in each interval.
func (c JournalConfig) syncEvery(ctx context.Context, name string, interval time.Duration) (Row, error) {
	const size = 64 << 20
	f, err := journal.OS().Create(name)
	if err != nil {
		return Row{}, err
	}
	frame := make([]byte, (c.Bytes+39)&^7) // 32-byte header, padded to a multiple of 8
	took := load.NewLatencies()
	err = f.Allocate(size)
	m, n := meter.Start(), uint64(0)
	for end := m.Began.Add(c.Duration); err == nil && ctx.Err() == nil; n++ {
		begin := time.Now()
		if n > 0 && !begin.Before(end) {
			break
		}
		if _, err = f.WriteAt(frame, int64(n)*int64(len(frame))%(size-int64(len(frame)))&^7); err == nil {
			err = f.Sync()
		}
		took.Record(time.Since(begin).Nanoseconds())
		if interval > 0 {
			_ = meter.Pause(ctx, time.Until(m.Began.Add(time.Duration(n+1)*interval))) //nolint:gosec // n is small; the loop checks ctx
		}
	}
	row := stopRow(m, max(1, n))
	row.System, row.Journaled = bareSync, &Journaled{Records: n, Batches: n, Syncs: n}
	row.setLatencies(took)
	return row, errors.Join(err, f.Close(), ctx.Err())
}

func (r *Row) setLatencies(l *load.Latencies) {
	p, ok := l.Percentiles()
	if ok {
		r.latencies = l
		r.P50, r.P90, r.P99, r.P999, r.P9999, r.Max = &p.P50, &p.P90, &p.P99, &p.P999, &p.P9999, &p.Max
	}
}

// countingFS counts the Sync calls on its files.
type countingFS struct {
	journal.FS
	syncs atomic.Uint64
}

type countingFile struct {
	journal.File
	fs *countingFS
}

// Create implements journal.FS.
func (c *countingFS) Create(name string) (journal.File, error) { return c.counted(c.FS.Create(name)) }

// Open implements journal.FS.
func (c *countingFS) Open(name string) (journal.File, error) { return c.counted(c.FS.Open(name)) }

func (c *countingFS) counted(f journal.File, err error) (journal.File, error) {
	if err != nil {
		return nil, err
	}
	return countingFile{f, c}, nil
}

// Sync counts the call and syncs the file.
func (f countingFile) Sync() error {
	f.fs.syncs.Add(1)
	return f.File.Sync()
}

// journal performs one run on a new journal in dir.
func (c JournalConfig) journal(ctx context.Context, dir string) (Row, error) {
	fs := &countingFS{FS: journal.OS()}
	var seen Journaled
	durable := sync.NewCond(&sync.Mutex{})
	l, _, err := journal.Open(fs, dir, journal.Options{
		Node: "bench", Group: "00", Segment: 64 << 20, Floor: 1,
		OnDurable: func(journal.LSN) { durable.L.Lock(); durable.Broadcast(); durable.L.Unlock() },
		Events: journal.Events{
			BatchEnd: func(records, _ int, _ error) {
				seen.Records, seen.Batches = seen.Records+uint64(records), seen.Batches+1
			},
			Rolled: func(journal.LSN) { seen.Segments++ },
			Dead:   func(error) { durable.L.Lock(); durable.Broadcast(); durable.L.Unlock() },
		},
	})
	if err == nil {
		err = l.Err()
	}
	if err != nil {
		return Row{}, err
	}
	before := fs.syncs.Load()
	running, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- l.Run(running) }()
	m := meter.Start()
	took, err := c.produce(running, l, durable, m.Began.Add(c.Duration))
	row := stopRow(m, max(1, uint64(took.Count())))
	cancel()
	err = errors.Join(err, <-ended, ctx.Err())
	seen.Syncs = fs.syncs.Load() - before - 2*seen.Segments
	row.System, row.Journaled = ourJournal, &seen
	row.setLatencies(took)
	return row, errors.Join(err, l.Close())
}

// produce runs the producers until end and returns how long each record took to become durable.
func (c JournalConfig) produce(ctx context.Context, l *journal.Log, durable *sync.Cond, end time.Time) (*load.Latencies, error) {
	var all sync.WaitGroup
	each, errs := make([]*load.Latencies, c.Producers), make([]error, c.Producers)
	for p := range c.Producers {
		each[p] = load.NewLatencies()
		all.Go(func() {
			body := make([]byte, c.Bytes)
			for begin := time.Now(); (each[p].Count() == 0 || begin.Before(end)) && ctx.Err() == nil; begin = time.Now() {
				lsn, err := l.Append(journal.KindFirst, 1, body)
				if err != nil {
					errs[p] = err
					return
				}
				durable.L.Lock()
				for l.Watermark() < lsn && l.State() == journal.OK {
					durable.Wait()
				}
				durable.L.Unlock()
				if errs[p] = l.Err(); errs[p] != nil {
					return
				}
				each[p].Record(time.Since(begin).Nanoseconds())
			}
		})
	}
	all.Wait()
	took := load.NewLatencies()
	for _, l := range each {
		took.Merge(l)
	}
	return took, errors.Join(errs...)
}

// JournalView is a journal benchmark result formatted for display.
type JournalView struct {
	Bench   string           `json:"bench"`
	Machine string           `json:"machine"`
	Rows    []JournalViewRow `json:"rows"`
	Targets []ViewTarget     `json:"targets"`
	Bounds  []ViewTarget     `json:"thresholds"`
	Notes   []ViewNote       `json:"notes"`
}

// JournalViewRow is one row of a [JournalView]: the median run of one benchmarked system, formatted
// for display.
type JournalViewRow struct {
	System  string `json:"system"`
	Rate    string `json:"records/s"`
	PerSync string `json:"records/sync"`
	P50     string `json:"p50"`
	P99     string `json:"p99"`
	Max     string `json:"max"`
	Allocs  string `json:"allocs/op"`
}

// JournalView formats a journal benchmark result for display.
func (a Answer) JournalView() JournalView {
	v := a.View()
	out := JournalView{
		Bench: fmt.Sprintf("journal, %s; %s", a.Mode, a.runsEach()), Machine: v.Machine, Rows: []JournalViewRow{},
		Targets: v.Targets, Bounds: v.Bounds, Notes: v.Notes,
	}
	for _, r := range a.Medians {
		out.Rows = append(out.Rows, JournalViewRow{
			System: r.System, Rate: number(figure(&r.Achieved)), PerSync: number(new(journalFigures(r)["records_per_sync"])),
			P50: nanos(r.P50), P99: nanos(r.P99), Max: nanos(r.Max), Allocs: strconv.FormatFloat(r.AllocsPerOp, 'f', 2, 64),
		})
	}
	return out
}
