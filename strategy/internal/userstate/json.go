package userstate

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/util/jsonmethods"
)

// DecodeWhole decodes one JSON value into v. It fails if data has a field that v lacks, or lacks one
// that v would write.
func DecodeWhole(data []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return err
	}
	// The decoder does not report missing fields, so encode v again and compare the two.
	again, err := json.Marshal(v)
	if err != nil {
		return err
	}
	var given, written any
	if err := errors.Join(json.Unmarshal(data, &given), json.Unmarshal(again, &written)); err != nil {
		return err
	}
	if path, missing := missingValue(given, written); missing {
		return fmt.Errorf("value%s is missing or null", path)
	}
	return nil
}

// missingValue returns the path of the first value of written that given lacks.
func missingValue(given, written any) (path string, missing bool) {
	if given == nil {
		return "", written != nil
	}
	switch written := written.(type) {
	case map[string]any:
		fields, _ := given.(map[string]any)
		for _, key := range slices.Sorted(maps.Keys(written)) {
			if path, missing := missingValue(fields[key], written[key]); missing {
				return "." + key + path, true
			}
		}
	case []any:
		elements, _ := given.([]any)
		elements = append(elements, make([]any, max(0, len(written)-len(elements)))...)
		for i, element := range written {
			if path, missing := missingValue(elements[i], element); missing {
				return fmt.Sprintf("[%d]%s", i, path), true
			}
		}
	}
	return "", false
}

// unsavedField returns the name of a field within t that encoding/json would skip, or "".
func unsavedField(t reflect.Type, seen map[reflect.Type]bool) string {
	if seen[t] || jsonmethods.Encodes(t) {
		return ""
	}
	return unsavedWithin(t, seen)
}

// unsavedWithin is unsavedField for a t whose own methods are not called.
func unsavedWithin(t reflect.Type, seen map[reflect.Type]bool) string {
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return unsavedField(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if omitted(f) {
				continue
			}
			if hidden(f) {
				return f.Name
			}
			if inner := unsavedField(f.Type, seen); inner != "" {
				return f.Name + "." + inner
			}
		}
	default:
	}
	return ""
}

// isObjectKey reports whether JSON restores every map key of type t. encoding/json accepts an empty
// map with any key type, and fails only on a key that it cannot write.
func isObjectKey(t reflect.Type) bool {
	zero := reflect.Zero(t)
	if t.Kind() == reflect.String || zero.CanInt() || zero.CanUint() {
		return true
	}
	return jsonmethods.EncodesText(t) && jsonmethods.DecodesText(t)
}

// omitted reports whether the author has excluded f from JSON.
func omitted(f reflect.StructField) bool { return f.Tag.Get("json") == "-" || f.Name == "_" }

// embedded reports whether f is embedded in Go, or by the option "embed" of its JSON tag.
func embedded(f reflect.StructField) bool {
	tag := strings.Split(f.Tag.Get("json"), ",")
	return f.Anonymous || tag[0] == "" && slices.Contains(tag[1:], "embed")
}

// hidden reports whether encoding/json cannot access f.
func hidden(f reflect.StructField) bool {
	return !f.IsExported() && (!f.Anonymous || f.Type.Kind() != reflect.Struct)
}
