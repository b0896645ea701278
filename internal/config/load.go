package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"

	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/textfile"
	"github.com/failshut/failshut/risk"
)

// Kind is the type of a configuration file, determined by its top-level key.
type Kind string

// The kinds of configuration file.
const (
	KindNode   Kind = "node"
	KindVenue  Kind = "venue"
	KindLimits Kind = "limits" // only Node.Risk.Limits is set
)

// File is the result of Read. Kind determines whether Node or Exchange is set. They are valid only
// if Mistakes, the list of validation errors, is empty.
type File struct {
	Name     string
	Kind     Kind
	Node     *Node
	Exchange *Exchange
	Mistakes Mistakes
	Warnings Mistakes
	Missing  []risk.Missing // required limits that the file does not set

	source   *decoder // positions of the keys, for Reject
	adapters *registry.Registry
}

// Err returns all validation errors, each prefixed with the file name, or nil if there are none.
func (f *File) Err() error {
	if len(f.Mistakes) == 0 {
		return nil
	}
	return fmt.Errorf("%s", f.Mistakes.Text(f.Name))
}

// Strategies describes the strategies compiled into the binary, so that Read can validate their
// names and parameters.
type Strategies interface {
	// Names returns the valid values of the key "use".
	Names() []string
	// Params returns a pointer to a new copy of the strategy's default parameters, or nil for an
	// unknown name.
	Params(use string) any
}

// Read decodes and validates src. It always returns a File, with any errors in File.Mistakes,
// sorted by position. If strategies is nil, strategy types and parameters are not checked.
// Venues and feeds must be of the native kinds.
func Read(name string, src []byte, strategies Strategies) *File {
	return ReadWith(name, src, strategies, registry.Native())
}

// ReadWith is like Read for a binary with the given adapters.
func ReadWith(name string, src []byte, strategies Strategies, adapters *registry.Registry) *File {
	return ReadMember(name, src, "", strategies, adapters)
}

// ReadMember is like ReadWith for the cluster member with the given ID. If that is empty, a shared
// file is read as its first member.
func ReadMember(name string, src []byte, member string, strategies Strategies, adapters *registry.Registry) *File {
	f := &File{Name: name, adapters: adapters}
	d := &decoder{positions: map[string]position{}, dir: filepath.Dir(name), member: member}
	f.read(d, src, strategies)
	f.source, f.Mistakes, f.Warnings = d, d.errs, append(f.Warnings, d.warnings...)
	f.Mistakes.sort()
	f.Warnings.sort()
	return f
}

func (f *File) read(d *decoder, src []byte, strategies Strategies) {
	root := d.document(src)
	if root == nil {
		return
	}
	for _, pair := range root.Values {
		switch key, _ := keyOf(pair); key {
		case "node", "venue":
			f.Kind = cmp.Or(f.Kind, Kind(key))
		}
	}
	if m := limitsOnly(root); m != nil {
		f.Kind = KindLimits
		d.readLimits(f, m)
		return
	}
	d.kind = f.Kind
	switch f.Kind {
	case KindNode:
		n := DefaultNode()
		f.Node = &n
		d.schema = schemaOf(reflect.TypeFor[Node]())
		d.fields(root, reflect.ValueOf(f.Node).Elem(), "")
		if !d.checkCounts(f.Node) { // later steps take time in proportion to both counts
			return
		}
		d.decodeAdapters(f)
		d.fillOmitted(f.Node)
		d.expandPaths(f)
		d.loadCalendars(f.Node, d.dir)
		d.checkNode(f, strategies)
		d.selectLines(f.Node)
	case KindVenue:
		f.Exchange = &Exchange{Venue: ExchangeSelf{Clock: "real"}}
		d.schema = schemaOf(reflect.TypeFor[Exchange]())
		d.fields(root, reflect.ValueOf(f.Exchange).Elem(), "")
		d.expandPaths(f)
		d.checkExchange(f.Exchange)
	default:
		d.add(position{1, 1, 1}, "", `the file has neither "node" nor "venue" as a top-level key; want one of them, or "limits" alone`, "")
	}
}

// params decodes r over the defaults that into points to, then calls into's Validate method if it
// has one. Every key is optional.
func (d *decoder) params(r Raw, into any, path string) {
	if _, unknown := into.(interface{ AcceptsAnyParams() }); unknown { // see hosting.Unconstructed
		return
	}
	v := reflect.ValueOf(into).Elem()
	if m := mappingOf(r.node); m != nil {
		d.inParams = true
		d.fields(m, v, path)
		d.inParams = false
	}
	if checker, ok := into.(interface{ Validate() error }); ok {
		if err := checker.Validate(); err != nil {
			for line := range strings.Lines(err.Error()) {
				d.add(d.at(path), path, fmt.Sprintf("%s: %s", path, withoutCredentials(strings.TrimSpace(line))), "")
			}
		}
	}
}

// Params decodes a strategy's parameters over the defaults that into points to. It does not fail
// for parameters that Read has validated.
func (f *File) Params(r Raw, into any) error {
	if !r.Set() {
		return nil
	}
	d := &decoder{positions: map[string]position{}}
	d.params(r, into, r.path)
	if len(d.errs) > 0 {
		return d.errs
	}
	return nil
}

// ReadParams decodes strategy parameters such as `{fast: 2, slow: 4}` over the defaults that into
// points to, and returns all errors. Empty text keeps the defaults, which are still validated.
func ReadParams(text string, into any) error {
	d, r := rawParams(text)
	if len(d.errs) == 0 {
		d.params(r, into, r.path)
	}
	if len(d.errs) > 0 {
		d.errs.sort()
		return d.errs
	}
	return nil
}

// RawParams parses text without decoding it. The result is unset if text is not a mapping.
func RawParams(text string) Raw {
	_, r := rawParams(text)
	return r
}

func rawParams(text string) (*decoder, Raw) {
	d := &decoder{positions: map[string]position{}, bare: true}
	r := Raw{path: "params"}
	if strings.TrimSpace(text) != "" {
		if root := d.document([]byte(text)); root != nil {
			r.node = root
		}
	}
	return d, r
}

// Decode decodes a YAML file that another package defines over the struct that into points to. The
// struct uses the tags of this package. The caller adds its own errors with Reject, then checks Err.
func Decode(name string, src []byte, into any) *File {
	d := &decoder{positions: map[string]position{}, bare: true}
	if root := d.document(src); root != nil {
		v := reflect.ValueOf(into).Elem()
		d.schema = schemaOf(v.Type())
		d.fields(root, v, "")
	}
	d.errs.sort()
	return &File{Name: name, Mistakes: d.errs, source: d}
}

// Text returns the text of a file with LF line endings. Invalid bytes are left for the caller to reject.
func Text(src []byte) string {
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(textfile.String(string(src)))
}

var indentAndKey = regexp.MustCompile(`^[- \x{a0}]*(\w+:[ \x{a0}]*)?`)

// plainSpaces removes two kinds of invisible white space that the YAML parser rejects: trailing tabs,
// and no-break spaces around a key, which come with text copied from a web page.
func plainSpaces(line string) string {
	if strings.Contains(line, "\u00a0") {
		start := indentAndKey.FindString(line)
		line = strings.ReplaceAll(start, "\u00a0", " ") + line[len(start):]
	}
	return strings.TrimRight(line, " \t")
}
