package link

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Field size limits in bytes: maxName for IDs, addresses and keys, and maxText for free text.
const (
	maxName = 256
	maxText = 1 << 10
)

var errShort = errors.New("message is truncated")

// fields encodes or decodes a message body. Each message lists its fields once for both directions,
// so the two cannot diverge. Only the first error is kept.
type fields struct {
	bytes   []byte
	reading bool
	err     error
}

// take consumes n bytes, or returns nil if fewer remain.
func (f *fields) take(n int) []byte {
	if f.err == nil && n > len(f.bytes) {
		f.err = errShort
	}
	if f.err != nil {
		return nil
	}
	b := f.bytes[:n]
	f.bytes = f.bytes[n:]
	return b
}

func (f *fields) u64(v *uint64) {
	if !f.reading {
		f.bytes = binary.LittleEndian.AppendUint64(f.bytes, *v)
		return
	}
	if b := f.take(8); b != nil {
		*v = binary.LittleEndian.Uint64(b)
	}
}

func (f *fields) u32(v *uint32) {
	if !f.reading {
		f.bytes = binary.LittleEndian.AppendUint32(f.bytes, *v)
		return
	}
	if b := f.take(4); b != nil {
		*v = binary.LittleEndian.Uint32(b)
	}
}

func (f *fields) u8(v *uint8) {
	if !f.reading {
		f.bytes = append(f.bytes, *v)
		return
	}
	if b := f.take(1); b != nil {
		*v = b[0]
	}
}

// signed encodes or decodes a timestamp or duration in nanoseconds.
func signed[T ~int64](f *fields, v *T) {
	u := uint64(*v)
	f.u64(&u)
	*v = T(u)
}

func (f *fields) boolean(v *bool) {
	var b uint8
	if *v {
		b = 1
	}
	f.u8(&b)
	if b > 1 {
		f.fail("boolean field is %d, want 0 or 1", b)
	}
	*v = b == 1
}

func (f *fields) text(v *string, most int) {
	b := []byte(*v)
	f.data(&b, most)
	*v = string(b)
}

// data encodes or decodes bytes with a 2-byte length prefix. It validates the length before
// copying.
func (f *fields) data(v *[]byte, most int) {
	if !f.reading {
		if len(*v) > most {
			f.fail("a field has %d bytes, want at most %d", len(*v), most)
			return
		}
		f.bytes = binary.LittleEndian.AppendUint16(f.bytes, uint16(len(*v))) //nolint:gosec // every field limit fits in 16 bits
		f.bytes = append(f.bytes, *v...)
		return
	}
	b := f.take(2)
	if b == nil {
		return
	}
	n := int(binary.LittleEndian.Uint16(b))
	if n > most {
		f.fail("a field has %d bytes, want at most %d", n, most)
		return
	}
	*v = append([]byte(nil), f.take(n)...)
}

// sum encodes or decodes a 32-byte hash.
func (f *fields) sum(v *[32]byte) {
	if !f.reading {
		f.bytes = append(f.bytes, v[:]...)
		return
	}
	copy(v[:], f.take(len(v)))
}

// rest encodes or decodes a final field, which has no length prefix.
func (f *fields) rest(v *[]byte, most int) {
	if !f.reading {
		if len(*v) > most {
			f.fail("the last field has %d bytes, want at most %d", len(*v), most)
			return
		}
		f.bytes = append(f.bytes, *v...)
		return
	}
	if len(f.bytes) > most {
		f.fail("the last field has %d bytes, want at most %d", len(f.bytes), most)
		return
	}
	*v = append([]byte(nil), f.take(len(f.bytes))...)
}

func (f *fields) fail(format string, args ...any) {
	if f.err == nil {
		f.err = fmt.Errorf(format, args...)
	}
}
