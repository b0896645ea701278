package outside

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/failshut/failshut/internal/util/jsonmethods"
)

// Decode returns the payload of m as a value of type t. If that has a method Validate() error, it
// must return nil. Errors match ErrPayload.
func Decode(t reflect.Type, m Message) (value any, err error) {
	defer func() {
		if p := recover(); p != nil { // in a method of the strategy's type
			err = fmt.Errorf("panic: %v", p)
		}
		if err != nil {
			value, err = nil, fmt.Errorf("%w for topic %s: %.500s", ErrPayload, m.Topic, err.Error())
		}
	}()
	v := reflect.New(t).Elem()
	target := allocate(v)
	switch m.Encoding {
	case JSON:
		err = decodeJSON(target, m.Payload)
	case Proto:
		err = decodeProto(target, m)
	case Row:
		err = decodeRow(target, m.Payload)
	default:
		err = fmt.Errorf("unknown encoding %d", m.Encoding)
	}
	if checked, ok := reflect.TypeAssert[interface{ Validate() error }](target.Addr()); ok && err == nil {
		err = checked.Validate()
	}
	return v.Interface(), err
}

// allocate returns v, or a new value that v then points to.
func allocate(v reflect.Value) reflect.Value {
	if v.Kind() != reflect.Pointer {
		return v
	}
	v.Set(reflect.New(v.Type().Elem()))
	return v.Elem()
}

func protoName(t reflect.Type) (string, bool) {
	m, ok := reflect.TypeAssert[proto.Message](reflect.Zero(t))
	if !ok {
		return "", false
	}
	return string(proto.MessageName(m)), true
}

func decodeProto(v reflect.Value, m Message) error {
	switch name, ok := protoName(v.Addr().Type()); {
	case !ok:
		return errors.New("found a protobuf message, want JSON")
	case m.Type != "" && m.Type != name:
		return fmt.Errorf("found a %s, want a %s", m.Type, name)
	}
	return proto.Unmarshal(m.Payload, v.Addr().Interface().(proto.Message))
}

func decodeJSON(v reflect.Value, data []byte) error {
	if !utf8.Valid(data) {
		return errors.New("the text is not UTF-8")
	}
	into, text := v.Addr().Interface(), bytes.TrimSpace(data)
	quoted := json.Valid(text) && text[0] == '"'
	parser, parses := into.(encoding.TextUnmarshaler)
	message, isProto := into.(proto.Message)
	switch {
	case parses && !quoted && !bytes.HasPrefix(text, []byte("{")):
		return parser.UnmarshalText(text)
	case v.Kind() == reflect.String && !parses && !quoted:
		v.SetString(string(data))
		return nil
	case len(text) == 0 || string(text) == "null":
		if v.Type().Size() == 0 || isProto && message.ProtoReflect().Descriptor().Fields().Len() == 0 {
			return nil
		}
		return fmt.Errorf("the message has no data, want %s", describe(v.Type()))
	case isProto:
		return protojson.Unmarshal(data, message)
	}
	if depthOf(text) > maxDepth {
		return fmt.Errorf("the data is nested more than %d levels deep", maxDepth)
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(data, new(json.RawMessage))); ok {
		return fmt.Errorf("not JSON at byte %d: %w; want %s", syntax.Offset, syntax, describe(v.Type()))
	}
	if err := strictly(bytes.NewReader(data), into); err != nil {
		return explain(v.Type(), text, err)
	}
	path, err := mismatchIn(v.Type(), text)
	if path != "" {
		return fmt.Errorf("at %s: %w", strings.TrimPrefix(path, "."), err)
	}
	return err
}

var errMissing = errors.New("the value is missing or null; an optional field is a pointer or has the tag omitempty")

// mismatchIn finds the first required value that data lacks, or array that has the wrong length.
// encoding/json would leave zeros, and a strategy would take those for prices or targets.
func mismatchIn(t reflect.Type, data []byte) (path string, err error) {
	switch k := t.Kind(); {
	case data == nil || string(data) == "null":
		if k != reflect.Pointer && k != reflect.Slice && k != reflect.Map && k != reflect.Interface {
			return "", errMissing
		}
	case k == reflect.Pointer:
		return mismatchIn(t.Elem(), data)
	case jsonmethods.Decodes(t):
	case k == reflect.Struct:
		members := membersOf(data)
		for _, f := range fieldsOf(t) {
			var value []byte
			if at := slices.IndexFunc(members, func(m member) bool { return strings.EqualFold(m.name[1:], f.name) }); at >= 0 {
				value = members[at].value
			}
			path, err := mismatchIn(t.FieldByIndex(f.index).Type, value)
			if omitted := f.optional && path == "" && errors.Is(err, errMissing); err != nil && !omitted {
				return "." + f.name + path, err
			}
		}
	case k == reflect.Slice, k == reflect.Array, k == reflect.Map:
		members := membersOf(data)
		if k == reflect.Array && len(members) != t.Len() {
			return "", fmt.Errorf("found %d elements, want %d", len(members), t.Len())
		}
		for _, m := range members {
			if path, err := mismatchIn(t.Elem(), m.value); err != nil {
				return m.name + path, err
			}
		}
	}
	return "", nil
}

// maxDepth bounds the work of explain and mismatchIn, which parse a value once for each level above
// it.
const maxDepth = 32

func depthOf(data []byte) (deepest int) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	for depth := 0; ; deepest = max(deepest, depth) {
		switch token, err := d.Token(); {
		case err != nil:
			return deepest
		case token == json.Delim('{'), token == json.Delim('['):
			depth++
		case token == json.Delim('}'), token == json.Delim(']'):
			depth--
		}
	}
}

func strictly(r io.Reader, into any) error {
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	return d.Decode(into)
}

// explain adds the place to err, which encoding/json omits for unknown fields and for types with
// their own decoder. It descends into the first member that fails on its own.
func explain(t reflect.Type, data []byte, err error) error {
	var path, before, after string
	try := func(text ...string) error {
		return strictly(strings.NewReader(before+strings.Join(text, "")+after), reflect.New(t).Interface())
	}
	for len(before) < 1024 { // every try repeats it
		members := membersOf(data)
		if len(members) == 0 || try(string(data[0]), members[0].end) != nil { // the value itself has the wrong type
			break
		}
		at := slices.IndexFunc(members, func(m member) bool { return try(m.start, string(m.value), m.end) != nil })
		if at < 0 {
			break
		}
		m := members[at]
		path, before, after, data = path+m.name, before+m.start, m.end+after, m.value
		err = try(string(data))
	}
	cause := strings.TrimPrefix(err.Error(), "json: ")
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		cause = fmt.Sprintf("found %.60s, want %s", data, describe(wrong.Type))
	}
	if strings.HasPrefix(cause, "unknown field") && strings.Count(path, ".") == 1 && path[0] == '.' && !strings.Contains(path, "[") {
		return fmt.Errorf("%s; want %s", cause, describe(t))
	}
	if (data[0] == '-' || data[0]-'0' <= 9) && try(`"`, string(data), `"`) == nil {
		cause = fmt.Sprintf(`found %s, want it in quotes: "%[1]s"`, data)
	}
	if path == "" {
		return errors.New(cause)
	}
	return fmt.Errorf("at %s: %s", strings.TrimPrefix(path, "."), cause)
}

// member is a value in an object or an array. start and end make it the only one there.
type member struct {
	name, start, end string
	value            json.RawMessage
}

func membersOf(data []byte) (out []member) {
	var fields map[string]json.RawMessage
	var elements []json.RawMessage
	if json.Unmarshal(data, &fields) == nil {
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			quoted, _ := json.Marshal(key) // a string
			out = append(out, member{"." + key, "{" + string(quoted) + ":", "}", fields[key]})
		}
	} else if json.Unmarshal(data, &elements) == nil {
		for n, e := range elements {
			out = append(out, member{fmt.Sprintf("[%d]", n), "[", "]", e})
		}
	}
	return out
}

// describe names the JSON form of t.
func describe(t reflect.Type) string {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch zero := reflect.Zero(t); {
	case jsonmethods.DecodesText(t), t.Kind() == reflect.String:
		return "a string"
	case t.Kind() == reflect.Bool:
		return "true or false"
	case zero.CanFloat():
		return "a number"
	case zero.CanInt(), zero.CanUint():
		return "an integer (" + t.Kind().String() + ")"
	case t.Kind() == reflect.Slice, t.Kind() == reflect.Array:
		return "an array"
	case t.Kind() == reflect.Map:
		return "an object"
	case t.Kind() != reflect.Struct:
		return "a JSON value"
	}
	var names []string
	for _, f := range fieldsOf(t) {
		names = append(names, f.name)
	}
	if names == nil {
		return "no data"
	}
	return "an object with the fields " + strings.Join(names, ", ")
}

// field is a field of a struct that a message can set.
type field struct {
	name     string
	index    []int
	optional bool
}

func fieldsOf(t reflect.Type) (out []field) {
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if !f.IsExported() || name == "-" || f.Anonymous && name == "" && f.Type.Kind() == reflect.Struct && !jsonmethods.DecodesText(f.Type) {
			continue
		}
		if top := t.Field(f.Index[0]); len(f.Index) > 1 && (top.Tag.Get("json") != "" || top.Type.Kind() == reflect.Pointer) {
			continue // of an embedded struct that has a name of its own, or is optional
		}
		out = append(out, field{cmp.Or(name, f.Name), f.Index, strings.Contains(options, "omit") || f.Type.Kind() == reflect.Pointer})
	}
	return out
}

// CheckType returns an error if no message could set a value of type t.
func CheckType(t reflect.Type) error {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	_, isProto := protoName(reflect.PointerTo(t))
	switch k := t.Kind(); {
	case isProto, jsonmethods.Decodes(t):
	case k == reflect.Func, k == reflect.Chan, k == reflect.Interface && t.NumMethod() > 0:
		return fmt.Errorf("%s cannot be decoded from JSON", t)
	case k == reflect.Struct && t.NumField() > 0 && len(fieldsOf(t)) == 0:
		return fmt.Errorf("%s has no exported fields", t)
	}
	return nil
}

// Encode returns the reply with the value v to a message that had the given encoding. Errors match
// ErrReply.
func Encode(v any, asked Encoding) (r Reply, err error) {
	defer func() {
		if p := recover(); p != nil { // in a method of the strategy's type
			r, err = Reply{}, fmt.Errorf("%w: panic: %.500s", ErrReply, fmt.Sprint(p))
		}
	}()
	switch m, isProto := v.(proto.Message); {
	case isProto && asked == Proto:
		r.Encoding, r.Type = Proto, string(proto.MessageName(m))
		r.Payload, err = proto.MarshalOptions{Deterministic: true}.Marshal(m)
	case isProto:
		if r.Payload, err = protojson.Marshal(m); err == nil {
			r.Payload, err = json.Marshal(json.RawMessage(r.Payload)) // protojson varies its white space
		}
	default:
		r.Payload, err = json.Marshal(v)
	}
	switch {
	case err != nil:
		return Reply{}, fmt.Errorf("%w: %w", ErrReply, err)
	case len(r.Payload) > MaxPayload:
		return Reply{}, fmt.Errorf("%w: it has %d bytes, want at most %d", ErrReply, len(r.Payload), MaxPayload)
	}
	return r, nil
}
