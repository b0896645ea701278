// Package codec encodes the values and errors that reach a strategy, so that a replay can deliver
// them again.
//
// It handles plain data by reflection, including unexported fields, and gives equal values equal
// bytes. Pointers are followed, so two that shared a target are decoded as separate copies. A time
// keeps its instant and zone, but not its monotonic reading. A non-nil channel or function, a
// cycle, a type of package sync or sync/atomic, and an interface that holds a named type other than
// an error or those in dynamicTypes cannot be recorded.
package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"net/netip"
	"reflect"
	"sync"
	"time"
	"unsafe"

	"google.golang.org/protobuf/proto"

	"github.com/failshut/failshut/market"
)

// Errors of Decode.
var (
	ErrUnrecordable = errors.New("the value could not be recorded")
	ErrType         = errors.New("the type has changed since the recording")
	ErrDamaged      = errors.New("the recorded value is damaged")
)

// The first byte of an encoding. A new layout needs a new value.
const (
	formatValue        = 1 // an error, the hash of the type's shape, and the value
	formatUnrecordable = 2 // the reason as text
)

const (
	maxDepth = 200
	// MaxSize is the size of the largest encoding in bytes.
	MaxSize = 4 << 20
)

// Encode encodes v, which is nil or assignable to t, and the error that came with it. If that is
// impossible, the result holds the reason, and Decode returns it.
func Encode(t reflect.Type, v any, failure error) []byte { return encode(encoder{}, t, v, failure) }

func encode(e encoder, t reflect.Type, v any, failure error) (data []byte) {
	defer func() {
		if p := recover(); p != nil { // also from the methods of an error
			data = fmt.Appendf([]byte{formatUnrecordable}, "%s: %v", t, p)
		}
	}()
	e.out = append(make([]byte, 0, 64), formatValue)
	if !e.outline { // the shape includes the internals of an address, which change between releases
		e.failure(failure)
		e.out = binary.LittleEndian.AppendUint32(e.out, shapeOf(t))
	}
	holder := reflect.New(t).Elem()
	if v != nil {
		holder.Set(reflect.ValueOf(v))
	}
	if !e.outline && v != nil && reachesSync(t) && (t.Kind() != reflect.Pointer || !holder.IsNil()) {
		panic("it contains a lock or an atomic value, so other goroutines may use it; pass a copy of the data")
	}
	e.value(holder)
	e.checkSize()
	return e.out
}

// Result is a decoded value and the error that came with it.
type Result struct {
	Value any
	Err   error
}

// Decode is the inverse of Encode. Its errors wrap ErrUnrecordable, ErrType or ErrDamaged.
func Decode(t reflect.Type, data []byte) (Result, error) {
	d := newDecoder(data)
	switch d.byte() {
	case formatValue:
	case formatUnrecordable:
		return Result{}, fmt.Errorf("%w: %s", ErrUnrecordable, d.in)
	default:
		return Result{}, ErrDamaged
	}
	failure := d.failure()
	if shape := d.take(4); !d.bad && binary.LittleEndian.Uint32(shape) != shapeOf(t) {
		return Result{}, fmt.Errorf("%w: %s has other fields than the recorded value", ErrType, t)
	}
	holder := reflect.New(t).Elem()
	if d.value(holder); d.bad || len(d.in) > 0 {
		return Result{}, ErrDamaged
	}
	return Result{holder.Interface(), failure}, nil
}

// Types whose memory holds more than their value, such as a pointer that is compared by identity.
var (
	timeType       = reflect.TypeFor[time.Time]()
	instrumentType = reflect.TypeFor[market.Instrument]()
	addrType       = reflect.TypeFor[netip.Addr]()
	errorType      = reflect.TypeFor[error]()
	protoType      = reflect.TypeFor[proto.Message]()
)

func isProto(t reflect.Type) bool { return t.Kind() == reflect.Pointer && t.Implements(protoType) }

// dynamicTypes lists what an interface may hold. The positions are stored, so only append.
var dynamicTypes = []reflect.Type{
	reflect.TypeFor[bool](), reflect.TypeFor[string](), reflect.TypeFor[float64](), reflect.TypeFor[float32](),
	reflect.TypeFor[int](), reflect.TypeFor[int8](), reflect.TypeFor[int16](), reflect.TypeFor[int32](), reflect.TypeFor[int64](),
	reflect.TypeFor[uint](), reflect.TypeFor[uint8](), reflect.TypeFor[uint16](), reflect.TypeFor[uint32](), reflect.TypeFor[uint64](),
	reflect.TypeFor[[]any](), reflect.TypeFor[map[string]any](), reflect.TypeFor[[]byte](), reflect.TypeFor[[]string](),
	reflect.TypeFor[[]float64](), reflect.TypeFor[[]int](), reflect.TypeFor[struct{}](), timeType, reflect.TypeFor[time.Duration](),
	instrumentType, reflect.TypeFor[market.Price](), reflect.TypeFor[market.Qty](), reflect.TypeFor[market.Notional](),
	reflect.TypeFor[market.Side](), reflect.TypeFor[market.Timestamp](),
}

// field returns field i of the addressable struct v, readable and settable even if it is
// unexported.
func field(v reflect.Value, i int) reflect.Value {
	f := v.Field(i)
	return reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem() //nolint:gosec // the same type and address
}

var shapes sync.Map // of reflect.Type to uint32

// shapeOf hashes the kinds and field names of t, so that a replay with a changed type is refused
// instead of reading wrong values.
func shapeOf(t reflect.Type) uint32 {
	if sum, ok := shapes.Load(t); ok {
		return sum.(uint32)
	}
	h := fnv.New32a()
	describe(h, t, map[reflect.Type]int{})
	shapes.Store(t, h.Sum32())
	return h.Sum32()
}

func describe(w io.Writer, t reflect.Type, seen map[reflect.Type]int) {
	if t == timeType || t == instrumentType || t == addrType || t == errorType || isProto(t) {
		_, _ = fmt.Fprint(w, t, ";")
		return
	}
	if n, recursive := seen[t]; recursive {
		_, _ = fmt.Fprint(w, "^", n)
		return
	}
	seen[t] = len(seen)
	defer delete(seen, t)
	_, _ = fmt.Fprint(w, t.Kind(), "(")
	switch t.Kind() {
	case reflect.Struct:
		for f := range t.Fields() {
			_, _ = fmt.Fprint(w, f.Name, " ")
			describe(w, f.Type, seen)
		}
	case reflect.Map:
		describe(w, t.Key(), seen)
		describe(w, t.Elem(), seen)
	case reflect.Array:
		_, _ = fmt.Fprint(w, t.Len())
		describe(w, t.Elem(), seen)
	case reflect.Slice, reflect.Pointer:
		describe(w, t.Elem(), seen)
	default:
	}
	_, _ = fmt.Fprint(w, ")")
}
