package capture

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// Compression names how a file is compressed.
type Compression string

// The supported compression formats.
const (
	None  Compression = "none"
	Gzip  Compression = "gzip"
	Bzip2 Compression = "bzip2"
	Zip   Compression = "zip" // only the first entry is read
	Zstd  Compression = "zstd"
)

const bufferSize = 64 << 10

// stream reads and counts the decompressed bytes of a file. If the compressed data is truncated, it
// returns io.EOF and sets torn.
type stream struct {
	r    io.Reader
	n    int64
	torn bool
	free func()
}

func (s *stream) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	s.n += int64(n)
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return n, err
	case err == nil || err == io.EOF:
		return n, err
	case errors.Is(err, io.ErrUnexpectedEOF):
		s.torn = true
		return n, io.EOF
	}
	return n, fmt.Errorf("%w: %w", ErrCompression, err)
}

// decompress detects the compression of r and returns the decompressed stream.
func decompress(r io.Reader) (*stream, Compression, error) {
	in := bufio.NewReaderSize(r, bufferSize)
	head, err := in.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, None, err
	}
	switch {
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		return opened(gunzip(in))(Gzip)
	case bytes.HasPrefix(head, []byte("BZh")):
		return &stream{r: bzip2.NewReader(in)}, Bzip2, nil
	case bytes.HasPrefix(head, []byte("PK\x03\x04")):
		return opened(unzip(in))(Zip)
	case bytes.HasPrefix(head, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		const window = 128 << 20 // the default limit of the zstd command
		z, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window))
		if err != nil {
			return nil, Zstd, fmt.Errorf("%w: %w", ErrCompression, err)
		}
		return &stream{r: z, free: z.Close}, Zstd, nil
	}
	return &stream{r: in}, None, nil
}

// opened wraps a new decompressor in a stream. A truncated header gives an empty, truncated stream.
func opened(r io.Reader, err error) func(Compression) (*stream, Compression, error) {
	return func(c Compression) (*stream, Compression, error) {
		if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
			return &stream{r: bytes.NewReader(nil), torn: true}, c, nil
		}
		if err != nil {
			return nil, c, fmt.Errorf("%w: %w", ErrCompression, err)
		}
		return &stream{r: r}, c, nil
	}
}

// unzip returns the first entry of a zip file. It does not use the central directory, so a
// truncated file can still be read.
func unzip(in *bufio.Reader) (io.Reader, error) {
	var head [30]byte
	if _, err := io.ReadFull(in, head[:]); err != nil {
		return nil, err
	}
	le := binary.LittleEndian
	flags, method, sum := le.Uint16(head[6:]), le.Uint16(head[8:]), le.Uint32(head[14:])
	size := int64(le.Uint32(head[18:]))
	if _, err := in.Discard(int(le.Uint16(head[26:])) + int(le.Uint16(head[28:]))); err != nil {
		return nil, err
	}
	const encrypted, sizesFollow = 1, 8
	if flags&encrypted != 0 {
		return nil, errors.New("the zip entry is encrypted")
	}
	var r io.Reader
	switch {
	case method == 8:
		r = flate.NewReader(in)
	case method == 0 && flags&sizesFollow == 0:
		r = &exactReader{r: in, left: size}
	default:
		return nil, fmt.Errorf("unsupported zip method %d, want 0 (stored) or 8 (deflate)", method)
	}
	if flags&sizesFollow != 0 {
		return &crcReader{r: r, trailer: in, sum: crc32.NewIEEE()}, nil
	}
	return &crcReader{r: r, want: sum, sum: crc32.NewIEEE()}, nil
}

// exactReader reads exactly left bytes, or returns io.ErrUnexpectedEOF.
type exactReader struct {
	r    io.Reader
	left int64
}

func (w *exactReader) Read(p []byte) (int, error) {
	if w.left == 0 {
		return 0, io.EOF
	}
	if int64(len(p)) > w.left {
		p = p[:w.left]
	}
	n, err := w.r.Read(p)
	w.left -= int64(n)
	if errors.Is(err, io.EOF) && w.left > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// crcReader verifies a CRC-32 at the end of the data.
type crcReader struct {
	r       io.Reader
	want    uint32
	sum     hash.Hash32
	trailer *bufio.Reader // if set, want is read from the data descriptor that follows the entry
}

func (s *crcReader) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	_, _ = s.sum.Write(p[:n]) // a hash never fails
	if err == io.EOF && s.trailer != nil {
		descriptor, short := s.trailer.Peek(8)
		if errors.Is(short, io.EOF) {
			return n, io.ErrUnexpectedEOF
		} else if short != nil {
			return n, short
		}
		s.want = binary.LittleEndian.Uint32(bytes.TrimPrefix(descriptor, []byte("PK\x07\x08"))) // the signature is optional
	}
	if err == io.EOF && s.sum.Sum32() != s.want {
		return n, fmt.Errorf("zip: checksum %08x, want %08x", s.sum.Sum32(), s.want)
	}
	return n, err
}

func gunzip(in *bufio.Reader) (io.Reader, error) { return gzip.NewReader(in) }
