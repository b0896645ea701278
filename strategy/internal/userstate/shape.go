package userstate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/util/jsonmethods"
	"github.com/failshut/failshut/internal/util/stateshape"
)

// This file derives the version of a state from its type. describeType writes the type as text,
// such as "{Count int;Prices []int64}", and versionOf hashes that. ShapeOf also lists the fields by
// path, such as "State.Count". A field with the JSON option omitzero can be optional: package
// stateshape compares versions without such fields, so that adding one keeps the stored state.

// fieldFilter reports whether a description includes the field with a path.
type fieldFilter func(path string, f reflect.StructField) bool

func everyField(string, reflect.StructField) bool { return true }

// IsSaved reports whether t is an instance of Saved, and not a struct that embeds one.
func (in *inspector) IsSaved(t reflect.Type) bool {
	return t.PkgPath() == in.apiPath && strings.HasPrefix(t.Name(), "Saved[")
}

// describeType returns the text that StateVersion hashes, or why JSON would not restore a t. Changing the
// text discards the stored state of every strategy. at is t's path, and outer the types around it.
func (in *inspector) describeType(t reflect.Type, at string, outer []reflect.Type, include fieldFilter) (string, error) {
	// A recursive type refers to the enclosing type by its depth.
	if n := slices.Index(outer, t); n >= 0 {
		return fmt.Sprint("^", n), nil
	}
	outer = append(outer, t)
	if !jsonmethods.Encodes(t) {
		return in.describeStructure(t, at, outer, include)
	}
	if err := checkEncoder(t, at); err != nil {
		return "", err
	}
	if per := in.asPer(reflect.New(t).Interface()); per != nil {
		text, err := in.describeType(per.Element(), at, outer, include)
		return "per " + text, err
	}
	if !hasMarshalMethod(t) {
		// The name is used only if the structure has no description. The trial has its own filter,
		// because include may collect fields.
		if _, err := in.describeStructure(t, at, outer, everyField); err == nil {
			return in.describeStructure(t, at, outer, include)
		}
	}
	return storedName(t), nil
}

// describeStructure describes t by its kind and its parts. outer ends with t.
func (in *inspector) describeStructure(t reflect.Type, at string, outer []reflect.Type, include fieldFilter) (string, error) {
	wrap := func(prefix string, element reflect.Type) (string, error) {
		text, err := in.describeType(element, at, outer, include)
		return prefix + text, err
	}
	switch t.Kind() {
	case reflect.Pointer:
		return wrap("*", t.Elem())
	case reflect.Slice:
		return wrap("[]", t.Elem())
	case reflect.Array:
		return wrap(fmt.Sprintf("[%d]", t.Len()), t.Elem())
	case reflect.Map:
		key, err := in.describeType(t.Key(), at, outer, include)
		if err != nil || !isObjectKey(t.Key()) {
			return "", fmt.Errorf("%s has keys of type %s, which JSON cannot store; use strings or integers", at, t.Key())
		}
		if err := checkMapValue(t.Elem(), at); err != nil {
			return "", err
		}
		return wrap("map["+key+"]", t.Elem())
	case reflect.Struct:
		return in.describeFields(t, at, outer, include)
	case reflect.Interface, reflect.Func, reflect.Chan, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return "", fmt.Errorf("%s has type %s, which JSON cannot restore; change the type, or tag the field `json:\"-\"`", at, t)
	default:
		return t.Kind().String(), nil
	}
}

// storedName returns the name of t in the text that StateVersion hashes.
func storedName(t reflect.Type) string {
	if t == reflect.TypeFor[json.RawMessage]() {
		return "RawMessage" // an alias of jsontext.Value, but stored versions contain this name
	}
	name, _, _ := strings.Cut(t.Name(), "[") // type arguments contain import paths
	return name
}

func (in *inspector) describeFields(t reflect.Type, at string, outer []reflect.Type, include fieldFilter) (string, error) {
	var fields []string
	for f := range t.Fields() {
		switch {
		case omitted(f), in.addedByRelease(t, f), !include(at+"."+f.Name, f):
			continue
		case hidden(f):
			return "", fmt.Errorf("%s.%s is unexported and would be lost; export it, or tag it `json:\"-\"`", at, f.Name)
		case embedded(f) && hasMarshalMethod(f.Type):
			return "", embeddedEncoder(at, f)
		case embedded(f) && jsonmethods.Encodes(f.Type) && unsavedWithin(f.Type, map[reflect.Type]bool{}) != "":
			// JSON inlines its fields if t does not inherit its methods.
			return "", embeddedEncoder(at, f)
		}
		text, err := in.describeType(f.Type, at+"."+f.Name, outer, include)
		if err != nil {
			return "", err
		}
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		fields = append(fields, cmp.Or(name, f.Name)+" "+text)
	}
	slices.Sort(fields)
	return "{" + strings.Join(fields, ";") + "}", nil
}

// addedByRelease reports whether f is a field that a type of package strategy has gained since a
// release. Such a field is optional in JSON, and must not change the version of a state that
// contains the type.
func (in *inspector) addedByRelease(t reflect.Type, f reflect.StructField) bool {
	return t.PkgPath() == in.apiPath && f.Tag.Get("shape") == "-"
}

// Shape is what reflection finds in a type of state.
type Shape struct {
	stateshape.Shape
	Version int
	Err     error  // why Saved rejects the type
	Unsaved string // see unsavedField
}

// ShapeOf describes a type of state. It is safe for concurrent use.
func (in *inspector) ShapeOf(t reflect.Type) *Shape {
	if s, ok := in.shapes.Load(t); ok {
		return s.(*Shape)
	}
	s := &Shape{Unsaved: unsavedField(t, map[reflect.Type]bool{})}
	keys := map[string]string{}  // the JSON path of each field; an embedded struct adds nothing
	uses := map[string]int{}     // the number of fields with each JSON path
	names := map[string]string{} // of the optional fields, in JSON
	// This filter includes every field, and serves only to collect them.
	s.Version, s.Err = in.versionOf(t, func(path string, f reflect.StructField) bool {
		s.Fields = append(s.Fields, path)
		tag := strings.Split(f.Tag.Get("json"), ",")
		keys[path] = keys[strings.TrimSuffix(path, "."+f.Name)]
		if !embedded(f) || tag[0] != "" {
			keys[path] += "." + cmp.Or(tag[0], f.Name)
			uses[keys[path]]++
		}
		if !embedded(f) && slices.Contains(tag[1:], "omitzero") && omitsZero(f.Type) {
			s.Optional = append(s.Optional, path)
			names[path] = cmp.Or(tag[0], f.Name)
		}
		return true
	})
	// Of the fields with one JSON name, at most one is restored, so adding another loses a value.
	s.Optional = slices.DeleteFunc(s.Optional, func(path string) bool { return uses[keys[path]] > 1 })
	s.VersionWithout = func(fields []string) int {
		version, _ := in.versionOf(t, func(path string, _ reflect.StructField) bool { return !slices.Contains(fields, path) })
		return version
	}
	// The marks are stored with the state, so that an earlier version can tell whether it may read
	// it.
	s.Marks = stateshape.MarksOf(&s.Shape, names)
	first, _ := in.shapes.LoadOrStore(t, s)
	return first.(*Shape)
}

// omitsZero reports whether omitzero leaves out the zero value of t. An IsZero method can prevent
// that, and Restore then requires the field.
func omitsZero(t reflect.Type) bool {
	zero, decides := reflect.TypeAssert[interface{ IsZero() bool }](reflect.New(t))
	return !decides || zero.IsZero()
}

func (in *inspector) versionOf(t reflect.Type, include fieldFilter) (int, error) {
	text, err := in.describeType(t, "State", nil, include)
	return int(crc32.ChecksumIEEE([]byte(text)) >> 1), err
}
