package capture

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

const maxLine = 4 << 20 // in bytes; a longer line is returned as Garbled

// emptySource is the source for an empty file.
type emptySource struct{ stream *stream }

func (n *emptySource) next() (feeds.Input, error) { return feeds.Input{}, io.EOF }
func (n *emptySource) at() position               { return position{unit: "byte"} }
func (n *emptySource) rest() (bool, int64)        { return n.stream.torn, 0 }

// lines reads one frame per line.
type lines struct {
	stream *stream
	in     *bufio.Reader
	kind   Container
	long   []byte // a line longer than the buffer
	size   int64  // full length of the line, including discarded bytes
	torn   bool
	unread int64
	number int    // number of the last line read
	cause  string // why the last line is Garbled
}

func (l *lines) at() position { return position{unit: "line", n: l.number, cause: l.cause} }

// trimLine removes surrounding white space and a byte order mark, which concatenated files can have
// on any line.
func trimLine(b []byte) []byte { return bytes.TrimSpace(bytes.TrimPrefix(b, []byte("\ufeff"))) }

func (l *lines) rest() (bool, int64) { return l.torn || l.stream.torn, l.unread }

// nextLine returns the next line that is not blank, and whether it had a line ending.
func (l *lines) nextLine() (line []byte, whole bool, err error) {
	for {
		if line, whole, err = l.line(); err != nil {
			return nil, false, err
		}
		l.number++
		if line = trimLine(line); len(line) > 0 || l.size > maxLine {
			return line, whole, nil
		}
	}
}

func (l *lines) next() (feeds.Input, error) {
	for {
		line, whole, err := l.nextLine()
		if err != nil {
			return feeds.Input{}, err
		}
		in := l.parse(line)
		in.Torn = !whole
		if in.Kind == feeds.Garbled && !whole {
			l.torn, l.unread = true, l.unread+l.size
			continue
		}
		return in, nil
	}
}

// line returns the next line without its line ending, and whether it had one.
func (l *lines) line() (line []byte, whole bool, err error) {
	if l.size > maxSkip {
		return nil, false, io.EOF
	}
	l.long, l.size = l.long[:0], 0
	for {
		part, err := l.in.ReadSlice('\n')
		l.size += int64(len(part))
		if err == nil && len(l.long) == 0 {
			return bytes.TrimRight(part, "\r\n"), true, nil
		}
		if len(l.long) <= maxLine { // discard the rest of an overlong line
			l.long = append(l.long, part...)
		}
		switch {
		case l.size > maxSkip:
			l.unread += l.size
			return l.long, true, nil
		case err == nil:
			return bytes.TrimRight(l.long, "\r\n"), true, nil
		case errors.Is(err, io.EOF) && len(l.long) > 0:
			return l.long, false, nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, false, err
		}
	}
}

func (l *lines) parse(line []byte) (in feeds.Input) {
	switch {
	case l.size > maxLine+int64(len("\r\n")):
		in, l.cause = feeds.Input{Kind: feeds.Garbled, Data: line}, "the line is longer than 4 MiB"
	case l.kind == StampedLines:
		in, l.cause = stamped(line), `want "NANOSECONDS JSON", as on the first line`
	case l.kind == CaptureLines:
		in, l.cause = captured(line), `want "SECONDS: JSON"`
	default:
		in = feeds.Input{Kind: feeds.Packet, Data: line}
	}
	if in.Kind != feeds.Garbled {
		l.cause = ""
	}
	return in
}

// stamped reads "<ns> <json>".
func stamped(line []byte) feeds.Input {
	end := max(0, bytes.IndexAny(line, " \t"))
	at, good := digits(line[:end])
	if !good {
		return feeds.Input{Kind: feeds.Garbled, Data: line}
	}
	return feeds.Input{Kind: feeds.Packet, Data: line[end+1:], Recv: at}
}

// captured parses "<seconds.fraction>: <json>", "https://… -> <seconds.fraction>: <json>", and the
// recorder's connection log lines.
func captured(line []byte) feeds.Input {
	switch {
	case isControl(line):
		return feeds.Input{Kind: feeds.Control, Data: line}
	case isBody(line):
		url, rest, ok := bytes.Cut(line, []byte(" -> "))
		stamp, body, whole := bytes.Cut(rest, []byte(": "))
		at, good := seconds(stamp)
		if !ok || !whole || !good {
			return feeds.Input{Kind: feeds.Control, Data: line}
		}
		return feeds.Input{Kind: feeds.Body, Data: body, Recv: at, Symbol: query(url, "symbol=")}
	}
	stamp, frame, ok := bytes.Cut(line, []byte(": "))
	at, good := seconds(stamp)
	if !ok || !good {
		return feeds.Input{Kind: feeds.Garbled, Data: line}
	}
	return feeds.Input{Kind: feeds.Packet, Data: frame, Recv: at}
}

func isControl(line []byte) bool {
	return bytes.HasPrefix(line, []byte("wss://")) || bytes.HasPrefix(line, []byte("ws://"))
}

func isBody(line []byte) bool {
	return bytes.HasPrefix(line, []byte("https://")) || bytes.HasPrefix(line, []byte("http://"))
}

// query returns the value of one key of a URL.
func query(url []byte, key string) string {
	_, v, ok := bytes.Cut(url, []byte(key))
	if !ok {
		return ""
	}
	if i := bytes.IndexAny(v, "& #"); i >= 0 {
		v = v[:i]
	}
	return string(v)
}

// digits parses an unsigned decimal integer that fits in a Timestamp.
func digits(b []byte) (market.Timestamp, bool) {
	if len(b) == 0 || len(b) > 18 && (len(b) != 19 || b[0] >= '9') {
		return 0, false
	}
	var n market.Timestamp
	for _, c := range b {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = n*10 + market.Timestamp(c-'0')
	}
	return n, true
}

// seconds parses decimal seconds exactly, which a float64 could not do. It ignores digits after the
// ninth decimal place.
func seconds(b []byte) (market.Timestamp, bool) {
	whole, fraction, _ := bytes.Cut(b, []byte("."))
	s, ok := digits(whole)
	if !ok || s > 9_000_000_000 {
		return 0, false
	}
	ns := market.Timestamp(0)
	for i := range max(9, len(fraction)) {
		c := byte('0')
		if i < len(fraction) {
			c = fraction[i]
		}
		if c < '0' || c > '9' {
			return 0, false
		}
		if i < 9 {
			ns = ns*10 + market.Timestamp(c-'0')
		}
	}
	return s*1_000_000_000 + ns, true
}

// snapshot is one REST response from a snapshot file.
type snapshot struct {
	feeds.Input
	at position
}

// Limits on a snapshot file, which is loaded into memory.
const (
	maxSnapshots     = 1 << 16
	maxSnapshotBytes = 256 << 20
)

// readSnapshots reads all REST responses in the file at path.
func readSnapshots(ctx context.Context, path string) ([]snapshot, error) {
	s, err := openSource(ctx, path, Lines)
	if err != nil {
		return nil, err
	}
	defer func() { _ = s.Close() }() // read-only
	var out []snapshot
	for size := 0; len(out) < maxSnapshots && size <= maxSnapshotBytes; {
		in, err := s.next()
		if ended := ctx.Err(); ended != nil {
			return nil, stopped(ended)
		}
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %s", err, filepath.Base(path))
		}
		if in.Kind == feeds.Control {
			continue
		}
		if in.Kind == feeds.Packet {
			in.Kind = feeds.Body
		}
		in.Data = bytes.Clone(in.Data)
		size += len(in.Data)
		out = append(out, snapshot{in, s.position()})
	}
	return nil, fmt.Errorf("capture: %s: file exceeds the limit of %d snapshots or %d bytes", filepath.Base(path), maxSnapshots, maxSnapshotBytes)
}

func sortSnapshots(s []snapshot) {
	slices.SortStableFunc(s, func(a, b snapshot) int { return cmp.Compare(a.Recv, b.Recv) })
}
