// Package busy provides a strategy whose decisions depend on every kind of input, for tests of
// recording and replay.
package busy

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// Crash is the value of the strategy's panic.
const Crash = "busy: the planned crash"

// Strategy mixes all that it receives and reads into one number, which sets its targets and bids.
type Strategy struct {
	Qty        int           // largest position
	Every      time.Duration // between calls
	CrashAfter int           // fills of the first run; 0 means never

	mix    uint64
	first  bool
	seen   Counts
	helper strategy.Child[job]
	notes  strategy.Address[int64]
}

// Counts holds the number of a strategy's inputs of each kind.
type Counts struct{ Quotes, Books, Timers, Results, Replies, Notes, Signals, Fills int }

// Seen returns what the strategy has received. Call it after the run.
func (s *Strategy) Seen() Counts { return s.seen }

// New returns the strategy with its default parameters.
func New() *Strategy { return &Strategy{Qty: 2, Every: 100 * time.Millisecond} }

// Def returns the definition of the strategy, named busy.
func Def() strategy.Def { return strategy.Define("busy", New) }

func (s *Strategy) add(values ...int64) {
	for _, v := range values {
		s.mix = (s.mix ^ uint64(v)) * 1099511628211 //nolint:gosec // a hash
	}
}

// OnStart sets the timer, and declares the other inputs.
func (s *Strategy) OnStart(c *strategy.Context, start strategy.Start) error {
	s.first = start.Why == strategy.WhyFirst
	s.add(int64(len(start.Positions)), int64(len(start.Working)))
	c.Every("call", s.Every)
	c.SubscribeSignals("mix")
	c.ReceivePastSignals()
	s.declareActors(c)
	return nil
}

// OnSignal reads the number of another busy strategy.
func (s *Strategy) OnSignal(_ *strategy.Context, x strategy.Signal) error {
	s.seen.Signals++
	s.addText(x.Data)
	s.add(x.Time.UnixNano())
	return nil
}

// OnQuote reads the quote.
func (s *Strategy) OnQuote(c *strategy.Context, q feeds.Quote) error {
	s.seen.Quotes++
	s.add(int64(q.Bid.Price), int64(q.Ask.Qty), int64(q.Recv), c.Now().UnixNano())
	return nil
}

// OnBook reads all bids.
func (s *Strategy) OnBook(_ *strategy.Context, v feeds.BookView) error {
	s.seen.Books++
	for i := range v.Len(market.Buy) {
		level, _ := v.Level(market.Buy, i)
		s.add(int64(level.Price), int64(level.Qty))
	}
	return nil
}

// OnTimer asks the model, but only after a quote and a book, so that a fill proves that both came.
func (s *Strategy) OnTimer(c *strategy.Context, t strategy.Timer) error {
	s.seen.Timers++
	if s.add(t.Due, int64(t.Missed), c.Rand().Int64()); s.seen.Quotes > 0 && s.seen.Books > 0 {
		strategy.Call(c, model, s.trade, strategy.VirtualDelay(s.Every/2))
		s.ask(c, false)
	}
	return nil
}

// model cannot be repeated, so a replay must take its results from the recording.
func model(context.Context) (int64, error) {
	if n := rand.Int64(); n%8 != 0 { //nolint:gosec // no secret
		return n, nil
	}
	return 0, errors.New("the model is down")
}

func (s *Strategy) trade(c *strategy.Context, score int64, err error) error {
	s.seen.Results++
	i := c.Instruments()[0]
	q, stale := c.Quote(i)
	s.add(score, int64(q.Ask.Price), int64(c.Position(i).Qty), int64(c.Gate(i).Mode), int64(len(c.Working(i))))
	switch {
	case err != nil || stale != nil:
	case c.Position(i).Qty > 0:
		c.Target(i, 0)
	default:
		c.Target(i, market.Qty(s.Qty)*market.Unit)
	}
	c.Publish("mix", strconv.FormatUint(s.mix, 16)) // a decision that changes with any input
	return nil
}

// OnFill panics once.
func (s *Strategy) OnFill(_ *strategy.Context, f strategy.Fill) error {
	s.add(int64(f.Price), int64(f.Qty))
	if s.seen.Fills++; s.first && s.seen.Fills == s.CrashAfter {
		panic(Crash)
	}
	return nil
}

// Snapshot saves the number.
func (s *Strategy) Snapshot() ([]byte, error) { return strconv.AppendUint(nil, s.mix, 10), nil }

// Restore restores the number.
func (s *Strategy) Restore(b []byte) (err error) {
	s.mix, err = strconv.ParseUint(string(b), 10, 64)
	return err
}
