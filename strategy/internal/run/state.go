package run

import (
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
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
// strategy's orders and positions.
type State struct {
	Config      Config
	Log         *slog.Logger
	Places      map[market.Instrument]int // into cfg.Contracts
	Instruments []market.Instrument
	Subscribed  map[market.Instrument]feeds.Kinds // nil means everything that has a handler
	Scheduler   scheduler
	System      *actors.System // nil in a replay
	Epoch       actors.Epoch
	Tape        Tape           // nil unless the run is recorded or replayed
	Replaying   bool           // the run repeats a recording, so nothing is started or sent
	Version     coding.Version // of that recording; see modes.go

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
	Now       time.Time // when the latest handler call began, or else the message
	Instant   int64
	Elapsed   int64 // by which instant has advanced within the message
	ReadAt    int64 // when the feed read the market data being handled; 0 for other events
	Root      orderkey.Root
	Ordinal   uint16
	Source    Source
	Date      EventDate
	Origin    Origin
	moments   orderkey.Moments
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

// New returns the state of a run that has not attached yet. The caller sets cfg before its first use.
func New(contracts []market.Contract, savesState bool, timers scheduler) State {
	s := State{SavesState: savesState, Scheduler: timers, Gapped: map[mailbox.Key]bool{}}
	s.Places = make(map[market.Instrument]int, len(contracts))
	s.Instruments = make([]market.Instrument, len(contracts))
	for n, c := range contracts {
		s.Places[c.Instrument] = n
		s.Instruments[n] = c.Instrument
	}
	return s
}

// closingPrices has the last trade of each instrument's latest session.
type closingPrices interface {
	ClosingPrice(place int, now market.Timestamp) market.Price
}

// Contract returns the contract for i, or the zero Contract if i is not configured.
func (s *State) Contract(i market.Instrument) market.Contract {
	if n, ok := s.Places[i]; ok {
		return s.Config.Contracts[n]
	}
	return market.Contract{}
}

// Configured returns the instruments that the handlers see: all but those of Config.Removed.
func (s *State) Configured() []market.Instrument {
	removed := min(max(s.Config.Removed, 0), len(s.Instruments)) // a recording may be damaged
	return s.Instruments[:len(s.Instruments)-removed]
}

// ConfiguredPlaces returns the places of those instruments.
func (s *State) ConfiguredPlaces() map[market.Instrument]int {
	if s.Config.Removed == 0 {
		return s.Places
	}
	places := maps.Clone(s.Places)
	maps.DeleteFunc(places, func(i market.Instrument, _ int) bool { return s.IsRemoved(i) })
	return places
}

// IsRemoved reports whether i is among Config.Removed.
func (s *State) IsRemoved(i market.Instrument) bool {
	return s.Config.Removed > 0 && s.Places[i] >= len(s.Configured())
}

// Exposed reports whether the strategy has a position or an open order.
func (s *State) Exposed() bool {
	return slices.ContainsFunc(s.Instruments, func(i market.Instrument) bool {
		return s.Blotter.Position(i) != 0 || len(s.Blotter.In(i)) > 0
	})
}

// Clock returns the current monotonic time. Timers need it because s.instant is stale after a slow
// handler.
func (s *State) Clock() int64 {
	if s.Replaying {
		return s.Instant
	}
	return s.System.Mono()
}

// WallOf converts a monotonic time, and InstantOf is its inverse.
func (s *State) WallOf(instant int64) market.Timestamp {
	return market.StampOf(s.Now) + market.Timestamp(instant-s.Instant)
}

func (s *State) InstantOf(t market.Timestamp) int64 {
	return s.Instant + int64(t-market.StampOf(s.Now))
}

// NoteBarFeed records that the feed delivers bars.
func (s *State) NoteBarFeed() { s.FeedHasBars = true }

// UseClosingPrices sets where the last trades of a session are found.
func (s *State) UseClosingPrices(p closingPrices) { s.LastTrades = p }

// ForgetStored drops the entries of earlier runs.
func (s *State) ForgetStored() { s.Stored = nil }

// EndedByOperator reports whether an intervention since the given time has ended all requests in i.
func (s *State) EndedByOperator(i market.Instrument, since market.Timestamp) bool {
	mode := risk.Open
	if f := s.Config.Intervention; f != nil {
		mode, _ = f(i, min(s.InstantOf(since), s.Instant-1))
	}
	return mode != risk.Open && mode != risk.ReduceOnly
}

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

// StartTime returns the time of OnStart.
func (s *State) StartTime() market.Timestamp {
	if s.Startup.InOnStart() {
		return market.StampOf(s.Now)
	}
	return s.WallOf(s.Startup.ReadySince())
}

// InstrumentOf returns the instrument with the given 1-based index. Index 0 means the whole channel
// and yields the zero Instrument.
func (s *State) InstrumentOf(place uint16) market.Instrument {
	if place == 0 {
		return market.Instrument{}
	}
	return s.Instruments[place-1]
}

// Never is later than any bar.
const Never = market.Timestamp(math.MaxInt64)

// BriefGap is the longest downtime that does not delay a start to complete the bars around it.
const BriefGap = market.Timestamp(5 * time.Second)

// PollEvery is how often brackets check an instrument whose market data the strategy does not
// receive, or whose position is waiting for a price or the gate to get its stop order.
const PollEvery = 100 * time.Millisecond
