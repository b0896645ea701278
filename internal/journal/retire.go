package journal

import (
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
	"time"
)

// hold pins the records from an LSN onward for an active reader.
type hold struct{ from LSN }

// Retire deletes the segments that are older than keep or beyond Options.MaxSize, unless recovery or
// an active Replay needs them, and returns how many it deleted. A checkpointed segment becomes eligible
// once a newer segment's header refers to that checkpoint.
//
// A segment's age is measured from the creation of its successor to now, in Unix nanoseconds on the
// Options.Wall clock. A clock jump changes retention but never deletes needed records. A failed
// removal is retried by the next call; a failed directory sync makes the log Dead. Only that sync
// contends with commits.
func (l *Log) Retire(now int64, keep time.Duration) (int, error) {
	l.retiring.Lock()
	defer l.retiring.Unlock()
	old, err := l.old(now, keep)
	if err != nil || len(old) == 0 {
		return 0, err
	}
	removed := 0
	for _, first := range old {
		if err = l.fs.Remove(path.Join(l.dir, segmentName(first))); err != nil {
			err = fmt.Errorf("delete expired journal segment %d: %w", first, err)
			break
		}
		removed++
		l.mu.Lock()
		l.segments = l.segments[1:]
		l.mu.Unlock()
	}
	if removed > 0 {
		err = errors.Join(err, l.syncRemoved())
	}
	return removed, err
}

func (l *Log) syncRemoved() error {
	l.commit.Lock()
	defer l.commit.Unlock()
	if l.State() != OK {
		return nil // a failed log must not touch the disk
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return l.die(fmt.Errorf("sync the journal directory after deleting segments: %w", err))
	}
	return nil
}

// old lists the segments to be removed, oldest first.
func (l *Log) old(now int64, keep time.Duration) ([]LSN, error) {
	if l.State() != OK || l.o.Files > 0 {
		return nil, nil
	}
	l.mu.Lock()
	needed := l.start
	for h := range l.holds {
		needed = min(needed, h.from)
	}
	segments := slices.Clone(l.segments)
	l.mu.Unlock()
	excess, err := l.excess(segments)
	if err != nil {
		return nil, err
	}
	n := 0
	for i := 1; i < len(segments) && segments[i] <= needed; i++ {
		begun, err := createdAt(l.fs, l.dir, segments[i])
		if err != nil {
			return nil, err
		}
		if i <= excess || begun != 0 && begun <= now-int64(keep) {
			n = i
		}
	}
	return segments[:n], nil
}

// excess returns how many of the oldest segments do not fit in Options.MaxSize.
func (l *Log) excess(segments []LSN) (int, error) {
	left := l.o.MaxSize
	if left == 0 {
		return 0, nil
	}
	for i, first := range slices.Backward(segments) {
		f, err := l.fs.OpenRead(path.Join(l.dir, segmentName(first)))
		if err != nil {
			return 0, err
		}
		size, err := f.Size()
		if err := errors.Join(err, f.Close()); err != nil {
			return 0, err
		}
		if left -= size; left < 0 {
			return i + 1, nil
		}
	}
	return 0, nil
}

// createdAt returns a segment's creation time, or 0 if its header is damaged or has none.
func createdAt(fs FS, dir string, first LSN) (int64, error) {
	f, _, h, err := openSegment(fs, dir, first, fs.OpenRead)
	if errors.Is(err, errHeader) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read creation time of journal segment %d: %w", first, err)
	}
	return h.Wall, f.Close()
}

// Replay iterates over the records needed for a restart: first those of the latest checkpoint, then
// every record after the LSN it covers. Without a checkpoint it yields the whole log. Retire keeps
// these records during the iteration.
//
// For a corrupt log it uses the latest readable checkpoint and continues past each *CorruptError,
// as Read does. A concurrent append can look like damage, so stop at the watermark if the log is
// being written.
func (l *Log) Replay() iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		c, release := l.pinCheckpoint()
		defer release()
		replayFrom(l.fs, l.dir, c, yield)
	}
}

// from returns the LSN at which replay starts, or 0 if there is no checkpoint.
func (c Checkpoint) from() LSN {
	if c.Close == 0 {
		return 0
	}
	return c.Covers + 1
}

// pinCheckpoint returns the checkpoint to replay from, and protects its records until release is
// called.
func (l *Log) pinCheckpoint() (c Checkpoint, release func()) {
	l.mu.Lock()
	c = l.checkpoint()
	h := &hold{from: c.Covers + 1}
	l.holds[h] = struct{}{}
	l.mu.Unlock()
	release = func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.holds, h)
	}
	if l.State() == Corrupt { // recovery stopped early, so search for the checkpoint
		var g checkpointScanner
		for r, err := range Read(l.fs, l.dir, 0) {
			if err != nil {
				g.open = false
				continue
			}
			if whole, ok := g.scan(r); ok {
				c = whole
			}
		}
	}
	return c, release
}
