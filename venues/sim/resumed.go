package sim

import (
	"bytes"
	"fmt"
	"io"
	"sync/atomic"
)

// ResumedLedger is the io.Writer for the exchange's audit log while [Exchange.Resume] regenerates
// the log after a crash. The writer checks the written bytes against what the file already contains
// and appends only the rest, completing any truncated line. A mismatch is an error: either the
// configuration or the file has changed.
type ResumedLedger struct {
	f    file
	at   atomic.Int64 // offset of the next byte
	size int64        // original size of the file
}

// file is the subset of os.File that ResumedLedger needs.
type file interface {
	io.ReaderAt
	io.WriterAt
	Sync() error
}

// NewResumedLedger returns a writer for f, which currently has size bytes. The caller owns f.
func NewResumedLedger(f file, size int64) *ResumedLedger { return &ResumedLedger{f: f, size: size} }

// Write implements io.Writer.
func (r *ResumedLedger) Write(b []byte) (int, error) {
	if at := r.at.Load(); at < r.size {
		old := make([]byte, min(int64(len(b)), r.size-at))
		if _, err := r.f.ReadAt(old, at); err != nil {
			return 0, err
		}
		if i := differs(old, b); i >= 0 {
			return 0, fmt.Errorf("at byte %d the ledger file has %.60q, but replaying the input log produced %.60q", at+int64(i), old[i:], b[i:])
		}
		r.at.Add(int64(len(old)))
		if b = b[len(old):]; len(b) == 0 {
			return len(old), nil
		}
		n, err := r.append(b)
		return len(old) + n, err
	}
	return r.append(b)
}

func (r *ResumedLedger) append(b []byte) (int, error) {
	n, err := r.f.WriteAt(b, r.at.Load())
	r.at.Add(int64(n))
	return n, err
}

// Behind returns the number of bytes in the existing audit log file that the replay has not yet
// reproduced. The result is 0 after a complete replay. Behind may be called concurrently with
// Write.
func (r *ResumedLedger) Behind() int64 { return max(0, r.size-r.at.Load()) }

// Sync flushes the file to disk.
func (r *ResumedLedger) Sync() error { return r.f.Sync() }

func differs(old, b []byte) int {
	if bytes.Equal(old, b[:len(old)]) {
		return -1
	}
	for i := range old {
		if old[i] != b[i] {
			return i
		}
	}
	return -1
}
