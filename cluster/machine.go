package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"runtime/debug"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// fsm adapts a Machine to raft.FSM. After a panic it stops applying commands and taking snapshots,
// which could persist a half-applied command.
type fsm struct {
	machine Machine
	fatal   func(error)
	applied atomic.Uint64
	broken  atomic.Bool
	history memberHistory

	restored func() // called after each successful Restore; may be nil
}

// StoreConfiguration implements raft.ConfigurationStore. It is called for each committed membership
// change, in log order.
func (f *fsm) StoreConfiguration(index uint64, members raft.Configuration) {
	f.history.add(index, members)
}

// Apply implements raft.FSM.
func (f *fsm) Apply(l *raft.Log) (response any) {
	if f.broken.Load() {
		return fmt.Errorf("%w: Raft log entry %d was not applied because an earlier entry failed", ErrMachine, l.Index)
	}
	defer func() {
		if r := recover(); r != nil {
			response = f.fail(fmt.Errorf("%w: panic while applying Raft log entry %d: %v\n%s", ErrMachine, l.Index, r, debug.Stack()))
		}
	}()
	result := f.machine.Apply(l.Index, l.Term, l.Data)
	f.applied.Store(l.Index)
	return result
}

func (f *fsm) fail(err error) error {
	f.broken.Store(true)
	f.fatal(err)
	return err
}

// Snapshot implements raft.FSM. It never runs concurrently with Apply.
func (f *fsm) Snapshot() (snap raft.FSMSnapshot, err error) {
	if f.broken.Load() {
		return nil, fmt.Errorf("%w: cannot take a snapshot after an earlier failure", ErrMachine)
	}
	defer func() {
		if r := recover(); r != nil {
			snap, err = nil, f.fail(fmt.Errorf("%w: panic in Freeze while capturing a snapshot: %v\n%s", ErrMachine, r, debug.Stack()))
		}
	}()
	own := f.history.encode(binary.LittleEndian.AppendUint64(nil, f.applied.Load()))
	return fsmSnapshot{own: own, encode: f.machine.Freeze(), fatal: f.fail}, nil
}

const (
	snapshotMagic   = "FSHUTSNP"
	snapshotVersion = 3
	snapshotHead    = 8 + 4 + 4
	snapshotTrailer = 4
)

// fsmSnapshot is a snapshot waiting to be written. The layout is little-endian:
//
//	magic (8 bytes) · u32 version · u32 metadata length ·
//	metadata (u64 index of the last command, member history) ·
//	Machine state · u32 CRC32C of all preceding bytes
type fsmSnapshot struct {
	own    []byte
	encode func(io.Writer) error
	fatal  func(error) error
}

// Persist implements raft.FSMSnapshot.
func (f fsmSnapshot) Persist(sink raft.SnapshotSink) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = f.fatal(fmt.Errorf("%w: panic while writing a snapshot: %v\n%s", ErrMachine, r, debug.Stack()))
		}
		if err != nil {
			err = errors.Join(err, sink.Cancel())
		}
	}()
	if err := writeSnapshot(sink, f.own, f.encode); err != nil {
		return err
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (fsmSnapshot) Release() {}

// checksumWriter computes a running CRC32C and enforces MaxSnapshot.
type checksumWriter struct {
	w   io.Writer
	n   int
	sum uint32
}

func (s *checksumWriter) Write(b []byte) (int, error) {
	if s.n+len(b) > MaxSnapshot {
		return 0, fmt.Errorf("%w: snapshot exceeds %d bytes", ErrMachine, MaxSnapshot)
	}
	n, err := s.w.Write(b)
	s.n, s.sum = s.n+n, crc32.Update(s.sum, crcTable, b[:n])
	return n, err
}

func writeSnapshot(w io.Writer, own []byte, encode func(io.Writer) error) error {
	s := &checksumWriter{w: w}
	head := binary.LittleEndian.AppendUint32([]byte(snapshotMagic), snapshotVersion)
	head = binary.LittleEndian.AppendUint32(head, uint32(len(own)))
	if _, err := s.Write(append(head, own...)); err != nil {
		return err
	}
	if err := encode(s); err != nil {
		return err
	}
	_, err := w.Write(binary.LittleEndian.AppendUint32(nil, s.sum))
	return err
}

// Restore implements raft.FSM and checks that the restored Machine serializes to the same bytes.
// Any error is fatal, because the Machine may be partly restored.
func (f *fsm) Restore(rc io.ReadCloser) error {
	b, err := io.ReadAll(io.LimitReader(rc, MaxSnapshot+snapshotTrailer+1))
	if err != nil {
		return f.fail(fmt.Errorf("read snapshot: %w", err))
	}
	own, body, err := openSnapshot(b)
	if err != nil {
		return f.fail(err)
	}
	if len(own) < 8 || !f.history.decode(own[8:]) {
		return f.fail(fmt.Errorf("%w: Raft snapshot: the list of past cluster members is truncated", ErrCorrupt))
	}
	if err := f.restore(body); err != nil {
		return f.fail(err)
	}
	f.applied.Store(binary.LittleEndian.Uint64(own))
	if f.restored != nil {
		f.restored()
	}
	return nil
}

// openSnapshot verifies a snapshot and splits it into metadata and Machine state. Errors wrap
// ErrCorrupt.
func openSnapshot(b []byte) (own, body []byte, err error) {
	if len(b) < snapshotHead+snapshotTrailer || len(b) > MaxSnapshot+4 {
		return nil, nil, fmt.Errorf("%w: Raft snapshot: invalid size of %d bytes", ErrCorrupt, len(b))
	}
	end := len(b) - 4
	if crc32.Checksum(b[:end], crcTable) != binary.LittleEndian.Uint32(b[end:]) {
		return nil, nil, fmt.Errorf("%w: Raft snapshot: checksum mismatch", ErrCorrupt)
	}
	if v := binary.LittleEndian.Uint32(b[8:]); string(b[:8]) != snapshotMagic || v != snapshotVersion {
		return nil, nil, fmt.Errorf("%w: Raft snapshot: magic %q, version %d, want %q, %d", ErrCorrupt, b[:8], v, snapshotMagic, snapshotVersion)
	}
	b = b[:end]
	n := uint64(binary.LittleEndian.Uint32(b[12:]))
	if snapshotHead+n > uint64(len(b)) {
		return nil, nil, fmt.Errorf("%w: Raft snapshot: metadata length %d does not fit in %d bytes", ErrCorrupt, n, len(b))
	}
	return b[snapshotHead : snapshotHead+n], b[snapshotHead+n:], nil
}

func (f *fsm) restore(body []byte) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: panic while restoring a Raft snapshot: %v\n%s", ErrMachine, r, debug.Stack())
		}
	}()
	if err := f.machine.Restore(bytes.NewReader(body)); err != nil {
		return fmt.Errorf("%w: restore: %w", ErrMachine, err)
	}
	var again bytes.Buffer
	if err := f.machine.Freeze()(&again); err != nil {
		return fmt.Errorf("%w: restore: %w", ErrMachine, err)
	}
	if !bytes.Equal(again.Bytes(), body) {
		return fmt.Errorf("%w: Raft snapshot: saving the restored state gives different bytes (read %d, wrote %d)", ErrCorrupt, len(body), again.Len())
	}
	return nil
}
