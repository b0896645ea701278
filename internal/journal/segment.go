package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"strconv"
	"strings"
)

const (
	headerSize    = 256
	headerVersion = 2
	headerFirst   = 1 // oldest readable version; it lacks Start and Wall
	headerMagic   = "FSHUTJNL"

	// nameMax bounds node and group, so that a header has one size.
	nameMax = 64

	segmentExt  = ".seg"
	reserveName = "reserve"
	lockName    = "LOCK"
	tempExt     = ".tmp"
)

// header identifies a segment's owner and first LSN. It is synced before the segment is renamed
// into place, so an invalid header always means damage rather than a torn write.
type header struct {
	First       LSN
	Epoch       uint32
	Node, Group string
	// Start is the first LSN not covered by a durable checkpoint when the segment was created. Both
	// 0 and 1 mean the start of the log.
	Start LSN
	// Wall is the creation time in Unix nanoseconds, or 0 if unknown.
	Wall int64
}

var errHeader = errors.New("segment header is damaged")

// encode returns the header in its little-endian stored form:
//
//	magic (8) · u32 version · u32 CRC32C of the rest · u64 first LSN · u32 epoch ·
//	u16 node length · u16 group length · node · group · zeros up to byte 240 ·
//	u64 start · i64 wall
func (h header) encode() []byte {
	b := make([]byte, headerSize)
	copy(b, headerMagic)
	binary.LittleEndian.PutUint32(b[8:], headerVersion)
	binary.LittleEndian.PutUint64(b[16:], uint64(h.First))
	binary.LittleEndian.PutUint32(b[24:], h.Epoch)
	binary.LittleEndian.PutUint16(b[28:], uint16(len(h.Node)))
	binary.LittleEndian.PutUint16(b[30:], uint16(len(h.Group)))
	copy(b[32:], h.Node)
	copy(b[32+len(h.Node):], h.Group)
	binary.LittleEndian.PutUint64(b[240:], uint64(h.Start))
	binary.LittleEndian.PutUint64(b[248:], uint64(h.Wall))
	binary.LittleEndian.PutUint32(b[12:], crc32.Checksum(b[16:], crcTable))
	return b
}

func decodeHeader(b []byte) (header, error) {
	if len(b) < headerSize || string(b[:8]) != headerMagic {
		return header{}, fmt.Errorf("%w: bad magic number", errHeader)
	}
	if v := binary.LittleEndian.Uint32(b[8:]); v < headerFirst || v > headerVersion {
		return header{}, fmt.Errorf("%w: format version = %d, want %d to %d", errHeader, v, headerFirst, headerVersion)
	}
	if crc32.Checksum(b[16:headerSize], crcTable) != binary.LittleEndian.Uint32(b[12:]) {
		return header{}, fmt.Errorf("%w: checksum mismatch", errHeader)
	}
	node, group := int(binary.LittleEndian.Uint16(b[28:])), int(binary.LittleEndian.Uint16(b[30:]))
	if node > nameMax || group > nameMax {
		return header{}, fmt.Errorf("%w: node and group names have %d and %d bytes, want at most %d", errHeader, node, group, nameMax)
	}
	return header{
		First: LSN(binary.LittleEndian.Uint64(b[16:])),
		Epoch: binary.LittleEndian.Uint32(b[24:]),
		Node:  string(b[32 : 32+node]),
		Group: string(b[32+node : 32+node+group]),
		Start: LSN(binary.LittleEndian.Uint64(b[240:])),
		Wall:  int64(binary.LittleEndian.Uint64(b[248:])),
	}, nil
}

func segmentName(first LSN) string { return fmt.Sprintf("%020d%s", uint64(first), segmentExt) }

// segmentFirst reads the first LSN from a segment's name; false for any other file.
func segmentFirst(name string) (LSN, bool) {
	digits, ok := strings.CutSuffix(name, segmentExt)
	if !ok || len(digits) != 20 {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 64)
	return LSN(n), err == nil && n > 0
}

// listSegments returns the first LSNs of the segments in dir, ascending.
func listSegments(fs FS, dir string) ([]LSN, error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, err
	}
	var firsts []LSN
	for _, n := range names { // Names are zero-padded, so lexical order is numeric order.
		if first, ok := segmentFirst(n); ok {
			firsts = append(firsts, first)
		}
	}
	return firsts, nil
}

// createSegment writes the header to the reserve file, syncs it, renames it and syncs the
// directory. A segment file therefore always has a complete header and all its space.
func createSegment(fs FS, dir string, h header, size int64) (File, error) {
	spare := path.Join(dir, reserveName)
	f, err := fs.Open(spare)
	if err != nil {
		if err := createReserve(fs, dir, size); err != nil {
			return nil, err
		}
		if f, err = fs.Open(spare); err != nil {
			return nil, err
		}
	}
	name := path.Join(dir, segmentName(h.First))
	err = func() error {
		if err := f.Allocate(size); err != nil {
			return fmt.Errorf("allocate disk space for %s: %w", name, err)
		}
		if _, err := f.WriteAt(h.encode(), 0); err != nil {
			return err
		}
		if err := f.Sync(); err != nil {
			return err
		}
		if err := fs.Rename(spare, name); err != nil {
			return err
		}
		return fs.SyncDir(dir)
	}()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// createReserve preallocates the next segment, so that reports for open orders can still be written
// when the disk fills up.
func createReserve(fs FS, dir string, size int64) error {
	temp := path.Join(dir, reserveName+tempExt)
	f, err := fs.Create(temp)
	if err != nil {
		return err
	}
	if err := errors.Join(f.Allocate(size), f.Sync(), f.Close()); err != nil {
		// Remove the partial allocation, since the log may need the space.
		return errors.Join(fmt.Errorf("allocate disk space for %s: %w", temp, err), fs.Remove(temp))
	}
	if err := fs.Rename(temp, path.Join(dir, reserveName)); err != nil {
		return err
	}
	return fs.SyncDir(dir)
}
