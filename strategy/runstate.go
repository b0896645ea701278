package strategy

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
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// runState is what the shell shares with its components: the settings, the current event, and the
// strategy's orders and positions.
type runState struct {
	cfg         runConfig
	log         *slog.Logger
	places      map[market.Instrument]int // into cfg.Contracts
	instruments []market.Instrument
	subscribed  map[market.Instrument]feeds.Kinds // nil means everything that has a handler
	scheduler   scheduler
	system      *actors.System // nil in a replay
	epoch       actors.Epoch
	tape        runTape        // nil unless the run is recorded or replayed
	replaying   bool           // the run repeats a recording, so nothing is started or sent
	rules       coding.Version // of that recording; see modes.go

	savesState  bool // the strategy has Snapshot and Restore
	uncommitted uncommitted
	stored      commit.Entries // of earlier runs, until the start has finished

	// The progress of the run.
	startup  startup
	stopping bool   // in OnStop, where orders are refused
	calls    uint64 // number of handler calls
	flood    flood
	warned   map[string]bool // warnings already logged

	// The current event.
	now     time.Time // when the latest handler call began, or else the message
	instant int64
	spent   int64 // by which instant has advanced within the message
	read    int64 // when the feed read the market data being handled; 0 for other events
	root    orderkey.Root
	ordinal uint16
	source  source
	date    eventDate
	origin  origin
	moments orderkey.Moments
	reads   handlerReads
	asked   []risk.Cause // orders submitted for it
	fault   error        // API misuse by its handler

	// Orders, positions and market data.
	blotter *orderBlotter
	outages outages
	gapped  map[mailbox.Key]bool // streams with an unrepaired gap
	onBars  bool                 // the feed delivers bars, so the venue trades on them too
	traded  closingPrices        // nil until there is a trade
}

// newRunState returns the state of a run that has not attached yet. The caller sets cfg before its first use.
func newRunState(contracts []market.Contract, savesState bool, timers scheduler) runState {
	s := runState{savesState: savesState, scheduler: timers, gapped: map[mailbox.Key]bool{}}
	s.places = make(map[market.Instrument]int, len(contracts))
	s.instruments = make([]market.Instrument, len(contracts))
	for n, c := range contracts {
		s.places[c.Instrument] = n
		s.instruments[n] = c.Instrument
	}
	return s
}

// closingPrices has the last trade of each instrument's latest session.
type closingPrices interface {
	ClosingPrice(place int, now market.Timestamp) market.Price
}

// contract returns the contract for i, or the zero Contract if i is not configured.
func (s *runState) contract(i market.Instrument) market.Contract {
	if n, ok := s.places[i]; ok {
		return s.cfg.Contracts[n]
	}
	return market.Contract{}
}

// configured returns the instruments that the handlers see: all but those of Config.Removed.
func (s *runState) configured() []market.Instrument {
	removed := min(max(s.cfg.Removed, 0), len(s.instruments)) // a recording may be damaged
	return s.instruments[:len(s.instruments)-removed]
}

// configuredPlaces returns the places of those instruments.
func (s *runState) configuredPlaces() map[market.Instrument]int {
	if s.cfg.Removed == 0 {
		return s.places
	}
	places := maps.Clone(s.places)
	maps.DeleteFunc(places, func(i market.Instrument, _ int) bool { return s.isRemoved(i) })
	return places
}

// isRemoved reports whether i is among Config.Removed.
func (s *runState) isRemoved(i market.Instrument) bool {
	return s.cfg.Removed > 0 && s.places[i] >= len(s.configured())
}

// exposed reports whether the strategy has a position or an open order.
func (s *runState) exposed() bool {
	return slices.ContainsFunc(s.instruments, func(i market.Instrument) bool {
		return s.blotter.position(i) != 0 || len(s.blotter.in(i)) > 0
	})
}

// clock returns the current monotonic time. Timers need it because s.instant is stale after a slow
// handler.
func (s *runState) clock() int64 {
	if s.replaying {
		return s.instant
	}
	return s.system.Mono()
}

// wallOf converts a monotonic time, and instantOf is its inverse.
func (s *runState) wallOf(instant int64) market.Timestamp {
	return market.StampOf(s.now) + market.Timestamp(instant-s.instant)
}

func (s *runState) instantOf(t market.Timestamp) int64 {
	return s.instant + int64(t-market.StampOf(s.now))
}

// noteBarFeed records that the feed delivers bars.
func (s *runState) noteBarFeed() { s.onBars = true }

// useClosingPrices sets where the last trades of a session are found.
func (s *runState) useClosingPrices(p closingPrices) { s.traded = p }

// forgetStored drops the entries of earlier runs.
func (s *runState) forgetStored() { s.stored = nil }

// endedByOperator reports whether an intervention since the given time has ended all requests in i.
func (s *runState) endedByOperator(i market.Instrument, since market.Timestamp) bool {
	mode := risk.Open
	if f := s.cfg.Intervention; f != nil {
		mode, _ = f(i, min(s.instantOf(since), s.instant-1))
	}
	return mode != risk.Open && mode != risk.ReduceOnly
}

// firstWarning reports whether this incarnation has not logged the named warning yet.
func (s *runState) firstWarning(name string) bool {
	if s.warned[name] {
		return false
	}
	if s.warned == nil {
		s.warned = map[string]bool{}
	}
	s.warned[name] = true
	return true
}

// fail records a misuse of the API. The current handler is treated as if it had returned this
// error.
func (s *runState) fail(format string, args ...any) {
	if s.fault == nil {
		s.fault = fmt.Errorf("strategy %s: "+format, append([]any{s.cfg.Name}, args...)...)
	}
}

// startTime returns the time of OnStart.
func (s *runState) startTime() market.Timestamp {
	if s.startup.inOnStart() {
		return market.StampOf(s.now)
	}
	return s.wallOf(s.startup.readySince())
}

// instrumentOf returns the instrument with the given 1-based index. Index 0 means the whole channel
// and yields the zero Instrument.
func (s *runState) instrumentOf(place uint16) market.Instrument {
	if place == 0 {
		return market.Instrument{}
	}
	return s.instruments[place-1]
}

// unscaledBelow is the quantity, 0.00001, below which a number probably lacks its market.Unit.
const unscaledBelow = market.Unit / 100_000

// warnIfUnscaled explains a quantity such as 10, which is 0.00000001.
func (s *runState) warnIfUnscaled(i market.Instrument, qty market.Qty) {
	if size := signed.Abs(qty); size == 0 || size >= market.Unit/1000 || size >= unscaledBelow && size >= s.contract(i).Lot {
		return
	}
	if s.firstWarning("unscaled") {
		s.log.Warn("order quantity is tiny: quantities count billionths, so write 10 units as 10 * market.Unit",
			"instrument", i.String(), "qty", qty.String(), "lot", s.contract(i).Lot.String())
	}
}

const (
	floodLimit  = 10_000
	floodWindow = int64(10 * time.Second)
)

// flood records the times of the last floodLimit refusals. The zero value is ready to use.
type flood struct {
	at   []int64 // a ring once it is full
	next int     // index of the oldest entry
	over bool
}

// add records a refusal. Successive values of now must not decrease.
func (f *flood) add(now int64) {
	if len(f.at) < floodLimit {
		f.at = append(f.at, now)
		return
	}
	f.over = f.over || now-f.at[f.next] < floodWindow
	f.at[f.next] = now
	f.next = (f.next + 1) % floodLimit
}

// end returns the exit error if the limit was exceeded, and nil otherwise.
func (f *flood) end() error {
	if !f.over {
		return nil
	}
	return actors.ExitWith(EndFlood)
}

// never is later than any bar.
const never = market.Timestamp(math.MaxInt64)

// briefGap is the longest downtime that does not delay a start to complete the bars around it.
const briefGap = market.Timestamp(5 * time.Second)

// pollEvery is how often brackets check an instrument whose market data the strategy does not
// receive, or whose position is waiting for a price or the gate to get its stop order.
const pollEvery = 100 * time.Millisecond
