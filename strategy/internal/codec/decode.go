package codec

import (
	"encoding"
	"encoding/binary"
	"math"
	"net/netip"
	"reflect"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/failshut/failshut/market"
)

// decoder sets bad at the first error, and returns zero values from then on.
type decoder struct {
	in    []byte
	bad   bool
	depth int
	room  uint64 // bytes that may still be allocated, so that a damaged length cannot exhaust memory
}

func newDecoder(data []byte) *decoder { return &decoder{in: data, room: 64 * MaxSize} }

func (d *decoder) check(ok bool) bool {
	if !ok {
		d.bad, d.in = true, nil
	}
	return !d.bad
}

// reserve reports whether n values of the given size may be allocated. Each needs a byte of input.
func (d *decoder) reserve(n uint64, size uintptr) bool {
	if !d.check(n <= math.MaxInt32 && (size == 0 || n <= uint64(len(d.in)) && n <= d.room/uint64(size))) {
		return false
	}
	d.room -= n * uint64(size)
	return true
}

func (d *decoder) take(n uint64) []byte {
	if !d.check(n <= uint64(len(d.in))) {
		return nil
	}
	b := d.in[:n]
	d.in = d.in[n:]
	return b
}

func (d *decoder) uint() uint64 {
	x, n := binary.Uvarint(d.in)
	if !d.check(n > 0) {
		return 0
	}
	d.in = d.in[n:]
	return x
}

func (d *decoder) int() int64 {
	x, n := binary.Varint(d.in)
	if !d.check(n > 0) {
		return 0
	}
	d.in = d.in[n:]
	return x
}

func (d *decoder) byte() byte {
	if b := d.take(1); !d.bad {
		return b[0]
	}
	return 0
}

func (d *decoder) float() float64 {
	if b := d.take(8); !d.bad {
		return math.Float64frombits(binary.LittleEndian.Uint64(b))
	}
	return 0
}

func (d *decoder) bool() bool     { return d.byte() != 0 }
func (d *decoder) bytes() []byte  { return d.take(d.uint()) }
func (d *decoder) string() string { return string(d.bytes()) }

// value sets v, which must be addressable and zero.
func (d *decoder) value(v reflect.Value) {
	d.depth++
	switch kind := v.Kind(); {
	case !d.check(d.depth <= maxDepth):
	case v.CanInt():
		v.SetInt(d.int())
	case v.CanUint():
		v.SetUint(d.uint())
	case v.CanFloat():
		v.SetFloat(d.float())
	case v.CanComplex():
		v.SetComplex(complex(d.float(), d.float()))
	case kind == reflect.Bool:
		v.SetBool(d.bool())
	case kind == reflect.String:
		v.SetString(d.string())
	case kind == reflect.Struct:
		d.fields(v)
	case kind == reflect.Array:
		d.elements(v)
	case d.bool():
		d.reference(v)
	}
	d.depth--
}

func (d *decoder) reference(v reflect.Value) {
	switch t := v.Type(); {
	case isProto(t):
		v.Set(reflect.New(t.Elem()))
		d.check(proto.UnmarshalOptions{AllowPartial: true}.Unmarshal(d.bytes(), v.Interface().(proto.Message)) == nil)
	case t.Kind() == reflect.Pointer:
		if d.reserve(1, t.Elem().Size()) {
			v.Set(reflect.New(t.Elem()))
			d.value(v.Elem())
		}
	case t.Kind() == reflect.Slice:
		if n := d.uint(); d.reserve(n, t.Elem().Size()) {
			v.Set(reflect.MakeSlice(t, int(n), int(n))) //nolint:gosec // bounded by reserve
			d.elements(v)
		}
	case t.Kind() == reflect.Map:
		d.entries(v)
	case t == errorType:
		if err := d.failure(); d.check(err != nil) {
			v.Set(reflect.ValueOf(err))
		}
	case t.Kind() == reflect.Interface:
		if n := d.uint(); d.check(n < uint64(len(dynamicTypes)) && dynamicTypes[n].AssignableTo(t)) {
			inner := reflect.New(dynamicTypes[n]).Elem()
			d.value(inner)
			v.Set(inner)
		}
	default:
		d.check(false)
	}
}

func (d *decoder) elements(v reflect.Value) {
	switch elem := v.Type().Elem(); {
	case elem.Size() == 0:
	case elem.Kind() == reflect.Uint8:
		copy(v.Bytes(), d.take(uint64(v.Len()))) //nolint:gosec // never negative
	default:
		for i := 0; i < v.Len() && !d.bad; i++ {
			d.value(v.Index(i))
		}
	}
}

func (d *decoder) entries(v reflect.Value) {
	t, n := v.Type(), d.uint()
	if size := t.Key().Size() + t.Elem().Size(); !d.reserve(n, size) || !d.check(size > 0 || n <= 1) {
		return
	}
	v.Set(reflect.MakeMap(t))
	for range n {
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		d.value(key)
		if d.value(value); !d.check(key.Comparable()) {
			return
		}
		v.SetMapIndex(key, value)
	}
}

func (d *decoder) fields(v reflect.Value) {
	switch x := v.Addr().Interface().(type) {
	case *time.Time:
		*x = d.time()
	case *market.Instrument, *netip.Addr:
		if d.bool() {
			d.check(x.(encoding.TextUnmarshaler).UnmarshalText(d.bytes()) == nil)
		}
	default:
		for i := range v.NumField() {
			d.value(field(v, i))
		}
	}
}

// time returns a time in its original location if this machine agrees on its offset, and otherwise
// in a fixed zone.
func (d *decoder) time() time.Time {
	at := time.Unix(d.int(), int64(d.uint()%1e9)) //nolint:gosec // less than 1e9
	location, zone, offset := d.string(), d.string(), int(d.int())
	if loc := locationOf(location); loc != nil {
		if z, o := at.In(loc).Zone(); z == zone && o == offset {
			return at.In(loc)
		}
	}
	return at.In(time.FixedZone(zone, offset))
}

var locations sync.Map // of name to *time.Location

func locationOf(name string) *time.Location {
	if loc, ok := locations.Load(name); ok {
		return loc.(*time.Location)
	}
	loc, err := time.LoadLocation(name)
	if err != nil {
		return nil
	}
	locations.Store(name, loc)
	return loc
}
