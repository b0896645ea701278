// Package backup copies the state of a running node into an archive, and restores a node or a cluster
// from it. DESIGN.md explains why the copy is consistent and the restored node is safe.
package backup

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/failshut/failshut/market"
)

// Versions of the archive's layout and manifest.
const (
	formatVersion  = 1
	clusterVersion = 2 // of a cluster member, with the risk state, Restores and Accounts
	historyVersion = 3 // like either, with files of the trade history
)

// Names in the archive. Other files have their path in the data directory.
const (
	manifestName = "manifest.json" // always the last entry, so that a partial archive has none
	riskName     = "risk.snapshot"
	journalDir   = "journal"
	tripsDir     = "trips"
)

// Bounds on the memory that reading an archive takes.
const (
	maxFiles    = 100_000
	maxName     = 512
	maxHeader   = 8 << 10 // the tar headers of one entry
	maxManifest = 64 << 20

	maxManifestHead  = 64 << 10 // everything but the list of files
	maxManifestEntry = 256      // one element of that list, without its name
)

// ErrDamaged means that a file is not a complete, intact backup.
var ErrDamaged = errors.New("the backup is damaged or incomplete")

// Manifest describes a backup.
type Manifest struct {
	Version int       `json:"version"`
	Cluster string    `json:"cluster"`
	Node    string    `json:"node"`
	Members []string  `json:"members"`
	TakenAt time.Time `json:"taken_at"`

	Group      string `json:"group"`
	Epoch      uint32 `json:"epoch"`
	LastRecord uint64 `json:"last_record"`
	SeqNums    uint64 `json:"seq_nums"` // highest reserved FIX sequence number

	// The risk state includes no Raft entry after this index and term. They are 0 if it is absent.
	RaftIndex uint64 `json:"raft_index"`
	RaftTerm  uint64 `json:"raft_term"`

	Restores uint64 `json:"restores,omitempty"` // cluster.restores
	// Accounts has each account of the cluster, and whether the journal has a current copy of it.
	Accounts map[market.Account]bool `json:"accounts,omitempty"`

	Files []File `json:"files"` // in archive order
}

// File is an entry of the archive.
type File struct {
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

// single reports whether the node was the only member of its cluster.
func (m Manifest) single() bool { return slices.Equal(m.Members, []string{m.Node}) }

// restoresCluster reports whether the backup of a cluster member has the risk state.
func (m Manifest) restoresCluster() bool {
	return m.Version == clusterVersion || m.Version == historyVersion && m.RaftIndex != 0
}

var (
	// copiedDir matches the directories that are copied file by file.
	copiedDir   = regexp.MustCompile(`^(audit|history|snapshots|trips|venues|exchange|(exchange|paper)-[^/]+)$`)
	segmentPath = regexp.MustCompile(`^journal/[0-9]{20}\.seg$`)
)

// allowed reports whether a backup may contain a file of this name.
func allowed(name string) bool {
	dir, _, nested := strings.Cut(name, "/")
	return len(name) <= maxName && fs.ValidPath(name) && !strings.ContainsFunc(name, unicode.IsControl) &&
		(name == riskName || segmentPath.MatchString(name) || nested && copiedDir.MatchString(dir))
}

// Verify reads a whole backup file and returns its manifest, or ErrDamaged.
func Verify(ctx context.Context, r io.Reader) (Manifest, error) {
	return scan(ctx, r, discard)
}

// scan passes each file of a backup to store, which must read all of it. The contents are unverified
// until scan returns nil.
func scan(ctx context.Context, r io.Reader, store func(name string, content io.Reader) error) (Manifest, error) {
	unzipped, err := gzip.NewReader(r)
	if err != nil {
		return Manifest{}, fmt.Errorf("%w: want a file written by `failshut backup`: %w", ErrDamaged, err)
	}
	in := &headerLimiter{r: unzipped}
	archive, seen := tar.NewReader(in), map[string]bool{}
	var files []File
	for {
		h, err := in.next(archive)
		switch {
		case errors.Is(err, io.EOF):
			return Manifest{}, fmt.Errorf("%w: it has no %s", ErrDamaged, manifestName)
		case err != nil:
			return Manifest{}, fmt.Errorf("%w: read entry %d: %w", ErrDamaged, len(files)+1, err)
		case !regularFile(h):
			return Manifest{}, fmt.Errorf("%w: entry %.100q is not a regular file", ErrDamaged, h.Name)
		case h.Name == manifestName:
			m, err := readManifest(archive, h.Size, files)
			if err == nil {
				err = requireEnd(archive, in)
			}
			if err != nil {
				return Manifest{}, fmt.Errorf("%w: read %s: %w", ErrDamaged, manifestName, err)
			}
			return m, nil
		case !allowed(h.Name):
			return Manifest{}, fmt.Errorf("%w: entry %.100q is not a path that a backup contains", ErrDamaged, h.Name)
		case seen[h.Name]:
			return Manifest{}, fmt.Errorf("%w: entry %q occurs twice", ErrDamaged, h.Name)
		case len(files) == maxFiles:
			return Manifest{}, fmt.Errorf("%w: it has more than %d files", ErrDamaged, maxFiles)
		}
		name, sum := strings.Clone(h.Name), sha256.New() // h.Name can refer to the whole header
		if err := store(name, io.TeeReader(entryReader{ctx, archive, name}, sum)); err != nil {
			return Manifest{}, err
		}
		seen[name], files = true, append(files, File{name, h.Size, hex.EncodeToString(sum.Sum(nil))})
	}
}

// entryReader reports read errors as ErrDamaged, which tells them from the errors of a destination.
type entryReader struct {
	ctx  context.Context
	r    io.Reader
	name string
}

func (e entryReader) Read(b []byte) (int, error) {
	if err := e.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := e.r.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: read %s: %w", ErrDamaged, e.name, err)
	}
	return n, err
}

// headerLimiter bounds what tar reads between two files. By itself, tar accepts any number of
// extended headers of 1 MiB each.
type headerLimiter struct {
	r    io.Reader
	left int64
}

func (l *headerLimiter) Read(b []byte) (int, error) {
	if l.left <= 0 {
		return 0, fmt.Errorf("its header is larger than %d bytes", maxHeader)
	}
	n, err := l.r.Read(b[:min(int64(len(b)), l.left)])
	l.left -= int64(n)
	return n, err
}

// next returns the next header of archive, which must read from l.
func (l *headerLimiter) next(archive *tar.Reader) (*tar.Header, error) {
	l.left = maxHeader
	defer func() { l.left = math.MaxInt64 }()
	return archive.Next()
}

// regularFile reports whether h is a plain file. A sparse one could expand to any size.
func regularFile(h *tar.Header) bool {
	for key := range h.PAXRecords {
		if strings.HasPrefix(key, "GNU.sparse.") {
			return false
		}
	}
	return h.Typeflag == tar.TypeReg
}

// readManifest decodes a manifest of the given size and compares it with the files that were found.
func readManifest(r io.Reader, size int64, found []File) (Manifest, error) {
	limit := int64(maxManifestHead)
	for _, f := range found {
		limit += maxManifestEntry + 6*int64(len(f.Name)) // JSON escapes a byte in up to six
	}
	if limit = min(limit, maxManifest); size > limit {
		return Manifest{}, fmt.Errorf("it has %d bytes, want at most %d for %d files", size, limit, len(found))
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(r, text); err != nil {
		return Manifest{}, err
	}
	// A decoded list can be many times larger than its text, so the lists are bounded first.
	var m struct {
		Manifest
		Members  json.RawMessage `json:"members"`
		Accounts json.RawMessage `json:"accounts"`
		Files    json.RawMessage `json:"files"`
	}
	switch err := json.Unmarshal(text, &m); {
	case err != nil:
		return Manifest{}, err
	case m.Version < formatVersion || m.Version > historyVersion:
		return Manifest{}, fmt.Errorf("format version %d, want 1 to %d; use the release that wrote it", m.Version, historyVersion)
	case len(m.Accounts) > maxManifestHead:
		return Manifest{}, fmt.Errorf("its list of accounts is larger than %d bytes", maxManifestHead)
	case len(m.Members) > maxManifestHead:
		return Manifest{}, fmt.Errorf("its list of members is larger than %d bytes", maxManifestHead)
	}
	if err := json.Unmarshal(m.Members, &m.Manifest.Members); err != nil {
		return Manifest{}, fmt.Errorf("members: %w", err)
	}
	if err := json.Unmarshal(m.Accounts, &m.Manifest.Accounts); err != nil && m.Accounts != nil {
		return Manifest{}, fmt.Errorf("accounts: %w", err)
	}
	m.Manifest.Files = found
	return m.Manifest, compareFiles(m.Files, found)
}

// compareFiles compares a JSON list with the files that were found, one element at a time.
func compareFiles(list []byte, found []File) error {
	d := json.NewDecoder(bytes.NewReader(list))
	if first, err := d.Token(); err != nil || first != json.Delim('[') {
		return errors.New("it has no list of files")
	}
	for i, f := range found {
		if !d.More() {
			return fmt.Errorf("it lists %d files, but the backup has %d", i, len(found))
		}
		var listed File
		if err := d.Decode(&listed); err != nil || listed != f {
			return fmt.Errorf("it lists another name, size or checksum for %s", f.Name)
		}
	}
	if d.More() {
		return fmt.Errorf("it lists more than the %d files that the backup has", len(found))
	}
	return nil
}

// requireEnd reads to the end of the file, which also verifies gzip's checksum.
func requireEnd(archive *tar.Reader, in *headerLimiter) error {
	_, err := in.next(archive)
	if errors.Is(err, io.EOF) {
		_, err = io.ReadFull(in, make([]byte, 1))
	}
	switch {
	case err == nil:
		return errors.New("more data follows it")
	case errors.Is(err, io.EOF):
		return nil
	}
	return err
}
