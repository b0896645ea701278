package config

import "reflect"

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

// ParamKey returns the key of the parameter of the strategy into that name spells, if there is one.
func ParamKey(into any, name string) (key string, found bool) {
	f, found := fieldsOf(reflect.TypeOf(into).Elem()).findParam(name)
	return f.key, found
}
