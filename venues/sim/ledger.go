package sim

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

// castagnoli is the polynomial of the ledger's checksum.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrLedger reports a failed write to the simulated exchange's audit log. The exchange sends no
// further messages after this error.
var ErrLedger = errors.New("the exchange's trade ledger cannot be written")

type syncer interface{ Sync() error }

// Ledger writes the exchange's audit log as JSON lines. Write buffers lines until Flush, which the
// venue calls before sending each message. After a failure, every call returns the same error. It
// is not safe for concurrent use.
type Ledger struct {
	w      io.Writer
	sync   bool
	buf    bytes.Buffer
	enc    *json.Encoder
	common lineEncoder
	n      uint64
	crc    uint32
	err    error

	keeps bool
	kept  []Line
}

// NewLedger returns a ledger that writes to w, which the caller owns and closes. If sync is true
// and w has a Sync method, Flush also calls w.Sync.
func NewLedger(w io.Writer, sync bool) *Ledger {
	l := &Ledger{w: w, sync: sync}
	l.enc = json.NewEncoder(&l.buf)
	l.enc.SetEscapeHTML(false)
	return l
}

// KeepLedger returns an exchange audit log that is held in memory; read it with [Ledger.Kept]. The
// log's last record, a [CloseLine], has no checksum.
func KeepLedger() *Ledger { return &Ledger{keeps: true} }

// Kept returns the records of an audit log created by [KeepLedger]. The caller must not modify
// them.
func (l *Ledger) Kept() []Line { return l.kept }

// Write appends a record to the audit log. For the final record ([CloseLine]), Write fills in the
// checksum. Write fails if record numbers are not consecutive, because a gap would look like lost
// data.
func (l *Ledger) Write(line Line) error {
	if l.err != nil {
		return l.err
	}
	if n := line.At().N; n != l.n+1 {
		return l.fail(fmt.Errorf("ledger line has sequence number %d, want %d", n, l.n+1))
	}
	if l.keeps {
		l.kept = append(l.kept, line)
		l.n++
		return nil
	}
	if c, ok := line.(*CloseLine); ok {
		if err := l.Flush(); err != nil {
			return err
		}
		c.CRC32C = fmt.Sprintf("%08x", l.crc)
	}
	if text, ok := l.common.encode(l.buf.AvailableBuffer(), line); ok {
		l.buf.Write(text)
	} else if err := l.enc.Encode(line); err != nil {
		return l.fail(fmt.Errorf("ledger line %d: %w", line.At().N, err))
	}
	l.n++
	return nil
}

// Flush writes the buffered lines in a single write.
func (l *Ledger) Flush() error {
	if l.err != nil {
		return l.err
	}
	if l.buf.Len() == 0 {
		return nil
	}
	b := l.buf.Bytes()
	if _, err := l.w.Write(b); err != nil {
		return l.fail(err)
	}
	l.crc = crc32.Update(l.crc, castagnoli, b)
	l.buf.Reset()
	if s, ok := l.w.(syncer); ok && l.sync {
		if err := s.Sync(); err != nil {
			return l.fail(err)
		}
	}
	return nil
}

// Lines returns the number of lines that Write has accepted.
func (l *Ledger) Lines() uint64 { return l.n }

func (l *Ledger) fail(err error) error {
	l.err = fmt.Errorf("%w: %w", ErrLedger, err)
	return l.err
}
