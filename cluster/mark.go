package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"sync"
)

// mark is the high-water mark: the highest acknowledged log index. raft-wal treats corruption near
// the end of the log as a torn write and silently drops the rest; the mark exposes that loss at
// startup. It is written after each append without fsync, so after a power failure it may be behind
// the log but never ahead.
//
// The file has two little-endian slots, written alternately:
//
//	u32 CRC32C of what follows · u32 zero · u64 write count · u64 index
type mark struct {
	f     *os.File
	mu    sync.Mutex // compaction runs concurrently with appends
	index uint64
	count uint64
	floor uint64 // index of the newest snapshot, a lower bound for the mark
}

const (
	markSlot = 24
	markGap  = 512
)

// openMark opens the mark file, creating it if needed. It returns ErrCorrupt if both slots are
// damaged.
func openMark(name string) (*mark, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	m := &mark{f: f}
	size, err := f.Stat()
	if err == nil && size.Size() > 0 {
		err = m.read()
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return m, nil
}

func (m *mark) read() error {
	found := false
	for slot := range int64(2) {
		var b [markSlot]byte
		// A slot that is not there yet reads as zeros, and its checksum fails.
		_, _ = m.f.ReadAt(b[:], slot*markGap)
		if binary.LittleEndian.Uint32(b[:]) != crc32.Checksum(b[4:], crcTable) {
			continue
		}
		found = true
		if count := binary.LittleEndian.Uint64(b[8:]); count >= m.count {
			m.count, m.index = count, binary.LittleEndian.Uint64(b[16:])
		}
	}
	if !found {
		return fmt.Errorf("%w: %s: both copies of the last acknowledged log index are damaged", ErrCorrupt, m.f.Name())
	}
	return nil
}

// set records the last log index in the older slot.
func (m *mark) set(index uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.write(max(index, m.floor))
}

// cover records the index of a durable snapshot.
func (m *mark) cover(index uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.floor = max(m.floor, index)
	return m.write(max(m.index, m.floor))
}

func (m *mark) write(index uint64) error {
	if index == m.index && m.count > 0 {
		return nil
	}
	m.count, m.index = m.count+1, index
	var b [markSlot]byte
	binary.LittleEndian.PutUint64(b[8:], m.count)
	binary.LittleEndian.PutUint64(b[16:], m.index)
	binary.LittleEndian.PutUint32(b[:], crc32.Checksum(b[4:], crcTable))
	_, err := m.f.WriteAt(b[:], int64(m.count%2)*markGap)
	return err
}

// last returns the highest entry that was acknowledged.
func (m *mark) last() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.index
}

func (m *mark) close() error { return m.f.Close() }
