package ledger

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/failshut/failshut/venues/sim"
)

// ErrTrimmed reports an audit log whose older lines a [File] has removed. The Check functions need
// every line, so [Read] refuses such a log. [ReadCarryover] accepts it.
var ErrTrimmed = errors.New("the exchange's trade ledger was trimmed at its size limit, so it cannot be checked")

// PreviousSuffix is appended to the name of a [File] to name the lines of before its last trim.
const PreviousSuffix = ".1"

// trimPrefix starts a trimLine, and no other line.
const trimPrefix = `{"k":"trimmed",`

// trimLine replaces the first lines of a ledger. It also ends the previous file, so that neither
// file passes for a whole ledger.
type trimLine struct {
	K      string        `json:"k"`
	V      int           `json:"v"` // of the open line
	Lines  int           `json:"lines,string"`
	Bytes  int64         `json:"bytes,string"`
	CRC32C string        `json:"crc32c"`
	State  sim.Carryover `json:"state"` // after those lines; open orders are still open
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// File stores the simulated exchange's audit log with a size limit. Pass it to sim.NewLedger. At the
// limit, the lines move to a second file, whose earlier content is lost. The first file then starts
// with a summary of the accounts. Only Behind and Close are safe for concurrent use.
type File struct {
	path  string
	limit int64
	f     atomic.Pointer[os.File] // nil after Close
	out   *sim.ResumedLedger
	start int64 // offset in the whole ledger of the file's first ordinary line
	at    int64 // length of the whole ledger so far
	crc   uint32
	lines latestLines
	first *sim.ResumedLedger // compares what the file held when it was opened
}

// OpenFile opens or creates the audit log at path, and trims it whenever it has grown by limit bytes.
// If the file is not empty, the caller must write the whole log again, as sim.Exchange.Resume does.
// Those bytes are only compared with the file, or with the checksum of its trimmed part.
func OpenFile(path string, limit int64) (*File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	w := &File{path: path, limit: limit, lines: latestLines{kept: map[string]*keptLine{}}}
	w.f.Store(f)
	info, err := f.Stat()
	if err == nil {
		w.start, err = trimmedBytes(f)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), f.Close())
	}
	w.out = sim.NewResumedLedger(f, info.Size())
	w.first = w.out
	return w, nil
}

// trimmedBytes returns how many bytes were removed from the start of a ledger.
func trimmedBytes(r io.Reader) (int64, error) {
	first, err := bufio.NewReader(r).ReadBytes('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	if !bytes.HasPrefix(first, []byte(trimPrefix)) {
		return 0, nil
	}
	var t trimLine
	if err := json.Unmarshal(first, &t); err != nil {
		return 0, fmt.Errorf("%w: line 1: %w", ErrBadLine, err)
	}
	return t.Bytes, nil
}

// Write appends b, which must consist of whole lines.
func (w *File) Write(b []byte) (int, error) {
	rest := b
	if w.at < w.start {
		n := min(int64(len(b)), w.start-w.at)
		if err := w.skip(b[:n]); err != nil {
			return 0, err
		}
		rest = b[n:]
	}
	if len(rest) == 0 {
		return len(b), nil
	}
	if w.at-w.start >= w.limit && w.out.Behind() == 0 {
		if err := w.trim(); err != nil {
			return 0, fmt.Errorf("trim %s: %w", w.path, err)
		}
	}
	if _, err := w.out.Write(rest); err != nil {
		return 0, err
	}
	w.track(rest)
	return len(b), nil
}

// skip takes replayed lines that the file no longer holds. Their summary must equal its first line.
func (w *File) skip(b []byte) error {
	if w.track(b); w.at < w.start {
		return nil
	}
	summary, err := w.summary()
	if err == nil {
		_, err = w.out.Write(summary)
	}
	return err
}

func (w *File) track(b []byte) {
	w.at += int64(len(b))
	w.crc = crc32.Update(w.crc, castagnoli, b)
	for line := range bytes.Lines(b) {
		w.lines.add(line)
	}
}

// summary returns the trimLine for everything written so far.
func (w *File) summary() ([]byte, error) {
	s, err := w.lines.state()
	if err != nil {
		return nil, err
	}
	line, err := json.Marshal(trimLine{
		K: "trimmed", V: s.version, Lines: s.lines, Bytes: w.at, CRC32C: fmt.Sprintf("%08x", w.crc),
		State: sim.Carryover{Positions: s.positions, Orders: s.recent(), Proceeds: s.proceeds},
	})
	return append(line, '\n'), err
}

// trim replaces the file atomically, so a crash or a concurrent backup finds the positions in it.
func (w *File) trim() error {
	old := w.f.Load()
	if old == nil {
		return os.ErrClosed
	}
	summary, err := w.summary()
	if err != nil {
		return err
	}
	temp := filepath.Join(filepath.Dir(w.path), "."+filepath.Base(w.path)+".new")
	f, err := os.OpenFile(temp, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	out := sim.NewResumedLedger(f, 0)
	if _, err := out.Write(summary); err != nil {
		return errors.Join(err, f.Close())
	}
	if err := errors.Join(f.Sync(), w.keepPrevious()); err != nil {
		return errors.Join(err, f.Close())
	}
	if err := os.Rename(temp, w.path); err != nil {
		return errors.Join(err, f.Close())
	}
	if !w.f.CompareAndSwap(old, f) { // Close did not wait for a slow disk
		return errors.Join(os.ErrClosed, f.Close())
	}
	_, err = w.out.Write(summary)
	err = errors.Join(err, old.Close(), syncDir(filepath.Dir(w.path)))
	w.out, w.start = out, w.at
	return err
}

func (w *File) keepPrevious() error {
	if err := os.Remove(w.path + PreviousSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_ = os.Link(w.path, w.path+PreviousSuffix) // some file systems have no links; only people read this file
	return nil
}

func syncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Behind returns how many of the bytes that the file held when it was opened have not been written
// again. It is 0 after a complete replay.
func (w *File) Behind() int64 { return w.first.Behind() }

// Sync flushes the file to disk.
func (w *File) Sync() error { return w.f.Load().Sync() }

// Close closes the file without waiting for a Write in progress. Later writes fail.
func (w *File) Close() error {
	if f := w.f.Swap(nil); f != nil {
		return f.Close()
	}
	return os.ErrClosed
}
