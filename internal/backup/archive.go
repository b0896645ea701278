// Package backup copies the state of a running node into an archive, and restores a single node from
// one. DESIGN.md explains why the copy is consistent and the restored node is safe.
package backup

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
)

// formatVersion is the version of the archive's layout and manifest.
const formatVersion = 1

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
	maxManifest = 64 << 20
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

var (
	// copiedDir matches the directories that are copied file by file.
	copiedDir   = regexp.MustCompile(`^(audit|snapshots|trips|venues|exchange|(exchange|paper)-[^/]+)$`)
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
	return scan(ctx, r, func(_ string, content io.Reader) error {
		_, err := io.Copy(io.Discard, content)
		return err
	})
}

// scan passes each file of a backup to store, which must read all of it. The contents are unverified
// until scan returns nil.
func scan(ctx context.Context, r io.Reader, store func(name string, content io.Reader) error) (Manifest, error) {
	unzipped, err := gzip.NewReader(r)
	if err != nil {
		return Manifest{}, fmt.Errorf("%w: want a file written by `failshut backup`: %w", ErrDamaged, err)
	}
	archive, seen := tar.NewReader(unzipped), map[string]bool{}
	var files []File
	for {
		h, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			return Manifest{}, fmt.Errorf("%w: it has no %s", ErrDamaged, manifestName)
		case err != nil:
			return Manifest{}, fmt.Errorf("%w: read entry %d: %w", ErrDamaged, len(files)+1, err)
		case h.Typeflag != tar.TypeReg:
			return Manifest{}, fmt.Errorf("%w: entry %.100q is not a regular file", ErrDamaged, h.Name)
		case h.Name == manifestName:
			return readManifest(archive, unzipped, files)
		case !allowed(h.Name):
			return Manifest{}, fmt.Errorf("%w: entry %.100q is not a path that a backup contains", ErrDamaged, h.Name)
		case seen[h.Name]:
			return Manifest{}, fmt.Errorf("%w: entry %q occurs twice", ErrDamaged, h.Name)
		case len(files) == maxFiles:
			return Manifest{}, fmt.Errorf("%w: it has more than %d files", ErrDamaged, maxFiles)
		}
		sum := sha256.New()
		if err := store(h.Name, io.TeeReader(entryReader{ctx, archive, h.Name}, sum)); err != nil {
			return Manifest{}, err
		}
		seen[h.Name], files = true, append(files, File{h.Name, h.Size, hex.EncodeToString(sum.Sum(nil))})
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

// readManifest decodes the current entry, checks that nothing follows, and compares it with the
// files that were found.
func readManifest(archive *tar.Reader, unzipped io.Reader, found []File) (m Manifest, err error) {
	text, err := io.ReadAll(io.LimitReader(archive, maxManifest))
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	if err == nil {
		err = requireEnd(archive, unzipped)
	}
	switch {
	case err != nil:
		return Manifest{}, fmt.Errorf("%w: read %s: %w", ErrDamaged, manifestName, err)
	case m.Version != formatVersion:
		return Manifest{}, fmt.Errorf("%w: format version %d, want %d; use the release that wrote it", ErrDamaged, m.Version, formatVersion)
	case len(found) != len(m.Files):
		return Manifest{}, fmt.Errorf("%w: it has %d files, but its manifest lists %d", ErrDamaged, len(found), len(m.Files))
	}
	for i, f := range found {
		if f != m.Files[i] {
			return Manifest{}, fmt.Errorf("%w: the name, size or checksum of %s differs from the manifest", ErrDamaged, f.Name)
		}
	}
	return m, nil
}

// requireEnd reads to the end of the file, which also verifies gzip's checksum.
func requireEnd(archive *tar.Reader, unzipped io.Reader) error {
	_, err := archive.Next()
	if errors.Is(err, io.EOF) {
		_, err = io.ReadFull(unzipped, make([]byte, 1))
	}
	switch {
	case err == nil:
		return errors.New("more data follows it")
	case errors.Is(err, io.EOF):
		return nil
	}
	return err
}
