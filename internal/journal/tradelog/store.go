package tradelog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
)

const (
	// StepEvery is how often the owner of a Store calls Step.
	StepEvery = time.Second

	// MaxSize is the default of Config.MaxSize.
	MaxSize = 1 << 30

	retryAfter = int64(10 * time.Second)
	staleAfter = int64(10 * time.Second) // without progress, a step counts as hung
	runbook    = "docs/operations/trade-history.md"
)

var (
	errLow  = errors.New("the disk's remaining space is kept for the journal")
	errHung = errors.New("its disk does not respond")
)

// Config holds the dependencies of a Store. Its functions must be safe for concurrent use.
type Config struct {
	FS      journal.FS
	Dir     string
	MaxSize int64 // of all files; 0 for the default

	// Checkpoints says that the journal's checkpoint writer calls TakeCheckpoint.
	Checkpoints bool

	Source   func() Source
	Now      func() int64           // wall time in Unix nanoseconds
	Day      func(wall int64) int64 // the start of the trading day
	Owns     func(market.Account) bool
	Contract func(market.Instrument) (market.Contract, bool)
	// Prices returns the values of a long and a short position, or 0 without a live market.
	Prices func(market.Instrument) (long, short market.Price)
}

// Store is one member's part of the history. It is safe for concurrent use, but calls of Step must
// not overlap.
type Store struct {
	config Config

	deriver *deriver // nil before the first step and after a failure
	failed  int64    // when
	skip    bool     // the journal could not be followed, so its older part is left out

	checkpoints handover

	busy  atomic.Bool   // a step is in progress
	beats atomic.Uint64 // increases while steps make progress

	mu      sync.Mutex
	seen    uint64 // beats at the last call of Watch
	seenAt  int64
	hung    bool
	err     error
	through int64 // the files had all that was journalled by then
	points  map[market.Account]Point
	marks   []Mark
	damaged map[string]error // by file
}

// NewStore returns a Store. It does not touch the disk.
func NewStore(c Config) *Store {
	c.MaxSize = cmp.Or(c.MaxSize, MaxSize)
	return &Store{config: c, damaged: map[string]error{}}
}

// Step adds what log has made durable to the history. It blocks on the disk. After a failure it does
// nothing for a while, and then continues from what the files have. A ctx that has ended marks the
// last step.
func (s *Store) Step(ctx context.Context, log *journal.Log) {
	s.beats.Add(1)
	s.busy.Store(true)
	defer s.busy.Store(false)
	now := s.config.Now()
	if s.deriver == nil && (ctx.Err() != nil || s.failed <= now && now < s.failed+retryAfter) {
		return
	}
	err := s.step(ctx, log, now)
	if err != nil {
		s.deriver, s.failed = nil, now
	}
	s.forgetRemoved()
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() == nil {
		s.err = err
	}
	if err == nil && log.State() == journal.OK {
		s.through = now
	}
	if err == nil {
		s.points, s.marks = maps.Collect(s.deriver.source.Points()), slices.Collect(maps.Values(s.deriver.marks))
	}
}

func (s *Store) step(ctx context.Context, log *journal.Log, now int64) (err error) {
	defer func() {
		if p := recover(); p != nil { // the history must not stop trading
			err, s.skip = fmt.Errorf("panic: %v", p), true
		}
	}()
	if log.Low() {
		return errLow
	}
	if s.deriver == nil || s.deriver.log != log {
		if s.deriver, err = newDeriver(&s.config, log, s.skip); err != nil {
			return err
		}
	}
	d := s.deriver
	var due journal.LSN
	if s.config.Checkpoints {
		due = s.checkpoints.expect(log)
	}
	progress := func() {
		s.beats.Add(1)
		s.checkpoints.offer(d, due)
	}
	if err := d.follow(ctx, progress); err != nil {
		s.skip = errors.Is(err, ErrFold)
		return err
	}
	s.skip = false
	d.finish(max(now, d.w.at.wall), ctx.Err() != nil)
	return d.w.err
}

// ErrFold wraps the error of a Source for a record that it cannot apply.
var ErrFold = errors.New("replay the journal")

// Watch detects a step that makes no progress. Call it as often as Step, also while one runs.
func (s *Store) Watch() {
	now, beats := s.config.Now(), s.beats.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	if beats != s.seen || !s.busy.Load() {
		s.seen, s.seenAt = beats, now
	}
	s.hung = now-s.seenAt > staleAfter
}

// forgetRemoved drops the warnings about files that no longer exist.
func (s *Store) forgetRemoved() {
	s.mu.Lock()
	none := len(s.damaged) == 0
	s.mu.Unlock()
	if none {
		return
	}
	if names, err := s.dir().list(); err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		maps.DeleteFunc(s.damaged, func(name string, _ error) bool { return !slices.Contains(names, name) })
	}
}

func (s *Store) dir() directory { return directory{s.config.FS, s.config.Dir} }

// failure returns why the history is not being written, or nil. The caller holds mu.
func (s *Store) failure() error {
	if s.hung && s.busy.Load() {
		return errHung
	}
	return s.err
}

// Warnings describes the current failures.
func (s *Store) Warnings() (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.failure(); err != nil {
		all = append(all, fmt.Sprintf("the trade history is not being written: %v; trading continues; see %s",
			err, runbook))
	}
	if names := slices.Sorted(maps.Keys(s.damaged)); len(names) > 0 {
		all = append(all, fmt.Sprintf("the trade history has %d damaged files, such as %s (%v); see %s",
			len(names), path.Join(s.config.Dir, names[0]), s.damaged[names[0]], runbook))
	}
	return all
}

// Request selects a page of a member's records.
type Request struct {
	Since   int64          `json:"since"` // the first page begins with Books from before this time, if there are any
	Until   int64          `json:"until"`
	Account market.Account `json:"account"` // empty for all
	Next    string         `json:"next"`    // from the previous page

	taken *atomic.Int64 // the bytes that the query has read from all members
}

// Page is a series of encoded records.
type Page struct {
	Records []byte
	Next    string // empty on the last page
}

// Read returns a page of about a megabyte. It skips what is damaged, and adds a warning about it.
func (s *Store) Read(q Request) (Page, error) {
	recent, err := s.recent(q.Account) // before the files, which then have all that it names
	if err != nil {
		return Page{}, err
	}
	names, err := s.dir().list()
	if err != nil {
		return Page{}, err
	}
	first, _ := slices.BinarySearch(names, q.Next)
	if q.Next == "" {
		first = startOf(names, q.Since)
	}
	var p Page
	now := s.config.Now()
	for _, name := range names[first:] {
		if len(p.Records) >= fileSize {
			p.Next = name
			return p, nil
		}
		p.Records = s.appendFile(p.Records, name, q.Account)
		if begun, _ := timeOf(name); q.Until < begun && begun < now { // a wrong clock may have named it
			break
		}
	}
	p.Records = append(p.Records, recent...)
	return p, nil
}

func (s *Store) appendFile(b []byte, name string, account market.Account) []byte {
	content, err := s.dir().read(name)
	b = slices.Grow(b, len(content))
	damaged := readFrames(content, func(_ cursor, records []byte) {
		for e, err := range eachEncoded(records) {
			if err == nil && (account == "" || len(e.account) == 0 || string(e.account) == string(account)) {
				b = append(b, e.whole...)
			}
		}
	})
	if damaged {
		err = errors.New("checksum mismatch")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.damaged, name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.damaged[name] = err
	}
	return b
}

// recent returns the records that are only in memory: the latest marks, and the head of each account.
func (s *Store) recent(only market.Account) (b []byte, _ error) {
	now := s.config.Now()
	s.mu.Lock()
	points, marks, through, err := s.points, s.marks, s.through, s.failure()
	s.mu.Unlock()
	if errors.Is(err, errHung) {
		return nil, fmt.Errorf("read the trade history: %w", err)
	}
	var c coder
	for _, m := range marks {
		b = c.appendRecord(b, &m)
	}
	for a, point := range points {
		if only == "" || a == only {
			at := Books{Account: a, Point: point, At: market.Timestamp(through), owned: s.config.Owns(a)}
			b = c.appendRecord(b, &head{at, err == nil && now-through <= staleAfter})
		}
	}
	return b, nil
}
