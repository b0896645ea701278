package runlog

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"
)

const (
	maxRuns  = 256             // files of one strategy
	shortRun = 5 * time.Minute // runs that begin at shorter intervals count as a crash loop
	// overhead is added to the size of each file, for its last block and the file system's
	// rounding.
	overhead = 4 << 10
)

var (
	errFull     = errors.New("running strategies have used up recording.max_size")
	errLowSpace = errors.New("free disk space is low, and the order journal needs the rest")
)

// entry is the file of a run.
type entry struct {
	strategy string
	start    time.Time
	size     int64 // including overhead
	open     bool  // the run has not ended
}

func (e *entry) name() string { return fileName(e.strategy, e.start) }

// inventory tracks the files of a Store, and chooses which to delete.
//
// Half of the size limit is reserved for the strategies in equal parts, so that a busy one cannot
// starve the others. Any strategy may use the other half. One run may take at most half of the
// limit, so that the next run does not displace it at once.
type inventory struct {
	o        Options
	runs     map[string][]*entry // by strategy, oldest first
	used     map[string]int64
	reserved map[string]int64
	charged  int64 // the sum over all strategies of the greater of used and reserved
}

func readInventory(o Options) (*inventory, error) {
	v := &inventory{o: o, runs: map[string][]*entry{}, used: map[string]int64{}, reserved: map[string]int64{}}
	for _, name := range o.Strategies {
		v.reserved[name] = o.MaxSize / int64(2*len(o.Strategies))
		v.charged += v.reserved[name]
	}
	if err := o.Disk.MkdirAll(o.Dir); err != nil {
		return nil, err
	}
	names, err := o.Disk.List(o.Dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		strategy, start, ok := ParseName(name)
		if !ok || name != fileName(strategy, start) {
			continue
		}
		var size int64 // a file that cannot be read must not stop all recording
		if f, err := o.Disk.OpenRead(filepath.Join(o.Dir, name)); err == nil {
			size, _ = f.Size()
			_ = f.Close() // opened only for reading
		}
		v.add(&entry{strategy: strategy, start: start}, size)
	}
	return v, nil
}

// next returns the entry for a new run, which sorts after the strategy's others even if the clock
// has gone back. It deletes a run if the strategy has too many.
func (v *inventory) next(strategy string, start time.Time) (*entry, error) {
	start = start.Round(0)
	if runs := v.runs[strategy]; len(runs) > 0 && !start.After(runs[len(runs)-1].start) {
		start = runs[len(runs)-1].start.Add(1)
	}
	for len(v.runs[strategy]) >= maxRuns {
		e := v.expendable(func(s string) bool { return s == strategy })
		if e == nil {
			break
		}
		if err := v.remove(e); err != nil {
			return nil, err
		}
	}
	return &entry{strategy: strategy, start: start, open: true}, nil
}

func (v *inventory) add(e *entry, size int64) {
	v.runs[e.strategy] = append(v.runs[e.strategy], e)
	v.resize(e, size)
}

func (v *inventory) resize(e *entry, size int64) {
	v.charge(e.strategy, size+overhead-e.size)
	e.size = size + overhead
}

func (v *inventory) charge(strategy string, n int64) {
	v.charged += v.cost(strategy, n)
	v.used[strategy] += n
}

// cost returns how much of n further bytes lies outside a strategy's reserve.
func (v *inventory) cost(strategy string, n int64) int64 {
	used, reserved := v.used[strategy], v.reserved[strategy]
	return max(used+n, reserved) - max(used, reserved)
}

// makeRoom deletes finished runs until e can grow by n bytes within the size limit.
func (v *inventory) makeRoom(e *entry, n int64) error {
	if e.size+n > v.o.MaxSize/2 {
		return fmt.Errorf("the run has reached %.1f MiB, which is half of recording.max_size", float64(v.o.MaxSize/2)/(1<<20))
	}
	for v.charged+v.cost(e.strategy, n) > v.o.MaxSize {
		old := v.expendable(func(s string) bool { return v.used[s] > v.reserved[s] || s == e.strategy && v.cost(s, n) > 0 })
		if old == nil && v.cost(e.strategy, n) == 0 {
			return nil // the excess is the overhead of other strategies' new files
		}
		if old == nil {
			return errFull
		}
		if err := v.remove(old); err != nil {
			return err
		}
	}
	return nil
}

// release deletes finished runs that take at least n bytes. It deletes none if all are too few.
func (v *inventory) release(n int64) (freed int64, err error) {
	var finished int64
	for _, runs := range v.runs {
		for _, e := range runs {
			if !e.open {
				finished += e.size - overhead
			}
		}
	}
	if finished < n {
		return 0, errLowSpace
	}
	for freed < n {
		e := v.expendable(func(string) bool { return true })
		if err := v.remove(e); err != nil {
			return freed, err
		}
		freed += e.size - overhead
	}
	return freed, nil
}

// expendable returns the finished run to delete first among the strategies that match, or nil. That
// is the oldest one in the middle of a crash loop, or else the oldest.
func (v *inventory) expendable(match func(strategy string) bool) *entry {
	var oldest, repeat *entry
	for strategy, runs := range v.runs {
		if !match(strategy) {
			continue
		}
		short := func(i int) bool { return runs[i+1].start.Sub(runs[i].start) < shortRun }
		for i, e := range runs {
			if e.open {
				continue
			}
			oldest = older(oldest, e)
			if i > 0 && i+2 < len(runs) && short(i-1) && short(i) {
				repeat = older(repeat, e)
			}
		}
	}
	if repeat != nil {
		return repeat
	}
	return oldest
}

func older(a, b *entry) *entry {
	if a == nil || b.start.Before(a.start) || b.start.Equal(a.start) && b.strategy < a.strategy {
		return b
	}
	return a
}

func (v *inventory) remove(e *entry) error {
	if err := v.o.Disk.Remove(filepath.Join(v.o.Dir, e.name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	v.runs[e.strategy] = slices.DeleteFunc(v.runs[e.strategy], func(x *entry) bool { return x == e })
	v.charge(e.strategy, -e.size)
	return nil
}
