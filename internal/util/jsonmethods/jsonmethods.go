// Package jsonmethods reports whether encoding/json calls a type's own methods instead of using its
// fields or elements. Each function considers the methods of both t and a pointer to t.
package jsonmethods

import (
	"encoding"
	"encoding/json/v2"
	"reflect"
)

// Encodes reports whether t has MarshalJSONTo, MarshalJSON, AppendText or MarshalText.
func Encodes(t reflect.Type) bool {
	return has[json.MarshalerTo](t) || has[json.Marshaler](t) || EncodesText(t)
}

// Decodes reports whether t has UnmarshalJSONFrom, UnmarshalJSON or UnmarshalText.
func Decodes(t reflect.Type) bool {
	return has[json.UnmarshalerFrom](t) || has[json.Unmarshaler](t) || DecodesText(t)
}

// EncodesText reports whether t has AppendText or MarshalText. Only these encode the key of a map.
func EncodesText(t reflect.Type) bool {
	return has[encoding.TextAppender](t) || has[encoding.TextMarshaler](t)
}

// DecodesText reports whether t has UnmarshalText.
func DecodesText(t reflect.Type) bool { return has[encoding.TextUnmarshaler](t) }

// EncodesOnlyByPointer reports whether t encodes itself, but only with a pointer receiver.
// encoding/json does not call such a method on the value of a map, which has no address.
func EncodesOnlyByPointer(t reflect.Type) bool {
	switch reflect.Zero(t).Interface().(type) {
	case json.MarshalerTo, json.Marshaler, encoding.TextAppender, encoding.TextMarshaler:
		return false
	default:
		return Encodes(t)
	}
}

func has[Method any](t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[Method]())
}
