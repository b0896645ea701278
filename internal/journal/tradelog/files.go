package tradelog

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/failshut/failshut/internal/journal"
)

// Dir is the name of the history's directory in the data directory.
const Dir = "history"

// A file's name is a time that no earlier file exceeds, and one of these extensions.
const (
	startExt = ".start" // begins with the Books of every account
	moreExt  = ".more"  // continues the previous file
)

const (
	fileSize  = 1 << 20  // from which the next frame goes to a new file
	frameSize = 64 << 10 // from which records are written without waiting for the end of a step
)

// directory holds a member's files.
type directory struct {
	fs   journal.FS
	path string
}

func timeOf(name string) (int64, bool) {
	digits, ext, _ := strings.Cut(name, ".")
	at, err := strconv.ParseInt(digits, 10, 64)
	return at, err == nil && len(digits) == 19 && ("."+ext == startExt || "."+ext == moreExt)
}

// list returns the names of the files, oldest first.
func (d directory) list() ([]string, error) {
	names, err := d.fs.List(d.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return slices.DeleteFunc(names, func(name string) bool {
		_, ours := timeOf(name)
		return !ours
	}), err
}

// startOf returns the index of the last file that has Books and begins at or before at, or 0.
func startOf(names []string, at int64) int {
	for i, name := range slices.Backward(names) {
		if begun, _ := timeOf(name); begun <= at && strings.HasSuffix(name, startExt) {
			return i
		}
	}
	return 0
}

// with calls use with the open file.
func (d directory) with(open func(string) (journal.File, error), name string, use func(journal.File) error) error {
	f, err := open(path.Join(d.path, name))
	if err != nil {
		return err
	}
	err = use(f)
	return errors.Join(err, f.Close())
}

func (d directory) read(name string) (content []byte, err error) {
	err = d.with(d.fs.OpenRead, name, func(f journal.File) error {
		size, err := f.Size()
		if err != nil || size == 0 {
			return err
		}
		content = make([]byte, min(size, 32*fileSize)) // we write no file that large
		_, err = f.ReadAt(content, 0)
		return err
	})
	return content, err
}

// probe returns an error unless a file can be written.
func (d directory) probe() error {
	const name = ".probe"
	if err := d.fs.MkdirAll(d.path); err != nil {
		return err
	}
	err := d.with(d.fs.Create, name, func(f journal.File) error {
		_, err := f.WriteAt(make([]byte, frameHeader), 0)
		return err
	})
	if err != nil {
		return err
	}
	return d.fs.Remove(path.Join(d.path, name))
}

// trim deletes the oldest files until the rest fit in size.
func (d directory) trim(size int64) error {
	names, err := d.list()
	for _, name := range slices.Backward(names) {
		if err != nil {
			break
		}
		err = d.with(d.fs.OpenRead, name, func(f journal.File) error {
			n, err := f.Size()
			size -= n
			return err
		})
		if size < 0 {
			err = d.fs.Remove(path.Join(d.path, name))
		} else if err != nil { // an unreadable file must not stop the writer; a query names it
			size, err = size-fileSize, nil
		}
	}
	return err
}

// writer appends records to new files. After an error it must be discarded.
type writer struct {
	dir     directory
	maxSize int64
	at      cursor // what the next frame will have
	stored  cursor
	err     error

	name    string // of the last file
	size    int64
	begun   int64 // the time in name
	records []byte
	frame   []byte
	coder   coder
}

func (w *writer) add(r Record) {
	w.records = w.coder.appendRecord(w.records, r)
	if len(w.records) >= frameSize {
		w.flush()
	}
}

// flush writes the records so far and the cursor.
func (w *writer) flush() {
	if w.size >= fileSize {
		w.create(moreExt)
	}
	w.frame = appendFrame(w.frame[:0], w.at, w.records)
	w.records = w.records[:0]
	if w.err != nil {
		return
	}
	w.err = w.dir.with(w.dir.fs.Open, w.name, func(f journal.File) error {
		_, err := f.WriteAt(w.frame, w.size)
		return err
	})
	w.size += int64(len(w.frame))
	w.stored = w.at
}

// create starts a file. It first syncs the last one, so that a power loss can only shorten the
// history, which the journal then completes.
func (w *writer) create(ext string) {
	if w.err == nil && w.name != "" {
		w.err = w.dir.with(w.dir.fs.Open, w.name, journal.File.Sync)
	}
	if w.err == nil {
		w.err = w.dir.trim(w.maxSize - fileSize)
	}
	if w.err != nil {
		return
	}
	w.begun = max(w.begun+1, w.at.clock)
	w.name, w.size = fmt.Sprintf("%019d%s", w.begun, ext), 0
	w.err = w.dir.with(w.dir.fs.Create, w.name, func(journal.File) error { return w.dir.fs.SyncDir(w.dir.path) })
}
