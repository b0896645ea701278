package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// disk stores a contiguous log and key-value pairs. A write that returns nil is durable.
type disk interface {
	FirstIndex() (uint64, error)
	LastIndex() (uint64, error)
	GetLog(index uint64, l *raft.Log) error
	StoreLogs(logs []*raft.Log) error
	DeleteRange(from, to uint64) error
	Set(key, val []byte) error
	Get(key []byte) ([]byte, error)
	Close() error
}

// markedLog is a write-ahead log with a separate record of its highest acknowledged index.
type markedLog struct {
	*wal.WAL
	mark *mark
}

// openLog opens or creates the log in dir and verifies every entry.
func openLog(dir string, segment int, log hclog.Logger) (d *markedLog, err error) {
	logs := filepath.Join(dir, "wal")
	if err := os.MkdirAll(logs, 0o700); err != nil {
		return nil, err
	}
	defer func() {
		// The WAL's metadata database panics on some kinds of corruption.
		if r := recover(); r != nil {
			d, err = nil, fmt.Errorf("%w: open the Raft log in %s: %v", ErrCorrupt, dir, r)
		}
	}()
	w, err := wal.Open(logs, wal.WithCodec(codec{}), wal.WithMetaStore(newStampedMeta()), wal.WithSegmentFiler(newStampedFiler(logs)),
		wal.WithSegmentSize(segment), wal.WithLogger(log))
	if err != nil {
		return nil, fmt.Errorf("open the Raft log in %s: %w", dir, err)
	}
	m, err := openMark(filepath.Join(dir, "mark"))
	if err != nil {
		return nil, errors.Join(err, w.Close())
	}
	d = &markedLog{WAL: w, mark: m}
	if err := verifyLog(d); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// verifyLog reads every entry, so that corruption is detected at startup.
func verifyLog(d disk) error {
	first, err := d.FirstIndex()
	if err != nil {
		return err
	}
	last, err := d.LastIndex()
	if err != nil {
		return err
	}
	for i := first; i <= last && last > 0; i++ {
		var l raft.Log
		if err := d.GetLog(i, &l); err != nil {
			return fmt.Errorf("%w: read Raft log entry %d (the log spans %d to %d): %w", ErrCorrupt, i, first, last, err)
		}
		if l.Index != i {
			return fmt.Errorf("%w: the Raft log entry stored at index %d contains index %d", ErrCorrupt, i, l.Index)
		}
	}
	return nil
}

// StoreLogs appends entries and advances the high-water mark.
func (d *markedLog) StoreLogs(logs []*raft.Log) error {
	if err := d.WAL.StoreLogs(logs); err != nil || len(logs) == 0 {
		return err
	}
	return d.mark.set(logs[len(logs)-1].Index)
}

// DeleteRange truncates either end of the log. Before truncating the tail, it lowers and syncs the
// high-water mark, which must never be ahead of the log.
func (d *markedLog) DeleteRange(from, to uint64) error {
	if to >= d.mark.last() {
		if err := errors.Join(d.mark.set(max(from, 1)-1), d.mark.f.Sync()); err != nil {
			return err
		}
	}
	return d.WAL.DeleteRange(from, to)
}

// cover records a durable snapshot up to index. Log truncation will not lower the high-water mark
// below it.
func (d *markedLog) cover(index uint64) error { return d.mark.cover(index) }

// verifyMark returns ErrCorrupt if both the log and the newest snapshot end before the high-water
// mark.
func (d *markedLog) verifyMark(snapshot uint64) error {
	last, err := d.LastIndex()
	if err != nil {
		return err
	}
	if marked := d.mark.last(); max(last, snapshot) < marked {
		return fmt.Errorf("%w: the Raft log ends at entry %d and the newest snapshot at %d, but entry %d was acknowledged", ErrCorrupt, last, snapshot, marked)
	}
	return d.cover(snapshot)
}

// Close closes the log and the high-water mark file.
func (d *markedLog) Close() error { return errors.Join(d.WAL.Close(), d.mark.close()) }
