package run

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// State is what the shell shares with its components: the settings, the current event, and the
// strategy's orders and positions. Only the shell assigns its fields.
type State struct {
	Config      Config
	Log         *slog.Logger
	Indexes     map[market.Instrument]int         // 0-based index into Config.Contracts
	Instruments []market.Instrument               // of Config.Contracts, in that order
	Subscribed  map[market.Instrument]feeds.Kinds // nil means everything that has a handler
	Scheduler   scheduler
	System      *actors.System // nil in a replay
	Epoch       actors.Epoch   // of the actor; differs after each restart
	Tape        Tape           // nil unless the run is recorded or replayed
	Replaying   bool           // the run repeats a recording, so nothing is started or sent
	Version     coding.Version // of that recording; see rules.go

	SavesState  bool // the strategy has Snapshot and Restore
	Uncommitted Uncommitted
	Stored      commit.Entries // of earlier runs, until the start has finished

	// The progress of the run.
	Startup  startup
	Stopping bool   // in OnStop, where orders are refused
	Calls    uint64 // number of handler calls
	Flood    Flood
	warned   map[string]bool // warnings already logged

	// The current event.
	Now       time.Time     // when the latest handler call began, or else the message
	Instant   int64         // the same in monotonic time
	Elapsed   int64         // by which Instant has advanced within the message
	ReadAt    int64         // when the feed read the market data being handled; 0 for other events
	Root      orderkey.Root // identifies the event
	Ordinal   uint16        // how many keys NextKey has derived from Root
	Source    Source
	Date      EventDate // when it happened
	Origin    Origin
	moments   orderkey.Moments // keeps the roots of events at one instant distinct
	Reads     handlerReads
	Submitted []risk.Cause // orders submitted for it
	Fault     error        // API misuse by its handler

	// Orders, positions and market data.
	Blotter     *blotter.Blotter
	Outages     outages
	Gapped      map[mailbox.Key]bool // streams with an unrepaired gap
	FeedHasBars bool                 // the feed delivers bars, so the venue trades on them too
	LastTrades  closingPrices        // nil until there is a trade
}

// New returns the state of a run that has not attached yet. The caller sets Config before its first
// use.
func New(contracts []market.Contract, savesState bool, timers scheduler) State {
	s := State{SavesState: savesState, Scheduler: timers, Gapped: map[mailbox.Key]bool{}}
	s.Indexes = make(map[market.Instrument]int, len(contracts))
	s.Instruments = make([]market.Instrument, len(contracts))
	for n, c := range contracts {
		s.Indexes[c.Instrument] = n
		s.Instruments[n] = c.Instrument
	}
	return s
}

// NoteBarFeed records that the feed delivers bars.
func (s *State) NoteBarFeed() { s.FeedHasBars = true }

// FirstWarning reports whether this incarnation has not logged the named warning yet.
func (s *State) FirstWarning(name string) bool {
	if s.warned[name] {
		return false
	}
	if s.warned == nil {
		s.warned = map[string]bool{}
	}
	s.warned[name] = true
	return true
}

// Fail records a misuse of the API. The current handler is treated as if it had returned this
// error.
func (s *State) Fail(format string, args ...any) {
	if s.Fault == nil {
		s.Fault = fmt.Errorf("strategy %s: "+format, append([]any{s.Config.Name}, args...)...)
	}
}
