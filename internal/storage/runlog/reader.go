package runlog

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// Reasons why a recording ends before its run did.
var (
	ErrGap        = errors.New("the recording has a gap")
	ErrUnfinished = errors.New("the recording has no end mark")
	ErrTruncated  = errors.New("the recording is truncated")
	ErrDamaged    = errors.New("the recording is damaged")
)

// ErrNewer means that a later release wrote the recording.
var ErrNewer = errors.New("the recording has a newer format")

// Reader reads the frames of one run. It is not safe for concurrent use.
type Reader struct {
	Header Header

	in          *bufio.Reader
	offset      int64 // of the next block
	sum         uint32
	decoder     *zstd.Decoder // created for the first compressed block
	body, plain []byte
	frames      []byte // the rest of the current block
	err         error
}

// NewReader reads the header of the recording in r.
func NewReader(r io.Reader) (*Reader, error) {
	rd := &Reader{in: bufio.NewReader(r)}
	var got [preambleSize]byte
	if _, err := io.ReadFull(rd.in, got[:]); err != nil {
		return nil, rd.short(err)
	}
	version := binary.LittleEndian.Uint32(got[len(magic):])
	want, sum := appendPreamble(nil, version)
	switch {
	case !bytes.Equal(got[:], want) || version == 0:
		return nil, rd.damaged("the file does not begin like a recording")
	case version > formatVersion:
		return nil, fmt.Errorf("%w: version %d, but this release reads up to version %d; replay it with the release that wrote it",
			ErrNewer, version, formatVersion)
	}
	rd.offset, rd.sum = int64(preambleSize), sum
	kind, err := rd.readBlock()
	if err != nil {
		return nil, err
	}
	if kind != headerBlock || json.Unmarshal(rd.body, &rd.Header) != nil {
		return nil, rd.damaged("invalid header")
	}
	rd.offset += int64(blockHead + len(rd.body))
	return rd, nil
}

// Next returns the next frame, which is valid until the next call. After the last one it returns
// io.EOF if the whole run was recorded, and otherwise ErrGap, ErrUnfinished, ErrTruncated,
// ErrDamaged or the error of the file.
func (r *Reader) Next() ([]byte, error) {
	for len(r.frames) == 0 && r.err == nil {
		r.err = r.nextBlock()
	}
	if r.err != nil {
		return nil, r.err
	}
	size, n := binary.Uvarint(r.frames)
	if n <= 0 || size > uint64(len(r.frames)-n) { //nolint:gosec // n is at most the length
		r.err = r.damaged("invalid frame length")
		return nil, r.err
	}
	frame := r.frames[n:][:size:size]
	r.frames = r.frames[n+len(frame):]
	return frame, nil
}

func (r *Reader) nextBlock() error {
	if _, err := r.in.Peek(1); errors.Is(err, io.EOF) {
		return ErrUnfinished
	}
	kind, err := r.readBlock()
	if err != nil {
		return err
	}
	switch kind {
	case plainBlock:
		r.frames = r.body
	case compressedBlock:
		if r.decoder == nil { // the options are valid, and start no goroutine
			r.decoder, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxBlock))
		}
		if r.plain, err = r.decoder.DecodeAll(r.body, r.plain[:0]); err != nil {
			return r.damaged(err.Error())
		}
		r.frames = r.plain
	case endBlock:
		return io.EOF
	case gapBlock:
		return fmt.Errorf("%w: %s", ErrGap, r.body)
	default:
		return r.damaged(fmt.Sprint("unknown kind of block ", kind))
	}
	r.offset += int64(blockHead + len(r.body))
	return nil
}

// readBlock reads and verifies the next block, and leaves its body in r.body.
func (r *Reader) readBlock() (kind byte, err error) {
	var head [blockHead]byte
	if _, err := io.ReadFull(r.in, head[:]); err != nil {
		return 0, r.short(err)
	}
	size := int(binary.LittleEndian.Uint32(head[:]))
	if r.sum = crc32.Update(r.sum, crcTable, head[:9]); r.sum != binary.LittleEndian.Uint32(head[9:]) || size < 0 || size > maxBlock {
		return 0, r.damaged("invalid block header")
	}
	r.body = slices.Grow(r.body[:0], size)[:size]
	if _, err := io.ReadFull(r.in, r.body); err != nil {
		return 0, r.short(err)
	}
	if crc32.Checksum(r.body, crcTable) != binary.LittleEndian.Uint32(head[5:]) {
		return 0, r.damaged("checksum mismatch")
	}
	return head[4], nil
}

func (r *Reader) short(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w after byte %d", ErrTruncated, r.offset)
	}
	return err
}

func (r *Reader) damaged(why string) error {
	return fmt.Errorf("%w at byte %d: %s", ErrDamaged, r.offset, why)
}
