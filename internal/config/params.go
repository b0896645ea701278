package config

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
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

// ParamEntry is one key of a strategy's parameters. Value is YAML on one line.
type ParamEntry struct{ Key, Value string }

// ParamEntries returns the top-level entries of r, and false if r is set but is not a mapping.
func ParamEntries(r Raw) (entries []ParamEntry, ok bool) {
	m := mappingOf(r.node)
	if m == nil {
		return nil, !r.Set()
	}
	for _, pair := range m.Values {
		key, _ := keyOf(pair)
		entries = append(entries, ParamEntry{key, flowText(pair.Value)})
	}
	return entries, true
}

// entry returns the value of a top-level key of r, in any spelling that the decoder accepts.
func (r Raw) entry(key string) (value string, found bool) {
	entries, _ := ParamEntries(r)
	for _, e := range entries {
		if strings.EqualFold(wordSeparators.Replace(e.Key), wordSeparators.Replace(key)) && e.Value != "null" {
			return e.Value, true
		}
	}
	return "", false
}

// ParamKey returns the key of the parameter of the strategy into that name spells, if there is one.
func ParamKey(into any, name string) (key string, found bool) {
	f, found := fieldsOf(reflect.TypeOf(into).Elem()).findParam(name)
	return f.key, found
}

// MergeParams combines layers of strategy parameters into one line of YAML for ReadParams. A key
// replaces the same key of earlier layers, in any spelling that the strategy into accepts.
func MergeParams(into any, layers ...Raw) string {
	type entry struct{ field, text string }
	fields := fieldsOf(reflect.TypeOf(into).Elem())
	var entries []entry
	for _, layer := range layers {
		m := mappingOf(layer.node)
		if m == nil {
			continue
		}
		var added []entry
		for _, pair := range m.Values {
			key, _ := keyOf(pair)
			if f, known := fields.findParam(key); known {
				key = f.key
			}
			entries = slices.DeleteFunc(entries, func(e entry) bool { return e.field == key })
			added = append(added, entry{key, flowText(pair.Key) + ": " + flowText(pair.Value)})
		}
		entries = append(entries, added...) // a key repeated within a layer remains an error
	}
	texts := make([]string, len(entries))
	for n, e := range entries {
		texts[n] = e.text
	}
	return "{" + strings.Join(texts, ", ") + "}"
}

// flowText writes a node whose aliases are resolved in flow style. Numbers keep their exact text.
func flowText(n ast.Node) string {
	var parts []string
	if m := mappingOf(n); m != nil {
		for _, pair := range m.Values {
			parts = append(parts, flowText(pair.Key)+": "+flowText(pair.Value))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	switch x := n.(type) {
	case nil, *ast.NullNode:
		return "null"
	case *ast.SequenceNode:
		for _, item := range x.Values {
			parts = append(parts, flowText(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case *ast.LiteralNode:
		return strconv.Quote(x.Value.Value)
	case *ast.StringNode:
		if x.Token.Type != token.StringType || strings.ContainsAny(x.Value, ",[]{}:#?\"'\n") {
			return strconv.Quote(x.Value)
		}
	}
	return n.GetToken().Value
}
