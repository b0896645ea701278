package supervision

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"
)

// errCodec is wrapped by all errors from decoding a journal record.
var errCodec = errors.New("supervision: invalid decision journal record")

// codec encodes or decodes journal records. Each type has one function for both directions, so the
// two cannot diverge. Integers are varints; strings and lists are length-prefixed. Times are
// monotonic offsets from base, the time of the tree's first decision, so wall clock adjustments do
// not affect replay.
type codec struct {
	buf     []byte
	reading bool
	err     error // first decoding error; nothing is read after it
	base    time.Time

	depth   int
	specs   []*Spec       // specs decoded so far, by number
	numbers map[*Spec]int // numbers of the specs encoded so far
	made    int
	hint    int // index at which childIndex starts its next search
}

// nestMax is the maximum nesting depth of supervisors.
const nestMax = 256

// reset prepares the codec to encode a new value, reusing its buffer.
func (c *codec) reset() {
	c.buf, c.depth, c.made = c.buf[:0], 0, 0
	clear(c.numbers)
}

func (c *codec) fail(format string, a ...any) {
	if c.err == nil {
		c.err = fmt.Errorf("%w: %s", errCodec, fmt.Sprintf(format, a...))
		c.buf = nil
	}
}

// end returns the first decoding error. Trailing bytes are an error.
func (c *codec) end() error {
	if c.err == nil && len(c.buf) > 0 {
		c.fail("%d trailing bytes", len(c.buf))
	}
	return c.err
}

// uvarint encodes or decodes an unsigned integer.
func uvarint[T ~uint8 | ~uint64](c *codec, v *T) {
	if !c.reading {
		c.buf = binary.AppendUvarint(c.buf, uint64(*v))
		return
	}
	n, size := binary.Uvarint(c.buf)
	if size <= 0 || n > uint64(^T(0)) {
		c.fail("truncated or out-of-range integer")
		return
	}
	c.buf, *v = c.buf[size:], T(n)
}

// varint encodes or decodes a signed integer.
func varint[T ~int | ~int64](c *codec, v *T) {
	if !c.reading {
		c.buf = binary.AppendVarint(c.buf, int64(*v))
		return
	}
	n, size := binary.Varint(c.buf)
	if size <= 0 {
		c.fail("truncated or out-of-range integer")
		return
	}
	c.buf, *v = c.buf[size:], T(n)
}

// fixed64 encodes or decodes 8 little-endian bytes.
func (c *codec) fixed64(v *uint64) {
	switch {
	case !c.reading:
		c.buf = binary.LittleEndian.AppendUint64(c.buf, *v)
	case len(c.buf) < 8:
		c.fail("need 8 bytes, have %d", len(c.buf))
	default:
		*v, c.buf = binary.LittleEndian.Uint64(c.buf), c.buf[8:]
	}
}

func (c *codec) flag(v *bool) {
	switch {
	case !c.reading && *v:
		c.buf = append(c.buf, 1)
	case !c.reading:
		c.buf = append(c.buf, 0)
	case len(c.buf) == 0 || c.buf[0] > 1:
		c.fail("missing or invalid boolean")
	default:
		*v, c.buf = c.buf[0] == 1, c.buf[1:]
	}
}

func text[T ~string](c *codec, v *T) {
	n := uint64(len(*v))
	uvarint(c, &n)
	switch {
	case !c.reading:
		c.buf = append(c.buf, *v...)
	case n > uint64(len(c.buf)):
		c.fail("string needs %d bytes, have %d", n, len(c.buf))
	default:
		*v, c.buf = T(c.buf[:n]), c.buf[n:]
	}
}

func (c *codec) time(v *time.Time) {
	set := !v.IsZero()
	c.flag(&set)
	if !set {
		return
	}
	since := v.Sub(c.base)
	varint(c, &since)
	if c.reading {
		*v = c.base.Add(since)
	}
}

func (c *codec) float(v *float64) {
	n := math.Float64bits(*v)
	c.fixed64(&n)
	*v = math.Float64frombits(n)
}

// list encodes or decodes a slice. Decoding appends one element at a time, so a corrupt length
// cannot cause a large allocation.
func list[T any](c *codec, v *[]T, each func(*T)) {
	n := uint64(len(*v))
	uvarint(c, &n)
	if !c.reading {
		for i := range *v {
			each(&(*v)[i])
		}
		return
	}
	for ; n > 0 && c.err == nil; n-- {
		var e T
		each(&e)
		*v = append(*v, e)
	}
}

// table encodes or decodes a map, in sorted key order.
func table[V any](c *codec, v *map[string]V, each func(*V)) {
	keys := slices.Sorted(maps.Keys(*v))
	list(c, &keys, func(key *string) {
		text(c, key)
		e := (*v)[*key]
		each(&e)
		if c.reading {
			(*v)[*key] = e
		}
	})
}
