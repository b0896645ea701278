// Package runlog stores the recordings of strategies. Each file holds one run, which is one
// incarnation of a strategy, as a sequence of opaque frames. A run can be replayed only from its
// start, so the first lost frame ends its recording.
//
// A strategy appends frames to a [Writer], which only buffers them. Another goroutine calls
// [Store.Flush] to write them. Nothing is synced, so that the order journal never waits for a
// recording.
package runlog

import (
	"encoding/binary"
	"hash/crc32"
	"net/url"
	"strings"
	"time"
)

// Dir is the directory of the recordings in a node's data directory.
const Dir = "recordings"

// MaxFrame is the size of the largest frame, in bytes. One frame holds all stored bars of a strategy.
const MaxFrame = 40 << 20

// A file, little endian:
//
//	"fshtruns" · u32 version · u32 CRC32C of those 12 bytes
//	a header block, any number of frame blocks, and an end or gap block
//
// A block:
//
//	u32 length of the body · u8 kind · u32 CRC32C of the body · u32 CRC32C of those 9 bytes · body
//
// The last checksum continues that of the previous block, which reveals a missing or moved block.
const (
	magic         = "fshtruns"
	formatVersion = 1

	preambleSize = len(magic) + 8
	blockHead    = 13
	blockSize    = 256 << 10 // a block ends with the frame that reaches this size
	maxBlock     = blockSize + MaxFrame + binary.MaxVarintLen32
)

// The kinds of block.
const (
	headerBlock     byte = iota + 1 // Header as JSON
	plainBlock                      // frames, each after its length as a varint
	compressedBlock                 // the same, as one Zstandard frame
	endBlock                        // empty: the run ended, and all of it is recorded
	gapBlock                        // the cause, as text: the rest of the run is not recorded
)

var crcTable = crc32.MakeTable(crc32.Castagnoli)

// Header identifies a run.
type Header struct {
	Strategy string    `json:"strategy"`
	Use      string    `json:"use"`    // the name under which the strategy's type is registered
	Params   string    `json:"params"` // those that are not defaults, as YAML
	Node     string    `json:"node"`
	Epoch    uint64    `json:"epoch"`
	Start    time.Time `json:"start"`
	Code     string    `json:"code"` // identifies the executable
	// Release is the one that wrote the run. It is empty up to 0.5.0, whose rules a replay still follows.
	Release string `json:"release,omitempty"`
}

// appendPreamble appends the start of a file, and returns the checksum that its first block
// continues.
func appendPreamble(dst []byte, version uint32) ([]byte, uint32) {
	at := len(dst)
	dst = binary.LittleEndian.AppendUint32(append(dst, magic...), version)
	sum := crc32.Checksum(dst[at:], crcTable)
	return binary.LittleEndian.AppendUint32(dst, sum), sum
}

// appendBlock appends a block that continues the checksum sum, and returns its own.
func appendBlock(dst []byte, sum uint32, kind byte, body []byte) ([]byte, uint32) {
	at := len(dst)
	dst = append(binary.LittleEndian.AppendUint32(dst, uint32(len(body))), kind) //nolint:gosec // at most maxBlock
	dst = binary.LittleEndian.AppendUint32(dst, crc32.Checksum(body, crcTable))
	sum = crc32.Update(sum, crcTable, dst[at:])
	return append(binary.LittleEndian.AppendUint32(dst, sum), body...), sum
}

const nameSuffix = "-20060102T150405.000000000Z.run" // a time layout, after the strategy's name

func fileName(strategy string, start time.Time) string {
	return url.PathEscape(strategy) + start.UTC().Format(nameSuffix)
}

// ParseName returns the strategy and the start time in the base name of a recording. It reports
// false for any other name.
func ParseName(name string) (strategy string, start time.Time, ok bool) {
	at := strings.LastIndexByte(name, '-')
	if at <= 0 {
		return "", time.Time{}, false
	}
	start, timeErr := time.Parse(nameSuffix, name[at:])
	strategy, nameErr := url.PathUnescape(name[:at])
	return strategy, start, timeErr == nil && nameErr == nil
}
