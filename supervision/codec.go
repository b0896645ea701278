package supervision

import (
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/storage/binenc"
)

// errCodec is wrapped by all errors from decoding a journal record.
var errCodec = errors.New("supervision: invalid decision journal record")

// codec encodes or decodes journal records. Each type has one function for both directions, so the
// two cannot diverge. Integers are varints; strings and lists are length-prefixed. Times are
// monotonic offsets from base, the time of the tree's first decision, so wall clock adjustments do
// not affect replay.
type codec struct {
	binenc.Codec
	base time.Time
	// keepsAll selects the layout of state records before version 4; see Ledger.keepsAll.
	keepsAll bool

	depth   int
	specs   []*Spec       // specs decoded so far, by number
	numbers map[*Spec]int // numbers of the specs encoded so far
	made    int
	hint    int // index at which childIndex starts its next search
}

// nestMax is the maximum nesting depth of supervisors.
const nestMax = 256

// newDecoder returns a codec that reads b.
func newDecoder(b []byte) *codec { return &codec{Codec: binenc.Codec{Buf: b, Reading: true}} }

// reset prepares the codec to encode a new value, reusing its buffer.
func (c *codec) reset() {
	c.Buf, c.depth, c.made = c.Buf[:0], 0, 0
	clear(c.numbers)
}

// end returns the first decoding error. Trailing bytes are an error.
func (c *codec) end() error { return c.End(errCodec) }

// uvarint encodes or decodes an unsigned integer.
func uvarint[T ~uint8 | ~uint64](c *codec, v *T) { binenc.Uint(&c.Codec, v) }

// varint encodes or decodes a signed integer.
func varint[T ~int | ~int64](c *codec, v *T) { binenc.Int(&c.Codec, v) }

// fixed64 encodes or decodes 8 little-endian bytes.
func (c *codec) fixed64(v *uint64) {
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], *v)
	c.Fixed(b[:])
	*v = binary.LittleEndian.Uint64(b[:])
}

func text[T ~string](c *codec, v *T) { binenc.String(&c.Codec, v) }

func (c *codec) time(v *time.Time) {
	set := !v.IsZero()
	c.Bool(&set)
	if !set {
		return
	}
	since := v.Sub(c.base)
	varint(c, &since)
	if c.Reading {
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
	if !c.Reading {
		for i := range *v {
			each(&(*v)[i])
		}
		return
	}
	for ; n > 0 && c.Err == nil; n-- {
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
		if c.Reading {
			(*v)[*key] = e
		}
	})
}
