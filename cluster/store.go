package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// termKey is the stable store key under which Raft keeps the current term.
const termKey = "CurrentTerm"

// deleteCall names log truncation, which can run concurrently with other writes. The watchdog does
// not time it; an append that it blocks is timed anyway.
const deleteCall = "delete"

// store implements raft.LogStore and raft.StableStore. It rejects all writes after the first
// failure, times the current write and checksums the stable values.
type store struct {
	disk    disk
	instant func() int64
	events  Events
	fatal   func(error)
	fault   func(call string) error // set only in tests

	resetting atomic.Bool // Node.resetLastLog is running

	dead  atomic.Bool
	since atomic.Int64 // monotonic start time of the current write, or 0
}

func newStore(d disk) *store { return &store{disk: d, fatal: func(error) {}} }

// term returns the term of an entry.
func (s *store) term(index uint64) (uint64, error) {
	var l raft.Log
	err := s.GetLog(index, &l)
	return l.Term, err
}

func (s *store) close() error { return s.disk.Close() }

// age returns how long the current write has been in progress, or 0.
func (s *store) age(now int64) time.Duration {
	if since := s.since.Load(); since != 0 {
		return time.Duration(max(0, now-since))
	}
	return 0
}

// failed returns ErrStore if an earlier write failed.
func (s *store) failed() error {
	if s.dead.Load() {
		return fmt.Errorf("%w: an earlier write to the Raft log failed", ErrStore)
	}
	return nil
}

// do performs one write, unless an earlier one failed. A failure is fatal to the node.
func (s *store) do(call string, write func() error) error {
	if err := s.failed(); err != nil {
		return err
	}
	if s.instant != nil && call != deleteCall {
		s.since.Store(max(1, s.instant()))
		defer s.since.Store(0)
	}
	if s.events.StoreBegin != nil {
		s.events.StoreBegin()
	}
	err := error(nil)
	if s.fault != nil {
		err = s.fault(call)
	}
	if err == nil {
		err = write()
	}
	if s.events.StoreEnd != nil {
		s.events.StoreEnd(err)
	}
	if err != nil {
		s.dead.Store(true)
		err = fmt.Errorf("%w: %s: %w", ErrStore, call, err)
		s.fatal(err)
	}
	return err
}

// FirstIndex implements raft.LogStore.
func (s *store) FirstIndex() (uint64, error) { return s.disk.FirstIndex() }

// LastIndex implements raft.LogStore.
func (s *store) LastIndex() (uint64, error) { return s.disk.LastIndex() }

// GetLog implements raft.LogStore.
func (s *store) GetLog(index uint64, l *raft.Log) error {
	if s.isReset(index) {
		*l = raft.Log{Term: 1} // conflicts with the term 0 of the appended entry
		return nil
	}
	err := s.disk.GetLog(index, l)
	if errors.Is(err, ErrCorrupt) {
		s.fatal(fmt.Errorf("read Raft log entry %d: %w", index, err))
	}
	return err
}

// StoreLog implements raft.LogStore.
func (s *store) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (s *store) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 1 && s.isReset(logs[0].Index) {
		return nil
	}
	return s.do("append", func() error { return s.disk.StoreLogs(logs) })
}

// DeleteRange implements raft.LogStore.
func (s *store) DeleteRange(from, to uint64) error {
	if s.isReset(from) {
		return nil
	}
	return s.do(deleteCall, func() error { return s.disk.DeleteRange(from, to) })
}

// IsMonotonic implements raft.MonotonicLogStore: the log must not have gaps.
func (*store) IsMonotonic() bool { return true }

// Set implements raft.StableStore.
func (s *store) Set(key, val []byte) error {
	switch string(key) {
	case voteTermKey:
		return s.failed() // storeVote writes it
	case voteCandidateKey:
		return s.storeVote(val)
	default:
		return s.set(key, val)
	}
}

// set writes a value with its checksum.
func (s *store) set(key, val []byte) error {
	return s.do("set", func() error {
		b := append([]byte(nil), val...)
		return s.disk.Set(key, binary.LittleEndian.AppendUint32(b, stableSum(key, val)))
	})
}

// Get implements raft.StableStore.
func (s *store) Get(key []byte) ([]byte, error) {
	b, err := s.disk.Get(key)
	if err != nil || len(b) == 0 {
		return nil, err
	}
	if len(b) < 4 {
		return nil, fmt.Errorf("%w: Raft stable store value %s is truncated to %d bytes", ErrCorrupt, key, len(b))
	}
	val := b[:len(b)-4]
	if binary.LittleEndian.Uint32(b[len(b)-4:]) != stableSum(key, val) {
		return nil, fmt.Errorf("%w: Raft stable store value %s: checksum mismatch", ErrCorrupt, key)
	}
	return val, nil
}

// stableSum includes the key in the checksum, to detect a value stored under the wrong key.
func stableSum(key, val []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, crcTable), crcTable, val)
}

// SetUint64 implements raft.StableStore. It hides a failure to store the term, because Raft would
// panic and kill the process before it could cancel its orders. Run still returns ErrStore. This is
// safe because voting or appending in that term requires another write, which fails.
func (s *store) SetUint64(key []byte, val uint64) error {
	err := s.Set(key, binary.LittleEndian.AppendUint64(nil, val))
	if string(key) == termKey {
		return nil
	}
	return err
}

// GetUint64 implements raft.StableStore. It returns 0 for a missing key.
func (s *store) GetUint64(key []byte) (uint64, error) {
	b, err := s.Get(key)
	if err != nil || len(b) == 0 {
		return 0, err
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("%w: Raft stable store value %s has %d bytes, want 8", ErrCorrupt, key, len(b))
	}
	return binary.LittleEndian.Uint64(b), nil
}
