package scenario

import (
	_ "embed"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

//go:embed node.yaml
var baseNodeFile []byte

// NodeFile returns node.yaml of this directory with overrides applied in order. An override is
// PATH=YAML, such as `risk.limits[3].max_order_qty="5"`. An index one past the end of a list
// appends, and an empty value deletes.
func NodeFile(t testing.TB, overrides ...string) []byte {
	t.Helper()
	return Override(t, baseNodeFile, overrides...)
}

// Override returns a YAML document with overrides as for NodeFile.
func Override(t testing.TB, text []byte, overrides ...string) []byte {
	t.Helper()
	var doc any
	if err := yaml.Unmarshal(text, &doc); err != nil {
		t.Fatal(err)
	}
	for _, o := range overrides {
		path, text, _ := strings.Cut(o, "=")
		var value any
		err := yaml.Unmarshal([]byte(text), &value)
		if err == nil {
			doc, err = set(doc, strings.FieldsFunc(path, func(r rune) bool { return strings.ContainsRune(".[]", r) }), value)
		}
		if err != nil {
			t.Fatalf("override %q: %v", o, err)
		}
	}
	out, err := yaml.Marshal(doc)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// set returns doc with value at path. A nil value deletes.
func set(doc any, path []string, value any) (_ any, err error) {
	if len(path) == 0 {
		return value, nil
	}
	key := path[0]
	switch doc := doc.(type) {
	case nil:
		return set(map[string]any{}, path, value)
	case map[string]any:
		if doc[key], err = set(doc[key], path[1:], value); doc[key] == nil {
			delete(doc, key)
		}
		return doc, err
	case []any:
		n, err := strconv.Atoi(key)
		if err != nil || n < 0 || n > len(doc) {
			return nil, fmt.Errorf("index is %q, want 0 to %d", key, len(doc))
		}
		doc = append(doc, nil)
		doc[n], err = set(doc[n], path[1:], value)
		return slices.DeleteFunc(doc, func(v any) bool { return v == nil }), err
	}
	return nil, fmt.Errorf("scalar %v has no key %q", doc, key)
}
