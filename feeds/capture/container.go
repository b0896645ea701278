package capture

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"
)

// openFile is one file that is being read.
type openFile struct {
	source
	what File
	in   *input
	free func() // releases the decompressor; may be nil
}

// Close closes the file.
func (o *openFile) Close() error {
	if o.free != nil {
		o.free()
	}
	return o.in.Close()
}

// openSource opens the file at path and detects its format. Reads fail once ctx is done.
func openSource(ctx context.Context, path string, family Family) (*openFile, error) {
	in, err := openInput(ctx, path)
	if err != nil {
		return nil, err
	}
	s, kind, compression, free, err := newSource(in, family)
	if err != nil {
		if ended := ctx.Err(); ended != nil {
			err = stopped(ended)
		}
		_ = in.Close() // report the first error
		return nil, fmt.Errorf("%s: %w", filepath.Base(path), err)
	}
	return &openFile{s, File{Name: filepath.Base(path), Container: kind, Compression: compression}, in, free}, nil
}

// newSource detects the compression and container of r.
func newSource(r io.Reader, family Family) (source, Container, Compression, func(), error) {
	st, compression, err := decompress(r)
	if err != nil {
		return nil, "", compression, nil, err
	}
	in := bufio.NewReaderSize(st, bufferSize)
	head, err := in.Peek(headSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, "", compression, st.free, err
	}
	kind := detect(head, family)
	if why := unreadableText(head); why != "" && family == Lines && kind != Pcap && kind != Pcapng {
		if kind == FeedLog {
			return nil, "", compression, st.free, fmt.Errorf("%w: %s", ErrHeader, why)
		}
		return nil, "", compression, st.free, fmt.Errorf("%w: %s", ErrContainer, why)
	}
	s, err := kind.source(st, in, family)
	return s, kind, compression, st.free, err
}

// unreadableText returns why text that starts with head cannot be split into lines, or "".
func unreadableText(head []byte) string {
	switch {
	case bytes.HasPrefix(head, []byte{0xff, 0xfe}), bytes.HasPrefix(head, []byte{0xfe, 0xff}):
		return "the text is UTF-16; save it as UTF-8"
	case !bytes.Contains(head, []byte("\n")) && bytes.Contains(bytes.TrimSpace(head), []byte("}\r")):
		return "lines end with CR alone; save the file with LF or CRLF"
	}
	return ""
}

const headSize = 4096 // bytes examined to detect the container

// detect identifies the container from the first bytes of a file. Unrecognized text is treated as
// JSON lines. BinaryFILE has no signature, so it is assumed for the Records family.
func detect(head []byte, family Family) Container {
	switch {
	case len(head) == 0:
		return Empty
	case isPcap(head):
		return Pcap
	case bytes.HasPrefix(head, []byte{0x0a, 0x0d, 0x0d, 0x0a}):
		return Pcapng
	case family == Records:
		return BinaryFile
	}
	line := bytes.TrimLeft(head, "\ufeff \t\r\n")
	digits := 0
	for digits < len(line) && line[digits] >= '0' && line[digits] <= '9' {
		digits++
	}
	rest := line[digits:]
	switch {
	case bytes.HasPrefix(line, []byte(feedLogMark)):
		return FeedLog
	case digits > 0 && (bytes.HasPrefix(rest, []byte(" ")) || bytes.HasPrefix(rest, []byte("\t"))):
		return StampedLines
	case digits > 0 && (bytes.HasPrefix(rest, []byte(".")) || bytes.HasPrefix(rest, []byte(":"))),
		isControl(line), isBody(line):
		return CaptureLines
	}
	return JSONLines
}

func isPcap(head []byte) bool {
	if len(head) < 4 {
		return false
	}
	for _, magic := range []uint32{0xa1b2c3d4, 0xa1b23c4d} {
		if binary.LittleEndian.Uint32(head) == magic || binary.BigEndian.Uint32(head) == magic {
			return true
		}
	}
	return false
}

// source returns a reader for the container, or an error if it does not match family.
func (k Container) source(st *stream, in *bufio.Reader, family Family) (source, error) {
	switch k {
	case Empty:
		return &emptySource{st}, nil
	case Pcap, Pcapng:
		if family != Datagrams {
			return nil, fmt.Errorf("%w: found %s, want %s", ErrContainer, k, family)
		}
		if k == Pcap {
			return newPcap(st, in)
		}
		return newPcapng(st, in)
	case BinaryFile:
		return &records{stream: st, in: in}, nil
	case JSONLines, StampedLines, CaptureLines, FeedLog:
		if family == Datagrams {
			return nil, ErrNoCapture
		}
		if k == FeedLog {
			return newFeedLog(lines{stream: st, in: in, kind: k})
		}
		return &lines{stream: st, in: in, kind: k}, nil
	}
	return nil, fmt.Errorf("%w: found %q", ErrContainer, string(k))
}

// String returns the name of the packet kind and of the recording file formats that can hold it.
func (f Family) String() string {
	switch f {
	case Datagrams:
		return "datagrams (pcap, pcapng)"
	case Lines:
		return "lines (json-lines, stamped-lines, capture-lines, feed-log)"
	case Records:
		return "records (binaryfile)"
	default:
		return "nothing"
	}
}
