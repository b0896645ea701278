package fix

import (
	"bufio"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net/url"
	"os"
	"path/filepath"
)

// A client must be able to resume its session after the venue was killed, so each change to a store
// is written to its file before the message is sent. Appends are not synced: a session survives a
// process crash, but not a machine crash.

// ErrSessionFile reports that a session file cannot be read or written.
var ErrSessionFile = errors.New("venue fix: cannot use the session file")

// change is one gob record of a session file: an optional message and the counters after it. The
// field names are part of the stored format.
type change struct {
	Day     uint64 // see Config.Day
	Reset   bool   // discard all earlier records
	Seq     int
	Message []byte
	Out, In int
	Told    uint64
}

// sessionFile is a store's open file. It is compacted when it has grown to a few times the size of
// its live data.
type sessionFile struct {
	name      string
	f         *os.File
	w         *bufio.Writer
	enc       *gob.Encoder
	written   int // approximate size in bytes
	compactAt int // size that triggers compaction
}

// changeSize is the approximate size of a record without its message.
const changeSize = 32

// openFile restores the store from the client's file in dir, compacts the file and persists later
// changes to it. A crash during compaction leaves the old file intact.
func (s *store) openFile(dir, client string, day uint64) error {
	name := filepath.Join(dir, url.PathEscape(client)+".session")
	if err := s.read(name, day); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrSessionFile, name, err)
	}
	s.day = day
	if err := s.rewrite(name); err != nil {
		return errors.Join(err, s.release())
	}
	return nil
}

// rewrite replaces the file with a compacted copy. If that fails, a file that is already open stays
// in use.
func (s *store) rewrite(name string) error {
	f, err := os.OpenFile(name+".new", os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrSessionFile, err)
	}
	before := s.file
	s.file = &sessionFile{name: name, f: f, w: bufio.NewWriter(f), compactAt: math.MaxInt}
	s.file.enc = gob.NewEncoder(s.file.w)
	for seq := s.first; seq < s.out && err == nil; seq++ {
		if m := s.messages[seq]; m != nil {
			err = s.file.enc.Encode(change{Seq: seq, Message: m})
			s.file.written += len(m) + changeSize
		}
	}
	if err == nil {
		err = s.persist(change{})
	}
	if err == nil {
		err = os.Rename(name+".new", name)
	}
	switch {
	case err == nil && before != nil:
		_ = before.f.Close() // already replaced
	case err != nil && before != nil: // the old file is complete, so keep using it
		_ = f.Close()
		s.file = before
		before.compactAt *= 2
		return nil
	case err != nil:
		return fmt.Errorf("%w: %w", ErrSessionFile, err)
	}
	s.file.compactAt = 4*s.file.written + 1<<20
	return nil
}

// read restores the store from a file, ignoring a truncated last record.
func (s *store) read(name string, day uint64) error {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	dec := gob.NewDecoder(bufio.NewReader(f))
	for n := 1; ; n++ {
		var c change
		switch err := dec.Decode(&c); {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			if s.day != day {
				s.handled = 0
			}
			return nil
		case err != nil:
			return fmt.Errorf("FIX session record %d: %w", n, err)
		}
		s.apply(c)
	}
}

func (s *store) apply(c change) {
	if c.Reset {
		s.forget()
	}
	if c.Message != nil {
		s.save(c.Seq, c.Message)
	}
	s.day, s.out, s.in, s.handled = c.Day, max(1, c.Out), max(1, c.In), c.Told
}

// persist appends a record with the current counters, if the store has a file.
func (s *store) persist(c change) error {
	if s.file == nil {
		return nil
	}
	c.Day, c.Out, c.In, c.Told = s.day, s.out, s.in, s.handled
	if err := errors.Join(s.file.enc.Encode(c), s.file.w.Flush()); err != nil {
		return fmt.Errorf("%w: %w", ErrSessionFile, err)
	}
	if s.file.written += len(c.Message) + changeSize; s.file.written > s.file.compactAt {
		return s.rewrite(s.file.name)
	}
	return nil
}

// release closes the file. Later changes are not persisted.
func (s *store) release() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file == nil {
		return nil
	}
	err := s.file.f.Close()
	s.file = nil
	return err
}
