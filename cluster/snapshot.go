package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// snapshots wraps Raft's file snapshot store. It adds a checksum of each snapshot's metadata and
// lists only the newest snapshot, so that Raft cannot fall back to an older state when that one is
// corrupt.
type snapshots struct {
	*raft.FileSnapshotStore
	log     *markedLog
	dir     string             // has a subdirectory for each snapshot
	syncDir func(string) error // replaced in tests
}

// unfinished is the suffix of a snapshot's directory until the library has written all of it.
const unfinished = ".tmp"

// sink updates the log's high-water mark when a snapshot is complete.
type sink struct {
	raft.SnapshotSink
	log   *markedLog
	index uint64
}

// Close implements raft.SnapshotSink.
func (s sink) Close() error {
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	return s.log.cover(s.index)
}

// metaSize is the size of the header before a snapshot's content: u32 CRC32C of the metadata, u32
// version.
const metaSize = 8

func metaHead(index, term uint64, members raft.Configuration, membersIndex uint64) []byte {
	var b []byte
	for _, n := range []uint64{index, term, membersIndex} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	b = append(b, raft.EncodeConfiguration(members)...)
	head := binary.LittleEndian.AppendUint32(nil, crc32.Checksum(b, crcTable))
	return binary.LittleEndian.AppendUint32(head, 1)
}

// List implements raft.SnapshotStore. It returns only the newest snapshot.
func (s snapshots) List() ([]*raft.SnapshotMeta, error) {
	all, err := s.FileSnapshotStore.List()
	return all[:min(1, len(all))], err
}

// Create implements raft.SnapshotStore.
func (s snapshots) Create(
	version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	to, err := s.FileSnapshotStore.Create(version, index, term, members, membersIndex, trans)
	if err != nil {
		return nil, err
	}
	// The library has created the snapshot's files. It syncs their content, but not the directory that
	// names them, so after a power failure the directory could be empty.
	if err := s.syncDir(filepath.Join(s.dir, to.ID()+unfinished)); err != nil {
		return nil, errors.Join(err, to.Cancel())
	}
	if _, err := to.Write(metaHead(index, term, members, membersIndex)); err != nil {
		return nil, errors.Join(err, to.Cancel())
	}
	return sink{to, s.log, index}, nil
}

// Open implements raft.SnapshotStore.
func (s snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, content, err := s.FileSnapshotStore.Open(id)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: snapshot %s: %w", ErrCorrupt, id, err)
	}
	var head [metaSize]byte
	_, err = io.ReadFull(content, head[:])
	if want := metaHead(meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex); err == nil && string(head[:]) != string(want) {
		err = fmt.Errorf("snapshot metadata checksum and version are % x, want % x", want, head)
	}
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("%w: snapshot %s: %w", ErrCorrupt, id, err), content.Close())
	}
	meta.Size -= metaSize
	return meta, content, nil
}

// verifySnapshots returns ErrCorrupt if any snapshot's metadata is unreadable or if entries are
// missing after the newest snapshot.
func verifySnapshots(dir string, st *markedLog, log hclog.Logger) error {
	all, err := raft.NewFileSnapshotStoreWithLogger(filepath.Dir(dir), math.MaxInt32, log)
	if err != nil {
		return err
	}
	list, err := all.List()
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	n := 0
	for _, e := range entries {
		if e.IsDir() && !strings.HasSuffix(e.Name(), unfinished) {
			n++
		}
	}
	if n != len(list) {
		return fmt.Errorf("%w: %s has %d snapshots, but only %d can be read", ErrCorrupt, dir, n, len(list))
	}
	first, err := st.FirstIndex()
	if err != nil {
		return err
	}
	var snap uint64
	if len(list) > 0 {
		snap = list[0].Index
	}
	if first > snap+1 {
		return fmt.Errorf("%w: the Raft log begins at entry %d, but the newest snapshot ends at %d", ErrCorrupt, first, snap)
	}
	return st.verifyMark(snap)
}

// dropCovered deletes a log that ends before the newest snapshot, or contradicts it. A crash just after
// installing a snapshot leaves such a log. A gap would make every later append fail, and with the tail of an
// earlier term the node would vote for candidates that lack committed entries.
func dropCovered(snaps raft.SnapshotStore, d disk) error {
	list, err := snaps.List()
	if err != nil || len(list) == 0 {
		return err
	}
	first, err := d.FirstIndex()
	if err != nil {
		return err
	}
	last, err := d.LastIndex()
	if err != nil || last == 0 || first > list[0].Index {
		return err
	}
	if last >= list[0].Index {
		var entry raft.Log
		if err := d.GetLog(list[0].Index, &entry); err != nil || entry.Term == list[0].Term {
			return err
		}
	}
	return d.DeleteRange(first, last)
}
