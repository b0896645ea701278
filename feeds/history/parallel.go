package history

import (
	"cmp"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

// cores returns how many files may be examined or parsed at once. A custom format of rows need not be
// safe for concurrent use. Those of recordings, which every binary has, are not called here.
func (o Options) cores() int {
	if o.general || o.Formats != nil && slices.ContainsFunc(o.Formats.formats, func(f Format) bool { return f.Open != nil }) {
		return 1
	}
	return runtime.GOMAXPROCS(0)
}

// eachFile calls do for the files, from up to the given number of goroutines, which it numbers from 0.
// It returns the error that a loop over the files would meet first, and may skip the files after that.
func eachFile(files []*file, workers int, do func(worker int, f *file) error) error {
	var (
		next   atomic.Int64
		failed atomic.Bool
		others sync.WaitGroup
	)
	errs := make([]error, len(files))
	work := func(worker int) {
		for !failed.Load() {
			n := next.Add(1) - 1
			if n >= int64(len(files)) {
				return
			}
			errs[n] = do(worker, files[n])
			if errs[n] != nil {
				failed.Store(true)
			}
		}
	}
	for worker := 1; worker < min(workers, len(files)); worker++ {
		others.Go(func() { work(worker) })
	}
	work(0)
	others.Wait()
	return cmp.Or(errs...)
}
