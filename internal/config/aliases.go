package config

import (
	"fmt"

	"github.com/goccy/go-yaml/ast"
)

// maxAliasBytes bounds the text that all aliases of a document stand for. Without a bound, a few
// lines of nested aliases expand to gigabytes.
const maxAliasBytes = MaxBytes

// aliasResolver replaces anchors, aliases and merge keys with the nodes they stand for.
type aliasResolver struct {
	d       *decoder
	anchors map[string]anchored
	size    int // approximate bytes visited so far, with aliases expanded
	aliased int // the part of size that came from aliases
}

type anchored struct {
	node ast.Node
	size int
}

// resolve rewrites n in place and returns its replacement. An anchor is defined only after its value
// has been resolved, so the result has no cycles.
func (r *aliasResolver) resolve(n ast.Node) ast.Node {
	if n == nil || r.aliased > maxAliasBytes {
		return n
	}
	r.size += len(n.GetToken().Value) + len(", ")
	switch x := n.(type) {
	case *ast.AnchorNode:
		name, before := x.Name.GetToken().Value, r.size
		delete(r.anchors, name)
		value := r.resolve(x.Value)
		r.anchors[name] = anchored{value, r.size - before}
		return value
	case *ast.AliasNode:
		return r.alias(x)
	case *ast.SequenceNode:
		for i, item := range x.Values {
			x.Values[i] = r.resolve(item)
		}
	case *ast.MappingNode, *ast.MappingValueNode:
		return r.mapping(mappingOf(n))
	}
	return n
}

func (r *aliasResolver) alias(n *ast.AliasNode) ast.Node {
	name := n.Value.GetToken().Value
	target, ok := r.anchors[name]
	if !ok {
		r.d.add(positionOf(n), "", fmt.Sprintf("alias *%s refers to no earlier anchor", name),
			fmt.Sprintf("if it is text, write %q", "*"+name))
		return n
	}
	r.size += target.size
	if r.aliased += target.size; r.aliased > maxAliasBytes {
		r.d.add(positionOf(n), "", fmt.Sprintf("YAML aliases expand to more than %d bytes", maxAliasBytes), "")
	}
	return target.node
}

// mapping applies the merge key of m. Its own keys override merged ones, and an earlier source
// overrides a later one.
func (r *aliasResolver) mapping(m *ast.MappingNode) ast.Node {
	var own []*ast.MappingValueNode
	var sources []ast.Node
	for _, pair := range m.Values {
		key, at := keyOf(pair)
		r.size += len(key)
		pair.Value = r.resolve(pair.Value)
		switch list, isList := pair.Value.(*ast.SequenceNode); {
		case pair.Key.Type() != ast.MergeKeyType:
			own = append(own, pair)
		case sources != nil:
			r.d.add(at, "", "YAML merge key << is repeated", "write <<: [*first, *second]")
		case isList:
			sources = list.Values
		default:
			sources = []ast.Node{pair.Value}
		}
	}
	m.Values = own
	if len(sources) > 0 && len(r.d.errs) == 0 {
		r.merge(m, sources)
	}
	return m
}

func (r *aliasResolver) merge(m *ast.MappingNode, sources []ast.Node) {
	sources = append([]ast.Node{m}, sources...)
	firstSource := map[string]int{}
	var merged []*ast.MappingValueNode
	for i, source := range sources {
		from := mappingOf(source)
		if from == nil {
			r.d.invalidValue(source, "<<", "a mapping or a list of mappings", "")
			return
		}
		for _, pair := range from.Values {
			// A key repeated within one source is kept, so that the decoder reports it.
			key, _ := keyOf(pair)
			if first, seen := firstSource[key]; !seen || first == i {
				firstSource[key] = i
				merged = append(merged, pair)
			}
		}
	}
	m.Values = merged
}
