package backup

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/market"
)

// A backup pauses after each chunk, which leaves the disk and the CPU to trading. The rate is at
// most 64 MiB a second.
const (
	chunk      = 256 << 10
	chunkPause = 4 * time.Millisecond
)

// Source is a running node.
type Source struct {
	Dir           string // the data directory
	Cluster, Node string
	Members       []string
	Journal       *journal.Log
	Now           time.Time
	// Risk writes the risk state as of a Raft entry that is not after RaftIndex and RaftTerm. It is
	// nil if a member's replica is out of date.
	Risk                func(io.Writer) error
	RaftIndex, RaftTerm uint64
	Restores            uint64
	Accounts            map[market.Account]bool // see Manifest
}

// Write writes a backup of s to w as an uncompressed tar archive, which Save turns into a backup
// file. After an error, the output has no manifest and is therefore never accepted.
func Write(ctx context.Context, w io.Writer, s Source) (Manifest, error) {
	a := &writer{tar: tar.NewWriter(&pacedWriter{ctx: ctx, w: w}), m: Manifest{
		Version: formatVersion, Cluster: s.Cluster, Node: s.Node, Members: s.Members, TakenAt: s.Now.UTC(),
		Group: s.Journal.Group(), Epoch: s.Journal.Epoch(),
	}}
	if s.Risk != nil {
		if !a.m.single() {
			a.m.Version, a.m.Restores, a.m.Accounts = clusterVersion, s.Restores, s.Accounts
		}
		var state bytes.Buffer
		if err := s.Risk(&state); err != nil {
			return Manifest{}, fmt.Errorf("encode the risk state: %w", err)
		}
		if err := a.add(riskName, int64(state.Len()), &state); err != nil {
			return Manifest{}, err
		}
		a.m.RaftIndex, a.m.RaftTerm = s.RaftIndex, s.RaftTerm
	}
	// The journal comes last, so that it is at least as new as the state that is derived from it.
	if err := a.addDirs(os.DirFS(s.Dir)); err != nil {
		return Manifest{}, err
	}
	last, err := s.Journal.Backup(func(name string, size int64, content io.Reader) error {
		return a.add(path.Join(journalDir, name), size, content)
	})
	if err != nil {
		return Manifest{}, fmt.Errorf("copy the journal: %w", err)
	}
	a.m.LastRecord, a.m.SeqNums = uint64(last), s.Journal.Numbers()
	text, err := json.MarshalIndent(a.m, "", "  ")
	if err == nil {
		err = a.entry(manifestName, int64(len(text)), bytes.NewReader(text))
	}
	if err != nil {
		return Manifest{}, err
	}
	return a.m, a.tar.Close()
}

// writer builds an archive and its manifest.
type writer struct {
	tar *tar.Writer
	m   Manifest
}

func (a *writer) entry(name string, size int64, content io.Reader) error {
	err := a.tar.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Size: size, Mode: 0o600, ModTime: a.m.TakenAt})
	if err == nil {
		_, err = io.CopyN(a.tar, content, size)
	}
	if err != nil {
		return fmt.Errorf("copy %s: %w", name, err)
	}
	return nil
}

func (a *writer) add(name string, size int64, content io.Reader) error {
	if !allowed(name) || len(a.m.Files) == maxFiles {
		return fmt.Errorf("copy %q: a backup holds up to %d files with printable paths of up to %d bytes; move it out of the data directory", name, maxFiles, maxName)
	}
	if path.Dir(name) == tradelog.Dir {
		a.m.Version = historyVersion
	}
	sum := sha256.New()
	if err := a.entry(name, size, io.TeeReader(content, sum)); err != nil {
		return err
	}
	a.m.Files = append(a.m.Files, File{name, size, hex.EncodeToString(sum.Sum(nil))})
	return nil
}

// addDirs copies the files that are replaced atomically or only appended to. A file that is deleted
// meanwhile is left out.
func (a *writer) addDirs(data fs.FS) error {
	entries, err := fs.ReadDir(data, ".")
	for _, e := range entries {
		if err != nil || !copiedDir.MatchString(e.Name()) || e.Type().IsRegular() {
			continue
		}
		err = fs.WalkDir(data, e.Name(), func(name string, d fs.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() && !strings.HasPrefix(d.Name(), ".") {
				err = a.addFile(data, name)
			}
			if errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			return err
		})
	}
	return err
}

func (a *writer) addFile(data fs.FS, name string) error {
	f, err := data.Open(name)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		err = a.add(name, info.Size(), f)
	}
	return errors.Join(err, f.Close())
}

// pacedWriter pauses after each chunk, and fails once its context has ended.
type pacedWriter struct {
	ctx     context.Context
	w       io.Writer
	written int // since the last pause
}

func (p *pacedWriter) Write(b []byte) (int, error) {
	if p.written += len(b); p.written >= chunk {
		pause, cancel := context.WithTimeout(p.ctx, chunkPause)
		<-pause.Done()
		cancel()
		p.written = 0
	}
	if err := p.ctx.Err(); err != nil {
		return 0, err
	}
	return p.w.Write(b)
}
