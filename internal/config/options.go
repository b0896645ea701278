package config

import (
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/failshut/failshut/secret"
)

// ReadOptions decodes an adapter's options, such as `{rest_url: "http://127.0.0.1:1"}`, over the
// defaults that into points to, validates them and returns all errors.
func ReadOptions(text string, into any) error {
	d, r := rawParams(text)
	if len(d.errs) == 0 {
		d.hideLines(r.node)
		d.params(r, into, "options")
	}
	if len(d.errs) == 0 {
		return nil
	}
	d.errs.sort()
	for i := range d.errs {
		d.errs[i].Excerpt = ""
	}
	return d.errs
}

// decodeAdapters looks up the adapter of each venue and feed, and decodes its options.
func (d *decoder) decodeAdapters(f *File) {
	n := f.Node
	for i := range n.Venues {
		v, path := &n.Venues[i], fmt.Sprintf("venues[%d]", i)
		d.hideLines(v.Options.node)
		d.findHook(path+".session.hook.name", v, f.adapters)
		switch a, err := f.adapters.Venue(v.Kind); {
		case v.Kind == "":
		case err != nil:
			d.unknownAdapter(path+".kind", v.Kind, f.adapters.VenueNames())
		case a.New != nil:
			if options := a.New(); d.options(v.Options, options, path+".options") {
				v.Driver = options
			}
		}
	}
	for i := range n.Feeds {
		x, path := &n.Feeds[i], fmt.Sprintf("feeds[%d]", i)
		d.hideLines(x.Options.node)
		switch a, err := f.adapters.Feed(x.Format); {
		case x.Format == "":
		case err != nil:
			d.unknownAdapter(path+".format", x.Format, f.adapters.FeedNames())
		case a.New != nil:
			if options := a.New(); d.options(x.Options, options, path+".options") {
				x.Driver, x.Replays = options, a.Replay != nil
			}
		}
	}
}

func (d *decoder) unknownAdapter(path, name string, known []string) {
	suggestion := ""
	if near := nearest(name, known); near != "" {
		suggestion = fmt.Sprintf("did you mean %q?", near)
	}
	d.add(d.at(path), path, fmt.Sprintf("%s is %q, want %s", path, name, strings.Join(known, ", ")), suggestion)
}

// options decodes and validates an adapter's options, and reports whether they are valid.
func (d *decoder) options(r Raw, into any, path string) bool {
	before, schema := len(d.errs), d.schema
	d.schema = nil // its suggestions are about the node's own keys
	d.params(r, into, path)
	d.schema = schema
	return len(d.errs) == before && !d.gaveUp()
}

// hideLines keeps the lines of n out of error excerpts, because a credential may have been pasted
// there by mistake.
func (d *decoder) hideLines(n ast.Node) {
	if n == nil {
		return
	}
	hidden := lineSet{}
	ast.Walk(hidden, n)
	for line := range hidden {
		if line >= 1 && line <= len(d.lines) {
			d.lines[line-1] = hiddenLine
		}
	}
	for _, list := range []Mistakes{d.errs, d.warnings} {
		for i := range list {
			if hidden[list[i].Line] {
				list[i].Excerpt = ""
			}
		}
	}
}

// hiddenLine replaces a source line that has no excerpt. A file cannot contain it.
const hiddenLine = "\x00"

// lineSet collects the line numbers of YAML nodes.
type lineSet map[int]bool

// Visit implements ast.Visitor.
func (s lineSet) Visit(n ast.Node) ast.Visitor {
	if n == nil {
		return nil
	}
	s[tokenPosition(n.GetToken()).line] = true
	return s
}

var variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// secretOption decodes file:PATH or env:NAME, also written as a mapping. Its error does not quote
// the value, which may be the credential itself.
func (d *decoder) secretOption(n ast.Node, into *secret.Secret, path string) {
	text, _ := scalarText(n)
	kind, name, _ := strings.Cut(text, ":")
	if m := mappingOf(n); m != nil && len(m.Values) == 1 {
		kind, _ = keyOf(m.Values[0])
		name, _ = scalarText(m.Values[0].Value)
	}
	switch {
	case kind == "env" && variableName.MatchString(name):
		*into = secret.Secret{Env: name}
	case kind == "file" && name != "":
		*into = secret.Secret{File: d.optionPath(path, name)}
	default:
		d.hideLines(n)
		d.add(positionOf(n), path, path+" is not a secret reference, want file:PATH or env:NAME", "")
	}
}

// optionPath resolves a file name in an adapter's options against the config file's directory.
func (d *decoder) optionPath(key, name string) string {
	if d.dir == "" || name == "" {
		return name
	}
	if d.expandPath(key, d.dir, &name); filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(d.dir, name)
}

// CheckSecrets adds an error to f for each secret in an adapter's options that cannot be read. path
// is the key of the options.
func (f *File) CheckSecrets(path string, options any) { f.checkSecrets(path, reflect.ValueOf(options)) }

func (f *File) checkSecrets(path string, v reflect.Value) {
	if v = reflect.Indirect(v); !v.IsValid() || v.IsZero() {
		return
	}
	switch s, isSecret := reflect.TypeAssert[secret.Secret](v); {
	case isSecret:
		if _, err := s.Read(); err != nil {
			f.source.errorf(path, "%s: %v", path, err)
			f.Reject(path, nil)
		}
	case v.Kind() == reflect.Struct:
		for _, field := range fieldsOf(v.Type()) {
			f.checkSecrets(join(path, field.key), v.FieldByIndex(field.index))
		}
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			f.checkSecrets(fmt.Sprintf("%s[%d]", path, i), v.Index(i))
		}
	}
}

// writtenOptions returns the options of a Venue or Feed with their paths as written.
func (f *File) writtenOptions(r Raw, owner any) reflect.Value {
	var into any
	switch x := owner.(type) {
	case Venue:
		if a, _ := f.adapters.Venue(x.Kind); a.New != nil {
			into = a.New()
		}
	case Feed:
		if a, _ := f.adapters.Feed(x.Format); a.New != nil {
			into = a.New()
		}
	}
	if into != nil {
		_ = f.Params(r, into) // Read has validated them
	}
	return reflect.ValueOf(into)
}

var urlCredentials = regexp.MustCompile(`://[^/\s]*@`)

// withoutCredentials removes the user name and password from any URL in text.
func withoutCredentials(text string) string {
	return urlCredentials.ReplaceAllString(text, "://[redacted]@")
}
