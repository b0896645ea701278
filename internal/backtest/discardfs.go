package backtest

import "github.com/failshut/failshut/internal/journal"

// discardFS is an in-memory file system that drops all writes once discard is set. The journal is
// read only when an order manager starts, so a backtest need not keep it after that.
type discardFS struct {
	*journal.MemFS
	discard bool
}

// Create creates a file that obeys discard.
func (d *discardFS) Create(name string) (journal.File, error) { return d.wrap(d.MemFS.Create(name)) }

// Open opens a file that obeys discard.
func (d *discardFS) Open(name string) (journal.File, error) { return d.wrap(d.MemFS.Open(name)) }

// Free reports a disk that never fills up.
func (d *discardFS) Free(string) (free, size int64, err error) { return 1 << 40, 1 << 40, nil }

func (d *discardFS) wrap(f journal.File, err error) (journal.File, error) {
	if err != nil {
		return nil, err
	}
	return &discardFile{File: f, fs: d}, nil
}

type discardFile struct {
	journal.File
	fs        *discardFS
	allocated int64 // size that was asked for while discarding
}

// WriteAt writes or drops b.
func (f *discardFile) WriteAt(b []byte, off int64) (int, error) {
	if f.fs.discard {
		return len(b), nil
	}
	return f.File.WriteAt(b, off)
}

// Allocate extends the file, or only notes its size.
func (f *discardFile) Allocate(size int64) error {
	if f.fs.discard {
		f.allocated = size
		return nil
	}
	return f.File.Allocate(size)
}

// Size includes what Allocate has noted.
func (f *discardFile) Size() (int64, error) {
	size, err := f.File.Size()
	return max(size, f.allocated), err
}

// Sync has nothing to do while discarding.
func (f *discardFile) Sync() error {
	if f.fs.discard {
		return nil
	}
	return f.File.Sync()
}
