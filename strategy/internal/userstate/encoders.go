package userstate

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/failshut/failshut/internal/util/jsonmethods"
)

// This file checks the types in a state that encode themselves.

// checkEncoder rejects a type whose own encoding cannot be read back, or covers only an embedded field.
func checkEncoder(t reflect.Type, at string) error {
	if !jsonmethods.Decodes(t) {
		return fmt.Errorf("%s has type %s, which has no UnmarshalJSON, UnmarshalJSONFrom or UnmarshalText method", at, t)
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	for f := range t.Fields() {
		if !f.Anonymous {
			continue
		}
		if t.NumField() > 1 && f.IsExported() && hasMarshalMethod(f.Type) {
			return embeddedEncoder(at, f)
		}
		if !inheritsEncoding(t, f.Type) {
			continue
		}
		if hasOtherField(t, f) {
			return embeddedEncoder(at, f)
		}
		if f.Type.Kind() != reflect.Pointer { // A pointer could lead back to t.
			return checkEncoder(f.Type, at+"."+f.Name)
		}
	}
	return nil
}

// hasMarshalMethod reports whether t has MarshalJSON or MarshalText. Stored versions contain the name
// of such a type, and the structure of any other.
func hasMarshalMethod(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Marshaler]()) || p.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// inheritsEncoding reports whether outer is encoded by a method of the type that it embeds. Reflection
// cannot tell a promoted method from a declared one, so it compares the encodings of the zero values.
func inheritsEncoding(outer, inner reflect.Type) bool {
	if inner.Kind() == reflect.Pointer {
		// A method that is promoted through a nil pointer panics, or returns what it does for nil.
		whole := encodeZero(outer)
		return jsonmethods.Encodes(inner.Elem()) && (whole == nil || string(whole) == "null")
	}
	return jsonmethods.Encodes(inner) && bytes.Equal(encodeZero(outer), encodeZero(inner))
}

// encodeZero returns the JSON of the zero value of t, or nil if its methods fail or panic.
func encodeZero(t reflect.Type) []byte {
	defer func() { _ = recover() }()
	data, err := json.Marshal(reflect.New(t).Interface())
	if err != nil {
		return nil
	}
	return data
}

// hasOtherField reports whether t has a field besides f that its author has not excluded from JSON.
func hasOtherField(t reflect.Type, f reflect.StructField) bool {
	for other := range t.Fields() {
		if other.Name != f.Name && !omitted(other) {
			return true
		}
	}
	return false
}

func embeddedEncoder(at string, f reflect.StructField) error {
	return fmt.Errorf("%s embeds %s, so JSON would leave out fields; give that field a name", at, f.Type)
}

// checkMapValue rejects a value of a map that only a method with a pointer receiver can save.
func checkMapValue(t reflect.Type, at string) error {
	switch {
	case jsonmethods.EncodesOnlyByPointer(t) && unsavedWithin(t, map[reflect.Type]bool{}) != "":
		return fmt.Errorf("%s has a %s in a map, where JSON cannot call its methods; use a pointer", at, t)
	case jsonmethods.Encodes(t):
	case t.Kind() == reflect.Array:
		return checkMapValue(t.Elem(), at)
	case t.Kind() == reflect.Struct:
		for f := range t.Fields() {
			if omitted(f) {
				continue
			}
			if err := checkMapValue(f.Type, at+"."+f.Name); err != nil {
				return err
			}
		}
	}
	return nil
}
