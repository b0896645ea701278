package bracket

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file moves the stop-loss of a trailing bracket, which follows the market at the distance
// Levels.Trail. startTrail estimates the first level, and trailFromFill corrects it once the entry
// fills. tighten then moves it, never away from the market: from trail in each review, or from
// TrailBar in a backtest on bars. The journal and the order at the venue follow the level at a
// limited pace.

// trailPace limits how often the stop orders of trailing brackets are moved.
type trailPace struct {
	steps  market.Price  // an order is moved once it lags by 1/steps of the distance
	each   time.Duration // between the moves of one order
	shared time.Duration // between the moves of a strategy's orders
}

// A venue without replace has no stop order between the cancel and the new one, so it gets few
// moves.
var (
	paceOfReplace = trailPace{steps: 10, each: time.Second, shared: 100 * time.Millisecond}
	paceOfCancel  = trailPace{steps: 4, each: 5 * time.Second, shared: 2 * time.Second}
)

const (
	trailCatchUp   = 30 * time.Second // after which an order is moved by less than a step
	trailSaveEvery = time.Second      // how often a moving level is journalled
)

// trailState is what a trailing bracket needs beyond its levels. Times are monotonic.
type trailState struct {
	unsaved bool // the journal has an earlier stop-loss
	savedAt int64
	sentAt  int64 // of the last request for its exit order
}

// startTrail estimates the first stop-loss of a trailing bracket, and returns why it has none, or
// "".
func (bs *Set) startTrail(e *request.Order) string {
	in := &e.Intent
	from := bs.run.TradablePrice(in.Instrument, in.Side)
	if in.StopPrice != 0 || in.Price != 0 && (from == 0 || !request.AtOrPast(in.Side, in.Price, from)) {
		from = cmp.Or(in.StopPrice, in.Price) // the entry is not marketable
	}
	if from == 0 {
		return string(risk.CodeStalePrice)
	}
	e.Exits.StopLoss = trailLevel(bs.run.Contract(in.Instrument), in.Side.Opposite(), from, e.Exits.Trail)
	if e.Exits.StopLoss == 0 {
		return request.ReasonBadIntent + ":Trail"
	}
	e.Exits.FromFill = trailsFromFill(bs.run)
	return ""
}

// trailFromFill replaces the estimated stop-loss of b, whose entry has filled at price.
func (bs *Set) trailFromFill(b *Bracket, price market.Price) {
	level := trailLevel(bs.run.Contract(b.Instrument), b.Side, price, b.Levels.Trail)
	b.Levels.StopLoss = cmp.Or(level, b.Levels.StopLoss)
	b.Levels.FromFill, b.marked = false, price
	bs.saveTrail(b)
}

// trailLevel returns the stop price on side that is at most distance from price, or 0 if there is
// none.
func trailLevel(c market.Contract, side market.Side, price, distance market.Price) market.Price {
	level, err := price.Add(distance * market.Price(side.Sign()))
	if err == nil {
		level, err = c.ToTick(level, side == market.Sell)
	}
	if err != nil || level <= 0 || request.AtOrPast(side, price, level) {
		return 0
	}
	return level
}

// tighten moves the stop-loss of b after price, and reports whether it has moved. On history files
// the first stop order goes out unmoved, because the venue applies it to the bar that has just
// closed.
func (bs *Set) tighten(b *Bracket, price market.Price) bool {
	if price == 0 || b.stopped || b.open() == 0 ||
		bs.run.OnHistory() && orderkey.IsZero(b.order) && b.resting.Failures == 0 {
		return false
	}
	level := trailLevel(bs.run.Contract(b.Instrument), b.Side, price, b.Levels.Trail)
	if level == 0 || request.AtOrPast(b.Side, level, b.Levels.StopLoss) {
		return false
	}
	b.Levels.StopLoss, b.trail.unsaved = level, true
	return true
}

// TrailBar moves the trailing stops of an instrument after the close of one of the feed's bars.
func (bs *Set) TrailBar(bar *feeds.Bar) {
	for _, b := range bs.byInstrument[bar.Instrument] {
		if b.Levels.Trail != 0 && bs.run.FillsAtNextOpen() && bs.tighten(b, bar.Close) {
			bs.saveTrail(b)
			bs.wake(b.Instrument, 0) // the strategy's own bar may end later
		}
	}
}

// trail moves the stop-loss of b after the market, and sets v.mayLag. It returns when b needs
// another review, or 0.
func (bs *Set) trail(b *Bracket, v *exitView) (wake int64) {
	if b.Levels.Trail == 0 || v.onBars {
		return 0
	}
	if v.price != 0 && !v.closed {
		bs.tighten(b, v.trailFrom)
	}
	if b.trail.unsaved {
		if wake = b.trail.savedAt + int64(trailSaveEvery); wake <= v.now {
			wake = 0
			bs.saveTrail(b)
		}
	}
	if v.order == nil || v.order.StopPrice == 0 {
		return wake
	}
	// The level is exact, but the order follows it in steps, to spare the rate limit.
	lag, pace := (v.order.StopPrice-b.Levels.StopLoss)*market.Price(b.Side.Sign()), paceOfCancel
	if v.canReplace {
		pace = paceOfReplace
	}
	if lag < b.Levels.Trail/pace.steps {
		pace.each = trailCatchUp
	}
	due := max(b.trail.sentAt+int64(pace.each), bs.trailedAt+int64(pace.shared))
	v.mayLag = lag > 0 && v.now < due
	if v.mayLag {
		return sooner(wake, due)
	}
	return wake
}

// noteTrailRequest is called before each request for the exit order of a trailing bracket. The
// level is journalled first, so that a restart does not move the order back.
func (bs *Set) noteTrailRequest(b *Bracket) {
	if b.trail.unsaved {
		bs.saveTrail(b)
	}
	b.trail.sentAt, bs.trailedAt = bs.run.Instant, bs.run.Instant
}

func (bs *Set) saveTrail(b *Bracket) {
	b.trail.unsaved, b.trail.savedAt = false, bs.run.Instant
	bs.saveExits(bs.run.Route(b.Instrument), b.entry, b.Levels)
}
