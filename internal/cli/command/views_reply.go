package command

import (
	"encoding/json"
	"iter"
	"reflect"
	"slices"
	"strings"
)

// sent is a response as the node sent it, indexed by the addresses of the decoded fields.
//
// A view reads the decoded response, but prints what was sent: a field that an older node lacks
// must not appear as 0 or false, and the fields of a newer node must appear. So a view edits what
// was sent, and names each part by a pointer, which the compiler checks. The methods panic if a
// pointer is not into the decoded response, such as one into a loop's copy of an element.
type sent map[any]part

// part is a field or a list element.
type part struct {
	key   string
	value *any // points to nil if the node did not send it
}

// hidden replaces a value that is not to be printed.
type hidden struct{}

// decode decodes a response into the value to which into points.
func decode(body []byte, into any) (sent, error) {
	if err := json.Unmarshal(body, into); err != nil {
		return nil, err
	}
	tree, err := parseOrdered(body)
	s := sent{}
	s.index(reflect.ValueOf(into).Elem(), part{value: &tree})
	return s, err
}

func (s sent) index(v reflect.Value, p part) {
	s[v.Addr().Interface()] = p
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			s.index(v.Elem(), p)
		}
	case reflect.Slice:
		list, _ := (*p.value).([]any)
		if len(list) != v.Len() { // the decoder also accepts repeated keys, and those in another case
			list = make([]any, v.Len())
		}
		for i := range list {
			s.index(v.Index(i), part{value: &list[i]})
		}
	case reflect.Struct:
		object, _ := (*p.value).([]member)
		for f, value := range v.Fields() {
			key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			switch i := slices.IndexFunc(object, func(m member) bool { return m.key == key }); {
			case !f.IsExported():
			case f.Anonymous:
				s.index(value, p)
			case i < 0:
				s.index(value, part{key, new(any)})
			default:
				s.index(value, part{key, &object[i].value})
			}
		}
	default:
	}
}

// value returns a part without what is hidden in it, or nil.
func (s sent) value(p any) any { return visible(*s[p].value) }

func visible(v any) any {
	switch v := v.(type) {
	case hidden:
		return nil
	case []member:
		var object []member
		for _, m := range v {
			if m.value != (hidden{}) {
				object = append(object, member{m.key, visible(m.value)})
			}
		}
		return object
	case []any:
		var list []any
		for _, item := range v {
			if item != (hidden{}) {
				list = append(list, visible(item))
			}
		}
		return list
	}
	return v
}

// object returns the fields of an object that are not hidden.
func (s sent) object(p any) []member {
	object, _ := s.value(p).([]member)
	return object
}

// pick returns an object of the given fields.
func (s sent) pick(fields ...any) (object []member) {
	for _, p := range fields {
		object = append(object, member{s[p].key, s.value(p)})
	}
	return object
}

// set replaces a part, if the node sent it.
func (s sent) set(p, value any) {
	if at := s[p].value; *at != nil {
		*at = value
	}
}

func (s sent) hide(parts ...any) {
	for _, p := range parts {
		s.set(p, hidden{})
	}
}

// each yields the address of each element.
func each[T any](list []T) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for i := range list {
			if !yield(&list[i]) {
				return
			}
		}
	}
}

// view rearranges a result for table output. It fails if it cannot decode the result.
type view func(body []byte) ([]member, error)

// viewOf returns the view of a response of type T.
func viewOf[T any](arrange func(sent, *T) []member) view {
	return func(body []byte) ([]member, error) {
		v := new(T)
		s, err := decode(body, v)
		if err != nil {
			return nil, err
		}
		return arrange(s, v), nil
	}
}

// render returns the text of a view, and false if it cannot decode the body.
func (v view) render(body []byte) (any, bool) {
	var text strings.Builder
	object, err := v(body)
	ok := err == nil && drawTable(&text, object) == nil
	return Preformatted(text.String()), ok
}

// listOf returns texts as a parsed list.
func listOf(texts []string) (list []any) {
	for _, text := range texts {
		list = append(list, text)
	}
	return list
}
