package codec

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"reflect"
	"slices"
)

// sentinels are the errors that are commonly compared with == or matched by an Is method. The
// positions are stored, so only append.
var sentinels = []error{
	context.Canceled, context.DeadlineExceeded, io.EOF, io.ErrUnexpectedEOF, os.ErrDeadlineExceeded,
	fs.ErrNotExist, fs.ErrExist, fs.ErrPermission, fs.ErrClosed, errors.ErrUnsupported,
}

// Tags of an encoded error. A sentinel has the tag firstSentinel plus its position.
const (
	noError = iota
	otherError
	firstSentinel
)

// Bits of recordedError.matches that describe a net.Error.
const (
	isNetError = 1 << (63 - iota)
	isTimeout
	isTemporary
)

func netBits(err error) (bits uint64) {
	e, ok := err.(net.Error) //nolint:errorlint // the caller unwraps
	if !ok {
		return 0
	}
	if e.Timeout() {
		bits |= isTimeout
	}
	if e.Temporary() { //nolint:staticcheck // a strategy may call it
		bits |= isTemporary
	}
	return bits | isNetError
}

// failure appends err and the errors that it wraps.
func (e *encoder) failure(err error) {
	if err == nil {
		e.uint(noError)
		return
	}
	matches := netBits(err)
	for n, s := range sentinels {
		if err == s { //nolint:errorlint // identity
			e.count(firstSentinel + n)
			return
		}
		if m, ok := err.(interface{ Is(error) bool }); ok && m.Is(s) {
			matches |= 1 << n
		}
	}
	e.enter()
	e.uint(otherError)
	e.string(fmt.Sprintf("%T", err))
	e.string(err.Error())
	e.uint(matches)
	e.string(string(concrete(err, e.depth)))
	var inner []error
	switch w := err.(type) { //nolint:errorlint // this unwraps
	case interface{ Unwrap() error }:
		inner = []error{w.Unwrap()}
	case interface{ Unwrap() []error }:
		inner = w.Unwrap()
	}
	e.count(len(inner))
	for _, x := range inner {
		e.failure(x)
	}
	e.depth--
}

// concrete encodes the fields of err for errors.As. It returns nil if they cannot be recorded, or
// if err is of a type of package fmt or errors, which no caller can name.
func concrete(err error, depth int) (data []byte) {
	t := reflect.TypeOf(err)
	if t.Kind() == reflect.Pointer && (t.Elem().PkgPath() == "fmt" || t.Elem().PkgPath() == "errors") || reachesSync(t) {
		return nil
	}
	defer func() {
		if recover() != nil {
			data = nil
		}
	}()
	e := encoder{depth: depth + maxDepth/10} // each level doubles the work, so few are kept
	e.uint(uint64(shapeOf(t)))
	e.value(addressable(reflect.ValueOf(err)))
	return e.out
}

func (d *decoder) failure() error {
	switch tag := d.uint(); {
	case tag == noError:
		return nil
	case tag >= firstSentinel && tag-firstSentinel < uint64(len(sentinels)):
		return sentinels[tag-firstSentinel]
	case !d.check(tag == otherError && d.depth < maxDepth):
		return nil
	}
	d.depth++
	r := &recordedError{typeName: d.string(), text: d.string(), matches: d.uint(), concrete: slices.Clone(d.bytes())}
	for n := d.uint(); n > 0 && !d.bad; n-- {
		if inner := d.failure(); inner != nil {
			r.inner = append(r.inner, inner)
		}
	}
	if d.depth--; r.matches&isNetError != 0 {
		return recordedNetError{r}
	}
	return r
}

// recordedNetError stands for a net.Error in a replay.
type recordedNetError struct{ *recordedError }

func (r recordedNetError) Timeout() bool   { return r.matches&isTimeout != 0 }
func (r recordedNetError) Temporary() bool { return r.matches&isTemporary != 0 }

// recordedError stands for an error in a replay.
type recordedError struct {
	typeName, text string
	matches        uint64 // bit n is set if the error's Is method matched sentinels[n]
	concrete       []byte
	inner          []error
}

func (r *recordedError) Error() string   { return r.text }
func (r *recordedError) Unwrap() []error { return r.inner }

// Is matches a sentinel error by its type and text.
func (r *recordedError) Is(target error) bool {
	for n, s := range sentinels {
		if target == s && r.matches&(1<<n) != 0 {
			return true
		}
	}
	return fmt.Sprintf("%T", target) == r.typeName && target.Error() == r.text
}

// As restores the original error if target points to its type.
func (r *recordedError) As(target any) bool {
	to := reflect.ValueOf(target).Elem()
	d := newDecoder(r.concrete)
	if to.Type().String() != r.typeName || d.uint() != uint64(shapeOf(to.Type())) {
		return false
	}
	v := reflect.New(to.Type()).Elem()
	if d.value(v); d.bad {
		return false
	}
	to.Set(v)
	return true
}
