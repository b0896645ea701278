package config

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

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
