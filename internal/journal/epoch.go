package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"
)

const (
	epochName       = "epoch"
	epochNamePrefix = "epoch-"
	epochMagic      = "FSHUTEPO"
	epochVersion    = 1
	epochCopy       = 512 // size of one copy in bytes
	flagBorn        = 1
	epochGap        = 4096 // distance between the copies, so that they never share a sector or page
)

// epochMark is the content of the epoch file. The file holds two copies, written in turn with a
// sync between them, so that one is always intact. Each is little endian:
//
//	magic (8) · u32 version · u32 CRC32C of the rest · u32 epoch · u32 flags ·
//	u64 highest reserved sequence number · u16 node length · u16 group length ·
//	node · group · zero padding
type epochMark struct {
	Epoch uint32
	// Born is set once the first segment is durable. It distinguishes a journal that lost its
	// segments from one that never had any.
	Born        bool
	Reserved    uint64
	Node, Group string
}

func (m epochMark) encode() []byte {
	b := make([]byte, epochCopy)
	copy(b, epochMagic)
	binary.LittleEndian.PutUint32(b[8:], epochVersion)
	binary.LittleEndian.PutUint32(b[16:], m.Epoch)
	if m.Born {
		binary.LittleEndian.PutUint32(b[20:], flagBorn)
	}
	binary.LittleEndian.PutUint64(b[24:], m.Reserved)
	binary.LittleEndian.PutUint16(b[32:], uint16(len(m.Node)))
	binary.LittleEndian.PutUint16(b[34:], uint16(len(m.Group)))
	copy(b[36:], m.Node)
	copy(b[36+len(m.Node):], m.Group)
	binary.LittleEndian.PutUint32(b[12:], crc32.Checksum(b[16:], crcTable))
	return b
}

func decodeEpochMark(b []byte) (epochMark, bool) {
	if len(b) < epochCopy || string(b[:8]) != epochMagic ||
		binary.LittleEndian.Uint32(b[8:]) != epochVersion ||
		binary.LittleEndian.Uint32(b[12:]) != crc32.Checksum(b[16:epochCopy], crcTable) {
		return epochMark{}, false
	}
	node, group := int(binary.LittleEndian.Uint16(b[32:])), int(binary.LittleEndian.Uint16(b[34:]))
	if node > nameMax || group > nameMax {
		return epochMark{}, false
	}
	return epochMark{
		Epoch:    binary.LittleEndian.Uint32(b[16:]),
		Born:     binary.LittleEndian.Uint32(b[20:])&flagBorn != 0,
		Reserved: binary.LittleEndian.Uint64(b[24:]),
		Node:     string(b[36 : 36+node]),
		Group:    string(b[36+node : 36+node+group]),
	}, true
}

// epochFile is the result of reading both copies.
type epochFile struct {
	mark  epochMark
	found bool // the file exists
	good  [2]bool
	older int // the copy to write first: the bad one, else the one with the lower epoch
}

func (e epochFile) valid() bool { return e.good[0] || e.good[1] }

// bad returns the number of damaged copies, or 0 if the file does not exist.
func (e epochFile) bad() int {
	n := 0
	for _, good := range e.good {
		if e.found && !good {
			n++
		}
	}
	return n
}

func readEpoch(f File) epochFile {
	e := epochFile{found: true}
	var marks [2]epochMark
	for i := range marks {
		b := make([]byte, epochCopy)
		// A failed read leaves the copy invalid, which decoding detects.
		_, _ = f.ReadAt(b, int64(i)*epochGap)
		marks[i], e.good[i] = decodeEpochMark(b)
	}
	newer := 0
	if !e.good[0] || e.good[1] && marks[1].Epoch > marks[0].Epoch {
		newer = 1
	}
	e.mark, e.older = marks[newer], 1-newer
	e.mark.Reserved = max(marks[0].Reserved, marks[1].Reserved) // one copy may lack the latest reservation
	return e
}

// writeEpoch writes and syncs both copies, the older first, so that the newer survives a torn
// write.
func writeEpoch(f File, m epochMark, older int) error {
	for _, i := range [2]int{older, 1 - older} {
		if _, err := f.WriteAt(m.encode(), int64(i)*epochGap); err != nil {
			return err
		}
		if err := f.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// advanceEpoch durably increments the epoch. It runs before recovery, so that even a corrupt log
// gets a unique epoch. If both copies are damaged, it continues from the highest epoch in the
// segments or the marker file, or starts at 1 if there is none.
func advanceEpoch(fsys FS, dir string, o Options) (epochMark, epochFile, error) {
	name := path.Join(dir, epochName)
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return firstEpoch(fsys, dir, o)
	}
	if err != nil {
		return epochMark{}, epochFile{}, err
	}
	was := readEpoch(f)
	m, err := nextEpoch(fsys, dir, o, was)
	if err == nil {
		err = writeEpoch(f, m, was.older)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return epochMark{}, epochFile{}, err
	}
	return m, was, nameEpoch(fsys, dir, m.Epoch)
}

// firstEpoch creates the epoch file atomically.
func firstEpoch(fsys FS, dir string, o Options) (epochMark, epochFile, error) {
	m, err := nextEpoch(fsys, dir, o, epochFile{})
	if err != nil {
		return epochMark{}, epochFile{}, err
	}
	temp := path.Join(dir, epochName+tempExt)
	f, err := fsys.Create(temp)
	if err != nil {
		return epochMark{}, epochFile{}, err
	}
	err = errors.Join(writeEpoch(f, m, 0), f.Close())
	if err == nil {
		err = fsys.Rename(temp, path.Join(dir, epochName))
	}
	if err != nil {
		return epochMark{}, epochFile{}, err
	}
	return m, epochFile{}, nameEpoch(fsys, dir, m.Epoch)
}

// nameEpoch also records the epoch in the name of an empty marker file, in case both copies are
// damaged. The segments are not enough: a run with an unwritable log leaves no record, but still
// uses its epoch in cancel IDs.
func nameEpoch(fsys FS, dir string, epoch uint32) error {
	now := path.Join(dir, fmt.Sprintf("%s%010d", epochNamePrefix, epoch))
	names, err := fsys.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if _, ok := epochInName(name); ok {
			if err := fsys.Rename(path.Join(dir, name), now); err != nil {
				return err
			}
			return fsys.SyncDir(dir)
		}
	}
	f, err := fsys.Create(now)
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

func epochInName(name string) (uint32, bool) {
	digits, ok := strings.CutPrefix(name, epochNamePrefix)
	if !ok || len(digits) != 10 {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 32)
	return uint32(n), err == nil
}

func nextEpoch(fsys FS, dir string, o Options, was epochFile) (epochMark, error) {
	last := was.mark.Epoch
	if !was.valid() {
		var err error
		if last, err = highestEpoch(fsys, dir); err != nil {
			return epochMark{}, err
		}
	} else if was.mark.Node != o.Node || was.mark.Group != o.Group {
		return epochMark{}, foreign(epochName, was.mark.Node, was.mark.Group, o)
	}
	if last == math.MaxUint32 {
		return epochMark{}, fmt.Errorf("%w: the restart counter has reached its maximum, %d; set journal.group (the client order ID prefix) to an unused value", ErrForeign, last)
	}
	return epochMark{Epoch: last + 1, Born: was.mark.Born, Reserved: was.mark.Reserved, Node: o.Node, Group: o.Group}, nil
}

func foreign(file, node, group string, o Options) error {
	return fmt.Errorf("%w: %s belongs to node %q, group %q, want node %q, group %q", ErrForeign, file, node, group, o.Node, o.Group)
}

// highestEpoch returns the highest epoch in the marker file or any valid header or frame, even in a
// damaged segment. It returns 0 if there is none.
func highestEpoch(fsys FS, dir string) (uint32, error) {
	firsts, err := listSegments(fsys, dir)
	if err != nil {
		return 0, err
	}
	names, err := fsys.List(dir)
	if err != nil {
		return 0, err
	}
	var highest uint32
	for _, name := range names {
		e, _ := epochInName(name)
		highest = max(highest, e)
	}
	for _, first := range firsts {
		f, err := fsys.OpenRead(path.Join(dir, segmentName(first)))
		if err != nil {
			return 0, err
		}
		e, err := highestIn(f)
		if err := errors.Join(err, f.Close()); err != nil {
			return 0, err
		}
		highest = max(highest, e)
	}
	return highest, nil
}

func highestIn(f File) (uint32, error) {
	w, err := newWindow(f)
	if err != nil {
		return 0, err
	}
	head, err := w.bytes(0)
	if err != nil {
		return 0, err
	}
	var highest uint32
	if h, err := decodeHeader(head); err == nil {
		highest = h.Epoch
	}
	for at := int64(headerSize); at < w.size; {
		b, err := w.bytes(at)
		if err != nil {
			return 0, err
		}
		r, size, err := parseFrame(b)
		if err != nil {
			at += frameStep
			continue
		}
		highest, at = max(highest, r.Epoch), at+int64(size)
	}
	return highest, nil
}

// rewriteEpoch durably updates an epoch file whose copies are both valid.
func rewriteEpoch(fsys FS, dir string, m epochMark) error {
	f, err := fsys.Open(path.Join(dir, epochName))
	if err != nil {
		return err
	}
	return errors.Join(writeEpoch(f, m, 1), f.Close())
}

// EpochBody is the body of a version 1 KindEpoch record. It identifies the writer of the records
// that follow.
type EpochBody struct {
	Group, Node, Build string
}

func (e EpochBody) encode() []byte {
	var b []byte
	for _, s := range []string{e.Group, e.Node, e.Build} {
		b = binary.LittleEndian.AppendUint16(b, uint16(len(s)))
		b = append(b, s...)
	}
	return b
}

// DecodeEpochBody decodes the body of a KindEpoch record, or returns ErrCorrupt.
func DecodeEpochBody(b []byte) (EpochBody, error) {
	var out [3]string
	for i := range out {
		if len(b) < 2 || len(b)-2 < int(binary.LittleEndian.Uint16(b)) {
			return EpochBody{}, fmt.Errorf("%w: the stored restart counter (epoch record) is truncated", ErrCorrupt)
		}
		n := int(binary.LittleEndian.Uint16(b))
		out[i], b = string(b[2:2+n]), b[2+n:]
	}
	if len(b) != 0 {
		return EpochBody{}, fmt.Errorf("%w: the stored restart counter (epoch record) has %d trailing bytes", ErrCorrupt, len(b))
	}
	return EpochBody{Group: out[0], Node: out[1], Build: out[2]}, nil
}
