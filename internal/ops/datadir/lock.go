// Package datadir locks a data directory and reserves disk space in it.
package datadir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// ErrLocked means that another process is using the data directory.
var ErrLocked = errors.New("the data directory is locked")

// ErrNotEmpty means that a directory that must be empty already holds data.
var ErrNotEmpty = errors.New("the data directory is not empty")

// Lock is an exclusive lock on a data directory. The kernel releases it when the process exits, so
// a leftover lock file is harmless. The PID in the file is informational.
type Lock struct{ file *os.File }

const lockFile = "LOCK"

// Acquire creates dir if needed and locks it. If it is already locked, the error wraps ErrLocked
// and names the holder.
func Acquire(dir, node string, now time.Time) (*Lock, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the data directory: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("the data directory cannot be written: %w", err)
	}
	if err := flock(f, dir); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	text := fmt.Sprintf("pid %d, node %s, since %s\n", os.Getpid(), node, now.UTC().Format(time.RFC3339))
	if err := errors.Join(f.Truncate(0), writeAt(f, text)); err != nil {
		return nil, errors.Join(fmt.Errorf("write the lock file: %w", err), f.Close())
	}
	return &Lock{f}, nil
}

// flock locks f without blocking.
func flock(f *os.File, dir string) error {
	err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EWOULDBLOCK):
		holder, _ := io.ReadAll(io.LimitReader(f, 256)) // only for the error message
		return fmt.Errorf("%w: %s is held by %s", ErrLocked, dir, strings.TrimSpace(string(holder)))
	}
	return fmt.Errorf("lock the data directory: %w", err)
}

func writeAt(f *os.File, text string) error {
	_, err := f.WriteAt([]byte(text), 0)
	return err
}

// Release unlocks the directory.
func (l *Lock) Release() error { return l.file.Close() }

// RequireEmpty checks that dir is absent or contains at most a lock file. Otherwise it returns
// ErrLocked if dir is in use, and ErrNotEmpty if not.
func RequireEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Name() == lockFile {
			continue
		}
		if err := held(dir); err != nil {
			return err
		}
		return fmt.Errorf("%w: %s contains %s", ErrNotEmpty, dir, e.Name())
	}
	return nil
}

// InUse reports whether a process holds the lock of dir. It creates no files.
func InUse(dir string) bool { return errors.Is(held(dir), ErrLocked) }

// held returns an error if dir is locked. It creates no files.
func held(dir string) error {
	f, err := os.Open(filepath.Join(dir, lockFile))
	if err != nil {
		return nil //nolint:nilerr // no readable lock file means no known holder
	}
	defer func() { _ = f.Close() }() // read only
	return flock(f, dir)
}
