package history

import (
	"archive/zip"
	"bufio"
	"bytes"
	"cmp"
	"compress/bzip2"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// input is a file, or an entry of a zip archive. It can be opened any number of times.
type input struct {
	name  string // for messages
	path  string
	entry string // name in the archive
	index int    // position in the archive
}

// base returns the name of the entry, or else of the file.
func (in input) base() string { return cmp.Or(in.entry, in.path) }

// inputsOf returns the file at name, or its entries if it is a zip archive.
func inputsOf(name string) ([]input, error) {
	info, err := os.Stat(name)
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, e.Err
	}
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() { // opening a pipe can block forever
		return nil, errors.New("not a regular file; the data is read more than once, so save it to a file first")
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // read-only
	var magic [4]byte
	if n, _ := io.ReadFull(f, magic[:]); string(magic[:n]) != "PK\x03\x04" {
		return []input{{name: name, path: name}}, nil
	}
	archive, err := zip.NewReader(f, info.Size())
	if err != nil {
		return nil, fmt.Errorf("the zip archive is truncated or damaged: %w", err)
	}
	return entriesOf(name, archive)
}

func entriesOf(name string, archive *zip.Reader) ([]input, error) {
	var out []input
	for i, e := range archive.File {
		switch {
		case e.Name == "[Content_Types].xml" || e.Name == "mimetype":
			return nil, errors.New("this is a spreadsheet workbook; save the sheet as CSV")
		case e.FileInfo().IsDir() || isClutter(e.Name):
		case e.Flags&1 != 0:
			return nil, fmt.Errorf("zip entry %s is encrypted", quote(e.Name))
		default:
			out = append(out, input{name: name + ":" + e.Name, path: name, entry: e.Name, index: i})
		}
	}
	switch len(out) {
	case 0:
		return nil, errors.New("the zip archive holds no data file")
	case 1:
		out[0].name = name
	}
	return out, nil
}

// isClutter reports whether an archive entry is a description, a checksum or file manager data.
func isClutter(entry string) bool {
	base := strings.ToLower(path.Base(entry))
	return strings.HasPrefix(entry, "__MACOSX/") || strings.HasPrefix(base, ".") ||
		strings.HasPrefix(base, "readme") || strings.HasPrefix(base, "license") ||
		histDataName.MatchString(base) && path.Ext(base) == ".txt" || // a report on the gaps
		slices.Contains([]string{".checksum", ".json", ".md", ".pdf", ".html", ".db", ".ini"}, path.Ext(base))
}

// stream is the decompressed content of an input.
type stream struct {
	ctx         context.Context // stored because Read takes no context
	r           io.Reader
	file        *os.File // nil before a fileTail is read
	compression string   // the outermost one, or "none"
	free        func()
}

const uncompressed = "none"

func (in input) open(ctx context.Context) (*stream, error) {
	f, err := os.Open(in.path)
	if err != nil {
		return nil, err
	}
	s := &stream{ctx: ctx, r: f, file: f, compression: uncompressed}
	if in.entry != "" {
		err = s.enter(in.index)
	}
	if err == nil {
		err = s.decompress()
	}
	if err != nil {
		return nil, errors.Join(s.explain(err), s.Close())
	}
	return s, nil
}

// enter continues with an entry of the zip archive.
func (s *stream) enter(index int) error {
	s.compression = "zip"
	info, err := s.file.Stat()
	if err != nil {
		return err
	}
	archive, err := zip.NewReader(s.file, info.Size())
	if err != nil {
		return err
	}
	if index >= len(archive.File) {
		return errors.New("the archive changed while it was read")
	}
	s.r, err = archive.File[index].Open()
	return err
}

func (s *stream) decompress() (err error) {
	in := bufio.NewReader(s.r)
	s.r = in
	head, err := in.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	name := uncompressed
	switch err = nil; {
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		name = "gzip"
		s.r, err = gzip.NewReader(in)
	case len(head) == 4 && string(head[:3]) == "BZh" && isDigit(head[3]):
		name, s.r = "bzip2", bzip2.NewReader(in)
	case string(head) == "\x28\xb5\x2f\xfd", string(head) == "\x50\x2a\x4d\x18": // a frame, or a skippable one
		const window = 128 << 20 // the default limit of the zstd command
		var z *zstd.Decoder
		name = "zstd"
		if z, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window)); err == nil {
			s.r, s.free = z, z.Close
		}
	}
	if s.compression == uncompressed {
		s.compression = name
	}
	return err
}

func (s *stream) Read(p []byte) (int, error) {
	if err := s.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := s.r.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = s.explain(err)
	}
	return n, err
}

// explain rewords an error of the decompressor. The result never matches io.EOF or
// io.ErrUnexpectedEOF, so callers cannot take a truncated file for a short one.
func (s *stream) explain(err error) error {
	switch {
	case s.compression == uncompressed:
		return err
	case errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF):
		return fmt.Errorf("the %s data is truncated", s.compression)
	}
	return fmt.Errorf("the %s data is damaged: %w", s.compression, err)
}

func (s *stream) Close() error {
	if s.free != nil {
		s.free()
	}
	if s.file == nil {
		return nil
	}
	return s.file.Close()
}

// fileTail reads a file from an offset. The first read opens it as the file of stream.
type fileTail struct {
	stream *stream
	path   string
	offset int64
}

func (t *fileTail) Read(p []byte) (n int, err error) {
	if t.stream.file == nil {
		if t.stream.file, err = os.Open(t.path); err != nil {
			return 0, err
		}
		if _, err = t.stream.file.Seek(t.offset, io.SeekStart); err != nil {
			return 0, err
		}
	}
	return t.stream.file.Read(p)
}

// tempFile is a temporary file that is removed when it is closed, or earlier where the system
// allows that.
type tempFile struct {
	*os.File
	removed bool
}

func newTempFile() (*tempFile, error) {
	f, err := os.CreateTemp("", "failshut-history-")
	if err != nil {
		return nil, fmt.Errorf("create a temporary file (see TMPDIR): %w", err)
	}
	return &tempFile{File: f, removed: os.Remove(f.Name()) == nil}, nil
}

func (t *tempFile) Close() error {
	err := t.File.Close()
	if !t.removed {
		err = errors.Join(err, os.Remove(t.Name()))
	}
	return err
}
