package config

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/failshut/failshut/internal/textfile"
	"github.com/failshut/failshut/secret"
)

// MaxBytes is the maximum size of a configuration file.
const MaxBytes = 1 << 20

// decoder decodes one YAML document into a struct. It continues after an error, so that one run
// reports all errors. These struct tags control it:
//
//   - yaml: the key; the default is the field name in lower case
//   - opt: the key may be omitted, in which case the field keeps its current value (see also
//     fallbacks)
//   - one: the allowed values, as "a|b"
//   - min, above, max: bounds of a number, size or duration
//   - empty: the empty string is allowed
//   - lower: convert the text to lower case
//   - upper: convert all-lower-case text to upper case
//   - path: in an adapter's options, the text is a file name relative to the config file
//   - alias: a second spelling of a value, as "warning=warn"
//   - change: the Class of the key, or of all keys of a section
type decoder struct {
	lines     []string
	dir       string // base of the paths in an adapter's options; empty leaves them as written
	kind      Kind
	items     int // list items decoded so far
	errs      Mistakes
	warnings  Mistakes
	schema    schema
	positions map[string]position
	ports     map[string]string // of the addresses, by key
	inParams  bool              // decoding strategy parameters or adapter options, where every key is optional
	bare      bool              // the input needs no top-level "node" or "venue" key

	member string // ID of the selected cluster member; may be empty
	shared bool   // the file serves every member

	omitted    []omittedKey // waiting for fillOmitted
	fromPreset []string     // keys and sections whose omitted values the preset sets
}

type position struct{ line, column, width int }

// nodeDecoder is implemented by types that decode themselves from a YAML node.
type nodeDecoder interface {
	decodeNode(d *decoder, n ast.Node, path string)
}

// document parses src and returns its root mapping, or records an error and returns nil. Parsing
// stops at the first syntax error.
func (d *decoder) document(src []byte) *ast.MappingNode {
	if len(src) > MaxBytes {
		d.add(position{1, 1, 1}, "", fmt.Sprintf("the file is too long, want at most %d bytes", MaxBytes), "")
		return nil
	}
	text := Text(src)
	d.lines = strings.Split(text, "\n")
	for i, line := range d.lines {
		if len(line) > maxLineBytes {
			d.add(position{i + 1, maxLineBytes + 1, 1}, "", fmt.Sprintf("found a line of %d bytes, want at most %d", len(line), maxLineBytes), "")
			return nil
		}
		if strings.ContainsRune(line, 0) {
			d.add(position{i + 1, 1, 1}, "", "the file is not UTF-8", "save it as UTF-8")
			return nil
		}
		d.lines[i] = plainSpaces(strings.ToValidUTF8(line, string(utf8.RuneError)))
	}
	tokens, at, why := tokenize(strings.Join(d.lines, "\n"))
	if why != "" {
		d.add(at, "", why, "")
		return nil
	}
	for _, t := range tokens {
		if t.Type != token.CommentType && textfile.Undecodable(t.Value) {
			d.add(position{t.Position.Line, 1, 1}, "", "the file is not UTF-8", "save it as UTF-8")
			return nil
		}
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		d.syntax(err)
		return nil
	}
	var docs []ast.Node
	for _, doc := range file.Docs {
		if doc.Body != nil && doc.Body.Type() != ast.DirectiveType {
			docs = append(docs, doc.Body)
		}
	}
	switch {
	case len(docs) == 0:
		d.add(position{1, 1, 1}, "", d.orBare(`the file is empty, want a top-level key "node" or "venue"`, "the input is empty, want a mapping such as {key: value}"), "")
		return nil
	case len(docs) > 1:
		d.add(positionOf(docs[1]), "", fmt.Sprintf("found %d documents, want one", len(docs)), "")
		return nil
	}
	aliases := aliasResolver{d: d, anchors: map[string]anchored{}}
	root := mappingOf(aliases.resolve(docs[0]))
	if len(d.errs) > 0 {
		return nil
	}
	if root == nil {
		want := d.orBare(`a mapping with the top-level key "node" or "venue"`, "a mapping such as {key: value}")
		d.add(positionOf(docs[0]), "", fmt.Sprintf("found %s, want %s", kindOf(docs[0]), want), "")
	}
	return root
}

// orBare selects the error text for a node or venue file, or for a bare mapping.
func (d *decoder) orBare(file, bare string) string {
	if d.bare {
		return bare
	}
	return file
}

func (d *decoder) syntax(err error) {
	at := position{1, 1, 1}
	message := err.Error()
	if se, ok := errors.AsType[*yaml.SyntaxError](err); ok {
		message = se.Message
		if se.Token != nil && se.Token.Position != nil {
			at = position{se.Token.Position.Line, se.Token.Position.Column, max(1, utf8.RuneCountInString(se.Token.Value))}
		}
	}
	if where, cause, fix := explainLayout(d.lines, at, message); cause != "" {
		d.add(where, "", "syntax: "+cause, fix)
		return
	}
	d.add(at, "", "syntax: "+firstLine(message), "")
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}

const (
	maxErrors  = 1000   // errors after which the rest of a file is not checked
	maxMessage = 1000   // bytes of one error message
	maxItems   = 25_000 // items of all lists together: references are checked in quadratic time
)

func (d *decoder) gaveUp() bool { return len(d.errs) >= maxErrors || d.items > maxItems }

func (d *decoder) add(at position, key, message, suggestion string) {
	if half := maxMessage / 2; len(message) > maxMessage { // keep both ends, which name the key and the fix
		message = strings.ToValidUTF8(message[:half]+" ... "+message[len(message)-half:], "")
	}
	if !d.gaveUp() {
		d.errs = append(d.errs, ValidationError{at.line, at.column, key, message, suggestion, excerpt(d.lines, at)})
	}
}

func (d *decoder) warn(at position, key, message, suggestion string) {
	d.warnings = append(d.warnings, ValidationError{at.line, at.column, key, message, suggestion, excerpt(d.lines, at)})
}

// at returns the position of the value of path, or of its nearest ancestor present in the file.
func (d *decoder) at(path string) position {
	for path != "" {
		if p, ok := d.positions[path]; ok {
			return p
		}
		path = parentOf(path)
	}
	return position{1, 1, 1}
}

// value decodes n into v according to the struct tag of v's field.
func (d *decoder) value(n ast.Node, v reflect.Value, tag reflect.StructTag, path string) {
	if _, seen := d.positions[path]; !seen {
		d.positions[path] = positionOf(n)
	}
	d.notePort(n, path)
	if path == tokensKey {
		d.hideLines(n)
	}
	if _, tagged := n.(*ast.TagNode); tagged {
		d.add(positionOf(n), path, "YAML tags are not allowed", "")
		return
	}
	if v.CanAddr() {
		if own, ok := reflect.TypeAssert[nodeDecoder](v.Addr()); ok {
			own.decodeNode(d, n, path)
			return
		}
		if s, ok := reflect.TypeAssert[*secret.Secret](v.Addr()); ok {
			d.secretOption(n, s, path)
			return
		}
	}
	if n == nil || n.Type() == ast.NullType {
		d.add(positionOf(n), path, fmt.Sprintf("%s is empty, want a value", path), "")
		return
	}
	if d.scalar(n, v, tag, path) {
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		m := mappingOf(n)
		if m == nil {
			d.add(positionOf(n), path, fmt.Sprintf("%s is %s, want a mapping", path, kindAt(n, path)), "")
			return
		}
		d.fields(m, v, path)
	case reflect.Slice:
		d.list(n, v, tag, path)
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		d.value(n, v.Elem(), tag, path)
	default:
		d.add(positionOf(n), path, fmt.Sprintf("%s has the Go type %s, which a file cannot set", path, v.Type()), "")
	}
}

func (d *decoder) list(n ast.Node, v reflect.Value, tag reflect.StructTag, path string) {
	seq, ok := n.(*ast.SequenceNode)
	if !ok {
		d.add(positionOf(n), path, fmt.Sprintf("%s is %s, want a list", path, kindAt(n, path)), "")
		return
	}
	items := d.items + len(seq.Values)
	if items > maxItems {
		d.add(positionOf(n), path, fmt.Sprintf("found %d list items in the file, want at most %d", items, maxItems), "")
	}
	d.items = items
	out := reflect.MakeSlice(v.Type(), 0, min(len(seq.Values), maxItems)) // never moves: d.omitted points into it
	for i, item := range seq.Values {
		if d.gaveUp() {
			return
		}
		out = reflect.Append(out, reflect.Zero(v.Type().Elem()))
		if starter, ok := reflect.TypeAssert[interface{ defaults() }](reflect.New(v.Type().Elem())); ok {
			starter.defaults()
			out.Index(i).Set(reflect.ValueOf(starter).Elem())
		}
		d.value(item, out.Index(i), tag, fmt.Sprintf("%s[%d]", path, i))
	}
	v.Set(out)
}

// fields decodes a mapping into a struct and records an error for each unknown, repeated or missing
// key.
func (d *decoder) fields(m *ast.MappingNode, v reflect.Value, path string) {
	d.pairs(m, v, path, fieldsOf(v.Type()))
}

func (d *decoder) pairs(m *ast.MappingNode, v reflect.Value, path string, want fieldList) {
	seen := map[string]bool{}
	for _, pair := range m.Values {
		key, at := keyOf(pair)
		f, known := want.find(key)
		if d.inParams {
			f, known = want.findParam(key)
		}
		if !known {
			key, at = d.hideValue(key, at, pair.Value)
			d.unknown(key, at, path, want)
			continue
		}
		key = f.key
		if seen[key] {
			d.add(at, join(path, key), fmt.Sprintf("key %q is repeated in %s", key, orTop(path)), "")
			continue
		}
		seen[key] = true
		d.warnIfObsolete(join(path, key), at)
		d.positions[join(path, key)+"#key"] = at
		d.value(pair.Value, v.FieldByIndex(f.index), f.tag, join(path, key))
	}
	for _, f := range want {
		switch key := join(path, f.key); {
		case seen[f.key] || f.optional || d.inParams || isObsolete(d.kind, key):
		case fallbacksOf(d.kind, key) != nil:
			d.omitted = append(d.omitted, omittedKey{key, d.mappingPosition(m, path), v.FieldByIndex(f.index), f.tag})
		default:
			d.add(d.mappingPosition(m, path), key, fmt.Sprintf("key %q is missing in %s", f.key, orTop(path)), "")
		}
	}
}

// mappingPosition returns the position at which to report a key that is missing from m.
func (d *decoder) mappingPosition(m *ast.MappingNode, path string) position {
	if path == "" {
		return position{1, 1, 1}
	}
	if p, ok := d.positions[path+"#key"]; ok {
		return p
	}
	return positionOf(m)
}

func (d *decoder) unknown(key string, at position, path string, want fieldList) {
	suggestion := ""
	if key != "" && strings.Trim(key, "0123456789.") == "" {
		suggestion = "a comma ends a value here, so write numbers as 1000.5"
	} else if near := nearest(strings.ToLower(key), want.keys()); near != "" {
		suggestion = fmt.Sprintf("did you mean %q?", near)
	} else if homes := d.schema.closestSections(key, path); len(homes) > 0 {
		suggestion = "belongs " + describeSections(homes)
		if here := d.keysHint(want); here != "" {
			suggestion = fmt.Sprintf("%s; %s %s", here, key, suggestion)
		}
	} else {
		suggestion = d.keysHint(want)
	}
	d.add(at, join(path, key), fmt.Sprintf("unknown key %q in %s", key, orTop(path)), suggestion)
}

// describeSections names the first few sections, as the end of "belongs ...".
func describeSections(paths []string) string {
	const most = 3
	var places []string
	for _, path := range paths[:min(len(paths), most)] {
		if path == "" {
			places = append(places, "at the top level, without indentation")
		} else {
			places = append(places, "under "+path)
		}
	}
	return strings.Join(places, " or ")
}

// keysHint lists the keys of a small section of a config file, or returns "".
func (d *decoder) keysHint(want fieldList) string {
	const most = 4
	if keys := want.keys(); !d.inParams && len(keys) > 0 && len(keys) <= most {
		return "this section takes " + strings.Join(keys, ", ")
	}
	return ""
}

func orTop(path string) string {
	return cmp.Or(path, "the top level of the file")
}

func join(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}

// mappingOf returns n as a mapping, or nil if it is not one.
func mappingOf(n ast.Node) *ast.MappingNode {
	switch m := n.(type) {
	case *ast.MappingNode:
		return m
	case *ast.MappingValueNode:
		return &ast.MappingNode{BaseNode: m.BaseNode, Start: m.Start, Values: []*ast.MappingValueNode{m}}
	}
	return nil
}

func keyOf(pair *ast.MappingValueNode) (string, position) {
	t := pair.Key.GetToken()
	return t.Value, position{t.Position.Line, t.Position.Column, max(1, utf8.RuneCountInString(t.Value))}
}

// positionOf returns the position at which n starts. For a block mapping it uses the first key,
// because the parser's token for the mapping is the colon.
func positionOf(n ast.Node) position {
	switch x := n.(type) {
	case nil:
		return position{1, 1, 1}
	case *ast.MappingNode:
		if !x.IsFlowStyle && len(x.Values) > 0 {
			_, p := keyOf(x.Values[0])
			return p
		}
	case *ast.MappingValueNode:
		_, p := keyOf(x)
		return p
	case *ast.SequenceNode:
		if !x.IsFlowStyle && len(x.Values) > 0 {
			return positionOf(x.Values[0])
		}
	}
	return tokenPosition(n.GetToken())
}

func tokenPosition(t *token.Token) position {
	if t == nil || t.Position == nil {
		return position{1, 1, 1}
	}
	width := utf8.RuneCountInString(t.Value)
	if t.Type == token.DoubleQuoteType || t.Type == token.SingleQuoteType {
		width += 2
	}
	return position{t.Position.Line, t.Position.Column, max(1, width)}
}

func kindOf(n ast.Node) string {
	switch n.(type) {
	case *ast.MappingNode, *ast.MappingValueNode:
		return "a mapping"
	case *ast.SequenceNode:
		return "a list"
	case *ast.NullNode, nil:
		return "empty"
	}
	return strings.TrimSpace(n.String())
}
