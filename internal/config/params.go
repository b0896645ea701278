package config

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// Param is the effective value of a strategy parameter. Name is its YAML key, or PARENT.NAME if
// nested. Text is the value in YAML syntax, without quotes.
type Param struct {
	Name, Text string
	Set        bool // false if the value is the default
}

// ParamsInForce lists the effective parameters in field order. The argument into points to the
// decoded parameters, and r is the YAML they were decoded from.
func ParamsInForce(r Raw, into any) []Param {
	return appendParams(nil, reflect.ValueOf(into).Elem(), r.node, "")
}

func appendParams(out []Param, v reflect.Value, n ast.Node, path string) []Param {
	fields, given := fieldsOf(v.Type()), map[string]ast.Node{}
	if m := mappingOf(n); m != nil {
		for _, pair := range m.Values {
			key, _ := keyOf(pair)
			if f, ok := fields.findParam(key); ok {
				given[f.key] = pair.Value
			}
		}
	}
	for _, f := range fields {
		node, set := given[f.key]
		value, name := v.FieldByIndex(f.index), join(path, f.key)
		if value.Kind() == reflect.Struct && !isScalar(value) {
			out = appendParams(out, value, node, name)
			continue
		}
		out = append(out, Param{Name: name, Text: textOf(value), Set: set})
	}
	return out
}

func isScalar(v reflect.Value) bool {
	_, ok := reflect.TypeAssert[fmt.Stringer](v)
	return ok
}

// textOf formats v as it would be written in a configuration file.
func textOf(v reflect.Value) string {
	if v.Kind() == reflect.Pointer && v.IsNil() {
		return ""
	}
	if s, ok := reflect.TypeAssert[fmt.Stringer](v); ok {
		return s.String()
	}
	switch v.Kind() {
	case reflect.Pointer:
		return textOf(v.Elem())
	case reflect.Slice:
		items := make([]string, v.Len())
		for i := range items {
			items[i] = textOf(v.Index(i))
		}
		return "[" + strings.Join(items, ", ") + "]"
	case reflect.Float32, reflect.Float64:
		return strconv.FormatFloat(v.Float(), 'g', -1, v.Type().Bits())
	default:
		return fmt.Sprint(v.Interface())
	}
}

// Raw holds a YAML mapping that is decoded later, once its Go type is known.
type Raw struct {
	node ast.Node
	path string
}

// Set reports whether the key was present.
func (r Raw) Set() bool { return r.node != nil }

func (r *Raw) decodeNode(d *decoder, n ast.Node, path string) {
	if mappingOf(n) == nil {
		d.add(positionOf(n), path, fmt.Sprintf("%s is %s, want a mapping", path, kindOf(n)), "")
		return
	}
	r.node, r.path = n, path
}
