// Package replay declares how one run of a strategy is recorded and run again. Package strategy
// implements both, because they need its unexported state; this package keeps them out of its API.
package replay

import (
	"errors"
	"log/slog"
	"time"
)

// Writer stores the frames of one run.
type Writer interface {
	// Append copies a frame and must not block. It reports false if the frame was not stored, which
	// ends the recording.
	Append(frame []byte) bool
	// BeforeFlush sets a function that appends any frames that the caller has held back. The Writer
	// calls it, on any goroutine, before it stores frames and before it closes.
	BeforeFlush(appendHeld func())
	Close()
}

// Source yields the frames of one run.
type Source interface {
	// Next returns a frame that is valid until the next call, or io.EOF after the last one.
	Next() ([]byte, error)
}

var (
	// ErrVersion means that a newer release wrote the recording.
	ErrVersion = errors.New("unsupported recording version")
	// ErrFrame means that a frame cannot be decoded.
	ErrFrame = errors.New("invalid frame")
)

// Param is a strategy.Param.
type Param struct{ Name, Text, From string }

// Options configures [Run].
type Options struct {
	// Fresh returns a new instance of the strategy, given the recorded parameters, and the
	// parameters that the instance has. If those are nil, it has the recorded ones.
	Fresh func(recorded []Param) (user any, params []Param, err error)
	// Before is the number of events to report before the first difference.
	Before int
	// Log receives the strategy's log. It may be nil.
	Log *slog.Logger
	// Repanic lets a panic propagate, so that a debugger stops on it. It also runs a last event
	// whose handler never returned, which may hang.
	Repanic bool
}

// Result is the outcome of a replay.
type Result struct {
	Events    int // recorded events that were completed
	Decisions int // made in the replay
	Recorded  int // decisions in the recording
	// Differences counts, event by event, the decisions that have no counterpart on the other side.
	// A changed decision counts once, and so does an error or a panic. The replay continues with
	// the recorded order events, so later differences may be mere consequences of the first.
	Differences int
	First       *Difference
	// Guesses counts the reads that the recording lacks, which returned the last known value.
	Guesses int
	// Digest is a hash of the replayed decisions and their events. It varies between replays of one
	// recording only if the strategy is not deterministic.
	Digest uint64
	Panic  *Panic // of the replayed strategy
	Failed string // the error that the replayed strategy returned
	// Ended is the recorded exit reason, with the error or panic. It is empty if none was recorded.
	Ended string
	// Unfinished is the last event, if the recording ends while it is being handled. If Stopped is
	// nil, the handler hung.
	Unfinished *Event
	// Stopped is why the replay ended before the run did: an error of the Source, ErrFrame, or a
	// value that could not be recorded.
	Stopped  error
	Notes    []string // inputs that the replayed strategy wants and the recorded one did not
	From, To time.Time
}

// Event is an input of the strategy in readable form.
type Event struct {
	Number    int // from 1; a timer that only the replay has set repeats the number before it
	Time      time.Time
	Text      string
	Decisions []string // as recorded
}

// Difference is a decision in which the replay departs from the recording.
type Difference struct {
	Event              Event
	Recorded, Replayed string // empty on the side that lacks it
	Before             []Event
	Guessed            []string // the latest reads up to Event that the recording lacks
}

// Panic is a panic of the replayed strategy.
type Panic struct {
	Value, Stack string
	Recorded     bool // the recorded run had the same panic in the same event
}

var engine func(Source, Options) (Result, error)

// Register sets the implementation of [Run]. Package strategy calls it when it is initialised.
func Register(run func(Source, Options) (Result, error)) { engine = run }

// Run replays the frames of one run on the calling goroutine, without any effect outside the
// strategy. It returns an error only if the replay cannot begin.
func Run(src Source, o Options) (Result, error) { return engine(src, o) }
