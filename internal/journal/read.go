package journal

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"path"
)

// Read iterates over the records in dir, starting at LSN from, or at the oldest record if from is
// 0. Each Body is valid only until the next iteration.
//
// Damaged or missing records yield a *CorruptError. The caller may continue, to salvage later
// records, but these may be stale and must not be used to resume trading. A torn tail ends the
// sequence without an error. Read takes no lock and may mistake a concurrent write for damage, so
// use it just after Open or on an idle log.
func Read(fs FS, dir string, from LSN) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		r := &reader{fs: fs, dir: dir, from: from, yield: yield}
		r.read()
	}
}

// reader holds the state of one Read.
type reader struct {
	fs       FS
	dir      string
	from     LSN
	yield    func(Record, error) bool
	c        chain
	reported bool // the gap at c has been reported
	ended    bool // the caller stopped iterating
}

func (r *reader) read() {
	firsts, err := listSegments(r.fs, r.dir)
	if err != nil {
		r.yield(Record{}, err)
		return
	}
	if len(firsts) == 0 {
		return
	}
	for len(firsts) > 1 && firsts[1] <= r.from {
		firsts = firsts[1:]
	}
	if r.from != 0 && r.from < firsts[0] {
		r.reportGap(r.dir, 0, r.from, fmt.Errorf("%w: the oldest record still in the journal has sequence number %d", errMissing, firsts[0]))
	}
	r.c.next = firsts[0]
	for _, first := range firsts {
		if first != r.c.next && !r.reported {
			r.reportGap(path.Join(r.dir, segmentName(first)), 0, r.c.next, errMissing)
		}
		if first != r.c.next {
			r.c = chain{next: first}
		}
		if r.ended {
			return
		}
		r.reported = false
		r.segment(first)
	}
}

// reportGap yields a *CorruptError.
func (r *reader) reportGap(segment string, off int64, next LSN, why error) {
	r.reported = true
	if !r.ended && !r.yield(Record{}, &CorruptError{Segment: segment, Offset: off, Next: next, Why: why}) {
		r.ended = true
	}
}

// segment yields the records of one segment.
func (r *reader) segment(first LSN) {
	name := path.Join(r.dir, segmentName(first))
	f, w, h, err := openSegment(r.fs, r.dir, first, r.fs.OpenRead)
	if err != nil {
		r.reportGap(name, 0, first, err)
		return
	}
	r.c.epoch = cmp.Or(r.c.epoch, h.Epoch)
	r.records(name, w)
	if err := f.Close(); err != nil {
		r.reportGap(name, 0, r.c.next, err)
	}
}

// records yields each run of consecutive records, resuming after damage. It skips leftovers from
// older epochs.
func (r *reader) records(name string, w *window) {
	for off := int64(headerSize); ; {
		var why error
		r.c, off, why = walk(w, off, r.c, r.give)
		if why == nil {
			r.ended = true
			return
		}
		later, _, err := scanTail(w, off, r.c)
		switch {
		case err != nil:
			r.reportGap(name, off, r.c.next, errors.Join(why, err))
			return
		case later == nil:
			return // a torn tail, or a gap that the next segment's name will reveal
		}
		if r.reportGap(name, off, r.c.next, fmt.Errorf("%w: %w", errLaterValid, why)); r.ended {
			return
		}
		r.reported = false
		r.c, off = chain{next: later.lsn, epoch: later.epoch}, later.off
	}
}

func (r *reader) give(rec Record) bool { return rec.LSN < r.from || r.yield(rec, nil) }
