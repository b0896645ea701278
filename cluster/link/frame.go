package link

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/failshut/failshut/cluster"
)

// maxBody is the maximum size of a frame body: the largest command plus its envelope.
const maxBody = cluster.MaxCommand + 1<<10

// version is the frame format version.
const version = 1

// A frame header holds: u32 body length, u32 checksum of all other bytes, u8 version, u8 kind, u32
// request number.
const headSize = 4 + 4 + 1 + 1 + 4

// errFrame is wrapped by errors about malformed or unexpected frames.
var errFrame = errors.New("bad frame on a connection between cluster nodes")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// frame is a message with the number that matches a response to its request. The number is 0 if the
// sender is not waiting for a response.
type frame struct {
	number  uint32
	message Message
}

// appendFrame appends the encoding of f to b. If a field is too long, it returns b unchanged and an
// error.
func appendFrame(b []byte, f frame) ([]byte, error) {
	at := len(b)
	w := fields{bytes: append(b, make([]byte, headSize)...)}
	k := f.message.kind()
	layouts[k].write(&w, f.message)
	body := len(w.bytes) - at - headSize
	if w.err == nil && body > maxBody {
		w.err = fmt.Errorf("message body has %d bytes, want at most %d", body, maxBody)
	}
	if w.err != nil {
		return b[:at], fmt.Errorf("%w: %s: %w", errFrame, k, w.err)
	}
	head := w.bytes[at:]
	binary.LittleEndian.PutUint32(head, uint32(body)) //nolint:gosec // checked against maxBody above
	head[8], head[9] = version, byte(k)
	binary.LittleEndian.PutUint32(head[10:], f.number)
	binary.LittleEndian.PutUint32(head[4:], sumOf(head))
	return w.bytes, nil
}

// sumOf returns the checksum of a frame, excluding its checksum field.
func sumOf(b []byte) uint32 {
	return crc32.Update(crc32.Checksum(b[:4], castagnoli), castagnoli, b[8:])
}

// frameReader reads frames from a stream. Returned messages do not alias its buffer.
type frameReader struct {
	from io.Reader
	buf  []byte
}

// next reads one frame. It returns errFrame for invalid data, io.EOF at a frame boundary,
// io.ErrUnexpectedEOF inside a frame, or another read error.
func (r *frameReader) next() (frame, error) {
	var head [headSize]byte
	if _, err := io.ReadFull(r.from, head[:]); err != nil {
		return frame{}, err
	}
	length := binary.LittleEndian.Uint32(head[:])
	k := kind(head[9])
	switch {
	case length > maxBody:
		return frame{}, fmt.Errorf("%w: body length = %d, want at most %d", errFrame, length, maxBody)
	case head[8] != version:
		return frame{}, fmt.Errorf("%w: protocol version = %d, want %d", errFrame, head[8], version)
	case !k.valid():
		return frame{}, fmt.Errorf("%w: %s", errFrame, k)
	}
	r.buf = append(r.buf[:0], head[:]...)
	r.buf = append(r.buf, make([]byte, length)...)
	if _, err := io.ReadFull(r.from, r.buf[headSize:]); err != nil {
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return frame{}, err
	}
	if got, want := sumOf(r.buf), binary.LittleEndian.Uint32(head[4:]); got != want {
		return frame{}, fmt.Errorf("%w: %s: checksum = %08x, want %08x", errFrame, k, got, want)
	}
	w := fields{bytes: r.buf[headSize:], reading: true}
	m := layouts[k].read(&w)
	if w.err == nil && len(w.bytes) > 0 {
		w.err = fmt.Errorf("%d bytes are left over after decoding the message", len(w.bytes))
	}
	if w.err != nil {
		return frame{}, fmt.Errorf("%w: %s: %w", errFrame, k, w.err)
	}
	return frame{binary.LittleEndian.Uint32(head[10:]), m}, nil
}
