package codec

import "reflect"

// Outline encodes the plain data in v for comparison; the result cannot be decoded. It leaves out
// what differs between a live run and its replay, or may be changing on another goroutine: time
// zones, channels, functions, interfaces that Encode refuses, and shared objects such as an actor's
// address.
func Outline(v any) []byte {
	if v == nil {
		return nil
	}
	t := reflect.TypeOf(v)
	return encode(encoder{outline: true, shared: reachesSync(t)}, t, v, nil)
}

// omits reports whether Outline leaves out the references of type t, nil or not.
func (e *encoder) omits(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.UnsafePointer:
		return true
	case reflect.Map:
		return e.shared // the lock may guard it
	case reflect.Pointer:
		return e.shared && reachesSync(t)
	default:
		return false
	}
}
