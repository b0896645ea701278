// Package capture reads recorded market data: pcap and pcapng captures, text files with one
// WebSocket frame per line, and Nasdaq BinaryFILEs. It detects the container and the compression
// from the content, not the file name. A [Writer] records a live feed.
//
// Reading is deterministic and uses bounded memory. Truncation and damage are reported, never
// repaired, and the packets before them are still returned. The package does not decode payloads.
package capture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// Errors that prevent a recording from being read. They are wrapped with the file name.
var (
	// ErrNoCapture means that a packet capture was expected and the file is neither pcap nor
	// pcapng.
	ErrNoCapture = errors.New("capture: file is neither pcap nor pcapng")
	// ErrContainer means that the file's container or text encoding does not match the requested
	// Family.
	ErrContainer = errors.New("capture: wrong file type")
	// ErrCompression means that compressed data is corrupt. Truncation alone is not an error.
	ErrCompression = errors.New("capture: cannot decompress")
	// ErrOrder means that a file starts more than Overlap before the end of the previous file.
	ErrOrder = errors.New("capture: files out of order")
)

// Overlap is the longest time by which consecutive files may overlap.
const Overlap = 5 * time.Second

// Family is the kind of packet that a market data format uses, such as UDP datagrams or WebSocket
// frames. It determines which recording file formats are accepted. The zero value is invalid.
type Family uint8

// The kinds of packet, with the recording file formats that can hold each.
const (
	Datagrams Family = iota + 1 // UDP payloads: pcap, pcapng
	Lines                       // one frame per line: json-lines, stamped-lines, capture-lines, feed-log
	Records                     // records of a 2-byte big-endian length and a message: binaryfile
)

// Container is the file format of a market data recording, such as pcap.
type Container string

// The supported recording file formats. Empty is reported for a file with no data.
const (
	Empty        Container = "empty"
	Pcap         Container = "pcap"
	Pcapng       Container = "pcapng"
	BinaryFile   Container = "binaryfile"
	JSONLines    Container = "json-lines"
	StampedLines Container = "stamped-lines"
	CaptureLines Container = "capture-lines"
	FeedLog      Container = "feed-log" // see [Writer]
)

// File describes the detected format of one file.
type File struct {
	Name        string      `json:"name"` // base name
	Container   Container   `json:"container"`
	Compression Compression `json:"compression"`
}

// Packet is a recorded feed Input. Its Data is valid until the next call to Next.
type Packet struct {
	feeds.Input
	File int // index of the source file; -1 for a snapshot file
}

// Recording reads one or more files in order as a single stream, and merges in REST snapshots by
// receive time. It is not safe for concurrent use and must be closed.
type Recording struct {
	family    Family
	paths     []string
	files     []File
	header    Header // of the first feed log
	snapshots []snapshot

	ctx     context.Context   // cancels all reads
	source  *openFile         // the file being read
	early   map[int]*openFile // pipes, kept open after format detection because they cannot be reopened
	next    int               // the file to open next
	begun   bool              // the current file has produced a receive time
	last    market.Timestamp
	ahead   Packet // the next packet, held while earlier snapshots are returned
	waiting bool
	torn    bool
	unread  int64
	filter  Filter
	at      position // position of the last snapshot, or the end of the last file
	notes   []string
}

// source is one open file.
type source interface {
	// next returns the next packet, io.EOF at the end.
	next() (feeds.Input, error)
	// rest reports whether the file is truncated, and how many bytes were not used.
	rest() (torn bool, unread int64)
	// at returns the position of the last packet, without the file name.
	at() position
}

// captureSource is a source of network frames.
type captureSource interface{ network() *network }

// maxSkip bounds the unusable bytes that are read and dropped before the rest of a file is given up,
// so that an endless or highly compressed input fails at once.
const maxSkip = 16 << 20

// skipRest drops what is left of a damaged file, up to maxSkip bytes, and returns their number.
func skipRest(r io.Reader) (int64, error) { return io.Copy(io.Discard, io.LimitReader(r, maxSkip)) }

// Open opens files as one recording, and loads the REST responses in the snapshot files into
// memory. It returns an error if a file cannot be opened or does not match family. When ctx is
// done, Open and Next return its error, even if they are blocked on a pipe.
func Open(ctx context.Context, family Family, files, snapshots []string) (*Recording, error) {
	r := &Recording{ctx: ctx, family: family, paths: files, early: map[int]*openFile{}}
	for _, p := range snapshots {
		bodies, err := readSnapshots(ctx, p)
		if err != nil {
			return nil, err
		}
		r.snapshots = append(r.snapshots, bodies...)
	}
	sortSnapshots(r.snapshots)
	for n := range files { // check every file before reading any packets
		if err := r.probe(n); err != nil {
			return nil, errors.Join(err, r.Close())
		}
	}
	return r, nil
}

// probe detects the container and compression of file n.
func (r *Recording) probe(n int) error {
	o, err := openSource(r.ctx, r.paths[n], r.family)
	if err != nil {
		return err
	}
	r.files = append(r.files, o.what)
	if log, ok := o.source.(*feedLog); ok && r.header.Feed == "" {
		r.header = log.header
	}
	if o.in.pipe {
		r.early[n] = o
		return nil
	}
	if err := o.Close(); err != nil {
		return fmt.Errorf("capture: %s: %w", r.paths[n], err)
	}
	return nil
}

// Files returns the detected format of each file.
func (r *Recording) Files() []File { return r.files }

// Truncated reports whether any file read so far ended in the middle of a record, line or
// compressed stream.
func (r *Recording) Truncated() bool { return r.torn }

// Unread returns the number of bytes in the recording, after decompression, that could not be
// decoded. The count may be too low if more than 16 MiB in a row were unusable.
func (r *Recording) Unread() int64 { return r.unread }

// Untaken adds n bytes that the caller could not decode to the total reported by
// [Recording.Unread]. If the torn argument is true, it also marks the recording as truncated.
func (r *Recording) Untaken(n int64, torn bool) {
	r.unread += n
	r.torn = r.torn || torn
}

// Abandon skips the rest of the current file after a decoding error has made the next record
// impossible to locate. The skipped bytes and the last packet count as unread. It applies only to
// Nasdaq's BinaryFILE format and does nothing for others.
func (r *Recording) Abandon() error {
	if r.source == nil {
		return nil
	}
	s, ok := r.source.source.(*records)
	if !ok {
		return nil
	}
	if err := s.abandon(); err != nil {
		return fmt.Errorf("%w: %s", err, r.name())
	}
	return nil
}

// Close closes all open files. It is safe to call more than once.
func (r *Recording) Close() error {
	err := r.closeSource()
	for _, o := range r.early {
		err = errors.Join(err, o.Close())
	}
	clear(r.early)
	return err
}

func (r *Recording) closeSource() error {
	if r.source == nil {
		return nil
	}
	o := r.source
	r.source = nil
	return o.Close()
}

// Next returns the next packet, or io.EOF after the last one. After ErrOrder, ErrCompression or a
// context error, nothing more can be read.
func (r *Recording) Next() (Packet, error) {
	if !r.waiting {
		p, err := r.read()
		if err != nil && !errors.Is(err, io.EOF) {
			return Packet{}, err
		}
		if err != nil { // return any remaining snapshots last
			if len(r.snapshots) == 0 {
				return Packet{}, io.EOF
			}
			return r.snapshot(), nil
		}
		r.ahead, r.waiting = p, true
	}
	if len(r.snapshots) > 0 && r.ahead.Kind != feeds.Control && r.snapshots[0].Recv <= r.ahead.Recv|unstamped(r.ahead) {
		return r.snapshot(), nil
	}
	r.waiting = false
	return r.ahead, nil
}

// unstamped returns the maximum time if p has no receive time, and 0 otherwise, so that all
// snapshots precede such a packet.
func unstamped(p Packet) market.Timestamp {
	if p.Recv == 0 {
		return 1<<63 - 1
	}
	return 0
}

func (r *Recording) snapshot() Packet {
	s := r.snapshots[0]
	r.snapshots, r.at = r.snapshots[1:], s.at
	return Packet{Input: s.Input, File: -1}
}

// read returns the next packet of the files.
func (r *Recording) read() (Packet, error) {
	for {
		if r.source == nil {
			if err := r.open(); err != nil {
				return Packet{}, err
			}
		}
		in, err := r.source.next()
		if err == nil {
			return r.inOrder(in)
		}
		if ended := r.ctx.Err(); ended != nil {
			return Packet{}, stopped(ended) // cancellation takes precedence over the read error it caused
		}
		if !errors.Is(err, io.EOF) {
			return Packet{}, fmt.Errorf("%w: %s", err, r.name())
		}
		torn, unread := r.source.rest()
		r.Untaken(unread, torn)
		r.noteEnd(torn)
		if err := r.closeSource(); err != nil {
			return Packet{}, fmt.Errorf("capture: %s: %w", r.name(), err)
		}
	}
}

// open opens the next file, or returns io.EOF if there is none.
func (r *Recording) open() error {
	if r.next >= len(r.paths) {
		return io.EOF
	}
	o := r.early[r.next]
	delete(r.early, r.next)
	if o == nil {
		var err error
		if o, err = openSource(r.ctx, r.paths[r.next], r.family); err != nil {
			return err
		}
	}
	if s, ok := o.source.(captureSource); ok {
		s.network().filter = r.filter
	}
	r.next++
	r.source, r.begun = o, false
	return nil
}

func (r *Recording) name() string { return filepath.Base(r.paths[r.next-1]) }

func (r *Recording) inOrder(in feeds.Input) (Packet, error) {
	if in.Recv != 0 {
		if !r.begun && r.next > 1 && r.last-in.Recv > market.Timestamp(Overlap) {
			return Packet{}, fmt.Errorf("%w: %s begins at %s, which is %s before the previous file ends", ErrOrder, r.name(), in.Recv, time.Duration(r.last-in.Recv))
		}
		r.begun = true
		r.last = max(r.last, in.Recv)
	}
	return Packet{Input: in, File: r.next - 1}, nil
}
