package backup

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/failshut/failshut/internal/storage/atomicfile"
	"github.com/failshut/failshut/market"
)

// Summary describes a verified backup file.
type Summary struct {
	Schema     string    `json:"schema"`
	File       string    `json:"file"`
	Bytes      int64     `json:"bytes"`
	Cluster    string    `json:"cluster"`
	Node       string    `json:"node"`
	TakenAt    time.Time `json:"taken_at"`
	LastRecord uint64    `json:"last_record"`
	Files      int       `json:"files"`
	Restorable bool      `json:"restorable"` // false without the risk state
	// MissingAccounts lists the accounts of the cluster whose orders and strategy state are not included.
	MissingAccounts []market.Account `json:"missing_accounts"`
}

// Save compresses the output of Write, which fetch produces, into a new file with mode 0600. The
// file gets its name only after it has been synced, read back and verified. Save returns fs.ErrExist
// if the name is taken.
func Save(ctx context.Context, name string, fetch func(io.Writer) error) (Summary, error) {
	if _, err := os.Lstat(name); err == nil {
		return Summary{}, fmt.Errorf("write backup %s: %w; choose a new name", name, fs.ErrExist)
	}
	f, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+".partial-*")
	if err != nil {
		return Summary{}, fmt.Errorf("write backup %s: %w", name, err)
	}
	defer func() { _ = os.Remove(f.Name()) }() // fails after the rename
	zipped, err := gzip.NewWriterLevel(f, gzip.BestSpeed)
	if err == nil {
		err = fetch(zipped)
	}
	if err == nil {
		err = errors.Join(zipped.Close(), f.Sync())
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return Summary{}, err
	}
	s, err := Inspect(ctx, f.Name())
	if err == nil {
		s.File, err = name, os.Rename(f.Name(), name)
	}
	if err != nil {
		return Summary{}, err
	}
	return s, atomicfile.SyncDir(filepath.Dir(name))
}

// Inspect verifies a backup file.
func Inspect(ctx context.Context, name string) (Summary, error) {
	f, size, err := openFile(name)
	if err != nil {
		return Summary{}, err
	}
	defer func() { _ = f.Close() }() // read only
	m, err := Verify(ctx, f)
	if err != nil {
		return Summary{}, fmt.Errorf("%s: %w", name, err)
	}
	return Summary{
		"failshut.backup/1", name, size, m.Cluster, m.Node, m.TakenAt, m.LastRecord, len(m.Files),
		m.single() || m.restoresCluster(), missing(m, keepersOf([]source{{Manifest: m}})),
	}, nil
}

func openFile(name string) (f *os.File, size int64, err error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, 0, err
	}
	if !info.Mode().IsRegular() {
		return nil, 0, fmt.Errorf("%s is not a regular file, want a file written by `failshut backup`", name)
	}
	f, err = os.Open(name)
	return f, info.Size(), err
}
