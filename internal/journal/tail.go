package journal

import (
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
)

// Tail reads a log's records as they become durable. It does not delay Retire, and fails if that
// deletes a record before it is read. It is not safe for concurrent use.
type Tail struct {
	l          *Log
	checkpoint Checkpoint // still to be read, unless it is zero
	next       LSN
	segment    LSN // the segment that off and at refer to
	off        int64
	at         chain
	buf        []byte
}

// Tail returns a Tail that starts like Replay, but at the latest checkpoint that covers no record
// beyond upTo. If the log no longer has such a checkpoint, it starts at the oldest that is usable.
func (l *Log) Tail(upTo LSN) *Tail {
	c := l.Checkpoint()
	if c.Covers > upTo {
		c = l.earlierCheckpoint(upTo, c)
	}
	return &Tail{l: l, checkpoint: c, next: c.Covers + 1}
}

func (l *Log) earlierCheckpoint(upTo LSN, latest Checkpoint) Checkpoint {
	var (
		parts  checkpointScanner
		first  LSN // of the undamaged run of records
		chosen *Checkpoint
	)
	for r, err := range Read(l.fs, l.dir, 0) {
		if err != nil {
			parts, first, chosen = checkpointScanner{}, 0, nil
			continue
		}
		if r.LSN >= latest.Close {
			break
		}
		if first == 0 {
			first = r.LSN
		}
		if r.LSN == 1 {
			chosen = &Checkpoint{}
		}
		if c, whole := parts.scan(r); whole && c.Covers+1 >= first && (chosen == nil || c.Covers <= upTo) {
			chosen = &c
		}
	}
	if chosen == nil {
		return latest
	}
	return *chosen
}

// Records yields the durable records that it has not yielded yet. Each Body is valid only until the
// next iteration. After an error or a break, the Tail must be discarded.
func (t *Tail) Records() iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		if c := t.checkpoint; c.Close > 0 {
			for r, err := range Read(t.l.fs, t.l.dir, c.First) {
				if (err != nil || r.Kind == KindCheckpoint) && !yield(r, err) || err != nil {
					return
				}
				if r.LSN == c.Close {
					break
				}
			}
			t.checkpoint = Checkpoint{}
		}
		more := true
		for end := t.l.Watermark(); more && t.next <= end; {
			err := t.readSegment(end, func(r Record) bool {
				more = yield(r, nil)
				return more
			})
			if err != nil && more {
				yield(Record{}, fmt.Errorf("read journal record %d: %w", t.next, err))
				return
			}
		}
	}
}

// readSegment visits the records up to end that are in the segment of the next one.
func (t *Tail) readSegment(end LSN, visit func(Record) bool) error {
	t.l.mu.Lock()
	segments := t.l.segments
	n, _ := slices.BinarySearch(segments, t.next+1)
	var first LSN
	if n > 0 {
		first = segments[n-1]
	}
	if n < len(segments) {
		end = min(end, segments[n]-1)
	}
	t.l.mu.Unlock()
	if first == 0 {
		return errMissing
	}
	f, err := t.l.fs.OpenRead(path.Join(t.l.dir, segmentName(first)))
	if err != nil {
		return err
	}
	if first != t.segment {
		_, h, err := headerOf(f, first)
		if err != nil {
			return errors.Join(err, f.Close())
		}
		t.segment, t.off, t.at = first, headerSize, chain{next: first, epoch: h.Epoch}
	}
	w, err := newWindow(f)
	if err == nil {
		w.buf = t.buf[:0]
		t.at, t.off, err = walk(w, t.off, t.at, func(r Record) bool {
			return r.LSN < t.next || visit(r) && r.LSN < end
		})
		t.next, t.buf = max(t.next, t.at.next), w.buf
	}
	return errors.Join(err, f.Close())
}
