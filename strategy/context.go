package strategy

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy/internal/goroutine"
	"github.com/failshut/failshut/strategy/internal/run"
)

// Context gives a handler access to orders, positions, market data and timers.
//
// Orders are sent when the handler returns nil, and discarded if it returns an error or panics.
// Cancels are sent immediately. The order methods return no errors: every outcome, including an
// immediate refusal, is delivered to OnOrder.
//
// A Context is valid only during the handler call that received it, and only on that goroutine.
// Other use panics in tests. In production it has no effect and is reported to Events.OutOfTurn.
// Production builds reuse 64 Context values in turn to avoid allocating. They therefore fail to
// detect one in 64 uses of a retained Context, which is harmless.
type Context struct {
	s    any            // a *shell, whose generic fields every importer would otherwise compile again
	turn atomic.Uintptr // ID of the goroutine running the handler, or 0
}

// panics controls whether using a Context outside its handler panics.
var panics = testing.Testing()

func (c *Context) shell() *shell { return c.s.(*shell) }

func (c *Context) close() { c.turn.Store(0) }

// valid reports whether c is being used by the handler it was created for.
func (c *Context) valid() bool {
	if c.turn.Load() == goroutine.ID() {
		return true
	}
	if f := c.shell().cfg.Events.OutOfTurn; f != nil {
		f(c.shell().cfg.Name)
	}
	if panics {
		panic("strategy: the Context of " + c.shell().cfg.Name + " is used outside its handler")
	}
	return false
}

// Now returns the time at which the current handler was called. In a recorded run it has no
// monotonic reading; use [Context.Instant] for durations that must survive a change of the clock.
func (c *Context) Now() time.Time {
	if !c.valid() {
		return time.Time{}
	}
	return c.shell().run.Now
}

// Instant is like Now, but returns nanoseconds on the runtime's monotonic clock.
func (c *Context) Instant() int64 {
	if !c.valid() {
		return 0
	}
	return c.shell().run.Instant
}

// Log returns a logger whose entries carry the strategy's name and its run number (epoch), which
// increases with each restart.
func (c *Context) Log() *slog.Logger { return c.shell().run.Log }

// Instruments returns the strategy's instruments in configuration order.
func (c *Context) Instruments() []market.Instrument {
	return append([]market.Instrument{}, c.shell().run.Configured()...)
}

// Contract returns the tick size, lot size and other terms of i. It returns the zero Contract if
// the strategy is not configured for i.
func (c *Context) Contract(i market.Instrument) market.Contract { return c.shell().run.Contract(i) }

// ErrKept is returned when a Context is used after its handler has returned or from another
// goroutine.
var ErrKept = errors.New("the strategy used its Context after the handler returned")

// Subscribe selects the kinds of market data to receive for i. Without any call, a strategy
// receives every kind it has a handler for, on all its instruments. After a call, it receives only
// what it subscribed to, plus all feed state changes.
//
// The strategy exits with an error if Subscribe is called outside OnStart, if i is not configured,
// or if a kind has no handler.
func (c *Context) Subscribe(i market.Instrument, kinds feeds.Kinds) {
	if c.valid() {
		c.shell().subscribe(i, kinds)
	}
}

// Quote returns the best bid and offer for i. It returns an error unless the quote is live,
// two-sided and within the configured maximum age. A halt is not an error: see Quote.Status.
func (c *Context) Quote(i market.Instrument) (feeds.Quote, error) {
	if !c.valid() {
		return feeds.Quote{}, ErrKept
	}
	q, ok := c.shell().run.CurrentQuote(i)
	if !ok {
		return feeds.Quote{}, fmt.Errorf("%w: no feed has quoted %s", feeds.ErrNotLive, i)
	}
	if c.shell().run.HasGap(i) {
		return feeds.Quote{}, fmt.Errorf("%w: %s: %s", feeds.ErrNotLive, i, gapWhy)
	}
	return q, q.Tradable()
}

// Book returns the current order book for i. The view stays unchanged during the handler and is
// invalid afterwards. Book returns an error if the book is not live and complete, or if the
// strategy does not implement OnBook.
func (c *Context) Book(i market.Instrument) (feeds.BookView, error) {
	if !c.valid() {
		return feeds.BookView{}, ErrKept
	}
	return c.shell().bookOf(i)
}

// Position returns the strategy's position in i, computed from its own executions only. Check
// Position.Unknown before relying on it. While the strategy catches up after a restart, the exits of
// earlier missed bars count as done. The quantity omits the fraction of a lot that fees in coins have left.
//
// During warm-up it returns the position that the strategy had at the time of the event. If that is no
// longer known, the position is flat and Unknown. A running strategy that is behind sees the present
// position, because fills overtake its market data.
func (c *Context) Position(i market.Instrument) Position {
	if !c.valid() {
		return Position{Instrument: i, Unknown: true}
	}
	s := c.shell()
	s.run.Reads.Position = s.run.Calls
	switch past := s.run.Source == run.SourceWarmup && showsPastPositions(&s.run); {
	case past && s.run.Origin != run.FromNewAction:
		return Position(s.run.WithoutDust(s.run.Blotter.PositionBefore(i, s.run.Startup.ReplayTime())))
	case past, s.run.Source == run.SourceMissed, s.run.Startup.CatchingUp():
		return Position(s.run.WithoutDust(s.exec.MissedPosition(i)))
	}
	return Position(s.run.WithoutDust(s.run.Blotter.FullPosition(i)))
}

// Working returns the strategy's open orders in i, oldest first, including those in an unknown
// state. Those that wait for the open come last.
func (c *Context) Working(i market.Instrument) []Working {
	if !c.valid() {
		return nil
	}
	c.shell().run.Reads.Working = c.shell().run.Calls
	return convertAll(c.shell().exec.Working(i), workingOf)
}

// Gate returns the strategy's current trading mode, such as OPEN or REDUCE_ONLY, as set by the risk
// checks. If instruments are given, it returns the strictest of their modes. Outside a handler it
// returns CLOSED.
func (c *Context) Gate(instruments ...market.Instrument) Gate {
	if !c.valid() {
		return Gate{}
	}
	if len(instruments) == 0 {
		return c.shell().cfg.World.Gate(market.Instrument{})
	}
	g := c.shell().cfg.World.Gate(instruments[0])
	for _, i := range instruments[1:] {
		if next := c.shell().cfg.World.Gate(i); next.Mode.Severity() > g.Mode.Severity() {
			g = next
		}
	}
	return g
}

// WarmingUp reports whether the handler is receiving past data. During warm-up, Target and Rest
// have no effect and other orders are refused with WARMING_UP. OnGate is called when warm-up ends.
//
// WarmingUp is also true for a bar that was missed in a restart or a feed outage, except for the
// latest one while it can still cause an entry. The exits and stops that such a bar requests are
// carried out, so use WarmingUp to skip entries, and do not return early on it. It is also true
// while OnSignal handles a [Signal] from the past.
//
// While a warm-up file is replayed, Now and Quote do not reflect its data. Use the fields
// of the delivered event instead.
func (c *Context) WarmingUp() bool { return c.valid() && c.shell().run.Warming() }

// TradingStatus returns the current trading status of i. If the feed is not live the status is
// unknown, and it returns StatusHalted with an error that wraps feeds.ErrNotLive.
func (c *Context) TradingStatus(i market.Instrument) (market.TradingStatus, error) {
	if !c.valid() {
		return market.StatusHalted, ErrKept
	}
	q, ok := c.shell().run.CurrentQuote(i)
	if !ok || q.State != feeds.Live {
		return market.StatusHalted, fmt.Errorf("%w: the trading status of %s is unknown", feeds.ErrNotLive, i)
	}
	return q.Status, nil
}

// Calendar returns the trading calendar of i. It is nil if i has none, and then describes days in
// UTC without a break.
func (c *Context) Calendar(i market.Instrument) *calendar.Calendar { return c.shell().cfg.Calendars[i] }

// Rand returns a random number generator whose output is reproducible in a replay. Its seed
// combines the node's configured seed, the strategy name, and the restart counts of the order
// journal and of the strategy. A sequence that caused a crash is therefore not repeated after the
// restart. Use it only inside a handler.
func (c *Context) Rand() *rand.Rand {
	if !c.valid() {
		return rand.New(rand.NewPCG(0, 0))
	}
	s := c.shell()
	if s.rand == nil {
		sum := sha256.Sum256(fmt.Appendf(nil, "%d %q %d %d", s.cfg.Seed, s.cfg.Name, s.cfg.Incarnation, s.run.Epoch))
		s.rand = rand.New(rand.NewPCG(binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])))
	}
	return s.rand
}

// Param is the effective value of a strategy parameter and its source.
type Param struct {
	Name string // config key; PARENT.NAME for a nested parameter
	Text string // value in config file syntax, without quotes
	From Origin
}

// Origin is where the value of a parameter came from.
type Origin string

// The origins of a value.
const (
	FromDefault Origin = "default" // set by the strategy's constructor
	FromFile    Origin = "file"    // set in the node's config file
	FromFlag    Origin = "flag"    // set on the command line
)

// Param returns the parameter of that name, or the zero Param when the strategy has none.
func (c *Context) Param(name string) Param {
	if !c.valid() {
		return Param{}
	}
	for _, p := range c.shell().cfg.Params {
		if p.Name == name {
			return p
		}
	}
	return Param{}
}
