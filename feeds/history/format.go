package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/failshut/failshut/feeds/judge"
)

// Format is a history adapter: it lets backtests read one more kind of file. Register it in
// failshut.App.Formats. Set Open for a file of bars, trades or quotes, or Recording for a file of a
// feed's raw packets.
type Format struct {
	// Name selects the format with --format. It has 1 to 32 lower-case letters, digits and hyphens.
	Name string
	// Detect reports whether a file has this format. With Open, head holds up to the first 64 KiB
	// of the decompressed content, with text converted to UTF-8. With Recording, it is one of the
	// first packets. It is valid only during the call. If Detect is nil, the format must be
	// selected by name.
	Detect func(head []byte) bool
	// Open returns a Decoder for the decompressed content of one file or zip entry. A file is read
	// several times, possibly at once, and must give the same rows each time.
	Open func(content io.Reader) (Decoder, error)
	// Recording describes how to decode a packet recording. Its Name is replaced by the one above.
	Recording *judge.Format

	// prepare replaces Open in the built-in formats, which use Options and can seek.
	prepare func(ctx context.Context, f *file, head []byte) error
}

// Decoder returns the rows of one file, which must all be of one Kind. The caller validates, sorts,
// merges and deduplicates them as it does for the built-in formats.
type Decoder interface {
	// Next fills in row, which is zero, or returns io.EOF after the last row. It sets Kind, Time and
	// the fields of that kind, including Start for a bar. If Symbol is empty in every row, it is
	// taken from the file name. Series is ignored.
	Next(row *Row) error
}

// builtin lists the built-in formats in the order in which they are tried.
var builtin = []Format{
	{
		Name: "dbn",
		Detect: func(head []byte) bool {
			return bytes.HasPrefix(head, []byte("DBN")) && len(head) > 3 && head[3] < ' ' && head[3] != '\t'
		},
		prepare: func(_ context.Context, f *file, _ []byte) error { return f.detectDBN() },
	},
	{
		Name: "parquet",
		Detect: func(head []byte) bool {
			return bytes.HasPrefix(head, []byte("PAR1")) || bytes.HasPrefix(head, []byte("PARE")) && bytes.IndexByte(head, 0) >= 0
		},
		prepare: func(ctx context.Context, f *file, _ []byte) error { return f.detectParquet(ctx, f.columnSpec()) },
	},
	{
		Name:   "text",
		Detect: func([]byte) bool { return true },
		prepare: func(ctx context.Context, f *file, head []byte) error {
			if jsonArrays.Match(head) {
				return f.detectJSON(ctx, head)
			}
			text, l, line, err := detectText(head, f.columnSpec(), f.input, !f.options.general)
			if err != nil {
				return f.errorAt(line, err)
			}
			return f.useTable(ctx, l, text.sep, func(s *stream, size int) (table, error) { return text.open(s, f.options, size) })
		},
	},
}

// Registry is an immutable set of formats. A nil Registry holds the built-in ones: dbn, parquet and
// text.
type Registry struct{ formats []Format }

var formatName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,31}$`)

// NewRegistry returns a Registry with the given formats followed by the built-in ones. Detection
// tries them in that order. The error lists every invalid or duplicate format.
func NewRegistry(formats ...Format) (*Registry, error) {
	r := &Registry{slices.Concat(formats, builtin)}
	var errs []error
	for n := range formats {
		f := &r.formats[n]
		switch {
		case !formatName.MatchString(f.Name):
			errs = append(errs, fmt.Errorf("history format name is %q, want 1 to 32 lower-case letters, digits and hyphens", f.Name))
		case slices.ContainsFunc(r.formats[n+1:], func(o Format) bool { return o.Name == f.Name }):
			errs = append(errs, fmt.Errorf("history format name %q is already in use", f.Name))
		case (f.Open == nil) == (f.Recording == nil):
			errs = append(errs, fmt.Errorf("history format %s must set exactly one of Open and Recording", f.Name))
		case f.Recording == nil:
		case f.Recording.New == nil || f.Recording.Family == 0 || !f.Recording.Venue.Valid():
			errs = append(errs, fmt.Errorf("history format %s: Recording needs New, Family and a valid Venue", f.Name))
		default:
			named := *f.Recording
			named.Name, f.Recording = f.Name, &named
		}
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	return r, nil
}

// Formats returns the formats in the order in which detection tries them.
func (r *Registry) Formats() []Format {
	if r == nil {
		return slices.Clone(builtin)
	}
	return slices.Clone(r.formats)
}

// Lookup returns the format with the given name, ignoring case.
func (r *Registry) Lookup(name string) (Format, bool) {
	for _, f := range r.Formats() {
		if strings.EqualFold(f.Name, name) {
			return f, true
		}
	}
	return Format{}, false
}

// formatOf returns the format that o names, or else the first that recognises head.
func (o Options) formatOf(head []byte) Format {
	if f, named := o.Formats.Lookup(o.Format); named {
		return f
	}
	all := o.Formats.Formats()
	return all[slices.IndexFunc(all, func(f Format) bool { return f.Recording == nil && f.Detect != nil && f.Detect(head) })]
}
