package journal

import (
	"errors"
	"fmt"
	"io"
)

// FS is the file system that the journal uses. OS returns the real one; MemFS and FaultFS simulate
// crashes and failures. Names are slash-separated paths. Implementations must be safe for
// concurrent use.
type FS interface {
	// MkdirAll durably creates dir and any missing parents.
	MkdirAll(dir string) error
	// Create creates an empty file, replacing any existing one.
	Create(name string) (File, error)
	// Open opens a file for reading and writing; fs.ErrNotExist if there is none.
	Open(name string) (File, error)
	// OpenRead opens a file for reading only.
	OpenRead(name string) (File, error)
	// List returns the base names in dir, sorted.
	List(dir string) ([]string, error)
	// Rename renames a file within its directory, replacing any existing target.
	Rename(from, to string) error
	// Remove removes a file.
	Remove(name string) error
	// SyncDir makes creations, renames and removals in dir durable.
	SyncDir(dir string) error
	// Lock creates the named file if needed, locks it exclusively and writes text to it. It returns
	// a *LockedError if the lock is already held. Closing the result releases the lock.
	Lock(name, text string) (io.Closer, error)
	// Free returns the available and total bytes of the file system that contains dir.
	Free(dir string) (free, size int64, err error)
}

// File is an open file of an FS.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Size returns the length in bytes.
	Size() (int64, error)
	// Allocate extends the file to size bytes and reserves the disk space. New bytes read as zero.
	Allocate(size int64) error
	// Sync makes all that was written durable (fdatasync).
	Sync() error
}

// LockedError reports that another process holds a lock. PID is informational only, and 0 if
// unknown.
type LockedError struct {
	Path string
	PID  int
}

// Error names the file and the holder.
func (e *LockedError) Error() string {
	return fmt.Sprintf("%v: %s is held by process %d", ErrLocked, e.Path, e.PID)
}

// Is reports whether target is ErrLocked.
func (e *LockedError) Is(target error) bool { return target == ErrLocked }

// lockText is the content of a lock file; lockPID reads it back.
func lockText(pid int, node string) string { return fmt.Sprintf("pid %d\nnode %s\n", pid, node) }

func lockPID(text string) int {
	var pid int
	if _, err := fmt.Sscanf(text, "pid %d", &pid); err != nil {
		return 0
	}
	return pid
}

// closeAll closes each non-nil argument and joins the errors.
func closeAll(cs ...io.Closer) error {
	var errs []error
	for _, c := range cs {
		if c != nil {
			errs = append(errs, c.Close())
		}
	}
	return errors.Join(errs...)
}
